#include "ledger/read/scrub.h"

#include <inttypes.h>

#include "base/fail.h"
#include "crypto/hash.h"
#include "ledger/read/read.h"
#include "ledger/storage/locators.h"

enum { ARENA_KEPT = 4 * 1024 * 1024 }; /* a large block and its leaves */

static enum tally_err damaged(struct tally_diag *diag, const char *what, uint64_t index)
{
    return fail(diag, TALLY_E_CORRUPT, "%s of record %" PRIu64 " is damaged", what, index);
}

enum tally_err ledger_scrub_next(struct store *store, struct ledger_scrub *scrub,
                                 struct arena *arena, struct tally_diag *diag)
{
    const uint64_t index = scrub->frontier.size;
    struct merkle_node nodes[MERKLE_LEVELS];
    enum tally_err err =
        index < scrub->records ? TALLY_OK : ledger_read_size(store, &scrub->records, diag);

    if (err == TALLY_OK && index >= scrub->records) err = TALLY_E_NOT_FOUND;
    if (err != TALLY_OK) return err;
    if (arena_used(arena) > ARENA_KEPT) {
        arena_reset(arena);
        scrub->leaf = (struct ledger_leaf){0};
    }
    err = ledger_read_next_leaf(store, index, arena, &scrub->leaf, diag);
    if (err == TALLY_E_NOT_FOUND) return damaged(diag, "the stored location", index);
    if (err != TALLY_OK) return err;
    const uint32_t count = merkle_append(&scrub->frontier, &scrub->leaf.hash, nodes);
    for (uint32_t i = LOCATORS_LEVEL; i < count; i++) { /* lower nodes derive from leaves */
        struct tally_hash stored;

        err = ledger_read_node(store, nodes[i].level, nodes[i].index, &stored, diag);
        if (err != TALLY_OK) return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
        if (!hash_equal(&stored, &nodes[i].hash))
            return damaged(diag, "a Merkle tree node", index);
    }
    scrub->size += scrub->leaf.record.size;
    return TALLY_OK;
}

struct counted {
    uint64_t keys;
    bool (*goes_on)(void *context);
    void *context;
};

static bool count_key(void *context, struct bytes key, struct bytes value)
{
    enum { KEYS_A_TURN = 256 };
    struct counted *const counted = context;

    (void)key;
    (void)value;
    return ++counted->keys % KEYS_A_TURN != 0 || counted->goes_on == NULL ||
           counted->goes_on(counted->context);
}

enum tally_err ledger_scrub_rest(struct store *store, bool (*goes_on)(void *context),
                                 void *context, uint64_t *ret_keys, struct tally_diag *diag)
{
    struct counted counted = {.goes_on = goes_on, .context = context};
    enum tally_err err = TALLY_OK;

    for (int family = 0; family < STORE_FAMILIES && err == TALLY_OK; family++)
        err = store_scan_back(store, (enum store_family)family, (struct bytes){0}, count_key,
                              &counted, diag);
    *ret_keys = counted.keys;
    return err;
}
