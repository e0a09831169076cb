#include "server/signatures/signature_requests.h"

#include <dirent.h>
#include <errno.h>
#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/state_folder.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "program/allocated.h"

enum {
    FILE_SIZE_MAX = 2 * SIGNATURE_REQUEST_SIZE_MAX,
    /* A client reads a list of at most 8 MiB, and stored entries grow by their signatures. */
    LIST_SIZE_MAX = 6 * 1024 * 1024,
};

struct signature_requests {
    const char *folder;
    pthread_mutex_t lock;
    json_t *memory; /* event hash -> entry; empty if there is a folder */
};

struct signature_requests *signature_requests_open(const char *folder)
{
    struct signature_requests *store = alloc_or_stop(sizeof *store);

    *store = (struct signature_requests){folder, PTHREAD_MUTEX_INITIALIZER, json_object()};
    return store;
}

void signature_requests_close(struct signature_requests *store)
{
    if (store != NULL) json_decref(store->memory);
    free(store);
}

/* ---- single entries; the caller holds the lock ---- */

static const char *hash_of(const json_t *entry)
{
    return out_text_in(entry, "event_hash");
}

static uint64_t expiry_of(const json_t *entry)
{
    return (uint64_t)out_number_in(entry, "expires_ms");
}

static const char *path_of(const struct signature_requests *store, const json_t *entry,
                           char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/%s.json", store->folder, hash_of(entry));
    return to;
}

/* Returns NULL unless the file is the entry that its name says. */
static json_t *read_entry(const struct signature_requests *store, const char *name)
{
    char path[DISK_PATH_MAX], expected[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    (void)snprintf(path, sizeof path, "%s/%s", store->folder, name);
    if (file_read(path, FILE_SIZE_MAX, &data, &size, NULL) != TALLY_OK) return NULL;
    json_t *entry = json_loadb((const char *)data, size, 0, NULL);

    free(data);
    if (entry != NULL && strcmp(path_of(store, entry, expected), path) == 0) return entry;
    json_decref(entry);
    return NULL;
}

static enum tally_err write_entry(struct signature_requests *store, const json_t *entry,
                                  struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    if (store->folder == NULL) {
        ALLOCATED(json_object_set_new(store->memory, hash_of(entry), json_deep_copy(entry)) ==
                  0);
        return TALLY_OK;
    }
    char *text = allocated(json_dumps(entry, JSON_COMPACT));
    enum tally_err err = state_folder_create(store->folder, diag);

    if (err == TALLY_OK)
        err = file_write(path_of(store, entry, path), text_bytes(text), 0600, diag);
    free(text);
    return err;
}

static void remove_entry(struct signature_requests *store, const json_t *entry)
{
    char path[DISK_PATH_MAX];

    if (store->folder == NULL)
        (void)json_object_del(store->memory, hash_of(entry));
    else
        (void)remove(path_of(store, entry, path));
}

/* ---- all entries; the caller holds the lock ---- */

/* Takes ownership of `entry`, which may be NULL. */
static void insert_in_order(json_t *entries, json_t *entry)
{
    size_t at = json_array_size(entries);

    if (entry == NULL) return;
    while (at > 0 && expiry_of(json_array_get(entries, at - 1)) > expiry_of(entry)) at--;
    ALLOCATED(json_array_insert_new(entries, at, entry) == 0);
}

static enum tally_err load_entries(struct signature_requests *store, bool deletes,
                                   json_t **ret_entries, struct tally_diag *diag)
{
    DIR *folder = store->folder == NULL ? NULL : opendir(store->folder);
    const char *hash;
    json_t *entry;

    if (folder == NULL && store->folder != NULL && errno != ENOENT)
        return fail(diag, TALLY_E_IO, "cannot read the folder '%s': %s", store->folder,
                    strerror(errno));
    json_t *entries = *ret_entries = json_array();

    json_object_foreach(store->memory, hash, entry)
    {
        insert_in_order(entries, json_deep_copy(entry));
    }
    for (const struct dirent *file; folder != NULL && (file = readdir(folder)) != NULL;)
        if (file->d_name[0] != '.') insert_in_order(entries, read_entry(store, file->d_name));
    if (folder != NULL) (void)closedir(folder);
    while ((entry = json_array_get(entries, 0)) != NULL &&
           expiry_of(entry) <= clock_wall_ms()) {
        if (deletes) remove_entry(store, entry);
        (void)json_array_remove(entries, 0);
    }
    return TALLY_OK;
}

static size_t size_of(const json_t *entry)
{
    return json_dumpb(entry, NULL, 0, JSON_COMPACT);
}

static enum tally_err admit_entry(const json_t *entries, const json_t *entry,
                                  struct tally_diag *diag)
{
    const char *actor = out_text_in(entry, "actor");
    size_t own = 0, size = size_of(entry);

    JSON_EACH (entries, stored) {
        own += out_is(stored, "actor", actor);
        size += size_of(stored);
    }
    if (size > LIST_SIZE_MAX)
        return fail(diag, TALLY_E_BUSY,
                    "the events that wait for a signature would exceed the server's limit of "
                    "%d bytes; send this one to its signer as a file",
                    LIST_SIZE_MAX);
    if (own >= SIGNATURE_REQUESTS_PER_ACTOR)
        return fail(diag, TALLY_E_BUSY,
                    "%zu events of %s wait for a signature, which is the limit; send this "
                    "one to its signer as a file",
                    own, actor[0] == '\0' ? "the root keys" : actor);
    if (json_array_size(entries) < SIGNATURE_REQUESTS_MAX) return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "%zu events wait for a signature, which is the server's limit; send "
                "this one to its signer as a file",
                json_array_size(entries));
}

/* ---- the store ---- */

enum tally_err signature_requests_list(struct signature_requests *store, json_t **ret_entries,
                                       struct tally_diag *diag)
{
    (void)pthread_mutex_lock(&store->lock);
    const enum tally_err err = load_entries(store, true, ret_entries, diag);
    (void)pthread_mutex_unlock(&store->lock);
    return err;
}

enum tally_err signature_requests_peek(struct signature_requests *store, json_t **ret_entries,
                                       struct tally_diag *diag)
{
    (void)pthread_mutex_lock(&store->lock);
    const enum tally_err err = load_entries(store, false, ret_entries, diag);
    (void)pthread_mutex_unlock(&store->lock);
    return err;
}

enum tally_err signature_requests_fill(struct signature_requests *store, const json_t *entries,
                                       struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    (void)pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < json_array_size(entries) && err == TALLY_OK; i++)
        err = write_entry(store, json_array_get(entries, i), diag);
    (void)pthread_mutex_unlock(&store->lock);
    return err;
}

enum tally_err signature_requests_put(struct signature_requests *store, json_t *entry,
                                      signature_merge_fn *merge, void *context,
                                      struct tally_diag *diag)
{
    json_t *entries = NULL;

    (void)pthread_mutex_lock(&store->lock);
    enum tally_err err = load_entries(store, true, &entries, diag);
    const json_t *stored = out_find(entries, "event_hash", hash_of(entry));
    json_t *comment = json_object_get(stored, "comment");

    if (err == TALLY_OK)
        err = stored == NULL ? admit_entry(entries, entry, diag)
                             : merge(context, entry, stored, diag);
    if (comment != NULL) out_put(entry, "comment", json_incref(comment));
    if (err == TALLY_OK && json_array_size(json_object_get(entry, "waiting_for")) > 0)
        err = write_entry(store, entry, diag);
    (void)pthread_mutex_unlock(&store->lock);
    json_decref(entries);
    return err;
}

void signature_requests_remove(struct signature_requests *store, const json_t *entry)
{
    (void)pthread_mutex_lock(&store->lock);
    remove_entry(store, entry);
    (void)pthread_mutex_unlock(&store->lock);
}
