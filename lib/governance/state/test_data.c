#include "governance/state/test_data.h"

#include "governance/state/results.h"

enum { NAMED = 1, HAS_SETS = 2, SETS_APART = 4 };

static uint64_t prefix_of(const struct tally_hash *hash)
{
    struct bytes_reader reader = bytes_reader(hash->bytes, sizeof hash->bytes);

    return bytes_get_u64(&reader);
}

static bool has(const struct test_data *data, uint64_t prefix)
{
    for (uint32_t i = 0; i < data->count; i++)
        if (data->prefixes[i] == prefix) return true;
    return data->truncated;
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

enum tally_err test_data_add_source(struct arena *arena, struct test_data *data,
                                    const struct tally_hash *key)
{
    return add(arena, data, ~prefix_of(key), TEST_DATA_WITH_SOURCES_MAX);
}

void value_test_data(struct value_reader *reader, struct test_data *ret_data)
{
    const uint8_t flags = bytes_get_u8(&reader->bytes);

    if (flags > (NAMED | HAS_SETS | SETS_APART)) reader->bytes.bad = true;
    ret_data->named = (flags & NAMED) != 0;
    ret_data->sets_apart = (flags & SETS_APART) != 0;
    if ((flags & HAS_SETS) != 0) value_names(reader, &ret_data->sets);
    ret_data->truncated = value_flag(reader);
    ret_data->prefixes = value_list(reader, sizeof *ret_data->prefixes, &ret_data->count);
    for (uint32_t i = 0; i < ret_data->count; i++)
        ret_data->prefixes[i] = bytes_get_u64(&reader->bytes);
}

void value_put_test_data(struct bytes_writer *writer, const struct test_data *data)
{
    bytes_put_u8(writer, (data->named ? NAMED : 0) | (data->sets.count > 0 ? HAS_SETS : 0) |
                             (data->sets_apart ? SETS_APART : 0));
    if (data->sets.count > 0) value_put_names(writer, &data->sets);
    bytes_put_u8(writer, data->truncated ? 1 : 0);
    value_put_count(writer, data->count);
    for (uint32_t i = 0; i < data->count; i++) bytes_put_u64(writer, data->prefixes[i]);
}

static void decode_list(struct value_reader *reader, void *ret)
{
    struct test_data_list *list = ret;

    list->items = value_list(reader, sizeof *list->items, &list->count);
    for (uint32_t i = 0; i < list->count; i++) value_test_data(reader, &list->items[i]);
}

static void encode_list(struct bytes_writer *writer, const void *from)
{
    const struct test_data_list *list = from;

    value_put_count(writer, list->count);
    for (uint32_t i = 0; i < list->count; i++) value_put_test_data(writer, &list->items[i]);
}

#define SETS_KEY(result) KEY_OF_HASH_AND('S', &(result)->list, (result)->owning_subject, 8)

static enum tally_err get_list(const struct entries *entries, const struct entry_key *key,
                               struct test_data_list *ret_list)
{
    *ret_list = (struct test_data_list){.count = 0};
    return value_get(entries, key, "list of test data", decode_list, ret_list);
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
    return value_put(entries, key, encode_list, &list);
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
