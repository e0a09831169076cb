#include "ledger/views/retracted_copies.h"

#include <stdlib.h>

#include "crypto/hash.h"
#include "formats/event/event.h"
#include "governance/eligibility/input_classes.h"
#include "governance/state/classes.h"
#include "governance/state/licences.h"
#include "governance/state/people.h"
#include "governance/state/retraction.h"
#include "ledger/views/version_inputs.h"

/* The first established item that contains what the registration owns or shares, or NULL. */
static const char *find_content(const struct provenance *provenance,
                                const struct registration *retracted)
{
    const struct hashes own = registration_own(retracted);
    uint32_t compared = 0; /* the keys are numbered in the order in which they first occur */

    for (uint32_t i = 0; i < provenance->established_count; i++) {
        const struct provenance_item *item = &provenance->items[i];

        if (hash_equal(&item->registration.root, &retracted->root)) return item->subject;
        for (uint32_t k = 0; k < item->registration.keys.count; k++) {
            const struct tally_hash *key = &item->registration.keys.items[k];

            if (item->key_numbers[k] < compared) continue;
            compared = item->key_numbers[k] + 1;
            if (hashes_have(&own, key) || hashes_have(&retracted->shared, key))
                return item->subject;
        }
    }
    return NULL;
}

static int compare_copies(const void *a, const void *b)
{
    const uint64_t x = ((const struct retracted_copy *)a)->registration.retracted_index;
    const uint64_t y = ((const struct retracted_copy *)b)->registration.retracted_index;

    return (x > y) - (x < y);
}

enum tally_err retracted_copies_find(const struct entries *entries, const char *version,
                                     struct retracted_copies *ret_copies)
{
    struct provenance provenance;
    struct names subjects;
    enum tally_err err = retracted_subjects(entries, &subjects);

    *ret_copies = (struct retracted_copies){.count = 0};
    if (err != TALLY_OK || subjects.count == 0) return err;
    err = version_provenance(entries, version, &provenance);
    for (uint32_t i = 0; i < subjects.count && err == TALLY_OK; i++) {
        struct retracted_copy copy = {.subject = subjects.items[i]};

        err = registration_get(entries, copy.subject, &copy.registration);
        if (err != TALLY_OK || copy.registration.retracted_index == 0) continue;
        copy.content_of = find_content(&provenance, &copy.registration);
        if (copy.content_of != NULL)
            err = ARENA_APPEND(entries->arena, ret_copies->items, ret_copies->count, copy);
    }
    if (err == TALLY_OK && ret_copies->count > 1)
        qsort(ret_copies->items, ret_copies->count, sizeof *ret_copies->items, compare_copies);
    return err;
}

/* The actor comes first. */
static enum tally_err add_signers(const struct entries *entries, const struct event *event,
                                  struct names *signers)
{
    struct bytes name = text_bytes(event->actor);
    enum tally_err err = names_add_copies(entries->arena, signers, &name, 1);

    for (uint32_t i = 0; i < event->signers_count && err == TALLY_OK; i++) {
        struct ledger_key key;
        bool found = false;

        err = key_get(entries, event->signers[i].key_id.bytes, &found, &key);
        if (err != TALLY_OK || !found) continue;
        name = text_bytes(key.principal);
        err = names_add_copies(entries->arena, signers, &name, 1);
    }
    return err;
}

/* The word for the newest statement, or "". */
static const char *claimed_class(const struct stated_class *stated)
{
    const uint32_t count = stated->corrections_count;
    const uint8_t newest =
        count > 0 ? stated->corrections[count - 1].data_class : stated->data_class;

    return newest == 0 ? "" : class_word(newest);
}

enum tally_err retracted_copies_put(struct event_reader events, const struct entries *entries,
                                    struct arena *scratch, const char *version,
                                    struct tally_approvals_result *result)
{
    struct retracted_copies copies;
    enum tally_err err = retracted_copies_find(entries, version, &copies);

    if (err != TALLY_OK || copies.count == 0) return err;
    const uint32_t count = (uint32_t)min_u64(copies.count, RETRACTED_COPIES_LISTED);
    struct tally_retraction *list = arena_zalloc(entries->arena, count, sizeof *list);

    if (list == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct retracted_copy *copy = &copies.items[copies.count - count + i];
        const struct registration *claimed = &copy->registration;
        struct names signers = {.count = 0};
        struct stated_licence licence;
        struct stated_class stated;
        struct event event;

        arena_reset(scratch);
        err = events.read(events.context, claimed->retracted_index, scratch, &event,
                          entries->diag);
        if (err == TALLY_OK) err = add_signers(entries, &event, &signers);
        if (err == TALLY_OK) err = licence_of_subject(entries, copy->subject, &licence);
        if (err == TALLY_OK) err = class_of_subject(entries, copy->subject, &stated);
        if (err != TALLY_OK) return err;
        list[i] = (struct tally_retraction){.subject = copy->subject,
                                            .content_of = copy->content_of,
                                            .index = claimed->retracted_index,
                                            .signers = signers.items,
                                            .signers_count = signers.count,
                                            .inputs = claimed->inputs.items,
                                            .inputs_count = claimed->inputs.count,
                                            .licence = licence.text,
                                            .data_class = claimed_class(&stated),
                                            .is_void = claimed->retraction_is_void};
    }
    result->retractions = list;
    result->retractions_count = count;
    return TALLY_OK;
}
