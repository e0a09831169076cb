#include "client/credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <tally/client.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/setting.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/receipt/trust_chain.h"

static const struct {
    const char *label, *what, *remedy;
} kinds[EXPIRY_KINDS] = {
    [EXPIRY_READER] = {"reader_certificate", "the reader certificate",
                       "have the ledger's operator run 'tally reader renew', and replace the "
                       "file"},
    [EXPIRY_TRUST] = {"trust_file", "the trust file",
                      "ask the ledger's operator for a new copy, which 'tally trust update "
                      "--expires' writes"},
    [EXPIRY_NODES_CA] = {"nodes_authority", "the last certificate in",
                         "ask the ledger's operator for the nodes' current certificates"},
    [EXPIRY_HTTPS] = {"https_certificate", "the HTTPS certificate",
                      "replace the file, which needs no restart"},
    [EXPIRY_CLIENT_CA] = {"callers_authority", "the last certificate in",
                          "add the callers' new authority to the file"},
    [EXPIRY_TOKEN] = {"token", "the token",
                      "give its caller a new one with 'tally gateway token', and revoke this "
                      "one"},
};

const char *expiry_notice_label(enum expiry_kind kind)
{
    return kinds[kind].label;
}

static struct expiry of_trust(struct bytes text)
{
    struct trust_chain *chain = NULL;
    const bool parsed = trust_chain_open(text, &chain, NULL) == TALLY_OK;
    const struct expiry expiry = expiry_of(0, parsed ? trust_chain_now(chain)->expires_s : 0);

    trust_chain_close(chain);
    return expiry;
}

struct expiry expiry_notice_read(enum expiry_kind kind, const char *path)
{
    struct expiry expiry = {0};
    struct stat info;
    uint8_t *data = NULL;
    size_t size = 0;

    if (kind != EXPIRY_TRUST)
        return expiry_of_file(path, kind == EXPIRY_NODES_CA || kind == EXPIRY_CLIENT_CA
                                        ? EXPIRY_ANY
                                        : EXPIRY_ALL);
    if (path == NULL || stat(path, &info) != 0 || !S_ISREG(info.st_mode) ||
        file_read(path, LIMIT_TRUST_FILE_SIZE, &data, &size, NULL) != TALLY_OK)
        return expiry;
    expiry = of_trust(bytes_of(data, size));
    free(data);
    return expiry;
}

void expiry_notice_text(enum expiry_kind kind, const char *name, struct expiry expiry,
                        uint64_t now_s, struct tally_diag *ret_text)
{
    char quoted[88] = "";

    if (name != NULL) (void)snprintf(quoted, sizeof quoted, " '%.84s'", name);
    tally_diag_set(ret_text, "%s%s %s at %s; %s", kinds[kind].what, quoted,
                   now_s < expiry.end_s ? "expires" : "expired", OUT_TIME_S(expiry.end_s),
                   kinds[kind].remedy);
}

bool tally_expiry_warning(const struct tally_certificate *certificate, const void *trust,
                          size_t trust_size, struct tally_diag *ret_warning)
{
    const char *path = certificate != NULL ? certificate->cert_file : setting("TALLY_CERT");
    const struct expiry reader = expiry_notice_read(EXPIRY_READER, path);
    const struct expiry file =
        trust == NULL ? (struct expiry){0} : of_trust(bytes_of(trust, trust_size));
    const uint64_t now_s = clock_wall_ms() / 1000;

    if (expiry_due(file, now_s) && (!expiry_due(reader, now_s) || file.end_s < reader.end_s))
        expiry_notice_text(EXPIRY_TRUST, NULL, file, now_s, ret_warning);
    else if (expiry_due(reader, now_s))
        expiry_notice_text(EXPIRY_READER, path, reader, now_s, ret_warning);
    return expiry_due(file, now_s) || expiry_due(reader, now_s);
}
