#include "governance/rules/legacy/view.h"

#include "governance/rules/legacy/assertions.h"

/* The weights of an approval may have been registered before, with a stricter tier and by other
 * makers. */
enum tally_err legacy_view_weights(struct view_maker *maker)
{
    const struct decide_subject *subject = &maker->facts->facts.subject;
    struct policy_view *view = &maker->to->view;
    struct tally_hash name;
    struct weights weights;
    uint8_t tier;
    bool found;
    enum tally_err err;

    if (!subject->registered || maker->facts->governance.level < LEVEL_STATUS_PROOFS)
        return TALLY_OK;
    err = weights_in(maker->entries, &subject->manifest_root, &name);
    if (err == TALLY_OK) err = weights_get(maker->entries, &name, &found, &weights);
    if (err != TALLY_OK) return err;
    err = weights_tier(maker->entries, &weights, &tier);
    if (err != TALLY_OK) return err;
    if (view->tier != 0 && tier > (uint32_t)view->tier) view->tier = (enum policy_tier)tier;
    return view_parties(maker, weights.makers, weights.makers_count, &view->authors);
}

/* Gather the status of the bases and data sets of the version, or of a new run or version. */
enum tally_err legacy_view_inputs(struct view_maker *maker)
{
    struct facts *facts = maker->facts;
    struct policy_view *view = &maker->to->view;
    uint64_t owning_subject;
    enum tally_err err =
        owning_subject_of(maker->entries, maker->event->subject, &owning_subject);

    if (err == TALLY_OK && facts->inputs.lineage.count == 0 && maker->version != NULL &&
        facts->facts.subject.registered)
        err = inputs_of(maker->entries, &facts->facts.subject.manifest_root,
                        assertions_reach(facts, maker->event), owning_subject, &facts->inputs);
    view->base = facts->inputs.base;
    view->data = facts->inputs.data;
    return err;
}

enum tally_err legacy_view_states(struct view_maker *maker)
{
    const struct facts *facts = maker->facts;
    struct policy_view *view = &maker->to->view;
    struct owner_assertion about;
    uint64_t owning_subject;
    enum tally_err err;

    if (event_subject_kind(maker->event->subject, NULL) != SUBJECT_VERSION) return TALLY_OK;
    err = owning_subject_of(maker->entries, maker->version, &owning_subject);
    if (err == TALLY_OK)
        err = applicable_assertions(maker->entries, &facts->facts.subject.manifest_root,
                                    assertions_reach(facts, maker->event), owning_subject,
                                    &about);
    if (err != TALLY_OK) return err;
    if (about.assertion.quarantines > 0) view->states |= 1U << POLICY_STATE_QUARANTINED;
    if (about.assertion.status == ASSERTION_REVOKED) view->states |= 1U << POLICY_STATE_REVOKED;
    if (inputs_tainted(&facts->inputs)) view->states |= 1U << POLICY_STATE_TAINTED;
    return TALLY_OK;
}
