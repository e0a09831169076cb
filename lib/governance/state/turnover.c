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

enum tally_err turnover_add(const struct entries *entries, const char *path,
                            struct endpoint *endpoint, const struct turnover *turnover)
{
    if (turnover->arrived.count + turnover->left.count == 0) return TALLY_OK;
    const uint64_t number = endpoint->turnovers++;

    return value_put(entries, TURNOVER_KEY(path, number), encode_turnover, turnover);
}

enum tally_err turnover_roots_at(const struct entries *entries, const char *path,
                                 uint64_t time_ms, struct hashes *ret_roots)
{
    struct endpoint endpoint;
    enum tally_err err = endpoint_get(entries, path, &endpoint);
    const uint64_t count = time_ms == 0 ? 0 : endpoint.turnovers;

    *ret_roots = (struct hashes){.count = 0};
    for (uint32_t i = 0; i < endpoint.count && err == TALLY_OK; i++)
        err = hashes_add(entries->arena, ret_roots, &endpoint.items[i].manifest_root);
    for (uint64_t i = 1; i <= count && i <= TURNOVERS_UNDONE_MAX && err == TALLY_OK; i++) {
        struct turnover turnover = {.time_ms = 0};

        err = value_get(entries, TURNOVER_KEY(path, count - i), "history of an endpoint",
                        decode_turnover, &turnover);
        if (err != TALLY_OK || turnover.time_ms < time_ms) break;
        for (uint32_t k = ret_roots->count; k > 0 && turnover.time_ms > time_ms; k--)
            if (hashes_have(&turnover.arrived, &ret_roots->items[k - 1]))
                ret_roots->items[k - 1] = ret_roots->items[--ret_roots->count];
        err = hashes_add_all(entries->arena, ret_roots, turnover.left);
    }
    return err;
}
