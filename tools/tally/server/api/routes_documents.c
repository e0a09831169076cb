/* The routes that download and upload documents. */
#include <fcntl.h>
#include <jansson.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "cli/out.h"
#include "crypto/secret.h"
#include "server/api/erased.h"
#include "server/api/routes.h"
#include "server/api/uploads.h"

enum { FREE_BYTES_MIN = 256 * 1024 * 1024, COPIED_SIZE_MAX = 256 * 1024 };

static enum tally_err no_store(struct call *call)
{
    return call_fail(call, TALLY_E_NOT_FOUND,
                     "the server has no document store; start it with --documents=DIR");
}

static enum tally_err no_document(struct call *call)
{
    return call_fail(
        call, TALLY_E_NOT_FOUND,
        "the store does not have this document; it was never stored, or was erased");
}

/* Sets a problem if the document is erased. The ledger must confirm that it is not. */
static enum tally_err refuse_erased(struct call *call, const struct document_id *id)
{
    struct tally_client *client = NULL;
    bool erased = true;
    enum tally_err err = call_client(call, &client);

    if (err == TALLY_OK) err = erased_find(call->api->erased, client, id, &erased, &call->diag);
    if (err != TALLY_OK || !erased) return err;
    return call_problem(
        call, 410, call_fail(call, TALLY_E_NOT_FOUND, "the ledger has erased this document"),
        NULL);
}

/* ---- download ---- */

/* Opens the file that `before` describes, unless it has changed since. Returns -1 otherwise. */
static int open_unchanged(const char *path, const struct stat *before)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat now;

    if (fd < 0 || (fstat(fd, &now) == 0 && watched_file_same(&now, before))) return fd;
    (void)close(fd);
    return -1;
}

/* A large document is sent from its file after it was verified, so that slow callers hold no
 * copies of it in memory. */
static enum tally_err set_content(struct call *call, const char *path,
                                  const struct stat *before, const struct document *document)
{
    const char *type = route_document.response_type;

    if (document->size <= COPIED_SIZE_MAX)
        return call_bytes(call, type, bytes_of(document->data, (size_t)document->size));
    const int fd = open_unchanged(path, before);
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
    char path[DISK_PATH_MAX], hex[OUT_HEX_SIZE], disposition[128];
    struct document document;
    struct stat before = {0};

    (void)stat(documents_path(call->api->documents, id, path), &before);
    const bool large = before.st_size > COPIED_SIZE_MAX;
    if (large) (void)pthread_mutex_lock(&one_large);
    enum tally_err err = documents_get(call->api->documents, id, &document, &call->diag);
    if (err == TALLY_OK) err = set_content(call, path, &before, &document);
    if (err == TALLY_OK) {
        (void)snprintf(disposition, sizeof disposition, "attachment; filename=\"%s\"",
                       out_hex(id->hash.bytes, hex));
        http_response_header(&call->response, "Content-Disposition", disposition);
        if (id->salted)
            http_response_header(&call->response, "Tally-Salt", out_hex(document.salt, hex));
    }
    document_free(&document);
    if (large) (void)pthread_mutex_unlock(&one_large);
    return err == TALLY_E_NOT_FOUND ? no_document(call) : err;
}

static enum tally_err get_document(struct call *call)
{
    const struct documents *store = call->api->documents;
    struct document_id id = {0};

    if (store == NULL) return no_store(call);
    (void)call_hash(call, "hash", &id.hash);
    id.salted = !documents_has(store, &id);
    if (!documents_has(store, &id)) return no_document(call);
    if (id.salted && call->caller.access < ACCESS_FULL)
        return call_problem(
            call, 403,
            call_fail(call, TALLY_E_ACCESS, "a salted document needs the access level full"),
            NULL);
    const enum tally_err err = refuse_erased(call, &id);
    return err != TALLY_OK || call->response.status != 0 ? err : attach(call, &id);
}

static const struct api_field download_parameters[] = {
    {"hash", API_HASH, .text = "The SHA-256 or the commitment that an event records."},
};
static const struct route_error download_errors[] = {
    {404, .text = "The store does not have the document, or the server has no store."},
    {410, .text = "The store still has the document, but the ledger has erased it."},
    {0},
};
const struct route route_document = {
    "GET",
    "/v1/documents/{hash}",
    "getDocument",
    "Download a document",
    "The server verifies the content against its hash. A salted document needs the access "
    "level `full`, and "
    "its salt is in the header Tally-Salt.",
    .access = ACCESS_GATE,
    ROUTE_PARAMETERS(download_parameters),
    .response_type = "application/octet-stream",
    .errors = download_errors,
    .handle = get_document,
};

/* ---- upload ---- */

static enum tally_err admit_upload(struct call *call, size_t *ret_size_max)
{
    if (call->api->documents == NULL) return no_store(call);
    if (call->api->uploads == NULL)
        return call_problem(
            call, 403,
            call_fail(call, TALLY_E_ACCESS,
                      "uploads are switched off; start the gateway with --upload-quota=MIB"),
            NULL);
    *ret_size_max = uploads_document_max(call->api->uploads);
    return TALLY_OK;
}

/* Sets a problem if the document may not take up more space. */
static enum tally_err charge(struct call *call, const struct document *document)
{
    uint64_t available = 0;
    const enum tally_err err =
        disk_available(call->api->documents->path, &available, &call->diag);

    if (err != TALLY_OK) return err;
    if (available < document->size + FREE_BYTES_MIN)
        return call_problem(
            call, 507,
            call_fail(call, TALLY_E_IO, "the disk of the document store is nearly full"), NULL);
    if (uploads_charge(call->api->uploads, call->caller.name, (size_t)document->size,
                       clock_monotonic_ms()))
        return TALLY_OK;
    return call_problem(call, 429,
                        call_fail(call, TALLY_E_BUSY,
                                  "the document would exceed the daily upload quota of %s; "
                                  "try again later, or raise --upload-quota",
                                  call->caller.name),
                        NULL);
}

static enum tally_err keep(struct call *call, const struct document *document)
{
    const struct documents *store = call->api->documents;
    const struct document_id *id = &document->id;
    enum tally_err err = id->salted ? TALLY_OK : refuse_erased(call, id); /* a salt is new */
    const bool stores = !call->route->dry_run;

    if (err == TALLY_OK && call->response.status == 0 && stores && !documents_has(store, id))
        err = charge(call, document);
    if (err != TALLY_OK || call->response.status != 0) return err;
    if (stores) err = documents_put(store, document, &call->diag);
    if (err != TALLY_OK) return err;
    return call_json(
        call,
        json_pack("{s:o, s:b, s:o, s:o*}", "hash",
                  out_json_hex(id->hash.bytes, TALLY_HASH_BYTES), "salted", id->salted, "size",
                  out_json_number(document->size), "salt",
                  id->salted ? out_json_hex(document->salt, sizeof document->salt) : NULL));
}

static enum tally_err post_document(struct call *call)
{
    uint8_t salt[DOCUMENT_SALT_SIZE];
    struct document document = {0};

    secret_random(salt, sizeof salt);
    enum tally_err err = document_of(
        call->request->body, call_flag(call, "salted") ? salt : NULL, &document, &call->diag);
    secret_wipe(salt, sizeof salt);
    if (err == TALLY_OK) err = keep(call, &document);
    document_free(&document);
    return err;
}

static const struct api_field upload_parameters[] = {
    {"salted", API_FLAG,
     .text = "Name the document by a commitment with a new salt, which hides its content.",
     .optional = true},
};
static const struct api_field stored_fields[] = {
    {"hash", API_HASH, .text = "The SHA-256 of the content, or its commitment."},
    {"salted", API_FLAG, .text = "The hash is a commitment."},
    {"size", API_NUMBER, .text = "The size in bytes."},
    {"salt", API_HASH, .text = "The salt, which is as secret as the content.",
     .optional = true},
};
static const struct api_schema stored = {"Document", "A stored document.",
                                         API_FIELDS(stored_fields)};
static const struct route_error upload_errors[] = {
    {404, .text = "The server has no document store."},
    {410, .text = "The ledger has erased this document."},
    {429, .text = "The caller's daily quota would be exceeded."},
    {507, .text = "The disk is nearly full."},
    {0},
};
const struct route route_upload = {
    "POST",
    "/v1/documents",
    "uploadDocument",
    "Upload a document",
    "The upload records nothing. Name the hash in an event afterwards. Repeating an upload "
    "without a salt is safe.",
    .access = ACCESS_FULL,
    .writes = true,
    ROUTE_PARAMETERS(upload_parameters),
    .admit_content = admit_upload,
    .response = &stored,
    .errors = upload_errors,
    .handle = post_document,
};
const struct route route_upload_dry_run = {
    "POST",
    "/v1/dry-runs/documents",
    "evaluateDocument",
    "Check an upload without storing it",
    "The dry run neither uses nor checks the caller's quota and the free disk space.",
    .access = ACCESS_FULL,
    .writes = true,
    .dry_run = true,
    ROUTE_PARAMETERS(upload_parameters),
    .admit_content = admit_upload,
    .response = &stored,
    .errors = upload_errors,
    .handle = post_document,
};
