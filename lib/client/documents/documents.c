#include "client/documents/documents.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "client/documents/documents_server.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "wire/http/url.h"

enum { HEX_DIGITS = 2 * TALLY_HASH_BYTES };
static const char salt_ending[] = ".salt";

/* ---- paths ----------------------------------------------------------------------------- */

static const char *area_of(bool salted)
{
    return salted ? "salted" : "sha256";
}

static const char *path_of(const struct documents *store, const struct document_id *id,
                           const char *ending, char to[DISK_PATH_MAX])
{
    char hex[HEX_DIGITS + 1];

    bytes_hex(id->hash.bytes, TALLY_HASH_BYTES, hex);
    (void)snprintf(to, DISK_PATH_MAX, "%s/%s/%.2s/%s%.5s", store->path, area_of(id->salted),
                   hex, hex, ending);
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
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
    const bool has_data = data != NULL && data[0] == '/'; /* XDG ignores a relative path */
    char hex[HEX_DIGITS + 1];

    *ret_store = (struct documents){.configured = false};
    if (ledger_id == NULL || (!has_data && (home == NULL || home[0] != '/')))
        return fail(diag, TALLY_E_INVALID,
                    "there is no default document store, because %s; set %s",
                    ledger_id == NULL ? "the ledger's id is unknown" : "HOME is not set",
                    DOCUMENTS_VARIABLE);
    bytes_hex(ledger_id->bytes, TALLY_HASH_BYTES, hex);
    const int size =
        snprintf(ret_store->path, sizeof ret_store->path, "%s%s/tally/documents/%s",
                 has_data ? data : home, has_data ? "" : "/.local/share", hex);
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
    return path_of(store, id, "", to);
}

static enum tally_err fail_at(const char *path, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "%s: %s", path, strerror(errno));
}

/* ---- writing --------------------------------------------------------------------------- */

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

enum tally_err documents_put(const struct documents *store, const struct document *document,
                             struct tally_diag *diag)
{
    char path[DISK_PATH_MAX], salt_path[DISK_PATH_MAX];
    uint32_t mode = 0;

    if (document->data == NULL)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "the document has %llu bytes, over the limit of %d",
                    (unsigned long long)document->size, (int)DOCUMENT_SIZE_MAX);
    if (store->server != NULL) return server_put(store->server, document, diag);
    /* A process that was killed after it renamed the file has not made that durable. */
    if (documents_verify(store, &document->id, NULL) == TALLY_OK) {
        (void)!file_sync_directory(path_of(store, &document->id, "", path), NULL);
        return TALLY_OK;
    }
    (void)path_of(store, &document->id, "", path);
    enum tally_err err = make_folders(store, path, &mode, diag);
    if (err == TALLY_OK && document->id.salted)
        err = document_salt_write(path_of(store, &document->id, salt_ending, salt_path),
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

enum tally_err documents_remove(const struct documents *store, const struct document_id *id,
                                bool *ret_deleted, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    bool unused;

    if (ret_deleted == NULL) ret_deleted = &unused;
    if (store->server != NULL) return server_purge(store->server, &id->hash, ret_deleted, diag);
    *ret_deleted = documents_has(store, id);
    const enum tally_err err = disk_remove(path_of(store, id, "", path), diag);

    if (err != TALLY_OK || !id->salted) return err;
    return disk_remove(path_of(store, id, salt_ending, path), diag);
}

/* ---- reading --------------------------------------------------------------------------- */

static bool may_exist(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 || (errno != ENOENT && errno != ENOTDIR);
}

bool documents_has(const struct documents *store, const struct document_id *id)
{
    char path[DISK_PATH_MAX];
    bool erased = false;

    if (store->server != NULL)
        return server_probe(store->server, &id->hash, &erased, NULL) != TALLY_E_NOT_FOUND ||
               erased;
    return may_exist(path_of(store, id, "", path)) ||
           (id->salted && may_exist(path_of(store, id, salt_ending, path)));
}

/* Reads the files of a document, and computes its hash from them. */
static enum tally_err read_files(const struct documents *store, const struct document_id *id,
                                 struct document *ret_document, struct tally_diag *diag)
{
    uint8_t salt[DOCUMENT_SALT_SIZE], *data = NULL;
    char path[DISK_PATH_MAX];
    size_t size = 0;
    enum tally_err err =
        file_read(path_of(store, id, "", path), DOCUMENT_SIZE_MAX, &data, &size, diag);

    if (err == TALLY_OK && id->salted)
        err = document_salt_read(path_of(store, id, salt_ending, path), salt, diag);
    if (err == TALLY_OK)
        err = document_of(bytes_of(data, size), id->salted ? salt : NULL, ret_document, diag);
    secret_wipe(salt, sizeof salt);
    free(data);
    return err;
}

enum tally_err documents_get(const struct documents *store, const struct document_id *id,
                             struct document *ret_document, struct tally_diag *diag)
{
    char hex[HEX_DIGITS + 1], path[DISK_PATH_MAX];

    *ret_document = (struct document){0};
    const enum tally_err refusal =
        store->guard == NULL ? TALLY_OK : store->guard(store->guard_context, id, diag);
    if (refusal != TALLY_OK) return refusal;
    if (store->get != NULL) return store->get(store, id, ret_document, diag);
    /* The content is written last and removed first, so a concurrent change looks missing. */
    const bool has_content = may_exist(path_of(store, id, "", path));
    const enum tally_err err =
        has_content ? read_files(store, id, ret_document, diag) : TALLY_E_NOT_FOUND;
    if (err == TALLY_OK && hash_equal(&ret_document->id.hash, &id->hash)) return TALLY_OK;
    document_free(ret_document);
    if (err == TALLY_E_IO || err == TALLY_E_NO_MEMORY) return err;
    bytes_hex(id->hash.bytes, TALLY_HASH_BYTES, hex);
    if (!has_content || !may_exist(path_of(store, id, "", path)))
        return fail(diag, TALLY_E_NOT_FOUND, "document %s is not in the store %s", hex,
                    store->path);
    return fail(diag, TALLY_E_CORRUPT, "document %s is damaged: %s; restore it in the store %s",
                hex,
                err == TALLY_E_NOT_FOUND ? "its salt is missing" : "it does not match its hash",
                store->path);
}

bool documents_out_of_scope(const struct documents *store, enum tally_err err)
{
    return err == TALLY_E_ACCESS &&
           (store->server != NULL ? server_out_of_scope(store->server) : store->guard != NULL);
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
    bool erased;

    if (store->server != NULL) return server_probe(store->server, &id->hash, &erased, diag);
    unguarded.guard = NULL;
    const enum tally_err err = documents_get(&unguarded, id, &document, diag);
    document_free(&document);
    return err;
}

enum tally_err documents_find(const struct documents *store, const struct tally_hash *hash,
                              struct document *ret_document, struct tally_diag *diag)
{
    if (store->server != NULL) return server_get(store->server, hash, ret_document, diag);
    const enum tally_err err =
        documents_get(store, &(struct document_id){*hash, false}, ret_document, diag);

    if (err != TALLY_E_NOT_FOUND) return err;
    return documents_get(store, &(struct document_id){*hash, true}, ret_document, diag);
}

/* Returns whether the file stands for a document. A salt does so only if it is alone. */
static bool names_document(const struct documents *store, const char *name, unsigned prefix,
                           struct document_id *id)
{
    char path[DISK_PATH_MAX];

    if (strlen(name) < HEX_DIGITS ||
        !bytes_unhex(name, HEX_DIGITS, id->hash.bytes, TALLY_HASH_BYTES) ||
        id->hash.bytes[0] != prefix)
        return false;
    return name[HEX_DIGITS] == '\0' ||
           (id->salted && strcmp(name + HEX_DIGITS, salt_ending) == 0 &&
            !disk_exists(path_of(store, id, "", path)));
}

enum tally_err documents_list(const struct documents *store, documents_visit *visit,
                              void *context, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    ASSERT(store->server == NULL);
    for (unsigned n = 0; err == TALLY_OK && n < 2 * 256; n++) {
        struct document_id id = {.salted = n >= 256};
        const struct dirent *entry;
        char path[DISK_PATH_MAX];

        (void)snprintf(path, sizeof path, "%s/%s/%02x", store->path, area_of(id.salted),
                       n % 256);
        DIR *folder = opendir(path);
        if (folder == NULL && errno == ENOENT) continue;
        if (folder == NULL) return fail_at(path, diag);
        while (err == TALLY_OK && (entry = readdir(folder)) != NULL)
            if (names_document(store, entry->d_name, n % 256, &id)) err = visit(context, &id);
        (void)closedir(folder);
    }
    return err;
}
