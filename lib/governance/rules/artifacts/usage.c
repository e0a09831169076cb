#include "governance/rules/artifacts/usage.h"

#include "base/work.h"
#include "crypto/hash.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/training_data.h"

/* ---- facts for the policy ---- */

static enum policy_input input_of(enum finding_kind kind)
{
    switch (kind) {
    case FINDING_REVOCATION:
        return POLICY_INPUT_REVOKED;
    case FINDING_WITHDRAWAL:
        return POLICY_INPUT_CONSENT_WITHDRAWN;
    case FINDING_QUARANTINE:
        return POLICY_INPUT_QUARANTINED;
    case FINDING_DEPRECATION:
        return POLICY_INPUT_DEPRECATED;
    case FINDING_ADVISORY:
        return POLICY_INPUT_ADVISORY;
    default:
        return POLICY_INPUT_FINE;
    }
}

static void worsen(struct usage *usage, const struct provenance_item *input,
                   enum policy_input state)
{
    enum policy_input *worst = input->what == ITEM_DATA ? &usage->data : &usage->base;

    if (state > *worst) *worst = state;
}

/* Does the policy see the concern as the status of a base or of data? */
static bool worsens_input(const struct concerns *concerns, const struct concern *concern)
{
    if (concern->item == concerns->provenance.items) return false; /* the subject itself */
    if (input_of(concern->finding->kind) == POLICY_INPUT_FINE) return false;
    return concern->reason != REASON_NONE || adverse_of_base(concern->item, concern->finding);
}

static void see_concern(const struct concerns *concerns, const struct concern *concern,
                        struct usage *usage)
{
    if (worsens_input(concerns, concern))
        worsen(usage, concern->item, input_of(concern->finding->kind));
    if (concern->reason == REASON_REVOKED) usage->states |= 1U << POLICY_STATE_REVOKED;
    if (concern->reason == REASON_QUARANTINED) usage->states |= 1U << POLICY_STATE_QUARANTINED;
    if (concern->reason == REASON_INPUT_REVOKED) usage->states |= 1U << POLICY_STATE_TAINTED;
}

enum tally_err usage_describe(const struct concerns *concerns, enum usage_sees sees,
                              struct facts *facts)
{
    const struct provenance *provenance = &concerns->provenance;
    struct usage *usage = &facts->usage;
    const struct inquiry inquiry = facts_inquiry(facts);

    *usage =
        (struct usage){.known = true, .provenance = *provenance, .cleared = concerns->cleared};
    if (ancestry_untraced(&inquiry, provenance) != NULL)
        usage->states = 1U << POLICY_STATE_UNTRACED;
    if (registration_untraced(&provenance->items[0].registration))
        usage->kind = provenance->items[0].registration.kind;
    for (uint32_t i = 1; i < provenance->declared_count; i++)
        worsen(usage, &provenance->items[i], POLICY_INPUT_FINE);
    for (uint32_t i = 0; i < concerns->count; i++) {
        const struct concern *concern = &concerns->items[i];

        if (sees == USAGE_SEES_NONE || !concern_in_effect(concern, facts->govern->time_ms))
            continue;
        if (sees == USAGE_SEES_ALL || concern->binding) see_concern(concerns, concern, usage);
    }
    if (sees != USAGE_SEES_ALL) return TALLY_OK;
    const enum tally_err err = ancestry_tier(&inquiry, concerns, &usage->tier);

    return err == TALLY_OK ? ancestry_authors(&inquiry, provenance, &usage->authors) : err;
}

static enum tally_err describe_subject(const struct event *event, struct facts *facts,
                                       struct concerns *ret_concerns)
{
    struct inquiry inquiry = facts_inquiry(facts);
    const enum tally_err err = concerns_find(&inquiry, event->subject, NULL, ret_concerns);

    if (err != TALLY_OK) return err;
    return usage_describe(
        ret_concerns, stages_about(event->type) ? USAGE_SEES_ALL : USAGE_SEES_BINDING, facts);
}

enum tally_err usage_gather_subject(const struct event *event, struct facts *facts)
{
    struct concerns concerns;

    if (facts->usage.known || !facts->subject.registered ||
        event_subject_kind(event->subject, NULL) != SUBJECT_VERSION)
        return TALLY_OK;
    return describe_subject(event, facts, &concerns);
}

enum tally_err usage_licences(struct facts *facts, struct input_licences *ret_licences)
{
    struct usage *usage = &facts->usage;
    enum tally_err err = TALLY_OK;

    if (!usage->has_licences)
        err = input_licences_find(facts->entries, &usage->provenance, &usage->licences);
    usage->has_licences = err == TALLY_OK;
    *ret_licences = usage->licences;
    return err;
}

enum tally_err usage_classes(struct facts *facts, struct input_classes *ret_classes)
{
    struct usage *usage = &facts->usage;
    enum tally_err err = TALLY_OK;

    if (!usage->has_classes)
        err = input_classes_find(facts->entries, &usage->provenance, &usage->classes);
    usage->has_classes = err == TALLY_OK;
    *ret_classes = usage->classes;
    return err;
}

enum tally_err usage_training_data(struct facts *facts, const struct tally_hash *list,
                                   const struct test_data_list *tested, uint32_t number,
                                   const char **ret_subject)
{
    struct usage *usage = &facts->usage;

    work_compare(usage->measured_count);
    for (uint32_t i = 0; i < usage->measured_count; i++) {
        const struct measured_on *known = &usage->measured[i];

        if (known->number != number || !hash_equal(&known->list, list)) continue;
        *ret_subject = known->training_data;
        return TALLY_OK;
    }
    const enum tally_err err =
        training_data_find(facts->entries, facts->governance.level, &usage->provenance, tested,
                           number, ret_subject);

    if (err != TALLY_OK) return err;
    return ARENA_APPEND(facts->entries->arena, usage->measured, usage->measured_count,
                        (struct measured_on){*list, number, *ret_subject});
}

/* ---- facts for the built-in rules ---- */

static const uint32_t unusable_input =
    REASON(INPUT_QUARANTINED) | REASON(DATA_QUARANTINED) | REASON(DATA_WITHDRAWN);

/* Recording an artifact that already exists is harmless, so fewer findings deny a registration
 * than a run. */
static enum tally_err gather_new(const struct event *event, struct facts *facts)
{
    const bool trains = event->type == EVENT_RUN_STARTED;
    struct decide_assertion *assertion = &facts->facts.assertion;
    struct concerns concerns;
    uint32_t reasons;
    struct inquiry inquiry = facts_inquiry(facts);
    const enum tally_err err =
        concerns_find(&inquiry, event->subject, &facts->registration, &concerns);

    if (err != TALLY_OK) return err;
    reasons = concerns_reasons(&concerns, facts->govern->time_ms, !trains);
    assertion->full |= provenance_too_long(&concerns.provenance, facts->governance.level);
    assertion->tainted = (reasons & REASON(INPUT_REVOKED)) != 0;
    assertion->withdrawn = trains && (reasons & unusable_input) != 0;
    for (uint32_t i = 0; i < concerns.count; i++) {
        const struct concern *concern = &concerns.items[i];

        if (concern->finding->kind == FINDING_DEPRECATION && concern->binding &&
            adverse_of_base(concern->item, concern->finding))
            assertion->discouraged = true;
        if (!subject_same_top(concern->finding->subject, event->subject)) continue;
        if (concern->reason == REASON_REVOKED) assertion->revoked = true;
        if (concern->reason == REASON_QUARANTINED) assertion->quarantined = true;
    }
    return usage_describe(&concerns, USAGE_SEES_BINDING, facts);
}

/* A request or a vote can precede the end of a failure or a withdrawal; a transition cannot. */
static enum tally_err gather_approval(const struct event *event, struct facts *facts)
{
    const bool decides = event->type == EVENT_STAGE_TRANSITIONED;
    struct decide_assertion *assertion = &facts->facts.assertion;
    struct concerns concerns;
    uint32_t reasons;
    const enum tally_err err = describe_subject(event, facts, &concerns);

    if (err != TALLY_OK || artifacts_used(event) == NULL) return err;
    reasons = concerns_reasons(&concerns, facts->govern->time_ms, false);
    assertion->revoked = (reasons & REASON(REVOKED)) != 0;
    assertion->quarantined = (reasons & REASON(QUARANTINED)) != 0;
    assertion->tainted = (reasons & REASON(INPUT_REVOKED)) != 0;
    assertion->withdrawn = decides && (reasons & unusable_input) != 0;
    assertion->failed = decides && (reasons & REASON(EVALUATION_FAILED)) != 0;
    return TALLY_OK;
}

enum tally_err usage_gather(const struct event *event, struct facts *facts)
{
    if (event->type == EVENT_RUN_STARTED || event->type == EVENT_VERSION_REGISTERED)
        return gather_new(event, facts);
    return stages_about(event->type) && facts->subject.registered
               ? gather_approval(event, facts)
               : TALLY_OK;
}
