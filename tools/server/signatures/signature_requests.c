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
#include "base/scoped.h"
#include "base/text/text.h"
#include "output/out.h"
#include "pending/waiting.h"
#include "program/allocated.h"

enum {
    FILE_SIZE_MAX = 2 * SIGNATURE_REQUEST_SIZE_MAX,
    /* A client reads a list of at most 8 MiB, and stored entries grow by their signatures. */
    LIST_SIZE_MAX = 6 * 1024 * 1024,
};

/* The entries or the notices. */
struct shelf {
    const char *folder, *extension;
    json_t *memory; /* event hash -> item; empty if there is a folder */
};

struct signature_requests {
    pthread_mutex_t lock;
    struct shelf entries, notices;
};

struct signature_requests *signature_requests_open(const char *folder)
{
    struct signature_requests *store = alloc_or_stop(sizeof *store);

    *store = (struct signature_requests){.lock = PTHREAD_MUTEX_INITIALIZER,
                                         .entries = {folder, ".json", json_object()},
                                         .notices = {folder, ".dropped", json_object()}};
    return store;
}

void signature_requests_close(struct signature_requests *store)
{
    if (store == NULL) return;
    json_decref(store->entries.memory);
    json_decref(store->notices.memory);
    free(store);
}

/* ---- single items; the caller holds the lock ---- */

static const char *hash_of(const json_t *item)
{
    return out_text_in(item, "event_hash");
}

static uint64_t expiry_of(const json_t *item)
{
    return (uint64_t)out_number_in(item, "expires_ms");
}

static const char *path_of(const struct shelf *shelf, const json_t *item,
                           char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/%s%s", shelf->folder, hash_of(item),
                   shelf->extension);
    return to;
}

/* Returns NULL unless the file is the item that its name says. */
static json_t *read_item(const struct shelf *shelf, const char *name)
{
    char path[DISK_PATH_MAX], expected[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    if (!text_ends(name, shelf->extension)) return NULL;
    (void)snprintf(path, sizeof path, "%s/%s", shelf->folder, name);
    if (file_read(path, FILE_SIZE_MAX, &data, &size, NULL) != TALLY_OK) return NULL;
    json_t *item = json_loadb((const char *)data, size, 0, NULL);

    free(data);
    if (item != NULL && strcmp(path_of(shelf, item, expected), path) == 0) return item;
    json_decref(item);
    return NULL;
}

static enum tally_err write_item(struct shelf *shelf, const json_t *item,
                                 struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    if (shelf->folder == NULL) {
        ALLOCATED(json_object_set_new(shelf->memory, hash_of(item), json_deep_copy(item)) == 0);
        return TALLY_OK;
    }
    SCOPED(scoped_free) char *text = allocated(json_dumps(item, JSON_COMPACT));

    TRY(state_folder_create(shelf->folder, diag));
    return file_write(path_of(shelf, item, path), text_bytes(text), 0600, diag);
}

static void remove_item(struct shelf *shelf, const json_t *item)
{
    char path[DISK_PATH_MAX];

    if (shelf->folder == NULL)
        (void)json_object_del(shelf->memory, hash_of(item));
    else
        (void)remove(path_of(shelf, item, path));
}

/* ---- all items; the caller holds the lock ---- */

/* Takes ownership of `item`, which may be NULL. */
static void insert_in_order(json_t *items, json_t *item)
{
    size_t at = json_array_size(items);

    if (item == NULL) return;
    while (at > 0 && expiry_of(json_array_get(items, at - 1)) > expiry_of(item)) at--;
    ALLOCATED(json_array_insert_new(items, at, item) == 0);
}

static enum tally_err load_items(const struct shelf *shelf, json_t **ret_items,
                                 struct tally_diag *diag)
{
    DIR *folder = shelf->folder == NULL ? NULL : opendir(shelf->folder);
    const char *hash;
    json_t *item;

    if (folder == NULL && shelf->folder != NULL && errno != ENOENT)
        return fail(diag, TALLY_E_IO, "cannot read the folder '%s': %s", shelf->folder,
                    strerror(errno));
    json_t *items = *ret_items = json_array();

    json_object_foreach(shelf->memory, hash, item)
    {
        insert_in_order(items, json_deep_copy(item));
    }
    for (const struct dirent *file; folder != NULL && (file = readdir(folder)) != NULL;)
        if (file->d_name[0] != '.') insert_in_order(items, read_item(shelf, file->d_name));
    if (folder != NULL) (void)closedir(folder);
    return TALLY_OK;
}

/* Removes the expired items from the array, and also from `shelf` unless that is NULL. */
static void remove_expired(json_t *items, struct shelf *shelf)
{
    const json_t *item;

    while ((item = json_array_get(items, 0)) != NULL && expiry_of(item) <= clock_wall_ms()) {
        if (shelf != NULL) remove_item(shelf, item);
        (void)json_array_remove(items, 0);
    }
}

/* Leaves out the entries that have a notice. */
static enum tally_err load_entries(struct signature_requests *store, bool deletes,
                                   json_t **ret_entries, struct tally_diag *diag)
{
    json_auto_t *notices = nullptr;

    TRY(load_items(&store->notices, &notices, diag));
    TRY(load_items(&store->entries, ret_entries, diag));
    for (size_t i = json_array_size(*ret_entries); i-- > 0;) {
        const json_t *entry = json_array_get(*ret_entries, i);

        if (out_find(notices, "event_hash", hash_of(entry)) == NULL) continue;
        if (deletes) remove_item(&store->entries, entry);
        (void)json_array_remove(*ret_entries, i);
    }
    return TALLY_OK;
}

/* The limit for one actor comes first, so that nobody can displace the notices of others. */
static void make_room(struct shelf *shelf, const json_t *notices, const char *actor)
{
    size_t own = 1, all = 1; /* with the new notice */

    for (size_t i = json_array_size(notices); i-- > 0;) {
        const json_t *notice = json_array_get(notices, i);

        if ((out_is(notice, "actor", actor) && ++own > SIGNATURE_NOTICES_PER_ACTOR) ||
            ++all > SIGNATURE_NOTICES_MAX)
            remove_item(shelf, notice);
    }
}

static enum tally_err drop_entry(struct signature_requests *store, const json_t *notice,
                                 bool replaces, struct tally_diag *diag)
{
    json_auto_t *notices = nullptr;

    TRY(load_items(&store->notices, &notices, diag));
    const bool is_new = out_find(notices, "event_hash", hash_of(notice)) == NULL;

    if (is_new || replaces) TRY(write_item(&store->notices, notice, diag));
    if (is_new) make_room(&store->notices, notices, out_text_in(notice, "actor"));
    remove_item(&store->entries, notice);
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
    if (err == TALLY_OK) remove_expired(*ret_entries, NULL);
    return err;
}

enum tally_err signature_requests_fill(struct signature_requests *store, const json_t *entries,
                                       struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    (void)pthread_mutex_lock(&store->lock);
    for (size_t i = 0; i < json_array_size(entries) && err == TALLY_OK; i++)
        err = write_item(&store->entries, json_array_get(entries, i), diag);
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
        err = write_item(&store->entries, entry, diag);
    (void)pthread_mutex_unlock(&store->lock);
    json_decref(entries);
    return err;
}

void signature_requests_remove(struct signature_requests *store, const json_t *entry)
{
    (void)pthread_mutex_lock(&store->lock);
    remove_item(&store->entries, entry);
    (void)pthread_mutex_unlock(&store->lock);
}

enum tally_err signature_requests_notices(struct signature_requests *store,
                                          json_t **ret_notices, struct tally_diag *diag)
{
    (void)pthread_mutex_lock(&store->lock);
    const enum tally_err err = load_items(&store->notices, ret_notices, diag);

    if (err == TALLY_OK) remove_expired(*ret_notices, &store->notices);
    (void)pthread_mutex_unlock(&store->lock);
    return err;
}

enum tally_err signature_requests_drop(struct signature_requests *store, const json_t *notice,
                                       bool replaces, struct tally_diag *diag)
{
    (void)pthread_mutex_lock(&store->lock);
    const enum tally_err err = drop_entry(store, notice, replaces, diag);
    (void)pthread_mutex_unlock(&store->lock);
    return err;
}

void signature_requests_forget(struct signature_requests *store, const json_t *notice)
{
    (void)pthread_mutex_lock(&store->lock);
    remove_item(&store->notices, notice);
    (void)pthread_mutex_unlock(&store->lock);
}
