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
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < item->registration.inputs.count && err == TALLY_OK; i++)
        err = names_add(arena, reached, item->registration.inputs.items[i]);
    for (uint32_t i = 0; item->what != ITEM_DATA && i < item->registration.keys.count; i++)
        for (uint32_t k = 0; k < item->contents[i].claims_count && err == TALLY_OK; k++)
            err = names_add(arena, reached, item->contents[i].claims[k].input);
    return err;
}

static const struct provenance_item *data_named(const struct provenance *provenance,
                                                const char *subject)
{
    for (uint32_t i = 0; i < provenance->count; i++)
        if (provenance->items[i].what == ITEM_DATA &&
            strcmp(provenance->items[i].subject, subject) == 0)
            return &provenance->items[i];
    return NULL;
}

/* Follows the inputs of everything but exempt data sets, until it reaches the item. */
enum tally_err exempt_data(const struct inquiry *inquiry, const struct provenance *provenance,
                           const struct provenance_item *item, const struct finding *finding,
                           bool *ret_exempt)
{
    struct arena *arena = inquiry->entries->arena;
    struct names reached = {.count = 0};

    *ret_exempt = item->what == ITEM_DATA && names_a_data_set(finding);
    if (!*ret_exempt) return TALLY_OK;
    enum tally_err err = names_add(arena, &reached, provenance->items[0].subject);

    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK; i++)
        if (provenance->items[i].what != ITEM_DATA)
            err = add_inputs(arena, &provenance->items[i], &reached);
    for (uint32_t i = 0; i < reached.count && err == TALLY_OK && *ret_exempt; i++) {
        const struct provenance_item *data = data_named(provenance, reached.items[i]);
        bool exempt = false;

        if (data == NULL) continue;
        err = inquiry_ended(inquiry, finding, ENDING_FOR_VERSION, data->subject, &exempt);
        if (err != TALLY_OK || exempt) continue;
        *ret_exempt = data != item;
        err = add_inputs(arena, data, &reached);
    }
    return err;
}
