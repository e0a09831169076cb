#include "client/documents/documents.h"

#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/home.h"
#include "base/os/timed_call.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "wire/http/url.h"

enum {
    HEX_DIGITS = 2 * TALLY_HASH_BYTES,
    FOLDER_WAIT_MS = 30 * 1000,
    SLOW_BYTES_PER_MS = 256, /* without a deadline, a folder gets more time for each byte */
};

/* ---- paths ----------------------------------------------------------------------------- */

static const char *area_of(bool salted)
{
    return salted ? "salted" : "sha256";
}

const char *documents_name(const struct document_id *id, bool salt, char to[DOCUMENT_NAME_SIZE])
{
    const char *hex = OUT_HEX(id->hash.bytes);

    (void)snprintf(to, DOCUMENT_NAME_SIZE, "%s/%.2s/%s%s", area_of(id->salted), hex, hex,
                   salt ? ".salt" : "");
    return to;
}

bool documents_parse_name(const char *name, struct document_id *ret_id)
{
    const char *hex = text_last_segment(name);
    char expected[DOCUMENT_NAME_SIZE];

    ret_id->salted = text_begins(name, area_of(true));
    return strlen(hex) >= HEX_DIGITS &&
           bytes_unhex(hex, HEX_DIGITS, ret_id->hash.bytes, TALLY_HASH_BYTES) &&
           text_same(name, documents_name(ret_id, ret_id->salted && hex[HEX_DIGITS] != '\0',
                                          expected));
}

static const char *path_of(const struct documents *store, const struct document_id *id,
                           bool salt, char to[DISK_PATH_MAX])
{
    char name[DOCUMENT_NAME_SIZE];

    (void)snprintf(to, DISK_PATH_MAX, "%s/%s", store->path, documents_name(id, salt, name));
    return to;
}

const char *documents_configured(const char *folder)
{
    return text_or_null(folder != NULL ? folder : getenv(DOCUMENTS_VARIABLE));
}

bool documents_is_url(const char *location)
{
    const size_t scheme = strspn(location, HTTP_ALPHANUMERIC "+");

    /* A program that takes a URL for a path removes one of its two slashes. */
    return (scheme > 0 && text_begins(location + scheme, "://")) ||
           text_begins(location, "http:/") || text_begins(location, "https:/");
}

static enum tally_err check_length(const struct documents *store, int size,
                                   struct tally_diag *diag)
{
    if (size > 0 && (size_t)size < sizeof store->path) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "the path of the document store is too long");
}

enum tally_err documents_open_default(const struct tally_hash *ledger_id,
                                      struct documents *ret_store, struct tally_diag *diag)
{
    char path[PATH_MAX];

    *ret_store = (struct documents){.configured = false};
    if (ledger_id == NULL || !home_data("documents", OUT_HEX(ledger_id->bytes), path))
        return fail(diag, TALLY_E_INVALID,
                    "there is no default document store, because %s; set %s",
                    ledger_id == NULL ? "the ledger's id is unknown" : "HOME is not set",
                    DOCUMENTS_VARIABLE);
    const int size = snprintf(ret_store->path, sizeof ret_store->path, "%s", path);
    return check_length(ret_store, size, diag);
}

enum tally_err documents_open(const char *folder, const struct tally_hash *ledger_id,
                              struct documents *ret_store, struct tally_diag *diag)
{
    folder = documents_configured(folder);
    if (folder == NULL) return documents_open_default(ledger_id, ret_store, diag);
    *ret_store = (struct documents){.configured = true};
    if (!documents_is_url(folder))
        return check_length(
            ret_store, snprintf(ret_store->path, sizeof ret_store->path, "%s", folder), diag);
    return fail(diag, TALLY_E_INVALID, "this document store must be a folder, and not a URL");
}

const char *documents_path(const struct documents *store, const struct document_id *id,
                           char to[DISK_PATH_MAX])
{
    return path_of(store, id, false, to);
}

static enum tally_err fail_at(const char *path, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "%s: %s", path, strerror(errno));
}

/* ---- reading a folder ------------------------------------------------------------------ */

static bool may_exist(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

static enum tally_err folder_probe(const struct documents *store, const struct document_id *id)
{
    char path[DISK_PATH_MAX];

    return may_exist(path_of(store, id, false, path)) ||
                   (id->salted && may_exist(path_of(store, id, true, path)))
               ? TALLY_OK
               : TALLY_E_NOT_FOUND;
}

/* Reads the files of a document, and computes its hash from them. */
static enum tally_err read_files(const struct documents *store, const struct document_id *id,
                                 struct document *ret_document, struct tally_diag *diag)
{
    uint8_t salt[DOCUMENT_SALT_SIZE], *data = NULL;
    char path[DISK_PATH_MAX];
    size_t size = 0;
    enum tally_err err =
        file_read(path_of(store, id, false, path), DOCUMENT_SIZE_MAX, &data, &size, diag);

    if (err == TALLY_OK && id->salted)
        err = document_salt_read(path_of(store, id, true, path), salt, diag);
    if (err == TALLY_OK)
        err = document_of(bytes_of(data, size), id->salted ? salt : NULL, ret_document, diag);
    secret_wipe(salt, sizeof salt);
    free(data);
    return err;
}

enum tally_err documents_end_read(const struct documents *store, const struct document_id *id,
                                  bool has_content, enum tally_err err,
                                  struct document *document, struct tally_diag *diag)
{
    if (err == TALLY_OK && hash_equal(&document->id.hash, &id->hash)) return TALLY_OK;
    document_free(document);
    if (err == TALLY_E_IO || err == TALLY_E_NO_MEMORY) return err;
    const char *hex = OUT_HEX(id->hash.bytes);
    if (!has_content)
        return fail(diag, TALLY_E_NOT_FOUND, "document %s is not in the store %s", hex,
                    store->path);
    return fail(diag, TALLY_E_CORRUPT, "document %s is damaged: %s; restore it in the store %s",
                hex,
                err == TALLY_E_NOT_FOUND ? "its salt is missing" : "it does not match its hash",
                store->path);
}

/* The content is written last and removed first, so a concurrent change looks missing. */
static enum tally_err folder_get(const struct documents *store, const struct document_id *id,
                                 struct document *ret_document, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    const bool has_content = may_exist(path_of(store, id, false, path));
    const enum tally_err err =
        has_content ? read_files(store, id, ret_document, diag) : TALLY_E_NOT_FOUND;

    return documents_end_read(store, id, has_content && may_exist(path), err, ret_document,
                              diag);
}

static enum tally_err folder_list(const struct documents *store, documents_visit *visit,
                                  void *context, struct tally_diag *diag)
{
    enum tally_err err = documents_respond(store, diag);

    for (unsigned n = 0; err == TALLY_OK && n < 2 * 256; n++) {
        const char *area = area_of(n >= 256);
        const struct dirent *entry;
        struct document_id id;
        char path[DISK_PATH_MAX];

        (void)snprintf(path, sizeof path, "%s/%s/%02x", store->path, area, n % 256);
        DIR *folder = opendir(path);
        if (folder == NULL && errno == ENOENT) continue;
        if (folder == NULL) return fail_at(path, diag);
        while (err == TALLY_OK && (entry = readdir(folder)) != NULL) {
            (void)snprintf(path, sizeof path, "%s/%02x/%s", area, n % 256, entry->d_name);
            /* A salt stands for a document only if it is alone. */
            if (documents_parse_name(path, &id) &&
                (!text_ends(path, ".salt") || !disk_exists(documents_path(store, &id, path))))
                err = visit(context, &id);
        }
        (void)closedir(folder);
    }
    return err;
}

/* ---- writing a folder ------------------------------------------------------------------ */

/* Creates a folder unless it exists. `like` is the store's folder; NULL makes a private one. */
static enum tally_err make_folder(const char *path, const struct stat *like,
                                  struct tally_diag *diag)
{
    struct stat info;

    if (stat(path, &info) == 0) return TALLY_OK;
    if (mkdir(path, like == NULL ? 0700 : like->st_mode) != 0)
        return errno == EEXIST ? TALLY_OK : fail_at(path, diag);
    if (like != NULL) {
        /* Buckets and shares refuse these calls, and apply their own permissions. */
        (void)!chown(path, (uid_t)-1, like->st_gid);
        (void)chmod(path, like->st_mode | S_ISGID);
    }
    return file_sync_directory(path, diag);
}

/* Creates the folders that lead to the file `path`, and returns the mode for that file. */
static enum tally_err make_folders(const struct documents *store, char *path,
                                   uint32_t *ret_mode, struct tally_diag *diag)
{
    const char *top = path + strlen(store->path);
    enum tally_err err = TALLY_OK;
    struct stat like = {0};

    for (char *at = path; err == TALLY_OK && (at = strchr(at + 1, '/')) != NULL;) {
        *at = '\0';
        err = make_folder(path, at > top ? &like : NULL, diag);
        if (err == TALLY_OK && at == top) {
            if (stat(path, &like) != 0) err = fail_at(path, diag);
            like.st_mode &= (like.st_mode & S_IWOTH) != 0 ? 0777U : 0770U;
        }
        *at = '/';
    }
    *ret_mode = (uint32_t)like.st_mode & 0666U;
    return err;
}

static enum tally_err folder_put(const struct documents *store, const struct document *document,
                                 struct tally_diag *diag)
{
    char path[DISK_PATH_MAX], salt_path[DISK_PATH_MAX];
    struct document stored = {0};
    uint32_t mode = 0;
    const bool is_intact = folder_get(store, &document->id, &stored, NULL) == TALLY_OK;

    document_free(&stored);
    /* A process that was killed after it renamed the file has not made that durable. */
    if (is_intact) {
        (void)!file_sync_directory(path_of(store, &document->id, false, path), NULL);
        return TALLY_OK;
    }
    (void)path_of(store, &document->id, false, path);
    enum tally_err err = make_folders(store, path, &mode, diag);
    if (err == TALLY_OK && document->id.salted)
        err = document_salt_write(path_of(store, &document->id, true, salt_path),
                                  document->salt, mode, true, diag);
    if (err == TALLY_OK)
        err = file_write(path, bytes_of(document->data, (size_t)document->size), mode, diag);
    if (err == TALLY_E_IO && !store->configured && diag != NULL) {
        const struct tally_diag cause = *diag;

        tally_diag_set(diag,
                       "set %s to a writable folder, because the default store failed: %s",
                       DOCUMENTS_VARIABLE, cause.text);
    }
    return err;
}

static enum tally_err folder_remove(const struct documents *store, const struct document_id *id,
                                    bool *ret_deleted, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    *ret_deleted = folder_probe(store, id) == TALLY_OK;
    const enum tally_err err = disk_remove(path_of(store, id, false, path), diag);

    if (err != TALLY_OK || !id->salted) return err;
    return disk_remove(path_of(store, id, true, path), diag);
}

/* ---- a folder with a time limit -------------------------------------------------------- */

/* An operation on a folder, with copies of all that it uses. */
struct operation {
    struct documents store;
    struct document_id id;
    struct document document; /* to be written, or as it was read */
    bool deleted;
    uint64_t available;
    enum tally_err err;
    struct tally_diag diag;
};

static void discard(void *data)
{
    document_free(&((struct operation *)data)->document);
}

/* Returns the operation's error, or TALLY_E_IO if the folder does not respond in time. */
static enum tally_err perform(void (*run)(void *data), struct operation *operation,
                              struct tally_diag *diag)
{
    const struct timed_work work = {run, discard, operation, sizeof *operation};
    const uint64_t now_ms = clock_monotonic_ms(), deadline_ms = operation->store.deadline_ms;
    const uint64_t limit_ms = deadline_ms == 0       ? FOLDER_WAIT_MS
                              : deadline_ms > now_ms ? deadline_ms - now_ms
                                                     : 0;

    if (!timed_call(operation->store.path, limit_ms, &work)) {
        secret_wipe(&operation->document, sizeof operation->document); /* no longer ours */
        return fail(diag, TALLY_E_IO, "the folder '%.150s' does not respond; check its mount",
                    operation->store.path);
    }
    if (operation->diag.text[0] != '\0') tally_diag_set(diag, "%s", operation->diag.text);
    return operation->err;
}

static void allow_for(const struct operation *operation, uint64_t size)
{
    if (operation->store.deadline_ms == 0 && size <= DOCUMENT_SIZE_MAX)
        timed_call_extend(size / SLOW_BYTES_PER_MS);
}

static void run_get(void *data)
{
    struct operation *op = data;
    char path[DISK_PATH_MAX];
    struct stat info;

    if (stat(path_of(&op->store, &op->id, false, path), &info) == 0)
        allow_for(op, (uint64_t)info.st_size);
    op->err = folder_get(&op->store, &op->id, &op->document, &op->diag);
}

static enum tally_err timed_get(const struct documents *store, const struct document_id *id,
                                struct document *ret_document, struct tally_diag *diag)
{
    struct operation operation = {.store = *store, .id = *id};
    const enum tally_err err = perform(run_get, &operation, diag);

    *ret_document = operation.document;
    secret_wipe(&operation.document, sizeof operation.document);
    return err;
}

static void run_put(void *data)
{
    struct operation *op = data;

    allow_for(op, op->document.size);
    op->err = folder_put(&op->store, &op->document, &op->diag);
}

static enum tally_err timed_put(const struct documents *store, const struct document *document,
                                struct tally_diag *diag)
{
    struct operation operation = {.store = *store, .document = *document};
    enum tally_err err = TALLY_E_NO_MEMORY;

    operation.document.data = calloc(1, (size_t)document->size + 1);
    if (operation.document.data != NULL) {
        memcpy(operation.document.data, document->data, (size_t)document->size);
        err = perform(run_put, &operation, diag);
    }
    document_free(&operation.document);
    return err;
}

static void run_probe(void *data)
{
    struct operation *op = data;

    op->err = folder_probe(&op->store, &op->id);
}

static enum tally_err timed_probe(const struct documents *store, const struct document_id *id,
                                  struct tally_diag *diag)
{
    return perform(run_probe, &(struct operation){.store = *store, .id = *id}, diag);
}

static void run_remove(void *data)
{
    struct operation *op = data;

    op->err = folder_remove(&op->store, &op->id, &op->deleted, &op->diag);
}

static enum tally_err timed_remove(const struct documents *store, const struct document_id *id,
                                   bool *ret_deleted, struct tally_diag *diag)
{
    struct operation operation = {.store = *store, .id = *id};
    const enum tally_err err = perform(run_remove, &operation, diag);

    *ret_deleted = operation.deleted;
    return err;
}

static void run_access(void *data)
{
    struct operation *op = data;

    op->err = access(op->store.path, W_OK) == 0 ? TALLY_OK : TALLY_E_ACCESS;
}

static void run_available(void *data)
{
    struct operation *op = data;

    op->err = disk_available(op->store.path, &op->available, &op->diag);
}

enum tally_err documents_respond(const struct documents *store, struct tally_diag *diag)
{
    return store->backend == NULL &&
                   timed_probe(store, &(struct document_id){0}, diag) == TALLY_E_IO
               ? TALLY_E_IO
               : TALLY_OK;
}

bool documents_writable(const struct documents *store)
{
    return store->backend != NULL ||
           perform(run_access, &(struct operation){.store = *store}, NULL) == TALLY_OK;
}

enum tally_err documents_available(const struct documents *store, uint64_t *ret_bytes,
                                   struct tally_diag *diag)
{
    struct operation operation = {.store = *store, .available = UINT64_MAX};
    const enum tally_err err =
        store->backend == NULL ? perform(run_available, &operation, diag) : TALLY_OK;

    *ret_bytes = operation.available;
    return err;
}

/* ---- any store ------------------------------------------------------------------------- */

static const struct documents_backend *backend_of(const struct documents *store)
{
    static const struct documents_backend folder = {timed_get, timed_probe, timed_put,
                                                    timed_remove, .list = folder_list};

    return store->backend != NULL ? store->backend : &folder;
}

enum tally_err documents_get(const struct documents *store, const struct document_id *id,
                             struct document *ret_document, struct tally_diag *diag)
{
    const enum tally_err refusal =
        store->guard == NULL ? TALLY_OK : store->guard(store->guard_context, id, diag);

    *ret_document = (struct document){0};
    if (refusal != TALLY_OK) return refusal;
    /* The WebAssembly verifier could not link the rest of the folder's table. */
    return (store->backend != NULL ? store->backend->get : timed_get)(store, id, ret_document,
                                                                      diag);
}

bool documents_out_of_scope(const struct documents *store, enum tally_err err)
{
    return err == TALLY_E_ACCESS &&
           (store->server != NULL ? store->backend->out_of_scope(store) : store->guard != NULL);
}

const char *documents_state(const struct documents *store, enum tally_err err)
{
    return err == TALLY_OK                      ? "present"
           : err == TALLY_E_NOT_FOUND           ? "missing"
           : err == TALLY_E_CORRUPT             ? "damaged"
           : documents_out_of_scope(store, err) ? DOCUMENTS_OUT_OF_SCOPE
                                                : "unreadable";
}

enum tally_err documents_verify(const struct documents *store, const struct document_id *id,
                                struct tally_diag *diag)
{
    struct documents unguarded = *store;
    struct document document;

    if (backend_of(store)->verify != NULL) return backend_of(store)->verify(store, id, diag);
    unguarded.guard = NULL;
    const enum tally_err err = documents_get(&unguarded, id, &document, diag);
    document_free(&document);
    return err;
}

enum tally_err documents_find(const struct documents *store, const struct tally_hash *hash,
                              struct document *ret_document, struct tally_diag *diag)
{
    if (backend_of(store)->find != NULL)
        return backend_of(store)->find(store, hash, ret_document, diag);
    const enum tally_err err =
        documents_get(store, &(struct document_id){*hash, false}, ret_document, diag);

    if (err != TALLY_E_NOT_FOUND) return err;
    return documents_get(store, &(struct document_id){*hash, true}, ret_document, diag);
}

enum tally_err documents_probe(const struct documents *store, const struct document_id *id,
                               struct tally_diag *diag)
{
    return backend_of(store)->probe(store, id, diag);
}

bool documents_has(const struct documents *store, const struct document_id *id)
{
    return documents_probe(store, id, NULL) != TALLY_E_NOT_FOUND;
}

enum tally_err documents_put(const struct documents *store, const struct document *document,
                             struct tally_diag *diag)
{
    if (document->data != NULL) return backend_of(store)->put(store, document, diag);
    return fail(diag, TALLY_E_TOO_LARGE, "the document has %llu bytes, over the limit of %d",
                (unsigned long long)document->size, (int)DOCUMENT_SIZE_MAX);
}

enum tally_err documents_remove(const struct documents *store, const struct document_id *id,
                                bool *ret_deleted, struct tally_diag *diag)
{
    bool unused;

    return backend_of(store)->remove(store, id, ret_deleted == NULL ? &unused : ret_deleted,
                                     diag);
}

enum tally_err documents_list(const struct documents *store, documents_visit *visit,
                              void *context, struct tally_diag *diag)
{
    ASSERT(backend_of(store)->list != NULL);
    return backend_of(store)->list(store, visit, context, diag);
}

void documents_tidy(const struct documents *store)
{
    char pattern[2 * DISK_PATH_MAX], *to = pattern;
    struct stat info;
    glob_t found = {0};

    if (documents_respond(store, NULL) != TALLY_OK) return;
    for (const char *at = store->path; *at != '\0'; *to++ = *at++)
        if (strchr("*?[\\", *at) != NULL) *to++ = '\\';
    (void)snprintf(to, sizeof pattern - (size_t)(to - pattern), "/s*/*/.tally-*~");
    (void)glob(pattern, GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (lstat(found.gl_pathv[i], &info) == 0 && time(NULL) - info.st_mtime > 600)
            (void)unlink(found.gl_pathv[i]);
    globfree(&found);
}
