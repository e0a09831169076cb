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

    *ret_period = (struct period){0, 0};
    const enum tally_err err =
        value_get(entries, KEY_OF_NUMBER('H', "b", index, 8), what, decode_period, ret_period);

    if (err != TALLY_OK || ret_period->end_ms != 0) return err;
    return value_get(entries, KEY_OF_TEXT('H', "u"), what, decode_period, ret_period);
}

enum tally_err period_put(const struct entries *entries, uint64_t index, struct period period)
{
    return value_put(entries, KEY_OF_NUMBER('H', "b", index, 8), encode_period, &period);
}

enum tally_err period_upgrade(const struct entries *entries, uint64_t time_ms)
{
    return value_put(entries, KEY_OF_TEXT('H', "u"), encode_period,
                     &(struct period){0, time_ms});
}
