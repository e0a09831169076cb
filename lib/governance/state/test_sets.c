#include "governance/state/test_sets.h"

#include "crypto/hash.h"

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
        err = value_put(entries, watcher_key(key, count, NEW_KEY), value_code_string, &path);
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

/* ---- sources ---- */

static void code_sources(struct codec *codec, void *value)
{
    struct test_sources *sources = value;

    VALUE_NUMBER(codec, sources->count, 4);
    value_flag(codec, &sources->truncated);
    value_test_data(codec, &sources->first_files);
    if (codec->reads) sources->first_files.is_sorted = true;
}

#define SOURCES_KEY(hash) KEY_OF_PARTS('J', text_bytes("sources"), hash_bytes(hash))

enum tally_err test_sources_get(const struct entries *entries, const struct names *sets,
                                struct test_sources *ret_sources, bool *ret_found)
{
    struct tally_hash hash;

    test_data_hash_sets(sets, &hash);
    *ret_sources = (struct test_sources){.count = 0};
    return value_find(entries, SOURCES_KEY(&hash), "summary of the sources of test data",
                      code_sources, ret_sources, ret_found);
}

enum tally_err test_sources_put(const struct entries *entries, const struct names *sets,
                                struct test_sources *sources)
{
    struct tally_hash hash;

    test_data_hash_sets(sets, &hash);
    test_data_sort(&sources->first_files);
    return value_put(entries, SOURCES_KEY(&hash), code_sources, sources);
}
