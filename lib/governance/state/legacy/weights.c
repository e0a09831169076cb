#include "governance/state/legacy/weights.h"

#include "base/assert.h"
#include "crypto/hash.h"

enum { WEIGHTS_VERSION = 1, PART_FACTS = 1 };

#define FACTS_KEY(weights) KEY_OF_HASH_AND('f', weights, PART_FACTS, 1)

void weights_named(const struct tally_hash *alias, struct tally_hash *ret_weights)
{
    hash_tagged("tally/kept-weights/v1", alias->bytes, sizeof alias->bytes, ret_weights);
}

enum tally_err weights_in(const struct entries *entries, const struct tally_hash *root,
                          struct tally_hash *ret_weights)
{
    *ret_weights = *root;
    return entry_read(entries, KEY_OF_HASH('f', root), "weight digest of an artifact",
                      entry_decode_hash, ret_weights, NULL);
}

enum tally_err weights_in_put(const struct entries *entries, const struct tally_hash *root,
                              const struct tally_hash *weights)
{
    return entry_put(entries, KEY_OF_HASH('f', root), hash_bytes(weights));
}

static bool decode_weights(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);
    struct weights *weights = ret;

    weights->tier = bytes_get_u8(&reader);
    weights->model = bytes_get_sized(&reader, 2);
    weights->registered = bytes_get_u8(&reader) == 1;
    weights->makers_count = bytes_get_u8(&reader);
    if (weights->makers_count > ABOUT_AUTHORS_MAX) return false;
    for (uint32_t i = 0; i < weights->makers_count; i++)
        weights->makers[i] = bytes_get_sized(&reader, 2);
    return bytes_reader_done(&reader) && version == WEIGHTS_VERSION && weights->tier <= 3;
}

enum tally_err weights_get(const struct entries *entries, const struct tally_hash *weights,
                           bool *ret_found, struct weights *ret_weights)
{
    *ret_weights = (struct weights){.tier = 0};
    return entry_read(entries, FACTS_KEY(weights), "description of a set of weights",
                      decode_weights, ret_weights, ret_found);
}

enum tally_err weights_put(const struct entries *entries, const struct tally_hash *name,
                           const struct weights *weights)
{
    uint8_t value[4 + 2 + LIMIT_SUBJECT_SIZE + ABOUT_AUTHORS_MAX * (2 + LIMIT_SUBJECT_SIZE)];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    ASSERT(weights->makers_count <= ABOUT_AUTHORS_MAX);
    bytes_put_u8(&writer, WEIGHTS_VERSION);
    bytes_put_u8(&writer, weights->tier);
    bytes_put_sized(&writer, weights->model, 2);
    bytes_put_u8(&writer, weights->registered ? 1 : 0);
    bytes_put_u8(&writer, (uint8_t)weights->makers_count);
    for (uint32_t i = 0; i < weights->makers_count; i++)
        bytes_put_sized(&writer, weights->makers[i], 2);
    ASSERT(!writer.bad);
    return entry_put(entries, FACTS_KEY(name), bytes_of(value, writer.at));
}

enum tally_err weights_tier(const struct entries *entries, const struct weights *weights,
                            uint8_t *ret_tier)
{
    struct about model;
    const enum tally_err err =
        about_get(entries, (const char *)weights->model.data, weights->model.size, &model);

    *ret_tier = model.tier > weights->tier ? model.tier : weights->tier;
    return err;
}

static bool decode_owner_assertion(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    struct owner_assertion *by_owner = ret;

    assertion_decode(&reader, &by_owner->assertion);
    by_owner->withdrawn_ms = bytes_get_u64(&reader);
    return bytes_reader_done(&reader);
}

enum tally_err owner_assertion_get(const struct entries *entries,
                                   const struct tally_hash *weights, uint64_t owning_subject,
                                   struct owner_assertion *ret_by_owner)
{
    *ret_by_owner = (struct owner_assertion){.withdrawn_ms = 0};
    return entry_read(entries, KEY_OF_HASH_AND('f', weights, owning_subject, 8),
                      "status that an owning subject asserts for a set of weights",
                      decode_owner_assertion, ret_by_owner, NULL);
}

enum tally_err owner_assertion_put(const struct entries *entries,
                                   const struct tally_hash *weights, uint64_t owning_subject,
                                   const struct owner_assertion *by_owner)
{
    uint8_t value[ASSERTION_SIZE + 8];
    struct bytes_writer writer = bytes_writer(value, sizeof value);

    assertion_encode(&writer, &by_owner->assertion);
    bytes_put_u64(&writer, by_owner->withdrawn_ms);
    ASSERT(!writer.bad && writer.at == sizeof value);
    return entry_put(entries, KEY_OF_HASH_AND('f', weights, owning_subject, 8),
                     bytes_of(value, sizeof value));
}
