#include "gate/check/stop_store.h"

#include <dirent.h>
#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "gate/check/cache.h"

enum {
    MEMORY_STOPS_MAX = 16384, /* a server's callers choose its questions */
    BUCKETS = 4096,
    FILE_SIZE_MAX = 16384,
};

/* Where a stop is filed. */
struct place {
    struct tally_hash root;
    char name[SEEN_STOP_NAME_SIZE];
};

static struct place place_of(const struct seen_stop *stop, const struct tally_hash *root)
{
    struct place place = {.root = *root};

    seen_stop_name(stop, place.name);
    return place;
}

/* ---- the memory ---- */

struct held {
    LIST_ENTRY(held) in_bucket;
    TAILQ_ENTRY(held) by_age;
    struct place place;
    struct seen_stop stop;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the three below */
static LIST_HEAD(bucket, held) buckets[BUCKETS];
static TAILQ_HEAD(ages, held) oldest_first = TAILQ_HEAD_INITIALIZER(oldest_first);
static size_t held_count;

static void take_lock(void)
{
    pthread_mutex_lock(&lock);
}

static void release_lock(void)
{
    pthread_mutex_unlock(&lock);
}

static void watch_forks(void)
{
    (void)pthread_atfork(take_lock, release_lock, release_lock);
}

static void lock_memory(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, watch_forks);
    take_lock();
}

static struct bucket *bucket_of(const struct tally_hash *root)
{
    return &buckets[(root->bytes[0] << 8 | root->bytes[1]) % BUCKETS];
}

/* Returns NULL if the place is empty. */
static struct held *find_held(const struct place *place)
{
    for (struct held *held = LIST_FIRST(bucket_of(&place->root)); held != NULL;
         held = LIST_NEXT(held, in_bucket))
        if (hash_equal(&held->place.root, &place->root) &&
            strcmp(held->place.name, place->name) == 0)
            return held;
    return NULL;
}

static void drop(struct held *held)
{
    if (held == NULL) return;
    LIST_REMOVE(held, in_bucket);
    TAILQ_REMOVE(&oldest_first, held, by_age);
    held_count--;
    free(held);
}

/* In a full memory, the oldest stop makes way. */
static enum tally_err hold(const struct place *place, const struct seen_stop *stop)
{
    struct held *held = malloc(sizeof *held);

    if (held == NULL) return TALLY_E_NO_MEMORY;
    *held = (struct held){.place = *place, .stop = *stop};
    LIST_INSERT_HEAD(bucket_of(&place->root), held, in_bucket);
    TAILQ_INSERT_TAIL(&oldest_first, held, by_age);
    if (++held_count > MEMORY_STOPS_MAX) drop(TAILQ_FIRST(&oldest_first));
    return TALLY_OK;
}

static enum tally_err put_in_memory(struct place place, const struct seen_stop *stop,
                                    stop_merge *merge)
{
    enum tally_err err = TALLY_OK;

    lock_memory();
    struct held *held = find_held(&place);

    if (held == NULL)
        err = hold(&place, stop);
    else
        (void)merge(&held->stop, stop);
    release_lock();
    return err;
}

static enum tally_err find_in_memory(const struct tally_hash *root, struct stop_filter filter,
                                     struct arena *arena, struct seen_stops *stops)
{
    enum tally_err err = TALLY_OK;

    lock_memory();
    for (const struct held *held = LIST_FIRST(bucket_of(root)); held != NULL && err == TALLY_OK;
         held = LIST_NEXT(held, in_bucket))
        if (hash_equal(&held->place.root, root) && filter.accepts(filter.context, &held->stop))
            err = ARENA_APPEND(arena, stops->items, stops->count, held->stop);
    release_lock();
    return err;
}

/* ---- the files ---- */

/* An empty name gives the folder of the root. */
static void name_path(const char *cache, const struct tally_hash *root, const char *name,
                      char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%.*s/" STOP_STORE_FOLDER "/%.64s%s%.*s", CACHE_PATH_MAX,
                   cache, OUT_HEX(root->bytes), name[0] == '\0' ? "" : "/", SEEN_STOP_NAME_SIZE,
                   name);
}

/* Errors: TALLY_E_NO_MEMORY, and TALLY_E_NOT_FOUND for any file that has no stop. */
static enum tally_err read_file(const char *path, struct seen_stop *ret_stop)
{
    SCOPED(scoped_free) uint8_t *data = NULL;
    json_auto_t *json = NULL;
    size_t size = 0;
    enum tally_err err = file_read(path, FILE_SIZE_MAX, &data, &size, NULL);

    if (err == TALLY_OK) err = json_tree_parse(bytes_of(data, size), &json, NULL);
    if (err == TALLY_E_NO_MEMORY) return err;
    return seen_stop_from_json(json, ret_stop) ? TALLY_OK : TALLY_E_NOT_FOUND;
}

/* Writing the file reports a failure. A folder is never removed, so it cannot vanish first. */
static void make_folders(const char *cache, const struct tally_hash *root)
{
    char path[DISK_PATH_MAX];

    (void)mkdir(cache, 0755);
    (void)snprintf(path, sizeof path, "%.*s/" STOP_STORE_FOLDER, CACHE_PATH_MAX, cache);
    if (mkdir(path, 0755) == 0) (void)!file_sync_directory(path, NULL);
    name_path(cache, root, "", path);
    if (mkdir(path, 0755) == 0) (void)!file_sync_directory(path, NULL);
}

static enum tally_err put_in_file(const char *cache, struct place place,
                                  const struct seen_stop *stop, stop_merge *merge,
                                  struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    struct seen_stop stored;

    name_path(cache, &place.root, place.name, path);
    if (read_file(path, &stored) != TALLY_OK)
        stored = *stop;
    else if (!merge(&stored, stop))
        return TALLY_OK;
    json_auto_t *json = seen_stop_to_json(&stored);
    SCOPED(scoped_free) char *text = json_tree_text(json, JSON_INDENT(2));

    if (text == NULL) return TALLY_E_NO_MEMORY;
    make_folders(cache, &place.root);
    return file_write(path, text_bytes(text), 0644, diag);
}

static enum tally_err find_in_files(const char *cache, const struct tally_hash *root,
                                    struct stop_filter filter, struct arena *arena,
                                    struct seen_stops *stops)
{
    char path[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;
    struct seen_stop stop;

    name_path(cache, root, "", path);
    DIR *folder = opendir(path);

    if (folder == NULL) return TALLY_OK;
    for (const struct dirent *entry; err == TALLY_OK && (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] == '.' || file_is_temporary(entry->d_name)) continue;
        name_path(cache, root, entry->d_name, path);
        err = read_file(path, &stop);
        if (err == TALLY_OK && filter.accepts(filter.context, &stop))
            err = ARENA_APPEND(arena, stops->items, stops->count, stop);
        if (err == TALLY_E_NOT_FOUND) err = TALLY_OK;
    }
    (void)closedir(folder);
    return err;
}

/* ---- both ---- */

enum tally_err stop_store_find(const char *cache, struct stop_filter filter,
                               struct arena *arena, struct seen_stops *ret_stops)
{
    *ret_stops = (struct seen_stops){.count = 0};
    for (size_t i = 0; i < filter.roots_count; i++) {
        TRY(find_in_memory(&filter.roots[i], filter, arena, ret_stops));
        if (cache != NULL)
            TRY(find_in_files(cache, &filter.roots[i], filter, arena, ret_stops));
    }
    return TALLY_OK;
}

static enum tally_err put_at(const char *cache, struct place place,
                             const struct seen_stop *stop, stop_merge *merge,
                             struct tally_diag *diag)
{
    const enum tally_err err = put_in_memory(place, stop, merge);

    if (cache != NULL) TRY(put_in_file(cache, place, stop, merge, diag));
    return err;
}

enum tally_err stop_store_put(const char *cache, const struct seen_stop *stop,
                              stop_merge *merge, struct tally_diag *diag)
{
    const enum tally_err err = put_at(cache, place_of(stop, &stop->root), stop, merge, diag);

    if (!hash_is_zero(&stop->input))
        TRY(put_at(cache, place_of(stop, &stop->input), stop, merge, diag));
    return err;
}

static void remove_at(const char *cache, struct place place)
{
    char path[DISK_PATH_MAX];

    lock_memory();
    drop(find_held(&place));
    release_lock();
    if (cache == NULL) return;
    name_path(cache, &place.root, place.name, path);
    (void)unlink(path);
}

void stop_store_remove(const char *cache, const struct seen_stop *stop)
{
    remove_at(cache, place_of(stop, &stop->root));
    if (!hash_is_zero(&stop->input)) remove_at(cache, place_of(stop, &stop->input));
}
