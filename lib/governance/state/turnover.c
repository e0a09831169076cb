#include "governance/state/turnover.h"

/* The path begins with "endpoint/", and no other key of this tag with its first letter. */
#define TURNOVER_KEY(endpoint, number)                                                         \
    entry_key_numbered('H', endpoint, strlen(endpoint) + 1, number, 8, NEW_KEY)

static void decode_turnover(struct value_reader *reader, void *ret)
{
    struct turnover *turnover = ret;

    turnover->time_ms = bytes_get_u64(&reader->bytes);
    value_hashes(reader, &turnover->arrived);
    value_hashes(reader, &turnover->left);
}

static void encode_turnover(struct bytes_writer *writer, const void *from)
{
    const struct turnover *turnover = from;

    bytes_put_u64(writer, turnover->time_ms);
    value_put_hashes(writer, &turnover->arrived);
    value_put_hashes(writer, &turnover->left);
}

static enum tally_err count_get(const struct entries *entries, const char *endpoint,
                                uint64_t *ret_count)
{
    *ret_count = 0;
    return entry_read(entries, TURNOVER_KEY(endpoint, 0), "history of an endpoint",
                      entry_decode_number, ret_count, NULL);
}

enum tally_err turnover_add(const struct entries *entries, const char *endpoint,
                            const struct turnover *turnover)
{
    uint64_t count;

    if (turnover->arrived.count + turnover->left.count == 0) return TALLY_OK;
    enum tally_err err = count_get(entries, endpoint, &count);

    if (err == TALLY_OK)
        err = value_put(entries, TURNOVER_KEY(endpoint, count + 1), encode_turnover, turnover);
    return err == TALLY_OK ? entry_put_number(entries, TURNOVER_KEY(endpoint, 0), count + 1)
                           : err;
}

enum tally_err turnovers_undo(const struct entries *entries, const char *endpoint,
                              uint64_t time_ms, struct hashes *roots)
{
    uint64_t count;
    enum tally_err err = count_get(entries, endpoint, &count);

    for (uint64_t i = 0; i < count && i < TURNOVERS_UNDONE_MAX && err == TALLY_OK; i++) {
        struct turnover turnover = {.time_ms = 0};

        err = value_get(entries, TURNOVER_KEY(endpoint, count - i), "history of an endpoint",
                        decode_turnover, &turnover);
        if (err != TALLY_OK || turnover.time_ms < time_ms) break;
        for (uint32_t k = roots->count; k > 0 && turnover.time_ms > time_ms; k--)
            if (hashes_have(&turnover.arrived, &roots->items[k - 1]))
                roots->items[k - 1] = roots->items[--roots->count];
        err = hashes_add_all(entries->arena, roots, turnover.left);
    }
    return err;
}
