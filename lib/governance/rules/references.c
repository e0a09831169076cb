#include "governance/rules/references.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/rules/govern.h"

static bool names_head(const struct event *event, const struct subject_state *subject)
{
    return subject->has_head && hash_equal(&subject->head, &event->expected_head);
}

/* Can some event about this subject name an earlier head? */
static bool has_overtaken_events(const char *subject, uint32_t level)
{
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    if (kind == SUBJECT_VERSION) return level_has(level, FEATURE_OVERTAKEN_ENDINGS);
    return (kind == SUBJECT_MODEL || kind == SUBJECT_ENDPOINT) &&
           level_has(level, FEATURE_OVERTAKEN_REMOVALS);
}

enum tally_err references_gather_head(const struct event *event, struct facts *facts)
{
    struct event_position position = {0};
    bool found = false;

    if (!event->has_expected_head || !facts->subject_found ||
        names_head(event, &facts->facts.subject) ||
        !has_overtaken_events(event->subject, facts->governance.level))
        return TALLY_OK;
    const enum tally_err err =
        event_position_get(facts->entries, &event->expected_head, &found, &position);

    if (err != TALLY_OK || !found || !position.allowed) return err;
    facts->facts.names_earlier_head =
        position.list == facts->subject.list &&
        event_type_info((enum event_type)position.type)->head != HEAD_STAYS;
    return TALLY_OK;
}

enum tally_err references_gather(const struct event *event, struct facts *facts)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        struct decide_ref *ref = &facts->refs[i];
        struct event_position position = {0};
        bool found;
        enum tally_err err =
            event_position_get(facts->entries, &event->refs[i].event_hash, &found, &position);

        if (err != TALLY_OK) return err;
        *ref = (struct decide_ref){.state = DECIDE_REF_UNKNOWN};
        if (!found) continue;
        ref->state = position.allowed ? DECIDE_REF_ALLOWED : DECIDE_REF_DENIED;
        ref->type = (enum event_type)position.type;
        ref->same_subject = facts->subject_found && position.list == facts->subject.list;
        if (event_type_info(event->type)->effect != EFFECT_RETRACTS) continue;
        err = compromise_check_retracted(facts->entries, &facts->compromises,
                                         &event->refs[i].event_hash, &ref->retracted);
        if (err != TALLY_OK) return err;
    }
    facts->facts.refs = facts->refs;
    return TALLY_OK;
}

/* ---- the rules ---- */

static bool accepts_type(const struct event_ref_rule *rule, enum event_type type)
{
    if (rule->targets[0] == 0) return true; /* it accepts any type */
    if (type == rule->targets[0]) return true;
    return rule->targets[1] != 0 && type == rule->targets[1];
}

/* Check the requirements that a reference's relation places on the referenced event. */
static void check_ref(const struct event *event, const struct event_ref *ref,
                      const struct decide_ref *named, struct failures *failures)
{
    const bool retracts = event_type_info(event->type)->effect == EFFECT_RETRACTS;

    for (const struct event_ref_rule *rule = event_type_info(event->type)->refs; rule->rel != 0;
         rule++) {
        if (rule->rel != (uint8_t)ref->rel || (rule->flags & REF_PINNED) != 0) continue;
        deny_if(failures, !accepts_type(rule, named->type), RULE_REF_TYPE);
        deny_if(failures, (rule->flags & REF_SAME_SUBJECT) != 0 && !named->same_subject,
                RULE_REF_SUBJECT);
        deny_if(failures, retracts && named->retracted, RULE_REF_RETRACTED);
    }
}

/* The manifest root that the event states for its subject; NULL if it states none. */
static const struct tally_hash *stated_root(const struct event *event)
{
    switch (event->type) {
    case EVENT_EVALUATION_RECORDED:
    case EVENT_RISK_ASSESSED:
    case EVENT_ATTESTATION_ATTACHED:
        return &event->judged.manifest_root;
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
    case EVENT_STAGE_TRANSITIONED:
        return &event->transition.manifest_root;
    default:
        return artifacts_asserted(event);
    }
}

/* The event is bound to its subject's artifact. A reference to the subject's registration is
 * optional, but must be correct if present. */
static void check_bytes(const struct decide_facts *facts, const struct event *event,
                        struct failures *failures)
{
    const struct tally_hash *root = stated_root(event);
    const struct subject_state *subject = &facts->subject;

    deny_if(failures, facts->results_full, RULE_RESULT_LIMIT);
    if (root == NULL || !subject->registered) return; /* see check_subject() */
    deny_if(failures, !hash_equal(root, &subject->manifest_root), RULE_MANIFEST_MISMATCH);
    for (uint32_t i = 0; i < event->refs_count; i++) {
        for (const struct event_ref_rule *rule = event_type_info(event->type)->refs;
             rule->rel != 0; rule++) {
            deny_if(failures,
                    (rule->flags & REF_PINNED) != 0 &&
                        rule->rel == (uint8_t)event->refs[i].rel &&
                        !hash_equal(&event->refs[i].event_hash, &subject->registration),
                    RULE_VERSION_REF);
        }
    }
}

/* These events take files out of use, and state their manifest root, so no change since their
 * drafting can alter their meaning. Other rules compare the deployment or the alias. */
static bool may_be_overtaken(const struct event *event)
{
    switch (event->type) {
    case EVENT_ALIAS_REMOVED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_RETIRED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_VERSION_RETIRED:
    case EVENT_VERSION_REVOKED:
        return true;
    default:
        return false;
    }
}

void references_decide(const struct decide_facts *facts, const struct event *event,
                       struct failures *failures)
{
    for (uint32_t i = 0; i < event->refs_count; i++) {
        const struct decide_ref *named = &facts->refs[i];

        deny_if(failures, named->state == DECIDE_REF_UNKNOWN, RULE_REF_UNKNOWN);
        deny_if(failures, named->state == DECIDE_REF_DENIED, RULE_REF_DENIED);
        /* The type of a truncated denied event is unknown to an auditor who replays the
         * leaves. */
        if (named->state == DECIDE_REF_ALLOWED)
            check_ref(event, &event->refs[i], named, failures);
    }
    if (event->has_expected_head && !names_head(event, &facts->subject))
        deny_if(failures, !(facts->names_earlier_head && may_be_overtaken(event)),
                RULE_HEAD_MISMATCH);
    check_bytes(facts, event, failures);
}
