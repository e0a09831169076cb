/* As in a folder, the salt is written first and removed last, so replicas need no lock.
 *
 * libcurl 7.88 signs a URL as it is written and sends no hash of the body, whereas later
 * versions normalise the query. Every request is therefore already in the canonical form: its
 * parameters are sorted and percent-encoded, and each has an equals sign. */
#include "bucket/bucket.h"

#include <expat.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "program/allocated.h"
#include "wire/http/client.h"
#include "wire/http/url.h"

#define NOT_S3 "the reply is not that of an S3 service; check the URL"

enum {
    REGION_MAX = 64, /* libcurl cuts a longer one */
    VALUE_SIZE = 2048,
    URL_SIZE = 2 * HTTP_URL_SIZE, /* the client refuses one that was cut to this size */
    CREDENTIALS_SIZE_MAX = 64 * 1024,
    PAGE_SIZE_MAX = 4 * 1024 * 1024, /* for 1,000 keys */
    PAGES_MAX = 100 * 1000,
    RETRIES = 2,
    FIRST_PAUSE_MS = 100,
    SUSPENSION_MS_MAX = 5000,
    SLOW_BYTES_PER_MS = 1024, /* an upload gets time for this rate */
    LOG_INTERVAL_MS = 60 * 1000,
};

/* ---- XML ------------------------------------------------------------------------------- */

/* What a reply says. Elements that are not needed are ignored. */
struct answer {
    const char *root, *word_name; /* the names of the outer element, and of `word` */
    void (*see_key)(void *context, const char *key); /* or NULL */
    void *context;
    char word[64], key[VALUE_SIZE], token[VALUE_SIZE]; /* the last of each */

    bool has_root, is_foreign;
    char buffer[VALUE_SIZE];
    struct text text; /* of the current element */
};

static void on_start(void *context, const char *name, const char **attributes)
{
    struct answer *answer = context;

    (void)attributes;
    if (!answer->has_root) answer->is_foreign = strcmp(name, answer->root) != 0;
    answer->has_root = true;
    answer->text = text_begin(answer->buffer, sizeof answer->buffer);
}

static void on_text(void *answer, const char *data, int size)
{
    text_put(&((struct answer *)answer)->text, "%.*s", size, data);
}

static void on_end(void *context, const char *name)
{
    struct answer *answer = context;
    const char *text = answer->buffer;

    if (strcmp(name, answer->word_name) == 0)
        (void)snprintf(answer->word, sizeof answer->word, "%.*s",
                       (int)strspn(text, HTTP_ALPHANUMERIC), text);
    if (strcmp(name, "NextContinuationToken") == 0) memcpy(answer->token, text, VALUE_SIZE);
    if (strcmp(name, "Key") != 0 || answer->see_key == NULL || answer->is_foreign) return;
    memcpy(answer->key, text, VALUE_SIZE);
    answer->see_key(answer->context, text);
}

/* Returns whether the reply is complete XML of the expected kind. */
static bool read_answer(const struct http_reply *reply, struct answer *answer)
{
    XML_Parser parser = XML_ParserCreate(NULL);

    ALLOCATED(parser != NULL);
    XML_SetUserData(parser, answer);
    XML_SetElementHandler(parser, on_start, on_end);
    XML_SetCharacterDataHandler(parser, on_text);
    const bool complete = XML_Parse(parser, reply->body, (int)reply->size, 1) == XML_STATUS_OK;
    XML_ParserFree(parser);
    return complete && !answer->is_foreign;
}

/* ---- requests -------------------------------------------------------------------------- */

/* Takes the lines "NAME = VALUE" below the line "[PROFILE]". The results point into `file`. */
static void take_credentials(char *file, const char *profile, struct http_signing *signing,
                             const char **session_token)
{
    bool wanted = false;

    for (char *line; (line = strsep(&file, "\r\n")) != NULL;) {
        if (line[0] == '[') wanted = text_same(strtok_r(line + 1, "]", &line), profile);
        const char *name = wanted ? strtok_r(line, " \t=", &line) : NULL;

        if (name == NULL) continue;
        const char *value = strtok_r(line + strspn(line, " \t="), " \t", &line);

        if (strcmp(name, "aws_access_key_id") == 0) signing->key_id = value;
        if (strcmp(name, "aws_secret_access_key") == 0) signing->secret = value;
        if (strcmp(name, "aws_session_token") == 0) *session_token = value;
    }
}

/* Sends a request with the current credentials. Without `ret_reply`, it only checks it. */
static enum tally_err send_once(const struct bucket *bucket, struct http_call call,
                                struct http_reply *ret_reply, struct tally_diag *diag)
{
    char hex[2 * TALLY_HASH_BYTES + 1];
    struct http_field fields[] = {{"Content-Type", "application/octet-stream"},
                                  {"x-amz-content-sha256", hex},
                                  {"x-amz-security-token", NULL}};
    struct http_signing signing = {.region = bucket->region};
    struct tally_hash hash;
    uint8_t *file = NULL;
    size_t size = 0;
    enum tally_err err =
        file_read_private(bucket->credentials_file, CREDENTIALS_SIZE_MAX, &file, &size, diag);

    if (err != TALLY_OK) return TALLY_E_INVALID;
    take_credentials((char *)file, bucket->profile, &signing, &fields[2].value);
    hash_sha256(call.body.data, call.body.size, &hash);
    bytes_hex(hash.bytes, TALLY_HASH_BYTES, hex);
    call.headers = (struct http_fields){fields, fields[2].value == NULL ? 2 : 3};
    call.signing = &signing;
    call.ca_file = bucket->ca_file;
    if (signing.key_id == NULL || signing.secret == NULL)
        err = fail(diag, TALLY_E_INVALID,
                   "%s needs aws_access_key_id and aws_secret_access_key below a line [%s]",
                   bucket->credentials_file, bucket->profile);
    else
        err = ret_reply == NULL ? http_call_check(&call, diag)
                                : http_call(&call, ret_reply, diag);
    secret_wipe(file, size);
    free(file);
    return err;
}

enum tally_err bucket_check(const struct bucket *bucket, struct tally_diag *diag)
{
    return send_once(bucket, (struct http_call){.method = "GET", .url = bucket->url}, NULL,
                     diag);
}

/* Returns TALLY_E_BUSY for a transient failure. A status alone says nothing about an object,
 * because a proxy may send it, and because a missing bucket has the same one. */
static enum tally_err check_reply(const struct http_reply *reply, struct tally_diag *diag)
{
    struct answer answer = {.root = "Error", .word_name = "Code"};
    const unsigned status = reply->status;
    const bool transient = status == 408 || status == 429 || (status >= 500 && status != 501);

    if (status / 100 == 2) return TALLY_OK;
    const char *code = read_answer(reply, &answer) ? answer.word : "";

    if (status == 404 && text_same(code, "NoSuchKey")) return TALLY_E_NOT_FOUND;
    return fail(diag, transient ? TALLY_E_BUSY : TALLY_E_IO, "it answered %u%s%s; %s", status,
                code[0] == '\0' ? "" : " ", code,
                transient                                 ? "try again later"
                : text_same(code, "RequestTimeTooSkewed") ? "correct this machine's clock"
                : text_same(code, "NoSuchBucket")         ? "create it, or correct the URL"
                : status == 403 || text_ends(code, "Token")
                    ? "check the credentials and their permissions"
                    : "check the URL and the region");
}

static enum tally_err fail_request(struct bucket *bucket, const char *why,
                                   struct tally_diag *diag)
{
    const uint64_t now_ms = clock_monotonic_ms();

    bucket->failures++;
    if (bucket->log != NULL && now_ms >= bucket->silent_until_ms) {
        bucket->silent_until_ms = now_ms + LOG_INTERVAL_MS;
        output_note(bucket->log, "cannot use the bucket %s: %s", bucket->store.path, why);
    }
    return fail(diag, TALLY_E_IO, "cannot use the bucket %.70s: %s", bucket->store.path, why);
}

/* Sends a request, which is idempotent, until its reply is final. After an outage, requests are
 * suspended for as long as it took to notice it. Free the reply's body even after an error. */
static enum tally_err exchange(const struct documents *store, struct http_call call,
                               struct http_reply *ret_reply, struct tally_diag *diag)
{
    struct bucket *bucket = store->bucket;
    const uint64_t began_ms = clock_monotonic_ms();
    const uint64_t usual_ms =
        began_ms + bucket->timeout_ms + call.body.size / SLOW_BYTES_PER_MS;
    const bool hurried = store->deadline_ms != 0 && store->deadline_ms < usual_ms;
    const uint64_t deadline_ms = hurried ? store->deadline_ms : usual_ms;
    struct tally_diag why = {""};
    enum tally_err err = TALLY_E_BUSY;
    uint64_t now_ms = began_ms;
    const bool may_send = began_ms >= bucket->suspended_until_ms && began_ms < deadline_ms;
    size_t slot = may_send ? 0 : BUCKET_REQUESTS_MAX;

    *ret_reply = (struct http_reply){0};
    while (slot < BUCKET_REQUESTS_MAX && atomic_exchange(&bucket->taken[slot], true)) slot++;
    if (slot == BUCKET_REQUESTS_MAX)
        return fail_request(bucket, "it is slow or has just failed; try again later", diag);
    call.kept = &bucket->connections[slot];
    for (int n = 0; err == TALLY_E_BUSY && n <= RETRIES && now_ms < deadline_ms; n++) {
        free(ret_reply->body);
        ret_reply->body = NULL;
        call.timeout_ms = (uint32_t)(deadline_ms - now_ms);
        err = send_once(bucket, call, ret_reply, &why) == TALLY_OK
                  ? check_reply(ret_reply, &why)
                  : TALLY_E_BUSY;
        if (err == TALLY_E_BUSY && n < RETRIES) (void)poll(NULL, 0, FIRST_PAUSE_MS << n);
        now_ms = clock_monotonic_ms();
    }
    bucket->taken[slot] = false;
    if (err == TALLY_E_BUSY && !hurried)
        bucket->suspended_until_ms = now_ms + min_u64(now_ms - began_ms, SUSPENSION_MS_MAX);
    return err == TALLY_OK || err == TALLY_E_NOT_FOUND ? err
                                                       : fail_request(bucket, why.text, diag);
}

/* Sends a request about a document's content or salt. `reply` may be NULL. */
static enum tally_err ask_object(const struct documents *store, const char *method,
                                 const struct document_id *id, bool salt, struct bytes body,
                                 struct http_reply *reply, struct tally_diag *diag)
{
    char name[DOCUMENT_NAME_SIZE], url[sizeof store->path + sizeof name];
    struct http_reply own = {0};
    const struct http_call call = {method, url, .body = body,
                                   .body_max = reply == NULL || salt ? 0 : DOCUMENT_SIZE_MAX};

    if (reply == NULL) reply = &own;
    (void)snprintf(url, sizeof url, "%s%s", store->path, documents_name(id, salt, name));
    enum tally_err err = exchange(store, call, reply, diag);

    if (text_same(method, "DELETE"))
        err = err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
    else if (err == TALLY_OK ? http_reply_header(reply, "ETag") == NULL
                             : err == TALLY_E_NOT_FOUND && text_same(method, "PUT"))
        err = fail_request(store->bucket, NOT_S3, diag);
    free(own.body);
    return err;
}

/* Starts the URL of a request about the whole bucket. */
static struct text begin_query(const struct bucket *bucket, char url[URL_SIZE])
{
    struct text text = text_begin(url, URL_SIZE);

    text_put(&text, "%.*s?", (int)(bucket->prefix - bucket->store.path), bucket->store.path);
    return text;
}

static enum tally_err ask_bucket(const struct documents *store, const char *url,
                                 struct answer *answer, struct tally_diag *diag)
{
    struct http_reply reply;
    enum tally_err err = exchange(
        store, (struct http_call){"GET", url, .body_max = PAGE_SIZE_MAX}, &reply, diag);

    if (err == TALLY_E_NOT_FOUND || (err == TALLY_OK && !read_answer(&reply, answer)))
        err = fail_request(store->bucket, NOT_S3, diag);
    free(reply.body);
    return err;
}

void bucket_warn_of_versions(struct bucket *bucket, struct output *output)
{
    struct answer answer = {.root = "VersioningConfiguration", .word_name = "Status"};
    struct tally_diag diag = {""};
    char url[URL_SIZE];
    struct text text = begin_query(bucket, url);

    text_put(&text, "versioning=");
    if (ask_bucket(&bucket->store, url, &answer, &diag) != TALLY_OK)
        output_note(output, "warning: %s; its versioning is therefore unknown", diag.text);
    else if (text_same(answer.word, "Enabled") || text_same(answer.word, "Suspended"))
        output_note(output,
                    "warning: the bucket %s has or had versioning, so erased documents remain "
                    "as old versions; use a bucket without it, or let old versions expire",
                    bucket->store.path);
}

/* ---- listing --------------------------------------------------------------------------- */

struct listing {
    const char *prefix;
    documents_visit *visit; /* or NULL */
    void *context;
    enum tally_err err; /* of `visit` */
    bool has_last;
    struct tally_hash last;
};

/* Keys are sorted, so that of a salt follows that of its content. */
static void see_key(void *context, const char *key)
{
    struct listing *listing = context;
    struct document_id id;

    if (listing->err != TALLY_OK || !text_begins(key, listing->prefix) ||
        !documents_parse_name(key + strlen(listing->prefix), &id) ||
        (listing->has_last && hash_equal(&id.hash, &listing->last)))
        return;
    listing->has_last = true;
    listing->last = id.hash;
    if (listing->visit != NULL) listing->err = listing->visit(listing->context, &id);
}

static void put_value(struct text *text, const char *before, const char *value)
{
    if (value[0] != '\0') text_put(text, "%s", before);
    text_put_percent(text, value, strlen(value), "-._~");
}

/* Visits the documents whose names begin with `start`, and returns TALLY_E_NOT_FOUND in place
 * of TALLY_OK if `visit` is NULL and there is none. A page continues after the last key,
 * because libcurl 8.14 signs a plus sign in a continuation token wrongly. */
static enum tally_err list_from(const struct documents *store, const char *start,
                                documents_visit *visit, void *context, struct tally_diag *diag)
{
    struct listing listing = {store->bucket->prefix, visit, context, .err = TALLY_OK};
    struct answer last = {.root = NULL};
    char url[URL_SIZE];

    for (unsigned n = 0; n < PAGES_MAX; n++) {
        struct answer page = {"ListBucketResult", "IsTruncated", see_key, .context = &listing};
        struct text text = begin_query(store->bucket, url);
        const char *token = last.key[0] == '\0' ? last.token : "";

        put_value(&text, "continuation-token=", token);
        text_put(&text, "%slist-type=2&prefix=", token[0] == '\0' ? "" : "&");
        put_value(&text, "", listing.prefix);
        put_value(&text, "", start);
        put_value(&text, "&start-after=", last.key);
        const enum tally_err err = ask_bucket(store, url, &page, diag);

        if (err != TALLY_OK || listing.err != TALLY_OK)
            return err != TALLY_OK ? err : listing.err;
        if (text_same(page.word, "false"))
            return visit != NULL || listing.has_last ? TALLY_OK : TALLY_E_NOT_FOUND;
        if (page.key[0] != '\0' ? strcmp(page.key, last.key) <= 0
                                : page.token[0] == '\0' || text_same(page.token, last.token))
            break;
        last = page;
    }
    return fail_request(store->bucket, "its listing does not end", diag);
}

/* ---- the store ------------------------------------------------------------------------- */

static const struct bytes no_body;

static enum tally_err bucket_list(const struct documents *store, documents_visit *visit,
                                  void *context, struct tally_diag *diag)
{
    const enum tally_err err = list_from(store, "sha256/", visit, context, diag);

    return err == TALLY_OK ? list_from(store, "salted/", visit, context, diag) : err;
}

/* The reply to a HEAD request would not tell a missing object from a missing bucket. */
static enum tally_err bucket_probe(const struct documents *store, const struct document_id *id,
                                   struct tally_diag *diag)
{
    char name[DOCUMENT_NAME_SIZE];

    return list_from(store, documents_name(id, false, name), NULL, NULL, diag);
}

static enum tally_err bucket_get(const struct documents *store, const struct document_id *id,
                                 struct document *ret_document, struct tally_diag *diag)
{
    struct http_reply content, line = {0};
    uint8_t salt[DOCUMENT_SALT_SIZE];
    enum tally_err err = ask_object(store, "GET", id, false, no_body, &content, diag);
    enum tally_err found = err;

    if (err == TALLY_OK && id->salted) {
        err = ask_object(store, "GET", id, true, no_body, &line, diag);
        if (err == TALLY_E_NOT_FOUND) found = bucket_probe(store, id, diag); /* just removed? */
        if (err == TALLY_OK)
            err = document_salt_parse((uint8_t *)line.body, line.size, salt, NULL);
    }
    if (err == TALLY_OK)
        err = document_of(bytes_of(content.body, content.size), id->salted ? salt : NULL,
                          ret_document, diag);
    secret_wipe(salt, sizeof salt);
    free(content.body);
    free(line.body);
    if (found == TALLY_E_IO) return found;
    return documents_end_read(store, id, found == TALLY_OK, err, ret_document, diag);
}

static enum tally_err bucket_put(const struct documents *store, const struct document *document,
                                 struct tally_diag *diag)
{
    const struct bytes content = bytes_of(document->data, (size_t)document->size);
    const struct document_id *id = &document->id;
    char line[DOCUMENT_SALT_LINE_SIZE];
    enum tally_err err = documents_verify(store, id, diag);

    if (err != TALLY_E_NOT_FOUND && err != TALLY_E_CORRUPT) return err;
    const struct bytes salt = document_salt_line(document->salt, line);

    err = id->salted ? ask_object(store, "PUT", id, true, salt, NULL, diag) : TALLY_OK;
    secret_wipe(line, sizeof line);
    return err == TALLY_OK ? ask_object(store, "PUT", id, false, content, NULL, diag) : err;
}

static enum tally_err bucket_remove(const struct documents *store, const struct document_id *id,
                                    bool *ret_deleted, struct tally_diag *diag)
{
    enum tally_err err = bucket_probe(store, id, diag);

    if (err == TALLY_OK) err = ask_object(store, "DELETE", id, false, no_body, NULL, diag);
    if (err == TALLY_OK && id->salted)
        err = ask_object(store, "DELETE", id, true, no_body, NULL, diag);
    *ret_deleted = err == TALLY_OK;
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

enum tally_err bucket_open(struct bucket *bucket, struct tally_diag *diag)
{
    static const struct documents_backend backend = {bucket_get, bucket_probe, bucket_put,
                                                     bucket_remove, .list = bucket_list};
    const char *region = bucket->region;
    struct http_url url;

    if (!http_url_parse_base(bucket->url, &url) || url.target[1] == '\0')
        return fail(diag, TALLY_E_INVALID,
                    "'url' must have the form https://HOST[:PORT]/BUCKET[/PREFIX], with only "
                    "letters, digits and - . _ ~ in the path");
    if (!url.tls && !http_host_is_loopback(url.host))
        return fail(diag, TALLY_E_INVALID,
                    "http:// is allowed only for a bucket on this machine; use https://");
    if (strlen(region) > REGION_MAX || region[strspn(region, HTTP_ALPHANUMERIC "-_")] != '\0')
        return fail(diag, TALLY_E_INVALID, "'region' must be a name such as eu-west-1");
    bucket->store =
        (struct documents){.configured = true, .backend = &backend, .bucket = bucket};
    struct text text = text_begin(bucket->store.path, sizeof bucket->store.path);

    text_put(&text, "%s://%s%s", url.tls ? "https" : "http", url.authority, url.target);
    bucket->prefix = text.to + text.at - strlen(strchr(url.target + 1, '/') + 1);
    return TALLY_OK;
}

void bucket_close(struct bucket *bucket)
{
    for (size_t i = 0; i < BUCKET_REQUESTS_MAX; i++)
        http_connection_close(bucket->connections[i]);
}
