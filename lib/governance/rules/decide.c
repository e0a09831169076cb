#include "governance/rules/decide.h"

#include "base/assert.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"

/* From feature level 7 on, a compromise is recorded even if only the root keys can then appoint
 * administrators, because forged approvals would otherwise keep their yes. */
static bool locks_out(const struct decide_facts *facts, const struct event *event)
{
    const bool declares = event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised;

    return facts->trust.lock_out &&
           !(declares && level_has(facts->root.level, FEATURE_COMPROMISE_DESPITE_LOCK_OUT));
}

static void check_actor(const struct decide_facts *facts, const struct event *event,
                        struct failures *failures)
{
    bool expired;
    const bool live = roles_may(facts->actor_roles, facts->actor_roles_count, event,
                                facts->time_ms, &expired);

    deny_if(failures, facts->signer_revoked, RULE_KEY_REVOKED);
    deny_if(failures, facts->trust.suspended, RULE_SUSPENDED);
    deny_if(failures, locks_out(facts, event), RULE_LOCK_OUT);
    deny_if(failures, facts->trust.unconfirmed, RULE_UNCONFIRMED);
    deny_if(failures, facts->trust.too_deep, RULE_BASIS_LIMIT);
    deny_if(failures, facts->trust.by_passkey, RULE_PASSKEY_FORBIDDEN);
    if (facts->root.authorised) return; /* see roots_decide() */
    if (facts->governed.policy != NULL || facts->emergency.used)
        return; /* see policies_decide() */
    deny_if(failures, !live && !expired, RULE_ROLE_MISSING);
    deny_if(failures, !live && expired, RULE_ROLE_EXPIRED);
}

/* Append the policy's failed rules after the built-in ones, whose ids are smaller. */
static void ask_policy(const struct decide_governed *governed, struct decide_verdict *verdict)
{
    struct policy_decision decision;

    if (governed->policy == NULL || governed->too_many) return;
    policy_decide(governed->policy, governed->view, &decision, NULL);
    for (uint32_t i = 0; i < decision.failed_count; i++) {
        ASSERT(verdict->failed_count < DECIDE_FAILED_MAX);
        verdict->failed[verdict->failed_count++] = decision.failed[i];
    }
}

void decide(const struct decide_facts *facts, const struct event *event,
            struct decide_verdict *ret_verdict)
{
    struct failures failures = {0};

    check_actor(facts, event, &failures);
    references_decide(facts, event, &failures);
    subjects_decide(facts, event, &failures);
    roots_decide(&facts->root, event, &failures);
    artifacts_decide(&facts->assertion, event, &failures);
    endings_decide(&facts->objection, &failures);
    retractions_decide(&facts->retraction, &failures);
    stages_decide(&facts->stage, event, &failures);
    recipes_decide(&facts->recipe, &failures);
    deployments_decide(&facts->deploy, event, &failures);
    emergencies_decide(&facts->emergency, event, &failures);
    erasures_decide(&facts->erasure, event, &failures);
    people_decide(facts, event, &failures);
    delegations_decide(&facts->delegation, &failures);
    late_decide(&facts->late, &failures);
    if (event->type == EVENT_LEDGER_MEMBER_CHANGED) members_decide(&facts->change, &failures);
    if (event->type == EVENT_POLICY_PUBLISHED)
        policies_decide_publish(&facts->publish, &failures);
    policies_decide(&facts->governed, &failures);

    ret_verdict->failed_count = 0;
    for (uint16_t rule = 1; failures.any && rule < RULES_MAX; rule++) {
        if (failures.failed[rule] && rule_info(rule)->since <= facts->root.level)
            ret_verdict->failed[ret_verdict->failed_count++] = rule;
    }
    /* An emergency bypasses the policy, but never the rules above. */
    if (!facts->emergency.used) ask_policy(&facts->governed, ret_verdict);
    ret_verdict->allowed = ret_verdict->failed_count == 0;
}
