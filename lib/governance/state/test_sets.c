#include "governance/state/test_sets.h"

#include "crypto/hash.h"
#include "governance/state/test_data.h"

/* ---- stops ---- */

static void code_stops(struct codec *codec, void *value)
{
    struct test_set_stops *stops = value;

    value_flag(codec, &stops->is_complete);
    VALUE_LIST(codec, stops->items, stops->count);
    for (uint32_t i = 0; i < stops->count; i++) {
        VALUE_NUMBER(codec, stops->items[i].index, 8);
        value_hash(codec, &stops->items[i].key);
    }
}

static struct entry_key *stops_key(const char *path, struct entry_key *ret_key)
{
    struct tally_hash hash;

    hash_sha256(path, strlen(path), &hash);
    return test_data_key('q', &hash, ret_key);
}

enum tally_err test_set_stops_get(const struct entries *entries, const char *path,
                                  struct test_set_stops *ret_stops)
{
    *ret_stops = (struct test_set_stops){.count = 0};
    return value_find(entries, stops_key(path, NEW_KEY), "list of stops of a test set",
                      code_stops, ret_stops, &ret_stops->is_watched);
}

enum tally_err test_set_stops_put(const struct entries *entries, const char *path,
                                  const struct test_set_stops *stops)
{
    return value_put(entries, stops_key(path, NEW_KEY), code_stops, stops);
}

/* ---- watchers ---- */

#define COUNT_KEY(key) KEY_OF_PARTS('J', text_bytes("watchers"), hash_bytes(key))

static struct entry_key *watcher_key(const struct tally_hash *key, uint64_t number,
                                     struct entry_key *ret_key)
{
    const struct entry_key *count = COUNT_KEY(key);

    return entry_key_numbered('J', count->data + 1, count->size - 1, number, 8, ret_key);
}

static enum tally_err get_count(const struct entries *entries, const struct tally_hash *key,
                                uint64_t *ret_count)
{
    *ret_count = 0;
    return entry_read(entries, COUNT_KEY(key), "number of watching test sets",
                      entry_decode_number, ret_count, NULL);
}

enum tally_err watchers_add(const struct entries *entries, const struct tally_hash *key,
                            const char *path)
{
    uint64_t count;
    enum tally_err err = get_count(entries, key, &count);

    if (err == TALLY_OK)
        err = entry_put(entries, watcher_key(key, count, NEW_KEY),
                        bytes_of(path, strlen(path) + 1));
    return err == TALLY_OK ? entry_put_number(entries, COUNT_KEY(key), count + 1) : err;
}

enum tally_err watchers_append(const struct entries *entries, const struct tally_hash *key,
                               struct names *paths)
{
    uint64_t count;
    enum tally_err err = get_count(entries, key, &count);

    for (uint64_t i = 0; i < count && err == TALLY_OK; i++) {
        const char *path = "";

        err = value_require(entries, watcher_key(key, i, NEW_KEY), "watching test set",
                            value_code_string, &path);
        if (err == TALLY_OK)
            err = ARENA_APPEND(entries->arena, paths->items, paths->count, path);
    }
    return err;
}

/* ---- small sources ---- */

static void code_small(struct codec *codec, void *value)
{
    struct small_sources *sources = value;

    value_flag(codec, &sources->truncated);
    VALUE_LIST(codec, sources->items, sources->count);
    for (uint32_t i = 0; i < sources->count; i++) {
        struct small_source *source = &sources->items[i];

        value_string(codec, &source->path);
        VALUE_NUMBER(codec, source->test_set, 4);
        value_bytes(codec, source->file, sizeof source->file);
    }
}

static struct entry_key *small_key(const struct names *sets, struct entry_key *ret_key)
{
    struct tally_hash hash;

    test_data_hash_sets(sets, &hash);
    const struct bytes parts[] = {text_bytes("small sources"), hash_bytes(&hash)};

    return entry_key_parts('J', parts, COUNT(parts), ret_key);
}

enum tally_err small_sources_get(const struct entries *entries, const struct names *sets,
                                 struct small_sources *ret_sources, bool *ret_found)
{
    *ret_sources = (struct small_sources){.count = 0};
    return value_find(entries, small_key(sets, NEW_KEY), "list of small sources of test data",
                      code_small, ret_sources, ret_found);
}

enum tally_err small_sources_put(const struct entries *entries, const struct names *sets,
                                 const struct small_sources *sources)
{
    return value_put(entries, small_key(sets, NEW_KEY), code_small, sources);
}
