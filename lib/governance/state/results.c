#include "governance/state/results.h"

#include "base/assert.h"

enum { RESULT_VERSION = 3 };
enum { INCONCLUSIVE = 2, MEASURED = 4 }; /* stored verdicts: enum policy_verdict, or MEASURED */

static bool decode_count(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    uint32_t *count = ret;

    *count = bytes_get_u16(&reader);
    return bytes_reader_done(&reader) && *count <= RESULTS_MAX;
}

enum tally_err results_count(const struct entries *entries, const struct tally_hash *root,
                             uint32_t *ret_count)
{
    struct entry_key key;

    *ret_count = 0;
    entry_key_make('v', root->bytes, sizeof root->bytes, &key);
    return entry_read(entries, &key, "count of results", decode_count, ret_count, NULL);
}

static bool decode_result(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    const uint8_t version = bytes_get_u8(&reader);
    struct result *result = ret;

    bytes_get_copy(&reader, result->event.bytes, sizeof result->event.bytes);
    bytes_get_copy(&reader, result->root.bytes, sizeof result->root.bytes);
    result->kind = bytes_get_u8(&reader);
    result->verdict = bytes_get_u8(&reader);
    result->measured = result->verdict == MEASURED;
    if (result->measured) result->verdict = INCONCLUSIVE;
    result->time_ms = bytes_get_u64(&reader);
    result->index = bytes_get_u64(&reader);
    result->owning_subject = bytes_get_u64(&reader);
    parties_decode(&reader, &result->by);
    result->suite = entry_text_get(&reader);
    return bytes_reader_done(&reader) && version == RESULT_VERSION && result->verdict >= 1 &&
           result->verdict <= 3;
}

enum tally_err result_get(const struct entries *entries, const struct tally_hash *root,
                          uint32_t number, struct result *ret_result)
{
    struct entry_key key;
    bool found;
    enum tally_err err;

    entry_key_numbered('v', root->bytes, sizeof root->bytes, number, 2, &key);
    err =
        entry_read(entries, &key, "result for an artifact", decode_result, ret_result, &found);
    return err != TALLY_OK || found ? err : entry_damaged(entries, "result for an artifact");
}

enum tally_err result_put(const struct entries *entries, const struct tally_hash *root,
                          uint32_t number, const struct result *result)
{
    uint8_t value[2 * 32 + 3 + 3 * 8 + PARTIES_SIZE_MAX + 2 + LIMIT_NAME_SIZE], count[2];
    struct bytes_writer writer = bytes_writer(value, sizeof value);
    struct bytes_writer counter = bytes_writer(count, sizeof count);
    struct entry_key key;
    uint32_t known = 0;
    enum tally_err err = results_count(entries, root, &known);

    if (err != TALLY_OK) return err;
    ASSERT(number <= known && number < RESULTS_MAX);
    bytes_put_u8(&writer, RESULT_VERSION);
    bytes_put(&writer, result->event.bytes, sizeof result->event.bytes);
    bytes_put(&writer, result->root.bytes, sizeof result->root.bytes);
    bytes_put_u8(&writer, result->kind);
    bytes_put_u8(&writer, result->measured ? (uint8_t)MEASURED : result->verdict);
    bytes_put_u64(&writer, result->time_ms);
    bytes_put_u64(&writer, result->index);
    bytes_put_u64(&writer, result->owning_subject);
    parties_encode(&writer, &result->by);
    entry_text_put(&writer, result->suite);
    ASSERT(!writer.bad);
    entry_key_numbered('v', root->bytes, sizeof root->bytes, number, 2, &key);
    err = entry_put(entries, &key, bytes_of(value, writer.at));
    if (number < known) return err;
    bytes_put_u16(&counter, (uint16_t)(number + 1));
    entry_key_make('v', root->bytes, sizeof root->bytes, &key);
    return err == TALLY_OK ? entry_put(entries, &key, bytes_of(count, sizeof count)) : err;
}
