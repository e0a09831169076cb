#include "governance/eligibility/provenance.h"

#include "governance/state/subject.h"

struct walk {
    const struct entries *entries;
    struct provenance *provenance;
    enum provenance_link link; /* of the inputs that are being added */
    uint32_t count_max;        /* no more items are added beyond this count */
};

static enum tally_err add_item(struct walk *walk, const char *subject,
                               const struct registration *registration)
{
    struct provenance *provenance = walk->provenance;
    struct arena *arena = walk->entries->arena;
    struct provenance_item item = {
        .subject = subject, .link = walk->link, .registration = *registration};
    struct provenance_item *items =
        arena_grow(arena, provenance->items, provenance->count, sizeof *items);
    enum tally_err err = TALLY_OK;

    item.contents = arena_zalloc(arena, registration->keys.count, sizeof *item.contents);
    if (items == NULL || item.contents == NULL) return TALLY_E_NO_MEMORY;
    if (bytes_begin_with(text_bytes(subject), text_bytes("base/"))) item.what = ITEM_BASE;
    if (bytes_begin_with(text_bytes(subject), text_bytes("dataset/"))) item.what = ITEM_DATA;
    for (uint32_t i = 0; i < registration->keys.count && err == TALLY_OK; i++)
        err = content_get(walk->entries, &registration->keys.items[i], &item.contents[i]);
    items[provenance->count++] = item;
    provenance->items = items;
    return err;
}

static enum tally_err add_input(struct walk *walk, const char *subject)
{
    const struct provenance *provenance = walk->provenance;
    struct registration registration;
    enum tally_err err;

    if (provenance->count >= walk->count_max) return TALLY_OK;
    for (uint32_t i = 0; i < provenance->count; i++)
        if (strcmp(provenance->items[i].subject, subject) == 0) return TALLY_OK;
    err = registration_get(walk->entries, subject, &registration);
    return err == TALLY_OK ? add_item(walk, subject, &registration) : err;
}

/* Does a claim about the weights of an item give an input with a link this strong? */
static bool follows(const struct walk *walk, const struct provenance_item *item, bool itself,
                    const struct input_claim *claim)
{
    if (item->what == ITEM_DATA) return false;
    if (subject_same_top(claim->model, item->subject)) return true;
    if (walk->link == LINK_BY_OTHERS) return claim->by_maker || itself;
    return walk->link == LINK_BY_MAKER && claim->by_maker &&
           claim->index < walk->provenance->items[0].registration.index;
}

static enum tally_err add_inputs_of(struct walk *walk, uint32_t position)
{
    /* A copy, because the list moves when it grows. */
    const struct provenance_item item = walk->provenance->items[position];
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < item.registration.inputs.count && err == TALLY_OK; i++)
        err = add_input(walk, item.registration.inputs.items[i]);
    for (uint32_t i = 0; i < item.registration.keys.count; i++) {
        const struct content *content = &item.contents[i];

        for (uint32_t k = 0; k < content->claims_count && err == TALLY_OK; k++)
            if (follows(walk, &item, position == 0, &content->claims[k]))
                err = add_input(walk, content->claims[k].input);
    }
    return err;
}

/* Add up to `limit` inputs that can be reached by links at least as strong as `link`. */
static enum tally_err add_all(struct walk *walk, enum provenance_link link, uint32_t limit)
{
    enum tally_err err = TALLY_OK;

    walk->link = link;
    walk->count_max = walk->provenance->count + limit;
    for (uint32_t i = 0; i < walk->provenance->count && err == TALLY_OK; i++)
        err = add_inputs_of(walk, i);
    return err;
}

enum tally_err provenance_read(const struct entries *entries, const char *subject,
                               const struct registration *registration,
                               struct provenance *ret_provenance)
{
    struct walk walk = {.entries = entries, .provenance = ret_provenance};
    enum tally_err err;

    *ret_provenance = (struct provenance){.count = 0};
    err = add_item(&walk, subject, registration);
    /* Declared inputs are never cut off: leaving one out could give a wrong yes. */
    if (err == TALLY_OK) err = add_all(&walk, LINK_DECLARED, INT32_MAX);
    ret_provenance->declared_count = ret_provenance->count;
    if (err == TALLY_OK) err = add_all(&walk, LINK_BY_MAKER, PROVENANCE_BY_MAKER_MAX);
    return err == TALLY_OK ? add_all(&walk, LINK_BY_OTHERS, PROVENANCE_BY_OTHERS_MAX) : err;
}

bool provenance_covered(const struct provenance *provenance, const struct authority *authority)
{
    for (uint32_t i = 0; i < provenance->declared_count; i++)
        if (authority_covers(authority, provenance->items[i].subject)) return true;
    return false;
}
