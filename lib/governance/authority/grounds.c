#include "governance/authority/grounds.h"

static enum tally_err add_item(struct arena *arena, struct grounds *grounds,
                               struct auth_chain_item item)
{
    for (uint32_t i = 0; i < grounds->count; i++) {
        struct auth_chain_item *known = &grounds->items[i];

        if (known->line != item.line) continue;
        if (known->index < item.index) known->index = item.index;
        return TALLY_OK;
    }
    return ARENA_APPEND(arena, grounds->items, grounds->count, item);
}

enum tally_err grounds_merge(struct arena *arena, struct grounds *grounds,
                             struct grounds others)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < others.count && err == TALLY_OK; i++)
        err = add_item(arena, grounds, others.items[i]);
    return err;
}

/* Each policy brings new conditions, so one item stands for them all. Its index is just below
 * the entry of its line, which counts down whenever a condition fails. */
static enum tally_err generalise_condition(const struct entries *entries,
                                           struct auth_chain_item *item)
{
    if (item->line < LINE_OF_CONDITIONS) return TALLY_OK;
    item->line = LINE_OF_CONDITIONS;
    const enum tally_err err = key_compromise_get(entries, item->line, &item->index);

    item->index--;
    return err;
}

enum tally_err grounds_add(const struct entries *entries, const struct compromises *compromises,
                           uint64_t index, struct grounds *grounds)
{
    struct auth_chain chain;
    bool compromised = false;
    enum tally_err err = auth_chain_get(entries, CHAIN_OF_RECORD, index, &chain);

    if (err == TALLY_OK && chain.count == 0)
        err = auth_chain_get(entries, CHAIN_OF_EARLY_RELEASE, index, &chain);
    if (err != TALLY_OK) return err;
    const struct grounds own = {chain.count, chain.items};

    err = compromise_check_grounds(entries, compromises, &own, &compromised);
    for (uint32_t i = 0; i < chain.count && err == TALLY_OK; i++)
        err = generalise_condition(entries, &chain.items[i]);
    if (err != TALLY_OK || compromised) return err;
    return grounds_merge(entries->arena, grounds, own);
}
