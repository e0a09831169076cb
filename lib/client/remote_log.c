#include "client/remote_log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/x509/reader_credential.h"
#include "formats/note/tlogproof.h"
#include "wire/http/key_login.h"
#include "wire/http/server_credential.h"
#include "wire/http/substitute.h"
#include "wire/http/token_file.h"
#include "wire/http/url.h"
#include "wire/identity.h"

#define BEARER "Bearer "

enum {
    ERROR_BODY_SIZE = 64 * 1024, /* an error page may be larger than the requested file */
    /* The parallel readers of a log can starve each other on a slow link. */
    SHARED_LINK_QUIET_MS = 2 * HTTP_QUIET_MS,
    BASE_SIZE = sizeof "https://" + HTTP_AUTHORITY_SIZE + HTTP_HOST_SIZE,
};

struct remote_log {
    char base[BASE_SIZE];                               /* ends with a slash */
    const char *ca_file;                                /* or NULL */
    char cert[DISK_PATH_MAX], key[DISK_PATH_MAX];       /* as in tally_certificate, or "" */
    char authorization[sizeof BEARER + HTTP_TOKEN_MAX]; /* the header's value, or "" */
    struct http_field headers[2];                       /* further ones, if they have a name */
    uint32_t timeout_ms;
    bool sends_server_token;
    struct http_reply reply; /* to the latest request, or zeros */
    bool unreachable;        /* the latest request failed for that reason */
    struct http_client_connection *connection;
    bool watched, answered;
    struct http_session *session; /* replaces `connection`; or NULL */
};

/* ---- opening ------------------------------------------------------------------------- */

bool remote_log_is_url(const char *text)
{
    return strncasecmp(text, "https://", 8) == 0 || strncasecmp(text, "http://", 7) == 0;
}

static enum tally_err parse_url(const char *url, struct http_url *ret_url,
                                struct tally_diag *diag)
{
    if (!http_url_parse_base(url, ret_url))
        return fail(diag, TALLY_E_INVALID,
                    "the log's URL is not valid; use the form https://HOST[:PORT][/PATH], "
                    "without a user name or a query");
    if (!ret_url->tls && !http_host_is_loopback(ret_url->host))
        return fail(diag, TALLY_E_INVALID,
                    "http:// is allowed only for a log on this machine; use https://%.120s",
                    ret_url->authority);
    return TALLY_OK;
}

_Static_assert((int)BASE_SIZE <= (int)REMOTE_URL_SIZE, "a list holds any base");

static void format_base(const struct http_url *url, char ret_base[BASE_SIZE])
{
    (void)snprintf(ret_base, BASE_SIZE, "%s://%s%.*s", url->tls ? "https" : "http",
                   url->authority, HTTP_HOST_SIZE, url->target);
}

bool remote_urls_have(const struct remote_urls *urls, const char *url)
{
    struct http_url parsed;
    char base[BASE_SIZE];

    if (!http_url_parse_base(url, &parsed)) return false;
    format_base(&parsed, base);
    for (size_t i = 0; i < urls->count; i++)
        if (strcmp(urls->list[i], base) == 0) return true;
    return false;
}

/* A message gives the position of a URL and not its text, which may contain a password. */
enum tally_err remote_urls_parse(const char *text, const char *setting,
                                 struct remote_urls *ret_urls, struct tally_diag *diag)
{
    char part[2 * BASE_SIZE];

    ret_urls->count = 0;
    for (unsigned number = 1; text_part(&text, part, sizeof part); number++) {
        const char *url = part + strspn(part, " ");
        struct tally_diag why = {"it is too long"};
        struct http_url parsed;

        if (number > REMOTE_URLS_MAX)
            return fail(diag, TALLY_E_INVALID, "%s has more than %d URLs; remove some", setting,
                        REMOTE_URLS_MAX);
        if (strlen(part) >= BASE_SIZE || parse_url(url, &parsed, &why) != TALLY_OK)
            return fail(diag, TALLY_E_INVALID, "cannot use URL %u of %s: %s", number, setting,
                        why.text);
        if (!remote_urls_have(ret_urls, url))
            format_base(&parsed, ret_urls->list[ret_urls->count++]);
    }
    return TALLY_OK;
}

static enum tally_err read_token(struct remote_log *log, const struct http_url *url,
                                 struct tally_diag *diag)
{
    char token[HTTP_TOKEN_MAX + 1];
    const enum tally_err err = http_token_read("TALLY_LOG_TOKEN_FILE", url, true, token, diag);

    if (err == TALLY_OK && token[0] != '\0')
        (void)snprintf(log->authorization, sizeof log->authorization, BEARER "%s", token);
    explicit_bzero(token, sizeof token);
    return err;
}

/* Reads the token file again, and returns whether it now has another token for this log. */
static bool token_was_replaced(struct remote_log *log)
{
    char before[sizeof log->authorization];
    struct http_url url;

    memcpy(before, log->authorization, sizeof before);
    const bool replaced = http_url_parse_base(log->base, &url) &&
                          read_token(log, &url, NULL) == TALLY_OK &&
                          strcmp(before, log->authorization) != 0;
    explicit_bzero(before, sizeof before);
    return replaced;
}

static void take_certificate(struct remote_log *log, const struct tally_certificate *given)
{
    const struct tally_certificate reader = given != NULL ? *given : server_reader(NULL);

    if (reader.cert_file != NULL)
        (void)snprintf(log->cert, sizeof log->cert, "%s", reader.cert_file);
    if (reader.key_file != NULL)
        (void)snprintf(log->key, sizeof log->key, "%s", reader.key_file);
    if (log->key[0] == '\0') memcpy(log->key, log->cert, sizeof log->key);
}

static bool sends_key(const struct remote_log *log)
{
    return text_begins(log->authorization, BEARER READ_CREDENTIAL_PREFIX);
}

static bool sends_certificate(const struct remote_log *log)
{
    return text_begins(log->authorization, BEARER READER_CREDENTIAL_PREFIX);
}

_Static_assert((int)READER_CREDENTIAL_SIZE <= (int)HTTP_TOKEN_MAX, "a credential is a token");

static bool sign_credential(struct remote_log *log, struct tally_diag *diag)
{
    char origin[READER_ORIGIN_SIZE];
    struct http_url url;

    if (!http_url_parse_base(log->base, &url)) return false;
    (void)snprintf(origin, sizeof origin, "%s://%s", url.tls ? "https" : "http", url.authority);
    if (identity_credential(log->cert, log->key, origin, log->authorization + strlen(BEARER),
                            diag) != TALLY_OK)
        return false;
    memcpy(log->authorization, BEARER, sizeof BEARER - 1);
    return true;
}

/* Takes the token with which the user reaches the ledger, and returns whether it is new. Unless
 * the user has named the log's server, only a token that is bound to its origin applies. */
static bool take_server_token(struct remote_log *log)
{
    struct server_address server;
    char token[HTTP_TOKEN_MAX + 1] = "";

    if (server_address_parse(log->base, &server, NULL) != TALLY_OK) return false;
    const struct http_url url = server.url;
    struct server_address configured;

    server.from_trust = true;
    if (server_address_of_user(&url, &configured)) server = configured;
    const bool is_new = server_token(&server, false, token, NULL) == TALLY_OK &&
                        token[0] != '\0' &&
                        strcmp(log->authorization + strlen(BEARER), token) != 0;

    if (is_new) {
        (void)snprintf(log->authorization, sizeof log->authorization, BEARER "%s", token);
        log->sends_server_token = true;
    }
    explicit_bzero(token, sizeof token);
    return is_new;
}

enum tally_err remote_log_open(const char *url, const struct tally_certificate *certificate,
                               uint32_t timeout_ms, struct remote_log **ret_log,
                               struct tally_diag *diag)
{
    struct http_url parsed;

    if (parse_url(url, &parsed, diag) != TALLY_OK) return TALLY_E_INVALID;
    struct remote_log *log = calloc(1, sizeof *log);
    if (log == NULL) return TALLY_E_NO_MEMORY;
    log->timeout_ms = timeout_ms;
    format_base(&parsed, log->base);
    take_certificate(log, certificate);
    log->ca_file = server_authority(&parsed);
    const enum tally_err err = read_token(log, &parsed, diag);
    if (err == TALLY_OK)
        *ret_log = log;
    else
        remote_log_close(log);
    return err;
}

void remote_log_watch(struct remote_log *log, struct http_session *session)
{
    log->watched = true;
    log->session = session;
}

bool remote_log_gave_up(const struct remote_log *log)
{
    return log->session != NULL && http_session_gave_up(log->session, log->base);
}

bool remote_log_was_unreachable(const struct remote_log *log)
{
    return log->unreachable;
}

struct remote_log *remote_log_copy(const struct remote_log *log)
{
    struct remote_log *copy = malloc(sizeof *copy);

    if (copy == NULL) return NULL;
    *copy = *log;
    copy->connection = NULL;
    copy->session = NULL;
    copy->reply = (struct http_reply){0};
    return copy;
}

void remote_log_close(struct remote_log *log)
{
    if (log == NULL) return;
    http_connection_close(log->connection);
    free(log->reply.body);
    explicit_bzero(log, sizeof *log);
    free(log);
}

void remote_log_set_timeout(struct remote_log *log, uint32_t timeout_ms)
{
    log->timeout_ms = timeout_ms;
}

/* ---- requests ------------------------------------------------------------------------ */

static bool is_gateway_error(unsigned status)
{
    return status == 502 || status == 504;
}

static enum tally_err refused(const struct remote_log *log, const char *path,
                              struct tally_diag *diag)
{
    const unsigned status = log->reply.status;
    const char *meaning = "";
    enum tally_err err = TALLY_E_IO;
    const char *const secrets[] = {log->authorization, NULL};
    char reason[HTTP_REASON_SIZE] = "";

    if (status / 100 != 3 && status != 404) http_reply_reason(&log->reply, secrets, reason);
    if ((status == 401 || status == 403) && (sends_certificate(log) || sends_key(log)))
        return fail(diag, TALLY_E_ACCESS, "%.100s refused %s (%u): %s", log->base,
                    sends_key(log) ? "your key" : "the reader certificate", status, reason);
    if (status == 404 || status == 410) {
        err = TALLY_E_NOT_FOUND;
        meaning = ": the server does not have this file";
    } else if (status == 401 || status == 403) {
        err = TALLY_E_ACCESS;
        meaning = log->authorization[0] == '\0'
                      ? "; set TALLY_LOG_TOKEN_FILE to a file with a token for this server, or "
                        "give a reader certificate (--cert)"
                  : log->sends_server_token
                      ? ": the server refused your token"
                      : ": the server refused the token in TALLY_LOG_TOKEN_FILE";
    } else if (is_gateway_error(status)) {
        err = TALLY_E_BUSY;
        meaning = ": a proxy cannot reach the server";
    } else if (status == 429 || status / 100 == 5) {
        err = TALLY_E_BUSY;
        meaning = ": the server is not ready; try again later";
    } else if (status / 100 == 3) {
        meaning = ": redirects are not followed; give the log's final URL";
    }
    return fail(diag, err, "%.100s%.*s returned HTTP status %u%s%s%s", log->base,
                (int)strcspn(path, "?"), path, status, meaning,
                reason[0] == '\0' ? "" : "; it says: ", reason);
}

static enum tally_err unusable(const struct remote_log *log, const char *path, const char *why,
                               struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "the reply from %.100s%.*s is unusable: %s", log->base,
                (int)strcspn(path, "?"), path, why);
}

static enum tally_err get_once(struct remote_log *log, const char *path, size_t size_max,
                               struct tally_diag *diag)
{
    char url[BASE_SIZE + HTTP_URL_SIZE], health_url[BASE_SIZE + sizeof HTTP_HEALTH_PATH];
    struct http_field headers[1 + COUNT(log->headers)];
    size_t count = 0;

    if (log->authorization[0] != '\0')
        headers[count++] = (struct http_field){"Authorization", log->authorization};
    for (size_t i = 0; i < COUNT(log->headers); i++)
        if (log->headers[i].name != NULL) headers[count++] = log->headers[i];
    const struct http_call call = {
        .method = "GET",
        .url = url,
        .headers = {headers, count},
        .ca_file = log->ca_file,
        .timeout_ms = log->timeout_ms,
        .body_max = size_max > ERROR_BODY_SIZE ? size_max : ERROR_BODY_SIZE,
        .kept = &log->connection,
        .liveness = {.health_url = log->watched ? health_url : NULL,
                     .quiet_ms =
                         log->answered && log->session == NULL ? SHARED_LINK_QUIET_MS : 0,
                     .bytes_per_ms = log->watched ? 1 : 0},
        .ret_unreachable = &log->unreachable,
    };

    (void)snprintf(url, sizeof url, "%s%s", log->base, path);
    (void)snprintf(health_url, sizeof health_url, "%s" HTTP_HEALTH_PATH, log->base);
    free(log->reply.body);
    log->reply = (struct http_reply){0};
    const enum tally_err err = log->session != NULL
                                   ? http_session_call(log->session, &call, &log->reply, diag)
                                   : http_call(&call, &log->reply, diag);
    if (err != TALLY_OK) return err;
    log->answered = true;
    if (log->reply.status != 200) return refused(log, path, diag);
    return log->reply.size <= size_max ? TALLY_OK
                                       : unusable(log, path, "it is too large", diag);
}

/* Answers a refusal with the enrolled key's saved credential, and then with a new one. */
static enum tally_err get_by_key(struct remote_log *log, const char *path, size_t size_max,
                                 struct tally_diag *diag)
{
    const char *key =
        server_reader_key((struct tally_certificate){text_or_null(log->cert), log->key});
    char credential[CREDENTIAL_TEXT_SIZE];
    enum tally_err err = TALLY_E_ACCESS;
    struct tally_hash ledger_id;
    struct http_url url;

    if (key == NULL || !http_url_parse_base(log->base, &url)) return err;
    key_login_saved(&url, key, credential);
    for (bool renewed = false; !renewed && key_login_is_offered(&log->reply, &ledger_id);) {
        renewed = credential[0] == '\0';
        if (renewed && key_login_renew(&url, key, &ledger_id, credential, diag) != TALLY_OK)
            break;
        (void)snprintf(log->authorization, sizeof log->authorization, BEARER "%s", credential);
        explicit_bzero(credential, sizeof credential);
        err = get_once(log, path, size_max, diag);
    }
    return err;
}

/* Fetches a path into `reply`. Only status 200 is a success. */
static enum tally_err get_path(struct remote_log *log, const char *path, size_t size_max,
                               struct tally_diag *diag)
{
    enum tally_err err = get_once(log, path, size_max, diag);

    if (err != TALLY_E_ACCESS) return err;
    if (token_was_replaced(log)) return get_once(log, path, size_max, diag);
    if (log->reply.status == 401 &&
        (log->authorization[0] == '\0' || log->sends_server_token) && log->cert[0] == '\0' &&
        take_server_token(log))
        return get_once(log, path, size_max, diag);
    if (log->cert[0] == '\0' && (log->authorization[0] == '\0' || sends_key(log)))
        return get_by_key(log, path, size_max, diag);
    if (log->reply.status != 401 || log->cert[0] == '\0' ||
        (log->authorization[0] != '\0' && !sends_certificate(log)))
        return err;
    /* An earlier credential may have expired, or its certificate may have been replaced. */
    if (sign_credential(log, diag)) err = get_once(log, path, size_max, diag);
    if (log->reply.status == 401) log->authorization[0] = '\0'; /* other paths may need none */
    return err;
}

uint32_t remote_log_retry_after_s(const struct remote_log *log)
{
    return log->reply.retry_after_s;
}

uint64_t remote_log_clock_ms(const struct remote_log *log)
{
    return http_reply_clock_ms(&log->reply);
}

/* Object stores answer 403 for a missing file unless the client may list the bucket. */
static bool was_missing(const struct remote_log *log)
{
    return log->reply.status == 404 || log->reply.status == 410 || log->reply.status == 403;
}

static enum tally_err get_into(struct remote_log *log, const char *path, size_t size_max,
                               struct arena *arena, struct bytes *ret_body,
                               struct tally_diag *diag)
{
    const enum tally_err err = get_path(log, path, size_max, diag);

    if (err != TALLY_OK) return err;
    *ret_body = arena_copy(arena, bytes_of(log->reply.body, log->reply.size));
    return ret_body->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err remote_log_note(struct remote_log *log, enum remote_note which,
                               struct arena *arena, struct export_checkpoint *ret_checkpoint,
                               struct tally_diag *diag)
{
    const char *path = which == REMOTE_LATEST ? "latest" : "checkpoint";
    struct tally_diag why = {""};
    struct bytes note = {0};
    enum tally_err err = get_into(log, path, LIMIT_NOTE_SIZE, arena, &note, diag);

    if (which == REMOTE_LATEST && was_missing(log)) {
        path = "checkpoint";
        err = get_into(log, path, LIMIT_NOTE_SIZE, arena, &note, diag);
    }
    if (err != TALLY_OK && was_missing(log) && diag != NULL) {
        why = *diag;
        tally_diag_set(diag, "%.180s; give the URL that the log's server prints when it starts",
                       why.text);
    }
    if (err != TALLY_OK) return err;
    return export_checkpoint_parse(note, ret_checkpoint, &why) == TALLY_OK
               ? TALLY_OK
               : unusable(log, path, why.text, diag);
}

enum tally_err remote_log_links(struct remote_log *log, struct arena *arena,
                                struct links *ret_links, struct tally_diag *diag)
{
    struct links *links = ret_links;
    char path[TILES_PATH_SIZE];

    *links = (struct links){.list = arena_alloc(arena, LINKS_MAX * sizeof *links->list)};
    if (links->list == NULL) return TALLY_E_NO_MEMORY;
    for (size_t size = 0; links->count < LINKS_MAX && size < LINKS_SIZE_MAX;
         size += links->list[links->count++].size) {
        (void)snprintf(path, sizeof path, "chain/%u.tlog-proof", (unsigned)links->count + 1);
        const enum tally_err err =
            get_into(log, path, LIMIT_PROOF_FILE_SIZE, arena, &links->list[links->count], diag);
        if (err != TALLY_OK) return was_missing(log) ? TALLY_OK : err;
    }
    return TALLY_OK;
}

/* ---- tiles --------------------------------------------------------------------------- */

/* A log may delete a partial tile once the full one exists; *width is then raised. If both are
 * missing, the error names the partial one. */
static enum tally_err get_tile(struct remote_log *log, int level, uint64_t index,
                               uint32_t *width, char ret_path[TILES_PATH_SIZE],
                               struct tally_diag *diag)
{
    const size_t size_max = level == TILES_BUNDLE ? TILES_BUNDLE_SIZE_MAX : TILES_TILE_SIZE_MAX;
    struct tally_diag why = {""};

    tiles_path(level, index, *width, ret_path);
    const enum tally_err err = get_path(log, ret_path, size_max, diag);
    if (*width == TILES_WIDTH || !was_missing(log)) return err;
    *width = TILES_WIDTH;
    tiles_path(level, index, TILES_WIDTH, ret_path);
    const enum tally_err full = get_path(log, ret_path, size_max, &why);
    if (was_missing(log)) return err;
    if (full != TALLY_OK && diag != NULL) *diag = why;
    return full;
}

enum tally_err remote_log_tile(void *context, uint32_t level, uint64_t index, uint32_t width,
                               struct tally_hash *ret_hashes, struct tally_diag *diag)
{
    struct remote_log *log = context;
    char path[TILES_PATH_SIZE];
    uint32_t fetched = width;
    const enum tally_err err = get_tile(log, (int)level, index, &fetched, path, diag);

    if (err != TALLY_OK) return err;
    if (log->reply.body == NULL || log->reply.size != (size_t)fetched * TALLY_HASH_BYTES)
        return unusable(log, path, "its size does not match the tile's width", diag);
    memcpy(ret_hashes, log->reply.body, (size_t)width * TALLY_HASH_BYTES);
    return TALLY_OK;
}

enum tally_err remote_log_bundle(struct remote_log *log, uint64_t index, uint32_t width,
                                 uint8_t **ret_data, size_t *ret_size, struct bytes *ret_leaves,
                                 struct tally_diag *diag)
{
    struct bytes leaves[TILES_WIDTH];
    struct tally_diag why = {""};
    char path[TILES_PATH_SIZE];
    uint32_t fetched = width;
    const enum tally_err err = get_tile(log, TILES_BUNDLE, index, &fetched, path, diag);

    if (err != TALLY_OK) return err;
    if (tiles_bundle_split(bytes_of(log->reply.body, log->reply.size), fetched, leaves, &why) !=
        TALLY_OK)
        return unusable(log, path, why.text, diag);
    memcpy(ret_leaves, leaves, width * sizeof *leaves);
    *ret_data = (uint8_t *)log->reply.body;
    log->reply.body = NULL;
    *ret_size = (size_t)(leaves[width - 1].data - *ret_data) + leaves[width - 1].size;
    return TALLY_OK;
}

/* ---- status proofs ------------------------------------------------------------------- */

/* The path has space for three names whose every byte is percent-encoded. */
enum { PATH_SIZE = 128 + 3 * 3 * LIMIT_SUBJECT_SIZE };

static void add_parameter(struct text *path, const char *name, const char *value)
{
    if (value == NULL || value[0] == '\0') return;
    text_put(path, "&%s=", name);
    text_put_percent(path, value, strnlen(value, LIMIT_SUBJECT_SIZE), "-._~/");
}

enum tally_err remote_log_status(const char *url, const struct tally_certificate *certificate,
                                 const struct tally_question *question, uint32_t timeout_ms,
                                 struct http_reply *ret_proof, struct tally_diag *diag)
{
    const struct tally_check_query *query = &question->check;
    char weights[STATUS_WEIGHTS_MAX * OUT_HEX_SIZE];
    struct text list = text_begin(weights, sizeof weights);
    char path[PATH_SIZE];
    struct text text = text_begin(path, sizeof path);
    struct remote_log *log = NULL;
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
    for (size_t i = 0; i < question->weights_count && i < STATUS_WEIGHTS_MAX; i++)
        text_put(&list, "%s%s", i == 0 ? "" : ",", OUT_HEX(question->weights[i].bytes));
    enum tally_err err = remote_log_open(url, certificate, timeout_ms, &log, &why);

    if (err == TALLY_OK) log->headers[0] = (struct http_field){STATUS_LARGE_HEADER, "1"};
    if (err == TALLY_OK && weights[0] != '\0')
        log->headers[1] = (struct http_field){STATUS_WEIGHTS_HEADER, weights};
    if (err == TALLY_OK) err = get_path(log, path, TLOGPROOF_SIZE_MAX, &why);
    if (log != NULL && (log->unreachable || is_gateway_error(log->reply.status))) {
        err = TALLY_E_TIMEOUT;
    } else if (log != NULL && http_reply_is_substitute(&log->reply)) {
        /* A mistyped URL gets such replies too, so fail-open must not take them for silence. */
        err = fail(&why, TALLY_E_IO, "the reply from %.90s has status %u, and is not Tally's",
                   log->base, log->reply.status);
    } else if (err == TALLY_OK) {
        *ret_proof = log->reply;
        log->reply.body = NULL;
    }
    remote_log_close(log);
    if (err == TALLY_OK) return TALLY_OK;
    return fail(diag, err, "no witnessed status proof came from the tile server: %.145s%s",
                why.text,
                err == TALLY_E_TIMEOUT ? "; check that 'tally tiles' is running"
                : err == TALLY_E_IO    ? "; check the URL of 'tally tiles', and TALLY_LOG_CA"
                                       : "");
}
