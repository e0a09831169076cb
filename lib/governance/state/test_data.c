#include "governance/state/test_data.h"

#include <stdlib.h>

#include "base/work.h"
#include "crypto/hash.h"
#include "governance/state/results.h"

enum {
    NAMED = 1,
    HAS_SETS = 2,
    SETS_APART = 4,
    MASK_SIZE_SHIFT = 3,
    IS_REFERENCE = 0x80,
};
enum { MASK_BITS = 64 };
enum { PREFIXES_PER_HASH = 4 }; /* so many count as one comparison */

static uint64_t prefix_of(const struct tally_hash *hash)
{
    struct bytes_reader reader = bytes_reader(hash->bytes, sizeof hash->bytes);

    return bytes_get_u64(&reader);
}

static int compare_prefixes(const void *a, const void *b)
{
    const struct test_prefix *left = a, *right = b;

    return (left->prefix > right->prefix) - (left->prefix < right->prefix);
}

/* Returns NULL if the prefix is absent. */
static struct test_prefix *find(const struct test_data *data, uint64_t prefix)
{
    work_compare(1 + (data->is_sorted ? 0 : data->count / PREFIXES_PER_HASH));
    if (data->is_sorted && data->count > 0)
        return bsearch(&(struct test_prefix){.prefix = prefix}, data->prefixes, data->count,
                       sizeof *data->prefixes, compare_prefixes);
    for (uint32_t i = 0; i < data->count; i++)
        if (data->prefixes[i].prefix == prefix) return &data->prefixes[i];
    return NULL;
}

static bool has(const struct test_data *data, uint64_t prefix)
{
    return data->truncated || find(data, prefix) != NULL;
}

static void mark(struct test_data *data, uint32_t set, uint64_t prefix)
{
    struct test_prefix *found = data->has_masks && set < MASK_BITS ? find(data, prefix) : NULL;

    if (found == NULL) return;
    found->mask |= UINT64_C(1) << set;
    if (data->mask_size <= set / 8) data->mask_size = (uint8_t)(set / 8 + 1);
}

static enum tally_err add(struct arena *arena, struct test_data *data, uint64_t prefix,
                          uint32_t legacy_limit)
{
    const struct test_prefix added = {.prefix = prefix};

    if (has(data, prefix)) return TALLY_OK;
    if (data->count >= (data->limit != 0 ? data->limit : legacy_limit)) {
        data->truncated = true;
        return TALLY_OK;
    }
    uint32_t at = data->count;
    const enum tally_err err = ARENA_APPEND(arena, data->prefixes, data->count, added);

    if (err != TALLY_OK || !data->is_sorted) return err;
    for (; at > 0 && data->prefixes[at - 1].prefix > prefix; at--)
        data->prefixes[at] = data->prefixes[at - 1];
    data->prefixes[at] = added;
    work_compare((data->count - at) / PREFIXES_PER_HASH);
    return TALLY_OK;
}

bool test_data_has(const struct test_data *data, const struct tally_hash *hash)
{
    return has(data, prefix_of(hash));
}

enum tally_err test_data_add(struct arena *arena, struct test_data *data,
                             const struct tally_hash *hash)
{
    return add(arena, data, prefix_of(hash), TEST_DATA_PREFIXES_MAX);
}

/* The prefix of a source is stored inverted, so that it differs from that of content. */
bool test_data_has_source(const struct test_data *data, const struct tally_hash *key)
{
    return has(data, ~prefix_of(key));
}

enum tally_err test_data_add_source(struct arena *arena, struct test_data *data, uint32_t set,
                                    const struct tally_hash *key)
{
    const enum tally_err err = add(arena, data, ~prefix_of(key), TEST_DATA_WITH_SOURCES_MAX);

    data->has_masks = true;
    mark(data, set, ~prefix_of(key));
    return err;
}

void test_data_mark(struct test_data *data, uint32_t set, struct hashes keys)
{
    for (uint32_t i = 0; i < keys.count; i++) mark(data, set, prefix_of(&keys.items[i]));
}

uint64_t test_data_mask(const struct test_data *data, const struct tally_hash *key, bool source)
{
    const struct test_prefix *found = find(data, source ? ~prefix_of(key) : prefix_of(key));

    return found == NULL ? 0 : found->mask;
}

static uint64_t naming_prefix_of(const struct tally_hash *key)
{
    return prefix_of(key) ^ 1;
}

/* A set that has no bit in the masks counts as containing the key, so it is never a split. */
enum tally_err test_data_add_naming(struct arena *arena, struct test_data *data, uint32_t set,
                                    const struct tally_hash *key)
{
    if (set >= MASK_BITS) return test_data_add(arena, data, key);
    const enum tally_err err = add(arena, data, naming_prefix_of(key), TEST_DATA_PREFIXES_MAX);

    mark(data, set, naming_prefix_of(key));
    return err;
}

uint64_t test_data_namers(const struct test_data *data, struct hashes keys)
{
    uint64_t sets = 0;

    if (!data->is_sorted) return 0; /* it was recorded below feature level 7, or has no sets */
    for (uint32_t i = 0; i < keys.count; i++) {
        const struct test_prefix *found = find(data, naming_prefix_of(&keys.items[i]));

        if (found != NULL) sets |= found->mask;
    }
    return sets;
}

static bool is_reference(const struct test_data *data)
{
    return !hash_is_zero(&data->test);
}

void value_test_data(struct codec *codec, struct test_data *data)
{
    uint8_t flags = (data->named ? NAMED : 0) | (data->sets.count > 0 ? HAS_SETS : 0) |
                    (data->sets_apart ? SETS_APART : 0) |
                    (uint8_t)(data->mask_size << MASK_SIZE_SHIFT) |
                    (is_reference(data) ? IS_REFERENCE : 0);

    VALUE_NUMBER(codec, flags, 1);
    if (codec->reads)
        *data = (struct test_data){.mask_size =
                                       (uint8_t)((flags & ~IS_REFERENCE) >> MASK_SIZE_SHIFT),
                                   .named = (flags & NAMED) != 0,
                                   .sets_apart = (flags & SETS_APART) != 0};
    value_check(codec, data->mask_size <= sizeof(uint64_t));
    if ((flags & HAS_SETS) != 0) value_names(codec, &data->sets);
    if ((flags & IS_REFERENCE) != 0) {
        value_hash(codec, &data->test);
        value_flag(codec, &data->is_large);
    }
    value_flag(codec, &data->truncated);
    VALUE_LIST(codec, data->prefixes, data->count);
    for (uint32_t i = 0; i < data->count; i++) VALUE_NUMBER(codec, data->prefixes[i].prefix, 8);
    for (uint32_t i = 0; i < data->count && data->mask_size > 0 && !codec->in.bad; i++) {
        uint64_t mask = htole64(data->prefixes[i].mask);

        value_bytes(codec, &mask, data->mask_size);
        if (codec->reads) data->prefixes[i].mask = le64toh(mask);
    }
}

/* ---- the entries that results share ---- */

static void code_data(struct codec *codec, void *value)
{
    value_test_data(codec, value);
}

struct entry_key *test_data_key(char kind, const struct tally_hash *hash,
                                struct entry_key *ret_key)
{
    uint8_t name[2 * TALLY_HASH_BYTES + 1] = {[TALLY_HASH_BYTES] = (uint8_t)kind};

    memcpy(&name[TALLY_HASH_BYTES + 1], hash->bytes, TALLY_HASH_BYTES);
    return entry_key_make('S', name, sizeof name, ret_key);
}

#define TEST_KEY(hash)    test_data_key('t', hash, NEW_KEY)
#define SOURCES_KEY(hash) test_data_key('s', hash, NEW_KEY)

void test_data_hash_sets(const struct names *sets, struct tally_hash *ret_hash)
{
    struct hash_state state;

    hash_begin(&state);
    for (uint32_t i = 0; i < sets->count; i++)
        hash_update(&state, sets->items[i], strlen(sets->items[i]) + 1);
    hash_finish(&state, ret_hash);
}

void test_data_sort(struct test_data *data)
{
    data->is_sorted = true;
    if (data->count > 0)
        qsort(data->prefixes, data->count, sizeof *data->prefixes, compare_prefixes);
}

enum tally_err test_data_put_sources(const struct entries *entries, const struct names *sets,
                                     struct test_data *sources)
{
    struct tally_hash hash;

    test_data_hash_sets(sets, &hash);
    test_data_sort(sources);
    return value_put(entries, SOURCES_KEY(&hash), code_data, sources);
}

/* Encode data that have no `sets`. The result's data is NULL if memory runs out. */
static struct bytes encode(struct arena *arena, struct test_data *data)
{
    enum { FIXED_SIZE_MAX = 64 }; /* the flags, the hash and the count */
    const size_t size = FIXED_SIZE_MAX + data->count * sizeof *data->prefixes;
    uint8_t *buffer = arena_alloc(arena, size);

    if (buffer == NULL) return (struct bytes){0};
    struct codec codec = {.out = bytes_writer(buffer, size)};

    value_test_data(&codec, data);
    ASSERT(!codec.out.bad);
    return bytes_of(buffer, codec.out.at);
}

enum tally_err test_data_share(const struct entries *entries, uint32_t sources_count,
                               struct test_data *data)
{
    const struct test_prefix digest = {.prefix = data->prefixes[0].prefix};
    struct test_data test = {
        .count = data->count, .prefixes = data->prefixes, .mask_size = data->mask_size};
    struct bytes stored;

    *data =
        (struct test_data){.named = data->named,
                           .truncated = data->truncated,
                           .sets = data->sets,
                           .is_large = test.count + sources_count > TEST_DATA_WITH_SOURCES_MAX};
    enum tally_err err = ARENA_APPEND(entries->arena, data->prefixes, data->count, digest);

    if (err != TALLY_OK || data->truncated) return err;
    if (data->sets.count > 0) test_data_hash_sets(&data->sets, &test.test);
    test_data_sort(&test);
    const struct bytes value = encode(entries->arena, &test);

    if (value.data == NULL) return TALLY_E_NO_MEMORY;
    hash_sha256(value.data, value.size, &data->test);
    err = entry_get(entries, TEST_KEY(&data->test), &stored);
    if (err != TALLY_OK || stored.data != NULL) return err;
    return entry_put(entries, TEST_KEY(&data->test), value);
}

/* Both lists are sorted, and so is the result. */
static enum tally_err merge(struct arena *arena, const struct test_data *a,
                            const struct test_data *b, struct test_data *to)
{
    struct test_prefix *merged = arena_zalloc(arena, a->count + b->count, sizeof *merged);
    uint32_t count = 0;

    if (merged == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0, k = 0; i < a->count || k < b->count;) {
        const bool takes_a =
            k == b->count || (i < a->count && a->prefixes[i].prefix <= b->prefixes[k].prefix);
        const struct test_prefix *next = takes_a ? &a->prefixes[i++] : &b->prefixes[k++];

        if (count == 0 || merged[count - 1].prefix != next->prefix)
            merged[count++].prefix = next->prefix;
        merged[count - 1].mask |= next->mask;
    }
    to->prefixes = merged;
    to->count = count;
    to->is_sorted = true;
    return TALLY_OK;
}

enum tally_err test_data_load(const struct entries *entries, struct test_data *data)
{
    struct test_data test = {.count = 0}, sources = {.count = 0};

    if (!is_reference(data) || data->truncated) return TALLY_OK;
    enum tally_err err =
        value_require(entries, TEST_KEY(&data->test), "data of a test", code_data, &test);

    if (err == TALLY_OK && is_reference(&test))
        err = value_require(entries, SOURCES_KEY(&test.test), "list of sources of test data",
                            code_data, &sources);
    return err == TALLY_OK ? merge(entries->arena, &test, &sources, data) : err;
}

/* ---- the list of an artifact ---- */

static void code_list(struct codec *codec, void *value)
{
    struct test_data_list *list = value;

    VALUE_LIST(codec, list->items, list->count);
    for (uint32_t i = 0; i < list->count; i++) value_test_data(codec, &list->items[i]);
}

#define SETS_KEY(result) KEY_OF_HASH_AND('S', &(result)->list, (result)->owning_subject, 8)

static enum tally_err get_list(const struct entries *entries, const struct entry_key *key,
                               struct test_data_list *ret_list)
{
    *ret_list = (struct test_data_list){.count = 0};
    return value_get(entries, key, "list of test data", code_list, ret_list);
}

enum tally_err test_data_get(const struct entries *entries, const struct tally_hash *root,
                             struct test_data_list *ret_list)
{
    return get_list(entries, KEY_OF_HASH('S', root), ret_list);
}

void test_data_bound(struct test_data_list *list, uint32_t number)
{
    if (number < list->count && list->items[number].is_large)
        list->items[number].truncated = true;
}

enum tally_err test_data_get_sets(const struct entries *entries, const struct result *result,
                                  uint32_t number, const struct test_data_list *list,
                                  struct names *ret_sets)
{
    struct test_data_list own;

    *ret_sets = (struct names){.count = 0};
    if (number >= list->count || !list->items[number].sets_apart) return TALLY_OK;
    const enum tally_err err = get_list(entries, SETS_KEY(result), &own);

    if (number < own.count) *ret_sets = own.items[number].sets;
    return err;
}

static enum tally_err put_item(const struct entries *entries, const struct entry_key *key,
                               uint32_t number, const struct test_data *data)
{
    struct test_data_list list;
    enum tally_err err = get_list(entries, key, &list);

    if (err != TALLY_OK) return err;
    if (number >= list.count && data->count + data->sets.count == 0) return err;
    while (err == TALLY_OK && list.count <= number)
        err = ARENA_APPEND(entries->arena, list.items, list.count, (struct test_data){0});
    if (err != TALLY_OK) return err;
    list.items[number] = *data;
    return value_put(entries, key, code_list, &list);
}

enum tally_err test_data_put(const struct entries *entries, const struct result *result,
                             uint32_t number, const struct test_data *data)
{
    struct test_data shared = *data;

    shared.sets_apart = data->sets.count > 0;
    shared.sets.count = 0;
    const enum tally_err err =
        put_item(entries, KEY_OF_HASH('S', &result->list), number, &shared);

    if (err != TALLY_OK || !shared.sets_apart) return err;
    return put_item(entries, SETS_KEY(result), number, &(struct test_data){.sets = data->sets});
}

enum tally_err test_data_move(const struct entries *entries, const struct result *result,
                              uint32_t from, uint32_t to)
{
    struct test_data_list list;
    struct test_data data = {.count = 0};
    enum tally_err err = test_data_get(entries, &result->list, &list);

    if (from < list.count) data = list.items[from];
    if (err == TALLY_OK) err = test_data_get_sets(entries, result, from, &list, &data.sets);
    return err == TALLY_OK ? test_data_put(entries, result, to, &data) : err;
}

enum tally_err test_data_truncate(const struct entries *entries, const struct tally_hash *list,
                                  uint32_t count)
{
    struct test_data_list stored;
    const enum tally_err err = test_data_get(entries, list, &stored);

    if (err != TALLY_OK || stored.count <= count) return err;
    stored.count = count;
    return value_put(entries, KEY_OF_HASH('S', list), code_list, &stored);
}
