#include "client/gate/fetch.h"

#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/remote_log.h"

/* The path has space for three names whose every byte is percent-encoded. */
enum { PATH_SIZE = 128 + 3 * 3 * LIMIT_SUBJECT_SIZE };

static void add_parameter(struct text *path, const char *name, const char *value)
{
    if (value == NULL || value[0] == '\0') return;
    text_put(path, "&%s=", name);
    text_put_percent(path, value, strnlen(value, LIMIT_SUBJECT_SIZE), "-._~/");
}

static void join_weights(const struct tally_question *question, char *to)
{
    for (size_t i = 0; i < question->weights_count && i < STATUS_WEIGHTS_MAX; i++) {
        if (i > 0) *to++ = ',';
        bytes_hex(question->weights[i].bytes, TALLY_HASH_BYTES, to);
        to += 2 * TALLY_HASH_BYTES;
    }
}

enum tally_err gate_fetch(const char *url, const struct tally_question *question,
                          uint32_t timeout_ms, char **ret_proof, size_t *ret_size,
                          struct tally_diag *diag)
{
    const struct tally_check_query *query = &question->check;
    char weights[STATUS_WEIGHTS_MAX * (2 * TALLY_HASH_BYTES + 1)] = "";
    char path[PATH_SIZE];
    struct text text = text_begin(path, sizeof path);
    struct remote_log *log = NULL;
    struct http_reply reply = {0};
    struct tally_diag why = {""};

    if (url[0] == '\0')
        return fail(diag, TALLY_E_INVALID,
                    "the trust file requires outside witnesses, but its 'log' line has "
                    "no URL of a tile server; ask the ledger's operator for a new copy");
    text_put(&text, "status?root=%s", OUT_HEX(query->manifest_root));
    add_parameter(&text, "environment", query->environment);
    add_parameter(&text, "endpoint", query->endpoint);
    add_parameter(&text, "model", query->model);
    add_parameter(&text, "version", query->version);
    enum tally_err err = remote_log_open(url, timeout_ms, &log, &why);

    join_weights(question, weights);
    if (err == TALLY_OK && weights[0] != '\0')
        remote_log_set_header(log, STATUS_WEIGHTS_HEADER, weights);
    if (err == TALLY_OK) err = remote_log_get(log, path, LIMIT_PROOF_FILE_SIZE, &reply, &why);
    remote_log_close(log);
    if (err == TALLY_OK) {
        *ret_proof = reply.body;
        *ret_size = reply.size;
        return TALLY_OK;
    }
    if (err == TALLY_E_IO) err = TALLY_E_TIMEOUT;
    return fail(diag, err, "no witnessed status proof came from the tile server: %.145s%s",
                why.text,
                err == TALLY_E_TIMEOUT ? "; check that 'tally tiles' is running" : "");
}
