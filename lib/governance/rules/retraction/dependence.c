/* A retracted subject keeps its own model, inputs, licence and class, so it shows what its
 * content would have without the retraction. */
#include "governance/rules/retraction/dependence.h"

#include "base/text/text.h"
#include "formats/event/feature.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_licences.h"
#include "governance/eligibility/training_data.h"
#include "governance/rules/artifacts/input_evidence.h"
#include "governance/rules/authorisation.h"
#include "governance/rules/govern.h"
#include "governance/rules/release/approval_terms.h"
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

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_RETRACTION) ||
        !event_retracts_registration(event))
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
        const bool both_are_versions = item->what == ITEM_VERSION && subject.kind != 0;

        if (subject.index < item->registration.index || both_are_versions)
            err = names_add(entries->arena, claimants, subjects.items[i]);
        else if (item->what == ITEM_DATA && contains(item, &subject))
            err = names_add(entries->arena, newer, subjects.items[i]);
    }
    return err;
}

/* ---- the promotion with the claims of a retracted subject ---- */

static enum tally_err add_licences(const struct facts *facts, const struct provenance *claimed,
                                   struct policy_view *view)
{
    struct input_licences all;
    enum tally_err err = input_licences_find(facts->entries, claimed, &all);

    for (uint32_t i = 0; i < view->licences_count && err == TALLY_OK; i++)
        err = ARENA_APPEND(facts->entries->arena, all.items, all.count, view->licences[i]);
    if (err != TALLY_OK) return err;
    view->licences = all.items;
    view->licences_count = all.count;
    return TALLY_OK;
}

/* The view begins with the listed results, from the last slot to the first. */
static enum tally_err add_training_data(const struct facts *facts,
                                        const struct provenance *claimed,
                                        struct policy_view *view)
{
    const struct entries *entries = facts->entries;
    const struct tally_hash *list =
        registration_results(&facts->usage.provenance.items[0].registration);
    struct policy_result *results =
        arena_zalloc(entries->arena, view->results_count, sizeof *results);
    struct test_data_list tested;
    uint32_t count = 0;

    if (results == NULL) return TALLY_E_NO_MEMORY;
    view->results = memcpy(results, view->results, view->results_count * sizeof *results);
    enum tally_err err = results_count(entries, list, &count);

    if (err == TALLY_OK) err = test_data_get(entries, list, &tested);
    for (uint32_t i = 0; i < count && i < view->results_count && err == TALLY_OK; i++)
        if (results[i].training_data == NULL)
            err = training_data_find(entries, facts->governance.level, claimed, &tested,
                                     count - 1 - i, &results[i].training_data);
    return err;
}

/* Is the item an established input of the claimant, but not of the version? */
static bool is_hidden(const struct provenance *version, const struct provenance_item *input)
{
    const struct provenance_item *own = provenance_find(version, input->subject);

    return provenance_by_makers(input) && (own == NULL || !provenance_by_makers(own));
}

/* The claimant itself would be an ancestor only as the origin of a base. */
static bool is_hidden_ancestor(const struct provenance *version,
                               const struct provenance *claimed, uint32_t position)
{
    const struct provenance_item *item = &claimed->items[position];

    if (item->what != ITEM_VERSION) return false;
    if (position > 0) return is_hidden(version, item);
    for (uint32_t i = 0; i < version->established_count; i++)
        if (version->items[i].what == ITEM_BASE &&
            contains(&version->items[i], &item->registration))
            return true;
    return false;
}

static enum tally_err add_ancestors(const struct facts *facts, const struct provenance *claimed,
                                    struct policy_view *view)
{
    const struct inquiry inquiry = facts_inquiry(facts);
    struct arena *arena = facts->entries->arena;
    struct names all = {.count = 0}, authors = {.count = 0};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < claimed->count && err == TALLY_OK; i++) {
        const uint8_t kind = claimed->items[i].registration.kind;

        if (!is_hidden_ancestor(&facts->usage.provenance, claimed, i)) continue;
        view->ancestor_kinds |= kind > POLICY_KIND_QUANTISED ? UINT32_MAX : UINT32_C(1) << kind;
        err = ARENA_APPEND(arena, all.items, all.count, claimed->items[i].subject);
    }
    if (all.count == 0) return err;
    for (uint32_t i = 0; i < view->ancestors_count && err == TALLY_OK; i++)
        err = ARENA_APPEND(arena, all.items, all.count, view->ancestors[i]);
    view->ancestors = all.items;
    view->ancestors_count = all.count;
    if (err == TALLY_OK) err = ancestry_authors(&inquiry, claimed, &authors);
    for (uint32_t i = 0; i < authors.count; i++) {
        uint64_t *set =
            author_is_named(authors.items[i]) ? &view->named_authors : &view->authors;

        for (uint32_t k = 0; k < view->persons_count; k++)
            if (strcmp(text_last_segment(authors.items[i]),
                       text_last_segment(view->persons[k].id)) == 0)
                *set |= UINT64_C(1) << k;
    }
    return err;
}

/* Add the claims to the view. A recipe refuses every input that a version does not declare. */
static enum tally_err refuses_claims(const struct facts *facts,
                                     const struct provenance *claimed, struct policy_view *view,
                                     bool *ret_refuses)
{
    struct policy_decision decision = {.allowed = false};
    enum tally_err err = add_licences(facts, claimed, view);

    if (err == TALLY_OK) err = add_training_data(facts, claimed, view);
    if (err == TALLY_OK) err = add_ancestors(facts, claimed, view);
    if (err == TALLY_OK)
        err = input_evidence_view(facts, facts->facts.governed.policy, claimed, view);
    if (err == TALLY_OK) policy_decide(facts->facts.governed.policy, view, &decision, NULL);
    *ret_refuses = !decision.allowed;
    for (uint32_t i = 1; view->by_recipe && i < claimed->count; i++)
        *ret_refuses |= is_hidden(&facts->usage.provenance, &claimed->items[i]);
    return err;
}

static enum tally_err depend_if_class_refused(struct facts *facts, const char *claimant)
{
    struct policy_view view = facts->view.view;
    struct provenance claimed;
    struct input_classes classes;
    enum tally_err err = provenance_read_current(facts->entries, facts->governance.level,
                                                 claimant, NULL, NULL, &claimed);

    if (err == TALLY_OK) err = input_classes_find(facts->entries, &claimed, &classes);
    if (err != TALLY_OK || classes.value.highest <= (uint8_t)view.data_class) return err;
    view.data_class = (enum policy_class)classes.value.highest;
    if (approval_is_permitted(facts->govern, &view)) return TALLY_OK;
    return authorisation_add_record(facts, claimed.items[0].registration.retracted_index);
}

static bool makes_untraced(const struct inquiry *inquiry, const struct provenance *claimed,
                           const struct provenance *own)
{
    return ancestry_untraced(inquiry, claimed) != NULL &&
           ancestry_untraced(inquiry, own) == NULL;
}

/* A higher tier matters under any policy, because the voters saw the lower one. */
static enum tally_err depend_if_stricter(struct facts *facts, const char *claimant)
{
    struct inquiry inquiry = facts_inquiry(facts);
    struct policy_view view = facts->view.view;
    struct concerns claimed;
    bool is_stricter = false;
    uint8_t tier = 0;
    enum tally_err err = concerns_find_assessments(&inquiry, claimant, NULL, &claimed);

    if (err == TALLY_OK) err = refuses_claims(facts, &claimed.provenance, &view, &is_stricter);
    if (err != TALLY_OK) return err;
    const struct provenance_item *subject = claimed.provenance.items;
    const bool has_ancestors = view.ancestors_count > facts->view.view.ancestors_count;
    const bool passes_tier_on = subject->what == ITEM_VERSION || has_ancestors;

    if (passes_tier_on && !is_stricter) {
        err = ancestry_applied_tier(&inquiry, &claimed, &tier);
        is_stricter = tier > (uint8_t)facts->view.view.tier ||
                      makes_untraced(&inquiry, &claimed.provenance, &facts->usage.provenance);
    }
    if (err != TALLY_OK || !is_stricter) return err;
    return authorisation_add_record(facts, subject->registration.retracted_index);
}

enum tally_err retraction_dependence_gather(const struct event *event, struct facts *facts)
{
    const struct provenance *provenance = &facts->usage.provenance;
    const struct decide_governed *governed = &facts->facts.governed;
    struct names claimants = {.count = 0}, newer = {.count = 0};

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_RETRACTION)) return TALLY_OK;
    if (event->type != EVENT_STAGE_TRANSITIONED) return TALLY_OK;
    if (governed->policy == NULL || governed->too_many || !facts->usage.known) return TALLY_OK;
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
