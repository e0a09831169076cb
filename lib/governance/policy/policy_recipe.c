#include "governance/policy/policy_recipe.h"

#include <stdio.h>

/* An approval of a recipe is judged like a vote, by the roles that its person has kept. */
static uint32_t counting(const struct policy_recipe_need *need, const struct policy_view *view)
{
    const struct policy_approvals clause = {.roles = need->roles,
                                            .distinct = POLICY_DISTINCT_PERSON,
                                            .exclude = need->exclude,
                                            .human_only = true,
                                            .max_age_ms = need->max_age_ms,
                                            .meanings = UINT32_C(1) << POLICY_MEANING_APPROVE};
    uint64_t persons = 0;
    uint32_t approvals = 0;

    for (uint32_t i = 0; i < view->recipe_approvals_count; i++) {
        const struct policy_recipe_approval *given = &view->recipe_approvals[i];
        const struct policy_approval vote = {.person = given->person,
                                             .meaning = POLICY_MEANING_APPROVE,
                                             .time_ms = given->time_ms};

        if ((given->roles & need->roles) == 0 || given->person >= view->persons_count ||
            (persons >> given->person & 1) != 0 ||
            policy_approval_void(&clause, view, &vote) != POLICY_VOID_NONE)
            continue;
        persons |= UINT64_C(1) << given->person;
        approvals |= UINT32_C(1) << i;
    }
    return approvals;
}

bool policy_recipe_holds(const struct policy_recipe_need *need, const struct policy_view *view,
                         struct policy_miss *miss)
{
    miss->have = (uint64_t)__builtin_popcount(counting(need, view));
    miss->need = need->count;
    if (view->by_recipe && miss->have >= miss->need) return true;
    miss->lack = POLICY_LACK_RECIPE;
    return false;
}

uint32_t policy_recipe_counted(const struct policy *policy, const struct policy_view *view,
                               char why[POLICY_TEXT_SIZE])
{
    uint32_t approvals = 0;

    (void)snprintf(why, POLICY_TEXT_SIZE,
                   "no rule of the policy accepts a recipe for this actor, environment and "
                   "risk tier");
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];
            struct policy_miss miss = {.lack = POLICY_LACK_NONE};

            if (clause->type != POLICY_CLAUSE_RECIPE || !policy_matches(policy, rule, view))
                continue;
            if (policy_recipe_holds(&clause->recipe, view, &miss))
                approvals |= counting(&clause->recipe, view);
            else
                (void)policy_text_lack(clause, view, &miss, why);
        }
    }
    return approvals;
}
