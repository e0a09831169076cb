#include "governance/policy/policy_monitor.h"

enum policy_report policy_monitor_clause(const struct policy_clause *clause,
                                         const struct policy_view *view,
                                         struct threshold_miss *ret_miss)
{
    if (clause->type != POLICY_CLAUSE_MONITOR || clause->monitor.kind != view->report_kind)
        return POLICY_REPORT_UNJUDGED;
    const enum threshold_outcome outcome =
        thresholds_judge(&clause->monitor.thresholds, &view->report_metrics, NULL, ret_miss);

    return outcome == THRESHOLD_MET ? POLICY_REPORT_WITHIN : POLICY_REPORT_BREACH;
}

enum policy_report policy_monitor_rule(const struct policy_rule *rule,
                                       const struct policy_view *view,
                                       struct threshold_miss *ret_miss)
{
    enum policy_report worst = POLICY_REPORT_UNJUDGED;

    for (uint32_t i = 0; i < rule->clauses_count && worst != POLICY_REPORT_BREACH; i++) {
        const enum policy_report next =
            policy_monitor_clause(&rule->clauses[i], view, ret_miss);

        if (next > worst) worst = next;
    }
    return worst;
}

enum policy_report policy_monitor(const struct policy *policy, const struct policy_view *view,
                                  struct threshold_miss *ret_miss)
{
    enum policy_report worst = POLICY_REPORT_UNJUDGED;

    for (uint32_t i = 0; i < policy->rules_count && worst != POLICY_REPORT_BREACH; i++) {
        if (!policy_matches(policy, &policy->rules[i], view)) continue;
        const enum policy_report next = policy_monitor_rule(&policy->rules[i], view, ret_miss);

        if (next > worst) worst = next;
    }
    return worst;
}
