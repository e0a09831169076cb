#include "host_memory.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "formats/stops/stop_memory.h"
#include "gate/check/stop_store.h"

enum { SEEN_SIZE_MAX = 256 * 1024 * 1024 };

/* The items of a JSON array. */
struct list {
    FILE *stream; /* NULL unless the host has asked for the report */
    char *text;
    size_t size;
    bool has_items;
};

static struct list stops, depends;
/* The seen stops by name, and those that this run has changed. Either may be NULL. */
static json_t *seen, *changes;

static void list_begin(struct list *list)
{
    list->stream = open_memstream(&list->text, &list->size);
    if (list->stream == NULL) abort();
}

static void list_add(struct list *list, const struct stop_position *position, uint64_t key)
{
    if (list->stream == NULL) return;
    /* A key is a string, because the JSON numbers of many hosts have only 53 bits. */
    (void)fprintf(list->stream,
                  "%s{\"key\":\"%" PRIu64 "\",\"recovered_ms\":%" PRIu64 ",\"size\":%" PRIu64
                  "}",
                  list->has_items ? "," : "", key, position->recovered_ms, position->size);
    list->has_items = true;
}

static bool list_end(struct list *list)
{
    return fflush(list->stream) == 0 && !ferror(list->stream);
}

void host_memory_begin(void)
{
    list_begin(&stops);
    list_begin(&depends);
    changes = json_object();
}

bool host_memory_print(void)
{
    SCOPED(scoped_free) char *changed = json_tree_text(changes, JSON_COMPACT);

    return list_end(&stops) && list_end(&depends) && changed != NULL &&
           printf("{\"stops\":[%s],\"depends\":[%s],\"seen\":%s}\n", stops.text, depends.text,
                  changed) > 0 &&
           fflush(stdout) == 0;
}

/* ---- stop_memory.h ---- */

enum tally_err stop_memory_add(const struct stop_position *position, uint64_t key)
{
    list_add(&stops, position, key);
    return TALLY_OK;
}

bool stop_memory_is_ahead(const struct stop_position *proof)
{
    (void)proof;
    return depends.stream != NULL;
}

/* The host compares the key after the run, so it includes the stops of concurrent runs. */
bool stop_memory_refuses(const struct stop_position *proof, uint64_t key)
{
    list_add(&depends, proof, key);
    return false;
}

/* ---- stop_store.h ---- */

enum tally_err host_memory_read(const char *path, struct arena *arena, struct tally_diag *diag)
{
    struct bytes text;

    TRY(disk_read(path, SEEN_SIZE_MAX, arena, &text, diag));
    TRY(json_tree_parse(text, &seen, diag));
    return json_is_object(seen)
               ? TALLY_OK
               : fail(diag, TALLY_E_MALFORMED, "the seen stops are not a JSON object");
}

/* Takes the reference to `value`. */
static void change(const char *name, json_t *value)
{
    if (seen == NULL) seen = json_object();
    (void)json_object_set(seen, name, value);
    (void)json_object_set_new(changes, name, value);
}

enum tally_err stop_store_find(const char *cache, struct stop_filter filter,
                               struct arena *arena, struct seen_stops *ret_stops)
{
    struct seen_stop stop;
    const char *name;
    json_t *value;

    (void)cache;
    *ret_stops = (struct seen_stops){.count = 0};
    json_object_foreach(seen, name, value) if (seen_stop_from_json(value, &stop) &&
                                               filter.accepts(filter.context, &stop))
        TRY(ARENA_APPEND(arena, ret_stops->items, ret_stops->count, stop));
    return TALLY_OK;
}

enum tally_err stop_store_put(const char *cache, const struct seen_stop *stop,
                              stop_merge *merge, struct tally_diag *diag)
{
    char name[SEEN_STOP_NAME_SIZE];
    struct seen_stop stored;

    (void)cache, (void)diag;
    seen_stop_name(stop, name);
    if (!seen_stop_from_json(json_object_get(seen, name), &stored))
        change(name, seen_stop_to_json(stop));
    else if (merge(&stored, stop))
        change(name, seen_stop_to_json(&stored));
    return TALLY_OK;
}

void stop_store_remove(const char *cache, const struct seen_stop *stop)
{
    char name[SEEN_STOP_NAME_SIZE];

    (void)cache;
    seen_stop_name(stop, name);
    change(name, json_null());
}
