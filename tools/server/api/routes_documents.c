/* The routes that download, upload and delete documents. */
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/base64.h"
#include "base/text/inert.h"
#include "bucket/diagnosis.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/api/document_lookup.h"
#include "server/api/erased.h"
#include "server/api/guard.h"
#include "server/api/routes.h"
#include "server/api/schemas.h"
#include "server/api/uploads.h"
#include "server/api/writer.h"

enum { COPIED_SIZE_MAX = 256 * 1024 };

/* Adds the header by which a client tells this server's statement from a proxy's status. */
static enum tally_err stating(struct call *call, const char *state, enum tally_err err)
{
    if (err == TALLY_OK) http_response_header(&call->response, DOCUMENTS_STATE_HEADER, state);
    return err;
}

/* Sets the problem `err`, which states something about the document. */
static enum tally_err refuse_stating(struct call *call, const char *state, enum tally_err err)
{
    return stating(call, state, call_problem(call, 0, err, NULL));
}

static enum tally_err no_document(struct call *call)
{
    return refuse_stating(
        call, "missing",
        call_refuse(
            call, 404,
            "the store does not have this document; it was never stored, or was erased"));
}

static enum tally_err refuse_erased(struct call *call, const char *remedy)
{
    return refuse_stating(
        call, "erased",
        call_refuse(call, 410, "the ledger has erased this document%s", remedy));
}

/* ---- download ---- */

static const char *const findings[] = {
    "present", "missing",   "erased", "damaged", DOCUMENTS_OUT_OF_SCOPE,
    "omitted", "postponed", NULL};

/* Opens the file that `before` describes, unless it has changed since. Returns -1 otherwise. */
static int open_unchanged(const char *path, const struct stat *before)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat now;

    if (fd < 0 || (fstat(fd, &now) == 0 && watched_file_same(&now, before))) return fd;
    (void)close(fd);
    return -1;
}

/* Returns a file without a name that holds the document, or -1. */
static int open_copy(const char *folder, const struct document *document)
{
    char path[DISK_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/.download-XXXXXX", folder);
    const int fd = mkostemp(path, O_CLOEXEC);

    if (fd < 0 || (unlink(path) == 0 &&
                   file_write_on(fd, bytes_of(document->data, (size_t)document->size))))
        return fd;
    (void)close(fd);
    return -1;
}

/* A large document is sent from a file after it was verified, so that slow callers hold no
 * copies of it in memory. */
static enum tally_err set_content(struct call *call, const char *path,
                                  const struct stat *before, const struct document *document)
{
    const char *type = route_document.response_type;

    if (document->size <= COPIED_SIZE_MAX)
        return call_bytes(call, type, bytes_of(document->data, (size_t)document->size));
    const int fd = call->api->documents->bucket == NULL
                       ? open_unchanged(path, before)
                       : open_copy(call->api->settings.state, document);
    if (fd < 0)
        return call_fail(
            call, TALLY_E_BUSY,
            "the document could not be opened again after it was verified; try again");
    call->response = http_response_file(type, fd, (size_t)document->size);
    return TALLY_OK;
}

/* A browser saves the response, and never displays or runs it. */
static enum tally_err attach(struct call *call, const struct document_id *id)
{
    static pthread_mutex_t one_large = PTHREAD_MUTEX_INITIALIZER; /* bounds the memory */
    char path[DISK_PATH_MAX] = "", hex[OUT_HEX_SIZE], disposition[128];
    struct document document;
    struct stat before = {0};
    enum lookup_finding finding;

    /* No thread may wait for another one that waits for a bucket. */
    if (call->api->documents->bucket == NULL)
        (void)stat(documents_path(call->api->documents, id, path), &before);
    const bool large = before.st_size > COPIED_SIZE_MAX;
    if (large) (void)pthread_mutex_lock(&one_large);
    enum tally_err err = lookup_read(call, id, &document, &finding);

    if (err == TALLY_OK && finding == LOOKUP_PRESENT)
        err = set_content(call, path, &before, &document);
    if (err == TALLY_OK && finding == LOOKUP_PRESENT) {
        (void)snprintf(disposition, sizeof disposition, "attachment; filename=\"%s\"",
                       out_hex(id->hash.bytes, hex));
        http_response_header(&call->response, "Content-Disposition", disposition);
        if (id->salted)
            http_response_header(&call->response, DOCUMENTS_SALT_HEADER,
                                 out_hex(document.salt, hex));
    }
    document_free(&document);
    if (large) (void)pthread_mutex_unlock(&one_large);
    if (err != TALLY_OK) return err;
    if (finding == LOOKUP_OUT_OF_SCOPE)
        return stating(call, DOCUMENTS_OUT_OF_SCOPE,
                       call_problem(call, 403, TALLY_E_ACCESS, NULL));
    if (finding == LOOKUP_DAMAGED) return refuse_stating(call, "damaged", TALLY_E_CORRUPT);
    return finding == LOOKUP_MISSING ? no_document(call) : stating(call, "present", err);
}

static enum tally_err get_document(struct call *call)
{
    struct document_id id;
    enum lookup_finding finding = LOOKUP_MISSING;
    enum tally_err err = lookup_require_store(call);

    (void)call_hash(call, "hash", &id.hash);
    if (err == TALLY_OK) err = lookup_locate(call, &id, &finding);
    if (err != TALLY_OK) return err;
    if (finding == LOOKUP_MISSING) return no_document(call);
    return finding == LOOKUP_ERASED ? refuse_erased(call, "") : attach(call, &id);
}

static const struct api_field hash_parameters[] = {
    HASH("hash", "The SHA-256 or the commitment that an event records."),
};
const struct route route_document = {
    "GET",
    "/v1/documents/{hash}",
    "getDocument",
    "Download a document",
    "The server verifies the content against its hash. A salted document needs the access "
    "level `full`, and its salt is in the header Tally-Salt. A document outside the caller's "
    "scope gets status 403, with the header `Tally-Document: out_of_scope`.",
    .access = ACCESS_GATE,
    .takes_keys = true,
    ROUTE_PARAMETERS(hash_parameters),
    .response_type = "application/octet-stream",
    ROUTE_ERRORS(
        {404, .text = "The store does not have the document, or the server has no store."},
        {410, .text = "The store still had the document, but the ledger has erased it."}),
    .handle = get_document,
};

/* ---- several downloads ---- */

/* A bucket can be slow, so a batch postpones the documents that it has not begun by then. */
enum { BATCH_MS = 1500, BATCH_REQUEST_MAX = 32 * 1024 };

static bool exceeds_batch(const struct documents *store, const struct document_id *id)
{
    char path[DISK_PATH_MAX];
    struct stat info;

    return store->bucket == NULL && stat(documents_path(store, id, path), &info) == 0 &&
           info.st_size > DOCUMENTS_BATCH_BYTES;
}

/* Adds the content to `item` if it fits into *space bytes, and lowers that number. */
static enum tally_err fill_item(struct call *call, json_t *item, uint64_t *space,
                                enum lookup_finding *finding)
{
    struct document_id id;
    struct document document = {0};

    (void)out_hash_in(item, "hash", &id.hash);
    const bool with_content = !json_is_true(json_object_get(call->body, "without_content"));
    enum tally_err err = lookup_locate(call, &id, finding);

    if (err == TALLY_OK && *finding == LOOKUP_PRESENT && with_content &&
        exceeds_batch(call->api->documents, &id))
        *finding = LOOKUP_OMITTED;
    if (err == TALLY_OK && *finding == LOOKUP_PRESENT)
        err = lookup_read(call, &id, &document, finding);
    if (err != TALLY_OK) return err;
    if (*finding == LOOKUP_DAMAGED) {
        output_note(call->api->output, "a request of %s failed with E_CORRUPT: %s",
                    call->caller.name, call->diag.text);
    } else if (*finding == LOOKUP_OUT_OF_SCOPE) {
        char *text = call->diag.text;

        (void)inert_copy(text_bytes(text), false, text);
        out_put(item, "detail", json_string(text));
    } else if (*finding == LOOKUP_PRESENT && with_content && document.size > *space) {
        *finding = document.size > DOCUMENTS_BATCH_BYTES ? LOOKUP_OMITTED : LOOKUP_POSTPONED;
    } else if (*finding == LOOKUP_PRESENT && with_content) {
        char *text = alloc_or_stop(BASE64_TEXT_SIZE(document.size) + 1);

        *space -= document.size;
        base64_encode(document.data, (size_t)document.size, text);
        out_put(item, "content", json_stringn_nocheck(text, BASE64_TEXT_SIZE(document.size)));
        free(text);
        if (id.salted) out_put(item, "salt", out_json_hex(document.salt, sizeof document.salt));
    }
    document_free(&document);
    return TALLY_OK;
}

/* A failure that concerns one document is left to its single download, which reports it. If the
 * nodes or a bucket fail, the whole request does. */
static enum tally_err post_batch(struct call *call)
{
    uint64_t space = DOCUMENTS_BATCH_BYTES, until_ms = UINT64_MAX;
    enum lookup_finding finding = LOOKUP_PRESENT;
    json_t *items = call_keep(call, json_array());
    enum tally_err err = lookup_require_store(call);

    if (err != TALLY_OK) return err;
    JSON_EACH (json_object_get(call->body, "hashes"), hash) {
        json_t *item = json_pack("{s:O}", "hash", hash);

        out_push(items, item);
        if (clock_monotonic_ms() >= until_ms) finding = LOOKUP_POSTPONED;
        if (finding != LOOKUP_POSTPONED) err = fill_item(call, item, &space, &finding);
        if (err != TALLY_OK) {
            if (call->error_status == 503 ||
                (call->error_status == 0 && problem_status(err) > 500))
                return err;
            err = TALLY_OK;
            call->error_status = 0;
            finding = LOOKUP_OMITTED;
        }
        out_put(item, "state", json_string(findings[finding]));
        /* The wait for the nodes, which the first stored document causes, does not count. */
        if (until_ms == UINT64_MAX &&
            (call->has_erasures || call->api->documents->bucket != NULL))
            until_ms = clock_monotonic_ms() + BATCH_MS;
    }
    return call_json(call, json_pack("{s:O}", "items", items));
}

SCHEMA(batch_request, "DocumentBatchRequest", "The documents to download.",
       HASH("hashes", "The SHA-256 or the commitment of each document.", .list = true, .min = 1,
            .max = DOCUMENTS_BATCH_COUNT),
       FLAG("without_content", "Return only the states, as `HEAD` does.", MAYBE));
SCHEMA(
    batch_item, "DocumentBatchItem", "The result for one document.",
    HASH("hash", "The hash from the request."),
    TEXT("state",
         "As in the header Tally-Document. An `omitted` document is too large for a batch, is "
         "refused or cannot be read; download it singly. Ask again for a `postponed` one. All "
         "items after it are postponed too, and the first item never is.",
         .words = findings),
    BASE64("content", "The content of a `present` document.", MAYBE),
    HASH("salt", "Its salt, if the hash is a commitment.", MAYBE),
    TEXT("detail", "Why the document is `out_of_scope`, for people.", MAYBE));
SCHEMA(batch_response, "DocumentBatch", "Several documents.",
       LIST("items", &batch_item, "One item for each hash, in the order of the request."));
const struct route route_document_batch = {
    "POST",
    "/v1/documents/batch",
    "getDocuments",
    "Download several documents",
    "Each document passes the same checks as in a single download. A response has at most "
    "2 MiB of content, and less than 3 MiB in all. Repeating the request is safe.",
    .access = ACCESS_GATE,
    .takes_keys = true,
    .request = &batch_request,
    .request_max = BATCH_REQUEST_MAX,
    .response = &batch_response,
    ROUTE_ERRORS({404, .text = "The server has no document store."}),
    .handle = post_batch,
};

/* ---- upload ---- */

static enum tally_err admit_upload(struct call *call, size_t *ret_size_max)
{
    if (call->api->documents == NULL) return lookup_no_store(call);
    *ret_size_max = call->api->upload_size;
    if (call->api->upload_quota > 0) return TALLY_OK;
    return call_refuse(call, 403,
                       "uploads are switched off; start the gateway with "
                       "--upload-quota=MIB, or set upload_quota_mib");
}

/* `is_new`: the server has just chosen the salt, so the ledger cannot have erased the document.
 * The response follows the last fsync. */
static enum tally_err store_upload(struct call *call, const struct document *document,
                                   bool is_new)
{
    const struct document_id *id = &document->id;
    bool erased = false;
    enum tally_err err = lookup_require_store(call);

    if (err == TALLY_OK && !is_new) err = erased_find(call, id, &erased);
    if (err != TALLY_OK) return err;
    if (erased) return refuse_erased(call, ", so it is not stored again; use another file");
    err = writer_screen_document(call, document);
    if (err != TALLY_OK) return refuse_stating(call, "credential", err);
    if (!call->route->dry_run) {
        const uint64_t cost = uploads_cost(call->api->documents, document);

        err = uploads_admit(call, call->api->documents, cost, true);
        if (err == TALLY_OK)
            err = lookup_store_error(
                call, documents_put(call->api->documents, document, &call->diag));
        if (err == TALLY_OK) err = call_note_holder(call, document, cost == 0);
    }
    if (err != TALLY_OK) return err;
    return call_json(
        call,
        json_pack("{s:o, s:b, s:o, s:o*}", "hash", out_json_hash(id->hash.bytes), "salted",
                  id->salted, "size", out_json_number(document->size), "salt",
                  id->salted ? out_json_hex(document->salt, sizeof document->salt) : NULL));
}

static enum tally_err put_document(struct call *call)
{
    const char *hex = http_header(call->request, DOCUMENTS_SALT_HEADER);
    uint8_t salt[DOCUMENT_SALT_SIZE];
    struct document document = {0};
    struct tally_hash hash;

    if (hex != NULL && !bytes_unhex(hex, strlen(hex), salt, sizeof salt))
        return call_fail(call, TALLY_E_INVALID,
                         "the header " DOCUMENTS_SALT_HEADER
                         " must have 64 lower-case hex digits");
    enum tally_err err =
        document_of(call->request->body, hex == NULL ? NULL : salt, &document, &call->diag);

    secret_wipe(salt, sizeof salt);
    (void)call_hash(call, "hash", &hash);
    if (err == TALLY_OK && !hash_equal(&hash, &document.id.hash))
        err = call_fail(call, TALLY_E_MISMATCH,
                        "the body does not match the hash; a commitment needs its salt in the "
                        "header " DOCUMENTS_SALT_HEADER);
    if (err == TALLY_OK) err = store_upload(call, &document, false);
    document_free(&document);
    return call->response.status == 200 ? stating(call, "present", err) : err;
}

static enum tally_err post_document(struct call *call)
{
    uint8_t salt[DOCUMENT_SALT_SIZE];
    struct document document = {0};

    secret_random(salt, sizeof salt);
    enum tally_err err = document_of(
        call->request->body, call_flag(call, "salted") ? salt : NULL, &document, &call->diag);
    secret_wipe(salt, sizeof salt);
    if (err == TALLY_OK) err = store_upload(call, &document, document.id.salted);
    document_free(&document);
    return err;
}

static const struct api_field upload_parameters[] = {
    FLAG("salted",
         "Name the document by a commitment with a new salt, which hides its content.", MAYBE),
    WRITER_STORE_CREDENTIALS,
};
static const struct api_field put_parameters[] = {
    HASH("hash", "The SHA-256 or the commitment that an event records."),
    WRITER_STORE_CREDENTIALS,
};
SCHEMA(stored, "Document", "A stored document.",
       HASH("hash", "The SHA-256 of the content, or its commitment."),
       FLAG("salted", "The hash is a commitment."), NUMBER("size", "The size in bytes."),
       HASH("salt", "The salt, which is as secret as the content.", MAYBE));
static const struct route_error upload_errors[] = {
    {404, .text = "The server has no document store."},
    {410, .text = "The ledger has erased this document."},
    {429, .text = "The caller's daily quota would be exceeded."},
    {507, .text = "The disk is nearly full."},
    {0},
};
WRITE_ROUTE(route_upload, post_document, "/v1/documents", "uploadDocument", "Upload a document",
            "The upload records nothing. Name the hash in an event afterwards. Repeating an "
            "upload without a salt is safe.",
            .takes_keys = true, ROUTE_PARAMETERS(upload_parameters),
            .admit_content = admit_upload, .response = &stored, .errors = upload_errors);
WRITE_ROUTE(route_upload_dry_run, post_document, "/v1/dry-runs/documents", "evaluateDocument",
            "Check an upload without storing it",
            "The dry run neither uses nor checks the caller's quota and the free disk space.",
            .takes_keys = true, .dry_run = true, ROUTE_PARAMETERS(upload_parameters),
            .admit_content = admit_upload, .response = &stored, .errors = upload_errors);
const struct route route_put_document = {
    "PUT",
    "/v1/documents/{hash}",
    "putDocument",
    "Upload a document under its hash",
    "For a commitment, send the salt as 64 hex digits in the header Tally-Salt. The server "
    "verifies the hash, and responds once the document is on its disk. Repeating the request "
    "is safe.",
    .access = ACCESS_FULL,
    .writes = true,
    .takes_keys = true,
    ROUTE_PARAMETERS(put_parameters),
    .admit_content = admit_upload,
    .response = &stored,
    .errors = upload_errors,
    .handle = put_document,
};

/* ---- purge ---- */

/* The caller learns why a bucket refuses. Failures of the server's disk stay in its log. */
static enum tally_err delete_erased(struct call *call, const struct document_id *id)
{
    const struct bucket *bucket = call->api->documents->bucket;
    const uint64_t failures = bucket == NULL ? 0 : bucket->failures;
    const enum tally_err err = erased_delete(call, id);

    return bucket != NULL && bucket->failures > failures ? lookup_store_error(call, err) : err;
}

static enum tally_err post_purge(struct call *call)
{
    struct document_id id;
    bool deleted = false, erased = false;
    enum tally_err err = lookup_require_store(call);

    (void)call_hash(call, "hash", &id.hash);
    /* The store can have the hash in both forms. */
    while (err == TALLY_OK && lookup_stored(call, &id, &err)) {
        err = erased_check(call, &id, &erased);
        if (err == TALLY_OK && !erased)
            return refuse_stating(call, "present",
                                  call_refuse(call, 409, "the ledger has not erased it"));
        if (err == TALLY_OK) err = delete_erased(call, &id);
        deleted = true;
    }
    if (err == TALLY_OK && !deleted) err = routes_drop_settled(call);
    if (err != TALLY_OK) return err;
    const struct bucket *bucket = call->api->documents->bucket;
    json_t *result = json_pack("{s:b, s:o*}", "deleted", deleted, "warnings",
                               bucket == NULL ? NULL : bucket_retention_warnings(bucket));

    return stating(call, deleted ? "deleted" : "missing", call_json(call, result));
}

SCHEMA(purged, "Purge", "The store no longer has the document.",
       FLAG("deleted", "This request deleted the document. If not, it was gone already."),
       TEXT("warnings", "If the store is a bucket, the reasons why it may keep the content.",
            .list = true, MAYBE));
WRITE_ROUTE(
    route_purge, post_purge, "/v1/purges/{hash}", "purgeDocument", "Delete an erased document",
    "The server deletes the document and its salt only if its verified copy of the log shows "
    "that it is erased for every event that names it. It also deletes the copies that no event "
    "names. Repeating the request is safe.",
    .takes_keys = true, ROUTE_PARAMETERS(hash_parameters), .response = &purged,
    ROUTE_ERRORS(
        {404, .text = "The server has no document store."},
        {409,
         .text = "The ledger has not erased the document, or another event still names it."}));
