#include "governance/rules/precondition.h"

#include "base/assert.h"
#include "governance/rule_table/rules.h"

static bool is_precondition_failure(enum policy_lack lack, const struct policy_view *view)
{
    const uint32_t bad = 1U << POLICY_STATE_REVOKED | 1U << POLICY_STATE_QUARANTINED |
                         1U << POLICY_STATE_TAINTED;

    switch (lack) {
    case POLICY_LACK_NONE:
    case POLICY_LACK_APPROVALS:
    case POLICY_LACK_RECIPE:
    case POLICY_LACK_SHARED:
    case POLICY_LACK_EVIDENCE:
    case POLICY_LACK_INPUT_NONE:
    case POLICY_LACK_INPUT_EVIDENCE:
    case POLICY_LACK_FIELD_NONE:
    case POLICY_LACK_FIELD:
    case POLICY_LACK_REQUEST:
    case POLICY_LACK_DELAY:
        return true;
    case POLICY_LACK_STATE:
        return (view->states & bad) == 0;
    case POLICY_LACK_ROLE:
    case POLICY_LACK_FAILURE:
    case POLICY_LACK_INPUT:
    case POLICY_LACK_INPUT_FAILURE:
    case POLICY_LACK_OPEN:
    case POLICY_LACK_LICENCE:
        return false;
    }
    UNREACHABLE("enum policy_lack");
}

/* Among the PERMITs that fail, it is enough that one fails only on preconditions. */
static enum tally_err policy_precondition_failure(const struct decide_governed *governed,
                                                  struct arena *arena,
                                                  bool *ret_precondition_failure)
{
    const struct policy *policy = governed->policy;
    struct policy_misses *misses = arena_alloc(arena, sizeof *misses);
    bool grave[POLICY_RULES_MAX] = {false};
    bool permit_failed = false, permit_precondition_failure = false;
    struct policy_decision decision;

    if (misses == NULL) return TALLY_E_NO_MEMORY;
    policy_decide(policy, governed->view, &decision, misses);
    for (uint32_t i = 0; i < misses->count; i++)
        if (!is_precondition_failure(misses->items[i].lack, governed->view))
            grave[misses->items[i].rule] = true;
    *ret_precondition_failure = false;
    for (uint32_t i = 0; i < decision.failed_count; i++) {
        const struct policy_rule *rule = policy_rule_of(policy, decision.failed[i]);
        const bool precondition_only = rule != NULL && rule->effect != POLICY_EFFECT_FORBID &&
                                       !grave[rule - policy->rules];

        if (rule != NULL && rule->effect == POLICY_EFFECT_PERMIT) {
            permit_failed = true;
            permit_precondition_failure |= precondition_only;
        } else if (!precondition_only) {
            return TALLY_OK;
        }
    }
    *ret_precondition_failure = !permit_failed || permit_precondition_failure;
    return TALLY_OK;
}

enum tally_err precondition_failure_alone(const struct decide_facts *facts,
                                          const struct decide_verdict *verdict,
                                          struct arena *arena, bool *ret_precondition_failure)
{
    *ret_precondition_failure = false;
    for (uint32_t i = 0; i < verdict->failed_count; i++) {
        if (verdict->failed[i] > RULES_OF_POLICY)
            return policy_precondition_failure(
                &facts->governed, arena, ret_precondition_failure); /* policy rules come last */
        if (rule_info(verdict->failed[i])->kind != PRECONDITION) return TALLY_OK;
    }
    *ret_precondition_failure = !verdict->allowed;
    return TALLY_OK;
}
