#include "gate/check/stop_store.h"

#include <dirent.h>
#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "gate/check/cache.h"

enum {
    MEMORY_STOPS_MAX = 16384, /* a server's callers choose its questions */
    FILE_SIZE_MAX = 16384,
};

/* ---- the memory ---- */

struct held {
    struct held *next; /* an older one */
    char name[SEEN_STOP_NAME_SIZE];
    struct seen_stop stop;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the list */
static struct held *newest;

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

/* Returns the link to the stop of this name, or else the end of the list. */
static struct held **find_link(const char *name)
{
    struct held **link = &newest;

    while (*link != NULL && strcmp((*link)->name, name) != 0) link = &(*link)->next;
    return link;
}

static void drop(struct held **link)
{
    struct held *held = *link;

    if (held == NULL) return;
    *link = held->next;
    free(held);
}

/* In a full memory, the oldest stop makes way. */
static enum tally_err hold(const char *name, const struct seen_stop *stop)
{
    struct held *held = malloc(sizeof *held), **link = &newest;

    if (held == NULL) return TALLY_E_NO_MEMORY;
    *held = (struct held){.next = newest, .stop = *stop};
    (void)snprintf(held->name, sizeof held->name, "%s", name);
    newest = held;
    for (size_t i = 0; i < MEMORY_STOPS_MAX && *link != NULL; i++) link = &(*link)->next;
    drop(link);
    return TALLY_OK;
}

/* ---- the files ---- */

/* An empty name gives the folder. */
static void name_path(const char *cache, const char *name, char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%.*s/" STOP_STORE_FOLDER "/%.*s", CACHE_PATH_MAX, cache,
                   SEEN_STOP_NAME_SIZE, name);
}

/* Errors: TALLY_E_NO_MEMORY, and TALLY_E_NOT_FOUND for any file that has no stop. */
static enum tally_err read_file(const char *cache, const char *name, struct seen_stop *ret_stop)
{
    SCOPED(scoped_free) uint8_t *data = NULL;
    json_auto_t *json = NULL;
    char path[DISK_PATH_MAX];
    size_t size = 0;

    name_path(cache, name, path);
    enum tally_err err = file_read(path, FILE_SIZE_MAX, &data, &size, NULL);

    if (err == TALLY_OK) err = json_tree_parse(bytes_of(data, size), &json, NULL);
    if (err == TALLY_E_NO_MEMORY) return err;
    return seen_stop_from_json(json, ret_stop) ? TALLY_OK : TALLY_E_NOT_FOUND;
}

static enum tally_err write_file(const char *cache, const char *name,
                                 const struct seen_stop *stop, struct tally_diag *diag)
{
    json_auto_t *json = seen_stop_to_json(stop);
    SCOPED(scoped_free) char *text = json_tree_text(json, JSON_INDENT(2));
    char path[DISK_PATH_MAX];

    if (text == NULL) return TALLY_E_NO_MEMORY;
    name_path(cache, "", path);
    path[strlen(path) - 1] = '\0';
    (void)mkdir(cache, 0755); /* writing the file reports a failure */
    if (mkdir(path, 0755) == 0) (void)!file_sync_directory(path, NULL);
    name_path(cache, name, path);
    return file_write(path, text_bytes(text), 0644, diag);
}

static enum tally_err find_files(const char *cache, struct stop_filter filter,
                                 struct arena *arena, struct seen_stops *stops)
{
    char path[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;
    struct seen_stop stop;

    name_path(cache, "", path);
    DIR *folder = opendir(path);

    if (folder == NULL) return TALLY_OK;
    for (const struct dirent *entry; err == TALLY_OK && (entry = readdir(folder)) != NULL;) {
        if (entry->d_name[0] == '.' || file_is_temporary(entry->d_name)) continue;
        err = read_file(cache, entry->d_name, &stop);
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
    enum tally_err err = TALLY_OK;

    *ret_stops = (struct seen_stops){.count = 0};
    lock_memory();
    for (const struct held *held = newest; held != NULL && err == TALLY_OK; held = held->next)
        if (filter.accepts(filter.context, &held->stop))
            err = ARENA_APPEND(arena, ret_stops->items, ret_stops->count, held->stop);
    release_lock();
    return err != TALLY_OK || cache == NULL ? err : find_files(cache, filter, arena, ret_stops);
}

enum tally_err stop_store_put(const char *cache, const struct seen_stop *stop,
                              stop_merge *merge, struct tally_diag *diag)
{
    char name[SEEN_STOP_NAME_SIZE];
    enum tally_err err = TALLY_OK;
    struct seen_stop stored;

    seen_stop_name(stop, name);
    lock_memory();
    struct held *held = *find_link(name);

    if (held == NULL)
        err = hold(name, stop);
    else
        (void)merge(&held->stop, stop);
    release_lock();
    if (cache == NULL) return err;
    if (read_file(cache, name, &stored) != TALLY_OK)
        TRY(write_file(cache, name, stop, diag));
    else if (merge(&stored, stop))
        TRY(write_file(cache, name, &stored, diag));
    return err;
}

void stop_store_remove(const char *cache, const struct seen_stop *stop)
{
    char name[SEEN_STOP_NAME_SIZE], path[DISK_PATH_MAX];

    seen_stop_name(stop, name);
    lock_memory();
    drop(find_link(name));
    release_lock();
    if (cache == NULL) return;
    name_path(cache, name, path);
    (void)unlink(path);
}
