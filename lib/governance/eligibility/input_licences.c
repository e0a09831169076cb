#include "governance/eligibility/input_licences.h"

#include "base/work.h"
#include "governance/eligibility/corrected.h"

/* Add a licence of the item, unless the item has it already. */
static enum tally_err add_text(struct arena *arena, const struct provenance_item *item,
                               const char *text, const char *stated_by,
                               struct input_licences *to)
{
    for (uint32_t i = to->count; i > 0 && to->items[i - 1].input == item->subject; i--) {
        work_compare(1);
        if (strcmp(to->items[i - 1].text, text) == 0) return TALLY_OK;
    }
    return ARENA_APPEND(arena, to->items, to->count,
                        (struct policy_licence){.input = item->subject,
                                                .is_data = item->what == ITEM_DATA,
                                                .text = text,
                                                .stated_by = stated_by});
}

static enum tally_err add(const struct entries *entries, const struct provenance_item *item,
                          const struct stated_licence *stated, struct input_licences *to)
{
    struct corrected_licences found;
    enum tally_err err = corrected_licences(entries, stated, &found);

    for (uint32_t i = 0; i < found.texts.count && err == TALLY_OK; i++)
        err = add_text(entries->arena, item, found.texts.items[i], stated->subject, to);
    for (uint32_t i = 0; i < found.former.count && err == TALLY_OK; i++) {
        const struct policy_licence former = {item->subject, item->what == ITEM_DATA,
                                              found.former.items[i], stated->subject};

        err = ARENA_APPEND(entries->arena, to->former, to->former_count,
                           (struct former_licence){former, found.index});
    }
    return err;
}

/* A registration without a licence is completed by later ones of all of its own content. */
static enum tally_err add_input(const struct entries *entries,
                                const struct provenance_item *item, struct input_licences *to)
{
    const struct registration *registration = &item->registration;
    /* An identifier implies its base even if that is retracted, but only for its findings. */
    const bool is_mistaken = registration->hosted != NULL && !registration_counts(registration);
    struct stated_licence own, first;
    enum tally_err err = licence_of_subject(entries, item->subject, &own);

    if (err != TALLY_OK) return err;
    const bool is_left_to_content = own.index == 0 && registration->own_count > 0;

    if (!is_mistaken && !is_left_to_content) err = add(entries, item, &own, to);
    for (uint32_t i = 0; i < registration->keys.count && err == TALLY_OK; i++) {
        const bool is_own = i < registration->own_count;

        err = licence_of_content(entries, &registration->keys.items[i], &first);
        if (err != TALLY_OK) return err;
        if (is_mistaken && first.index == 0) continue;
        const bool was_stated_earlier = first.index != 0 && first.index < registration->index;

        if (is_own || was_stated_earlier) err = add(entries, item, &first, to);
    }
    return err;
}

/* The weights of a base keep their licence when they are registered again as a version. */
static enum tally_err add_version(const struct entries *entries,
                                  const struct provenance_item *item, struct input_licences *to)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < item->registration.keys.count && err == TALLY_OK; i++) {
        struct stated_licence first;

        if (strcmp(item->contents[i].first, item->subject) == 0) continue; /* none is older */
        err = licence_of_content(entries, &item->registration.keys.items[i], &first);
        if (err == TALLY_OK && first.index < item->registration.index &&
            bytes_begin_with(text_bytes(first.subject), text_bytes("base/")))
            err = add(entries, item, &first, to);
    }
    return err;
}

enum tally_err input_licences_find(const struct entries *entries,
                                   const struct provenance *provenance,
                                   struct input_licences *ret_licences)
{
    enum tally_err err = TALLY_OK;

    *ret_licences = (struct input_licences){.count = 0};
    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (!provenance_by_makers(item)) continue;
        err = item->what == ITEM_VERSION ? add_version(entries, item, ret_licences)
                                         : add_input(entries, item, ret_licences);
    }
    return err;
}
