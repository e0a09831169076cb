#include "governance/rules/artifacts/test_set_stops.h"

#include <stdlib.h>

#include "base/map.h"
#include "base/work.h"
#include "crypto/hash.h"
#include "formats/event/event.h"
#include "governance/rules/artifacts/test_links.h"
#include "governance/state/content.h"
#include "governance/state/data_files.h"
#include "governance/state/hash_index.h"

static bool is_data_set(const char *path)
{
    return event_subject_kind(path, NULL) == SUBJECT_DATASET;
}

/* The key that the data sets watch which are derived directly from this one. */
static void heirs_key(const char *path, struct tally_hash *ret_key)
{
    hash_tagged("tally/derived/v1", path, strlen(path), ret_key);
}

/* An incomplete list is of no use, so it takes no stop. */
static bool takes(const struct test_set_stops *stops, uint64_t index)
{
    work_compare(stops->count);
    for (uint32_t i = 0; i < stops->count; i++)
        if (stops->items[i].index == index) return false;
    return stops->is_complete;
}

static enum tally_err add_stop(struct arena *arena, struct test_set_stops *stops,
                               struct test_set_stop stop)
{
    if (!takes(stops, stop.index)) return TALLY_OK;
    if (stops->count < TEST_SET_STOPS_MAX)
        return ARENA_APPEND(arena, stops->items, stops->count, stop);
    *stops = (struct test_set_stops){.is_complete = false};
    return TALLY_OK;
}

/* ---- later changes ---- */

/* If a list does not take the stop, neither do those of the sets that are derived from it. */
enum tally_err test_set_stops_attach(const struct entries *entries,
                                     const struct tally_hash *key, uint64_t index)
{
    const struct test_set_stop stop = {.index = index, .key = *key};
    struct names sets = {.count = 0};
    enum tally_err err = watchers_append(entries, key, &sets);

    for (uint32_t i = 0; i < sets.count && err == TALLY_OK; i++) {
        struct test_set_stops stops;
        struct tally_hash heirs;

        err = test_set_stops_get(entries, sets.items[i], &stops);
        if (err != TALLY_OK || !takes(&stops, stop.index)) continue;
        heirs_key(sets.items[i], &heirs);
        err = add_stop(entries->arena, &stops, stop);
        if (err == TALLY_OK) err = test_set_stops_put(entries, sets.items[i], &stops);
        if (err == TALLY_OK) err = watchers_append(entries, &heirs, &sets);
    }
    return err;
}

enum tally_err test_set_stops_overlap(const struct entries *entries, const char *path,
                                      const struct tally_hash *key)
{
    struct test_set_stops stops;
    struct content content = {.first = ""};
    enum tally_err err = test_set_stops_get(entries, path, &stops);

    if (err != TALLY_OK || !stops.is_complete) return err;
    err = watchers_add(entries, key, path);
    if (err == TALLY_OK) err = content_get(entries, key, &content);
    for (uint32_t i = 0; i < content.findings.count && err == TALLY_OK; i++)
        if (test_set_is_stopped_by(&content.findings.items[i]))
            err =
                test_set_stops_attach(entries, key, finding_since(&content.findings.items[i]));
    return err;
}

enum tally_err test_set_stops_abandon(const struct entries *entries, const char *path)
{
    static const struct test_set_stops incomplete = {.is_complete = false};
    struct names sets = {.count = 0};
    bool was_complete = false;
    enum tally_err err = names_add(entries->arena, &sets, path);

    for (uint32_t i = 0; i < sets.count && err == TALLY_OK; i++) {
        struct test_set_stops stops;
        struct tally_hash heirs;

        err = test_set_stops_get(entries, sets.items[i], &stops);
        if (err != TALLY_OK || !stops.is_complete) continue;
        was_complete = true;
        heirs_key(sets.items[i], &heirs);
        err = test_set_stops_put(entries, sets.items[i], &incomplete);
        if (err == TALLY_OK) err = watchers_append(entries, &heirs, &sets);
    }
    if (err != TALLY_OK || !was_complete) return err;
    return test_links_raise(entries);
}

/* ---- the start of watching ---- */

/* Every key whose findings concern a data set, or will once another set lists the file. */
static enum tally_err get_keys(const struct entries *entries, const char *path,
                               struct hashes *ret_keys)
{
    struct registration set;
    enum tally_err err = registration_get(entries, path, &set);

    if (err == TALLY_OK) err = data_files_get(entries, path, ret_keys);
    if (err == TALLY_OK) err = hashes_add_all(entries->arena, ret_keys, set.keys);
    if (err == TALLY_OK) err = hashes_add_all(entries->arena, ret_keys, set.shared);
    return err == TALLY_OK ? hashes_add_all(entries->arena, ret_keys, set.overlaps) : err;
}

/* Take the stops of a direct source, and remove the keys that it covers from `keys`. */
static enum tally_err inherit(const struct entries *entries, const char *path,
                              const char *source, struct test_set_stops *stops,
                              struct hashes *keys)
{
    struct test_set_stops inherited;
    struct hashes covered = {.count = 0};
    struct hash_index index = hash_index_of(entries->arena, &covered);
    struct tally_hash heirs;
    uint32_t left = 0;
    enum tally_err err = test_set_stops_get(entries, source, &inherited);

    /* The inputs of a model can be declared at any time, so a generator is never watched. */
    if (!inherited.is_complete) *stops = (struct test_set_stops){.is_complete = false};
    if (err != TALLY_OK || !stops->is_complete) return err;
    for (uint32_t i = 0; i < inherited.count && err == TALLY_OK; i++)
        err = add_stop(entries->arena, stops, inherited.items[i]);
    if (err == TALLY_OK) err = get_keys(entries, source, &covered);
    for (uint32_t i = 0; i < keys->count; i++)
        if (!hash_index_has(&index, &keys->items[i])) keys->items[left++] = keys->items[i];
    keys->count = left;
    heirs_key(source, &heirs);
    return err == TALLY_OK ? watchers_add(entries, &heirs, path) : err;
}

static enum tally_err watch_key(const struct entries *entries, const char *path,
                                const struct tally_hash *key, struct test_set_stops *stops)
{
    struct content content;
    enum tally_err err = content_get(entries, key, &content);

    for (uint32_t i = 0; i < content.findings.count && err == TALLY_OK; i++)
        if (test_set_is_stopped_by(&content.findings.items[i]))
            err = add_stop(
                entries->arena, stops,
                (struct test_set_stop){finding_since(&content.findings.items[i]), *key});
    return err == TALLY_OK ? watchers_add(entries, key, path) : err;
}

struct unwatched {
    const char *path;
    uint64_t index; /* of its registration */
    struct names inputs;
};

/* The data sets among its inputs must be watched already. */
static enum tally_err watch_one(const struct entries *entries, const struct unwatched *set)
{
    struct test_set_stops stops = {.is_complete = true};
    struct hashes keys = {.count = 0};
    enum tally_err err = get_keys(entries, set->path, &keys);

    for (uint32_t i = 0; i < set->inputs.count && err == TALLY_OK; i++)
        err = inherit(entries, set->path, set->inputs.items[i], &stops, &keys);
    for (uint32_t i = 0; i < keys.count && stops.is_complete && err == TALLY_OK; i++)
        err = watch_key(entries, set->path, &keys.items[i], &stops);
    return err == TALLY_OK ? test_set_stops_put(entries, set->path, &stops) : err;
}

static int compare_ages(const void *a, const void *b)
{
    const struct unwatched *left = a, *right = b;

    return (left->index > right->index) - (left->index < right->index);
}

enum tally_err test_set_stops_watch(const struct entries *entries, const char *path)
{
    MAP_OF(bool) reached = {0};
    struct unwatched *sets = NULL;
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    if (MAP_PUT(entries->arena, &reached, path) == NULL) return TALLY_E_NO_MEMORY;
    MAP_EACH (&reached, each) {
        const char *name = map_key(each);
        struct test_set_stops stops;
        struct registration registration;

        if (err != TALLY_OK || !is_data_set(name)) continue;
        err = test_set_stops_get(entries, name, &stops);
        if (err != TALLY_OK || stops.is_watched) continue;
        err = registration_get(entries, name, &registration);
        const struct unwatched set = {name, registration.index, registration.inputs};

        if (err == TALLY_OK) err = ARENA_APPEND(entries->arena, sets, count, set);
        for (uint32_t i = 0; i < set.inputs.count && err == TALLY_OK; i++)
            if (MAP_PUT(entries->arena, &reached, set.inputs.items[i]) == NULL)
                err = TALLY_E_NO_MEMORY;
    }
    /* A source was registered before the sets that are derived from it. */
    if (count > 0) qsort(sets, count, sizeof *sets, compare_ages);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) err = watch_one(entries, &sets[i]);
    return err;
}
