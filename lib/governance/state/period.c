#include "governance/state/period.h"

static void decode_period(struct value_reader *reader, void *ret)
{
    struct period *period = ret;

    period->start_ms = bytes_get_u64(&reader->bytes);
    period->end_ms = bytes_get_u64(&reader->bytes);
}

static void encode_period(struct bytes_writer *writer, const void *from)
{
    const struct period *period = from;

    bytes_put_u64(writer, period->start_ms);
    bytes_put_u64(writer, period->end_ms);
}

enum tally_err period_get(const struct entries *entries, uint64_t index,
                          struct period *ret_period)
{
    static const char what[] = "period of a breach";
    struct entry_key key;

    *ret_period = (struct period){0, 0};
    entry_key_numbered('H', "b", 1, index, 8, &key);
    const enum tally_err err = value_get(entries, &key, what, decode_period, ret_period);

    if (err != TALLY_OK || ret_period->end_ms != 0) return err;
    entry_key_make('H', "u", 1, &key);
    return value_get(entries, &key, what, decode_period, ret_period);
}

enum tally_err period_put(const struct entries *entries, uint64_t index, struct period period)
{
    struct entry_key key;

    entry_key_numbered('H', "b", 1, index, 8, &key);
    return value_put(entries, &key, encode_period, &period);
}

enum tally_err period_upgrade(const struct entries *entries, uint64_t time_ms)
{
    struct entry_key key;

    entry_key_make('H', "u", 1, &key);
    return value_put(entries, &key, encode_period, &(struct period){0, time_ms});
}
