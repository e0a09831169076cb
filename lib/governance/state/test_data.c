#include "governance/state/test_data.h"

#include "governance/state/results.h"

enum { NAMED = 1, HAS_SETS = 2, SETS_APART = 4, MASK_SIZE_SHIFT = 3 };

static uint64_t prefix_of(const struct tally_hash *hash)
{
    struct bytes_reader reader = bytes_reader(hash->bytes, sizeof hash->bytes);

    return bytes_get_u64(&reader);
}

/* Returns the count if the prefix is absent. */
static uint32_t find(const struct test_data *data, uint64_t prefix)
{
    uint32_t at = 0;

    while (at < data->count && data->prefixes[at] != prefix) at++;
    return at;
}

static bool has(const struct test_data *data, uint64_t prefix)
{
    return data->truncated || find(data, prefix) < data->count;
}

static void mark(struct test_data *data, uint32_t set, uint64_t prefix)
{
    const uint32_t at = find(data, prefix);

    if (data->masks == NULL || at == data->count || set >= 64) return;
    data->masks[at] |= UINT64_C(1) << set;
    if (data->mask_size <= set / 8) data->mask_size = (uint8_t)(set / 8 + 1);
}

static enum tally_err add(struct arena *arena, struct test_data *data, uint64_t prefix,
                          uint32_t count_max)
{
    if (has(data, prefix)) return TALLY_OK;
    if (data->count >= count_max) {
        data->truncated = true;
        return TALLY_OK;
    }
    return ARENA_APPEND(arena, data->prefixes, data->count, prefix);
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

    if (data->masks == NULL)
        data->masks = arena_zalloc(arena, TEST_DATA_WITH_SOURCES_MAX, sizeof *data->masks);
    mark(data, set, ~prefix_of(key));
    return data->masks == NULL ? TALLY_E_NO_MEMORY : err;
}

void test_data_mark(struct test_data *data, uint32_t set, struct hashes keys)
{
    for (uint32_t i = 0; i < keys.count; i++) mark(data, set, prefix_of(&keys.items[i]));
}

uint64_t test_data_mask(const struct test_data *data, const struct tally_hash *key, bool source)
{
    const uint32_t at = find(data, source ? ~prefix_of(key) : prefix_of(key));

    return data->masks != NULL && at < data->count ? data->masks[at] : 0;
}

void value_test_data(struct codec *codec, struct test_data *data)
{
    uint8_t flags = (data->named ? NAMED : 0) | (data->sets.count > 0 ? HAS_SETS : 0) |
                    (data->sets_apart ? SETS_APART : 0) |
                    (uint8_t)(data->mask_size << MASK_SIZE_SHIFT);

    VALUE_NUMBER(codec, flags, 1);
    if (codec->reads)
        *data = (struct test_data){.mask_size = flags >> MASK_SIZE_SHIFT,
                                   .named = (flags & NAMED) != 0,
                                   .sets_apart = (flags & SETS_APART) != 0};
    value_check(codec, data->mask_size <= sizeof *data->masks);
    if ((flags & HAS_SETS) != 0) value_names(codec, &data->sets);
    value_flag(codec, &data->truncated);
    VALUE_LIST(codec, data->prefixes, data->count);
    for (uint32_t i = 0; i < data->count; i++) VALUE_NUMBER(codec, data->prefixes[i], 8);
    if (data->mask_size == 0 || data->count == 0) return;
    if (codec->reads) {
        data->masks = arena_zalloc(codec->arena, data->count, sizeof *data->masks);
        if (data->masks == NULL) codec->out_of_memory = codec->in.bad = true;
    }
    for (uint32_t i = 0; i < data->count && !codec->in.bad; i++) {
        uint64_t mask = htole64(data->masks[i]);

        value_bytes(codec, &mask, data->mask_size);
        if (codec->reads) data->masks[i] = le64toh(mask);
    }
}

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

    if (err != TALLY_OK || (number >= list.count && data->count + data->sets.count == 0))
        return err;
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
