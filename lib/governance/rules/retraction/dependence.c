/* A retracted subject keeps its own model, inputs, licence and class, so it shows what its
 * content would have without the retraction. */
#include "governance/rules/retraction/dependence.h"

#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_licences.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/govern.h"
#include "governance/state/data_files.h"

#define MISTAKEN_KEY(key) KEY_OF_PARTS('J', text_bytes("mistaken"), hash_bytes(key))

static enum tally_err mistaken_get(const struct entries *entries, const struct tally_hash *key,
                                   struct names *ret_subjects)
{
    *ret_subjects = (struct names){.count = 0};
    return value_get(entries, MISTAKEN_KEY(key), "list of retracted subjects", value_code_names,
                     ret_subjects);
}

enum tally_err retraction_dependence_change(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct hashes keys = {.count = 0};
    struct registration subject;

    if (facts->governance.level < LEVEL_AGEING || !event_retracts_registration(event))
        return TALLY_OK;
    enum tally_err err = registration_get(entries, event->subject, &subject);

    if (err == TALLY_OK) err = data_files_get(entries, event->subject, &keys);
    if (err == TALLY_OK)
        err = hashes_add_all(entries->arena, &keys, registration_own(&subject));
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct names subjects;

        err = mistaken_get(entries, &keys.items[i], &subjects);
        if (err == TALLY_OK) err = names_add(entries->arena, &subjects, event->subject);
        if (err == TALLY_OK)
            err = value_put(entries, MISTAKEN_KEY(&keys.items[i]), value_code_names, &subjects);
    }
    return err;
}

/* The retracted subjects with one key of a provenance, which many items can have. */
struct key_owners {
    bool are_read;
    struct names subjects;
};

static bool contains(const struct provenance_item *item, const struct registration *subject)
{
    const struct hashes contained = {item->contained_count, item->registration.keys.items};

    for (uint32_t i = 0; i < subject->own_count; i++)
        if (hashes_have(&contained, &subject->keys.items[i])) return true;
    return false;
}

/* Add those whose claims would reach the item. A base or data set inherits from older ones, but
 * a data set also has the class of `newer` ones. */
static enum tally_err add_claimants(const struct entries *entries,
                                    const struct provenance_item *item,
                                    struct key_owners *of_keys, struct names *claimants,
                                    struct names *newer)
{
    struct names subjects = {.count = 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < item->contained_count && err == TALLY_OK; i++) {
        struct key_owners *owners = &of_keys[item->key_numbers[i]];

        if (!owners->are_read)
            err = mistaken_get(entries, &item->registration.keys.items[i], &owners->subjects);
        owners->are_read = true;
        if (err == TALLY_OK && owners->subjects.count > 0)
            err = names_add_all(entries->arena, &subjects, &owners->subjects);
    }
    for (uint32_t i = 0; i < subjects.count && err == TALLY_OK; i++) {
        struct registration subject;

        err = registration_get(entries, subjects.items[i], &subject);
        if (err != TALLY_OK || registration_counts(&subject)) continue;
        if (subject.index < item->registration.index ||
            (item->what == ITEM_VERSION && subject.kind != 0))
            err = names_add(entries->arena, claimants, subjects.items[i]);
        else if (item->what == ITEM_DATA && contains(item, &subject))
            err = names_add(entries->arena, newer, subjects.items[i]);
    }
    return err;
}

static enum tally_err refuses_licences(const struct facts *facts,
                                       const struct provenance *claimed, bool *ret_refuses)
{
    struct policy_view view = facts->view.view;
    struct policy_decision decision;
    struct input_licences all;
    enum tally_err err = input_licences_find(facts->entries, claimed, &all);

    for (uint32_t i = 0; i < view.licences_count && err == TALLY_OK; i++)
        err = ARENA_APPEND(facts->entries->arena, all.items, all.count, view.licences[i]);
    if (err != TALLY_OK) return err;
    view.licences = all.items;
    view.licences_count = all.count;
    policy_decide(facts->facts.governed.policy, &view, &decision, NULL);
    *ret_refuses = !decision.allowed;
    return TALLY_OK;
}

static enum tally_err depend_if_class_refused(struct facts *facts, const char *claimant)
{
    struct policy_view view = facts->view.view;
    struct policy_decision decision;
    struct provenance claimed;
    struct input_classes classes;
    enum tally_err err = provenance_read_current(facts->entries, facts->governance.level,
                                                 claimant, NULL, NULL, &claimed);

    if (err == TALLY_OK) err = input_classes_find(facts->entries, &claimed, &classes);
    if (err != TALLY_OK || classes.value.highest <= (uint8_t)view.data_class) return err;
    view.data_class = (enum policy_class)classes.value.highest;
    policy_decide(facts->facts.governed.policy, &view, &decision, NULL);
    if (decision.allowed) return TALLY_OK;
    return authorisation_add_record(facts, claimed.items[0].registration.retracted_index);
}

/* A higher tier matters under any policy, because the voters saw the lower one. */
static enum tally_err depend_if_stricter(struct facts *facts, const char *claimant)
{
    struct inquiry inquiry = facts_inquiry(facts);
    struct concerns claimed;
    bool is_stricter = false;
    uint8_t tier = 0;
    enum tally_err err = concerns_find_assessments(&inquiry, claimant, NULL, &claimed);

    if (err == TALLY_OK) err = refuses_licences(facts, &claimed.provenance, &is_stricter);
    if (err != TALLY_OK) return err;
    const struct provenance_item *subject = claimed.provenance.items;

    if (subject->what == ITEM_VERSION && !is_stricter) {
        err = ancestry_applied_tier(&inquiry, &claimed, &tier);
        is_stricter = tier > (uint8_t)facts->view.view.tier ||
                      (ancestry_untraced(&inquiry, &claimed.provenance) != NULL &&
                       ancestry_untraced(&inquiry, &facts->usage.provenance) == NULL);
    }
    if (err != TALLY_OK || !is_stricter) return err;
    return authorisation_add_record(facts, subject->registration.retracted_index);
}

enum tally_err retraction_dependence_gather(const struct event *event, struct facts *facts)
{
    const struct provenance *provenance = &facts->usage.provenance;
    const struct decide_governed *governed = &facts->facts.governed;
    struct names claimants = {.count = 0}, newer = {.count = 0};

    if (facts->governance.level < LEVEL_AGEING || event->type != EVENT_STAGE_TRANSITIONED ||
        governed->policy == NULL || governed->too_many || !facts->usage.known)
        return TALLY_OK;
    struct key_owners *of_keys =
        arena_zalloc(facts->entries->arena, provenance->keys_count, sizeof *of_keys);
    enum tally_err err = of_keys == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint32_t i = 0; i < provenance->established_count && err == TALLY_OK; i++)
        err = add_claimants(facts->entries, &provenance->items[i], of_keys, &claimants, &newer);
    for (uint32_t i = 0; i < claimants.count && err == TALLY_OK; i++)
        err = depend_if_stricter(facts, claimants.items[i]);
    if (err != TALLY_OK || !input_classes_matter(governed->policy)) return err;
    err = names_add_all(facts->entries->arena, &claimants, &newer);
    for (uint32_t i = 0; i < claimants.count && err == TALLY_OK; i++)
        err = depend_if_class_refused(facts, claimants.items[i]);
    return err;
}
