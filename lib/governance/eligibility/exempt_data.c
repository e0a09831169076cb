#include "governance/eligibility/exempt_data.h"

static bool names_a_data_set(const struct finding *finding)
{
    for (uint32_t i = 0; i < finding->endings_count; i++)
        if (bytes_begin_with(text_bytes(finding->endings[i].version), text_bytes("dataset/")))
            return true;
    return false;
}

static enum tally_err add_inputs(struct arena *arena, const struct provenance_item *item,
                                 struct names *reached)
{
    enum tally_err err = names_add_all(arena, reached, &item->registration.inputs);

    for (uint32_t i = 0; item->what != ITEM_DATA && i < item->registration.keys.count; i++)
        for (uint32_t k = 0; k < item->contents[i].claims_count && err == TALLY_OK; k++)
            err = names_add(arena, reached, item->contents[i].claims[k].input);
    return err;
}

static const struct provenance_item *item_named(const struct provenance *provenance,
                                                const char *subject)
{
    for (uint32_t i = 0; i < provenance->count; i++)
        if (strcmp(provenance->items[i].subject, subject) == 0) return &provenance->items[i];
    return NULL;
}

/* Follows the inputs of everything but exempt data sets, until it reaches the item. */
enum tally_err exempt_data_has(const struct inquiry *inquiry,
                               const struct provenance *provenance,
                               const struct provenance_item *item,
                               const struct finding *finding, bool *ret_exempt)
{
    struct arena *arena = inquiry->entries->arena;
    struct names reached = {.count = 0};

    *ret_exempt =
        (item->what == ITEM_DATA || item->is_behind_data) && names_a_data_set(finding);
    if (!*ret_exempt) return TALLY_OK;
    enum tally_err err = names_add(arena, &reached, provenance->items[0].subject);

    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK; i++)
        if (provenance->items[i].what != ITEM_DATA && !provenance->items[i].is_behind_data)
            err = add_inputs(arena, &provenance->items[i], &reached);
    for (uint32_t i = 0; i < reached.count && err == TALLY_OK && *ret_exempt; i++) {
        const struct provenance_item *next = item_named(provenance, reached.items[i]);
        bool exempt = false;

        if (next == NULL) continue;
        if (next->what == ITEM_DATA)
            err = inquiry_ended(inquiry, finding, ENDING_FOR_VERSION, next->subject, &exempt);
        if (err != TALLY_OK || exempt) continue;
        *ret_exempt = next != item;
        err = add_inputs(arena, next, &reached);
    }
    return err;
}
