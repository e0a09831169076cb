/* docs/reference/signer.md defines the two requests. Both are idempotent, so they are repeated
 * a few times while the signer is unavailable. Whatever the signer says is made inert before it
 * reaches a message. */
#include "client/job/signer_client.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/base64.h"
#include "base/text/inert.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/job/job_upload.h"
#include "crypto/hash.h"
#include "crypto/keys/job_key.h"
#include "crypto/keys/key_source.h"
#include "crypto/keys/public_file.h"
#include "crypto/secret.h"
#include "formats/event/job_document.h"
#include "wire/http/client.h"
#include "wire/http/job_token.h"

enum { ATTEMPTS_MAX = 4, FIRST_PAUSE_MS = 200, CALL_MS_MAX = 30 * 1000, WORDS_SIZE = 256 };

/* It is constant once it is open. */
struct signer_client {
    struct job_key key; /* first, so that a pointer to it is also one to this struct */
    char url[HTTP_URL_SIZE - 16];
    struct http_url parsed;
    char name[LIMIT_NAME_SIZE + 1];
    struct pubkey_wrapped public_key;
    json_t *description; /* the reply of /v1/job, which owns the texts of `authors` */
    const char *authors[LIMIT_REPEATED];
    char authors_problem[WORDS_SIZE];
    struct job_upload *upload;
};

/* ---- requests -------------------------------------------------------------------------- */

/* Copies a text of the signer for a message, and returns `to`. */
static const char *words_in(const json_t *reply, const char *key, char to[WORDS_SIZE])
{
    const char *text = out_text_in(reply, key);

    to[inert_copy(bytes_of(text, strnlen(text, WORDS_SIZE - 1)), false, to)] = '\0';
    return to;
}

static enum tally_err explain_status(const struct signer_client *signer, unsigned status,
                                     const json_t *problem, struct tally_diag *diag)
{
    const char *host = signer->parsed.authority;
    char detail[WORDS_SIZE], check[WORDS_SIZE];
    const char *separator = words_in(problem, "detail", detail)[0] != '\0' ? ": " : "";

    if (status == 502 || status == 504)
        return fail(diag, TALLY_E_TIMEOUT,
                    "the signer %.80s cannot be reached (status %u); try again", host, status);
    if (status == 408 || status == 429 || status >= 500)
        return fail(diag, TALLY_E_BUSY, "the signer %.80s cannot sign now (status %u)%s%s",
                    host, status, separator, detail);
    if (status == 413)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "the signer does not take so large a batch; sign fewer events at once");
    if (words_in(problem, "check", check)[0] != '\0' && status != 404)
        return fail(diag, status == 400 ? TALLY_E_INVALID : TALLY_E_ACCESS,
                    "the signer refused (check '%.32s')%s%s", check, separator, detail);
    return fail(diag, TALLY_E_INVALID,
                "%.80s does not reply like 'tally signer' (status %u); correct the key's URL, "
                "which is not the server's",
                host, status);
}

/* Writes the value of the header Authorization. */
static enum tally_err authorise(const struct signer_client *signer, char *to, size_t size,
                                struct tally_diag *diag)
{
    char token[HTTP_TOKEN_MAX + 1];
    const enum tally_err err =
        job_token_get(JOB_TOKEN_SIGNER, signer->url, JOB_TOKEN_ANY, token, diag);

    if (err != TALLY_OK) return err;
    if (token[0] == '\0')
        return fail(diag, TALLY_E_ACCESS, "the job has no token for the signer; %s",
                    job_token_remedy(JOB_TOKEN_SIGNER));
    (void)snprintf(to, size, "Bearer %s", token);
    secret_wipe(token, sizeof token);
    return TALLY_OK;
}

struct request {
    const char *path;
    const char *body; /* NULL for a GET */
    uint64_t deadline_ms;
    uint32_t retry_after_s; /* of the last reply */
};

static enum tally_err send_once(const struct signer_client *signer,
                                const struct request *request, struct http_reply *ret_reply,
                                struct tally_diag *diag)
{
    char url[HTTP_URL_SIZE], authorization[sizeof "Bearer " + HTTP_TOKEN_MAX];
    enum tally_err err = authorise(signer, authorization, sizeof authorization, diag);

    if (err != TALLY_OK) return err;
    const struct http_field headers[] = {{"Authorization", authorization},
                                         {"Content-Type", "application/json"}};
    const uint64_t now_ms = min_u64(clock_monotonic_ms(), request->deadline_ms - 1);
    bool untrusted = false, proxy_refused = false;
    const struct http_call call = {
        .method = request->body == NULL ? "GET" : "POST",
        .url = url,
        .headers = {headers, request->body == NULL ? 1 : 2},
        .body = text_bytes(request->body == NULL ? "" : request->body),
        .ca_file = text_or_null(getenv("TALLY_LOG_CA")),
        .timeout_ms = (uint32_t)min_u64(request->deadline_ms - now_ms, CALL_MS_MAX),
        .ret_untrusted = &untrusted,
        .ret_proxy_refused = &proxy_refused};
    struct tally_diag why = {""};

    (void)snprintf(url, sizeof url, "%s%s", signer->url, request->path);
    err = http_call(&call, ret_reply, &why);
    secret_wipe(authorization, sizeof authorization);
    if (err == TALLY_OK || err == TALLY_E_NO_MEMORY) return err;
    if (untrusted || proxy_refused || err == TALLY_E_INVALID)
        return fail(diag, TALLY_E_INVALID, "cannot use the signer: %s%s", why.text,
                    untrusted ? "; set TALLY_LOG_CA to trust a private authority" : "");
    return fail(diag, TALLY_E_TIMEOUT, "the signer cannot be reached: %s", why.text);
}

static enum tally_err ask_once(const struct signer_client *signer, struct request *request,
                               json_t **ret_answer, struct tally_diag *diag)
{
    struct http_reply reply;
    enum tally_err err = send_once(signer, request, &reply, diag);

    request->retry_after_s = err == TALLY_OK ? reply.retry_after_s : 0;
    if (err != TALLY_OK) return err;
    json_t *answer = json_tree_of(bytes_of(reply.body, reply.size));

    if (reply.status == 200 && json_is_object(answer))
        *ret_answer = json_incref(answer);
    else
        err = explain_status(signer, reply.status, answer, diag);
    json_decref(answer);
    free(reply.body);
    return err;
}

static enum tally_err ask(const struct signer_client *signer, const char *path,
                          const char *body, json_t **ret_answer, struct tally_diag *diag)
{
    struct request request = {path, body, .deadline_ms = key_source_deadline_ms()};

    for (uint32_t attempt = 0;; attempt++) {
        struct tally_diag why = {""};
        const enum tally_err err = ask_once(signer, &request, ret_answer, &why);
        const uint64_t pause_ms = request.retry_after_s > 0
                                      ? UINT64_C(1000) * request.retry_after_s
                                      : (uint64_t)FIRST_PAUSE_MS << attempt;
        const struct timespec pause = {(time_t)(pause_ms / 1000),
                                       (long)(pause_ms % 1000) * 1000 * 1000};

        if (err == TALLY_OK) return err;
        if (!tally_err_retry(err) || attempt + 1 == ATTEMPTS_MAX ||
            clock_monotonic_ms() + pause_ms >= request.deadline_ms)
            return fail(diag, err, "%s", why.text);
        (void)nanosleep(&pause, NULL);
    }
}

/* ---- signing --------------------------------------------------------------------------- */

/* Checks that this key drafted the events, and finds out their ledger and whether one is a
 * stop. */
static enum tally_err inspect(const struct job_key *key, const struct bytes *events,
                              uint32_t count, struct tally_hash *ret_ledger_id, bool *ret_stop,
                              struct tally_diag *diag)
{
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct event event;
        bool named = false;

        err = event_decode(events[i], arena, &event, diag);
        if (err != TALLY_OK) break;
        for (uint32_t k = 0; k < event.commitments_count; k++)
            named |= hash_equal(&event.commitments[k].hash, &key->commitment);
        if (!named)
            err = fail(diag, TALLY_E_INVALID,
                       "a signer for jobs signs only an event that the same command creates "
                       "for its service; create the event with the signer's URL as --key, and "
                       "let the others sign afterwards");
        *ret_ledger_id = event.ledger_id;
        *ret_stop |= event_is_stop(&event);
    }
    arena_close(arena);
    return err;
}

static json_t *json_base64(struct bytes data)
{
    char *text = malloc(BASE64_TEXT_SIZE(data.size));

    if (text == NULL) return NULL;
    base64_encode(data.data, data.size, text);
    json_t *string = json_stringn(text, BASE64_TEXT_SIZE(data.size));

    free(text);
    return string;
}

/* Returns the body of /v1/sign for free(), or NULL. */
static char *signing_request(const struct bytes *events, uint32_t count, const uint8_t *salt)
{
    json_t *encoded = json_array(), *salts = json_array();
    int status = 0;

    for (uint32_t i = 0; i < count; i++) {
        status |= json_array_append_new(encoded, json_base64(events[i]));
        status |= json_array_append_new(salts, out_json_hex(salt, DOCUMENT_SALT_SIZE));
    }
    json_t *request = json_pack("{s:o, s:o}", "events", encoded, "job_salts", salts);
    char *text = request == NULL || status != 0 ? NULL : json_tree_text(request, JSON_COMPACT);

    json_decref(request);
    return text;
}

static enum tally_err fetch_signature(const struct signer_client *signer,
                                      const struct bytes *events, uint32_t count,
                                      uint8_t *ret_signature, struct tally_diag *diag)
{
    char *body = signing_request(events, count, job_upload_document(signer->upload)->salt);
    json_t *answer = NULL;
    enum tally_err err =
        body == NULL ? TALLY_E_NO_MEMORY : ask(signer, "/v1/sign", body, &answer, diag);
    const char *text = out_text_in(answer, "signature");

    if (err == TALLY_OK && (base64_decoded_size(text, strlen(text)) != SIGN_SIGNATURE_BYTES ||
                            !base64_decode(text, strlen(text), ret_signature)))
        err = fail(diag, TALLY_E_SIGNATURE, "the signer's reply contains no signature");
    json_decref(answer);
    free(body);
    return err;
}

/* The document is stored after the signature, so a refused event leaves nothing behind. */
static enum tally_err sign_events(struct job_key *key, const struct bytes *events,
                                  uint32_t count, uint8_t ret_signature[SIGN_SIGNATURE_BYTES],
                                  struct tally_diag *diag)
{
    const struct signer_client *signer = (const struct signer_client *)key;
    struct tally_hash ledger_id = {{0}};
    bool stop = false;
    enum tally_err err = inspect(key, events, count, &ledger_id, &stop, diag);

    if (err == TALLY_OK) err = fetch_signature(signer, events, count, ret_signature, diag);
    if (err != TALLY_OK) return err;
    if (!stop && !key->queues) return job_upload_now(signer->upload, &ledger_id, diag);
    job_upload_start(signer->upload, &ledger_id);
    return TALLY_OK;
}

/* ---- opening --------------------------------------------------------------------------- */

static void close_signer(struct job_key *key)
{
    struct signer_client *signer = (struct signer_client *)key;

    job_upload_close(signer->upload);
    json_decref(signer->description);
    free(signer);
}

static enum tally_err take_url(struct signer_client *signer, const char *url,
                               struct tally_diag *diag)
{
    size_t size = strlen(url);

    if (size >= sizeof signer->url || !http_url_parse_base(url, &signer->parsed))
        return fail(diag, TALLY_E_INVALID,
                    "the signer's URL is not valid; use the form https://HOST[:PORT][/PATH]");
    if (!signer->parsed.tls && !http_host_is_loopback(signer->parsed.host))
        return fail(diag, TALLY_E_INVALID,
                    "a token is not sent to %.80s over plain HTTP; use an https:// URL",
                    signer->parsed.authority);
    while (url[size - 1] == '/') size--;
    memcpy(signer->url, url, size);
    return TALLY_OK;
}

/* The event's decoder checks the form of each author. */
static bool take_authors(struct signer_client *signer)
{
    const json_t *authors = json_object_get(signer->description, "authors");

    if (!json_is_array(authors) || json_array_size(authors) > LIMIT_REPEATED) return false;
    JSON_EACH (authors, author) {
        if (!json_is_string(author)) return false;
        signer->authors[signer->key.authors_count++] = json_string_value(author);
    }
    signer->key.authors = signer->authors;
    signer->key.authors_problem =
        text_or_null(words_in(signer->description, "authors_problem", signer->authors_problem));
    return true;
}

static enum tally_err take_description(struct signer_client *signer, struct tally_diag *diag)
{
    const char *service = out_text_in(signer->description, "service");
    const struct bytes job = text_bytes(out_text_in(signer->description, "job"));
    struct public_file file;
    enum tally_err err = public_file_parse(
        text_bytes(out_text_in(signer->description, "public_key")), &file, NULL);

    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK || !keyfile_name_valid(service) || job.size == 0 ||
        job.size > JOB_DOCUMENT_SIZE_MAX || !take_authors(signer))
        return explain_status(signer, 200, NULL, diag);
    (void)snprintf(signer->name, sizeof signer->name, "%s", service);
    pubkey_wrap(pubkey_bytes(&file.key), &signer->public_key);
    err = job_upload_open(job, &signer->upload, diag);
    if (err == TALLY_OK) signer->key.commitment = job_upload_document(signer->upload)->id.hash;
    return err;
}

enum tally_err signer_client_load(const char *location, struct user_key *ret_key,
                                  struct tally_diag *diag)
{
    if (!job_key_is_url(location)) return keyfile_user_load(location, ret_key, diag);
    struct signer_client *signer = calloc(1, sizeof *signer);

    if (signer == NULL) return TALLY_E_NO_MEMORY;
    signer->key.sign_events = sign_events;
    signer->key.close = close_signer;
    enum tally_err err = take_url(signer, location, diag);

    if (err == TALLY_OK) err = ask(signer, "/v1/job", NULL, &signer->description, diag);
    if (err == TALLY_OK) err = take_description(signer, diag);
    if (err != TALLY_OK) {
        close_signer(&signer->key);
        return err;
    }
    memcpy(ret_key->name, signer->name, sizeof ret_key->name);
    ret_key->signer = job_key_signer(&signer->key, signer->name, signer->public_key.bytes);
    return TALLY_OK;
}

void signer_client_use_store(const struct tally_signer *signer, const char *location,
                             const struct documents_client *client)
{
    const struct signer_client *own = (const struct signer_client *)job_key_of(signer);

    if (own != NULL) job_upload_direct(own->upload, location, client);
}

bool signer_client_finish(const struct tally_signer *signer, struct tally_diag *diag)
{
    const struct signer_client *own = (const struct signer_client *)job_key_of(signer);

    return own == NULL || job_upload_finish(own->upload, diag);
}
