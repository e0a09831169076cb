/* The generations of a data set share most of their keys, and many keys have their licence from
 * the same subject. One search therefore reads the entry of each key and subject only once. */
#include "governance/eligibility/input_licences.h"

#include "base/work.h"
#include "governance/eligibility/corrected.h"

struct known_licence {
    struct stated_licence stated;        /* `subject` is NULL until it has been read */
    struct corrected_licences corrected; /* has no texts until it is needed */
};

struct search {
    const struct entries *entries;
    MAP_OF(struct known_licence) of_subjects;
    struct known_licence *of_keys; /* by the numbers of the provenance's keys */
    struct input_licences *found;
};

/* ---- reading ---- */

static enum tally_err read_subject(struct search *search, const char *subject,
                                   struct known_licence **ret_licence)
{
    struct known_licence *known =
        MAP_PUT(search->entries->arena, &search->of_subjects, subject);

    *ret_licence = known;
    if (known == NULL) return TALLY_E_NO_MEMORY;
    if (known->stated.subject != NULL) return TALLY_OK;
    return licence_of_subject(search->entries, subject, &known->stated);
}

/* Get the first licence of the item's key at this position. */
static enum tally_err read_key(const struct search *search, const struct provenance_item *item,
                               uint32_t position, struct known_licence **ret_licence)
{
    struct known_licence *known = &search->of_keys[item->key_numbers[position]];

    work_compare(1);
    *ret_licence = known;
    if (known->stated.subject != NULL) return TALLY_OK;
    return licence_of_content(search->entries, &item->registration.keys.items[position],
                              &known->stated);
}

/* Only the entry of the subject that stated a licence has its corrections. */
static enum tally_err correct(struct search *search, struct known_licence *licence)
{
    if (licence->corrected.texts.count > 0) return TALLY_OK;
    struct stated_licence stated = licence->stated;

    stated.corrections = (struct corrections){.count = 0};
    if (stated.index != 0) {
        struct known_licence *own;
        const enum tally_err err = read_subject(search, stated.subject, &own);

        if (err != TALLY_OK) return err;
        stated.corrections = own->stated.corrections;
    }
    work_charge(stated.corrections.count * sizeof *stated.corrections.items);
    return corrected_licences(search->entries, &stated, &licence->corrected);
}

/* ---- collecting ---- */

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

static enum tally_err add(struct search *search, const struct provenance_item *item,
                          struct known_licence *licence)
{
    const struct corrected_licences *corrected = &licence->corrected;
    const char *stated_by = licence->stated.subject;
    struct arena *arena = search->entries->arena;
    struct input_licences *to = search->found;
    enum tally_err err = correct(search, licence);

    for (uint32_t i = 0; i < corrected->texts.count && err == TALLY_OK; i++)
        err = add_text(arena, item, corrected->texts.items[i], stated_by, to);
    for (uint32_t i = 0; i < corrected->former.count && err == TALLY_OK; i++) {
        const struct policy_licence former = {item->subject, item->what == ITEM_DATA,
                                              corrected->former.items[i], stated_by};

        work_charge(sizeof *to->former);
        err = ARENA_APPEND(arena, to->former, to->former_count,
                           (struct former_licence){former, corrected->index});
    }
    return err;
}

/* A registration without a licence is completed by later ones of all of its own content. */
static enum tally_err add_input(struct search *search, const struct provenance_item *item)
{
    const struct registration *registration = &item->registration;
    /* An identifier implies its base even if that is retracted, but only for its findings. */
    const bool is_mistaken = registration->hosted != NULL && !registration_counts(registration);
    struct known_licence *own, *first;
    enum tally_err err = read_subject(search, item->subject, &own);

    if (err != TALLY_OK) return err;
    const bool is_left_to_content = own->stated.index == 0 && registration->own_count > 0;

    if (!is_mistaken && !is_left_to_content) err = add(search, item, own);
    for (uint32_t i = 0; i < registration->keys.count && err == TALLY_OK; i++) {
        const bool is_own = i < registration->own_count;

        err = read_key(search, item, i, &first);
        if (err != TALLY_OK) return err;
        const uint64_t index = first->stated.index;

        if (is_mistaken && index == 0) continue;
        const bool was_stated_earlier = index != 0 && index < registration->index;

        if (is_own || was_stated_earlier) err = add(search, item, first);
    }
    return err;
}

/* The weights of a base keep their licence when they are registered again as a version. */
static enum tally_err add_version(struct search *search, const struct provenance_item *item)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < item->registration.keys.count && err == TALLY_OK; i++) {
        struct known_licence *first;

        if (strcmp(item->contents[i].first, item->subject) == 0) continue; /* none is older */
        err = read_key(search, item, i, &first);
        if (err == TALLY_OK && first->stated.index < item->registration.index &&
            bytes_begin_with(text_bytes(first->stated.subject), text_bytes("base/")))
            err = add(search, item, first);
    }
    return err;
}

enum tally_err input_licences_find(const struct entries *entries,
                                   const struct provenance *provenance,
                                   struct input_licences *ret_licences)
{
    struct search search = {.entries = entries, .found = ret_licences};
    enum tally_err err = TALLY_OK;

    *ret_licences = (struct input_licences){.count = 0};
    search.of_keys =
        arena_zalloc(entries->arena, provenance->keys_count, sizeof *search.of_keys);
    if (search.of_keys == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < provenance->count && err == TALLY_OK; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (!provenance_by_makers(item)) continue;
        err =
            item->what == ITEM_VERSION ? add_version(&search, item) : add_input(&search, item);
    }
    return err;
}
