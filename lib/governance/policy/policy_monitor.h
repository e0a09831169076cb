/* policy_monitor - Judges a monitoring report by the MONITOR clauses of a policy. Pure and
 * thread-safe. */
#ifndef POLICY_POLICY_MONITOR_H
#define POLICY_POLICY_MONITOR_H

#include "governance/policy/policy_decide.h"

/* Ordered from best to worst. */
enum policy_report {
    POLICY_REPORT_UNJUDGED, /* no clause applies to the report */
    POLICY_REPORT_WITHIN,
    POLICY_REPORT_BREACH, /* it misses a threshold or lacks a metric */
};

/* Judge the report in the view by one clause of any type. *ret_miss (NULL is accepted) is set
 * for a breach, and borrows from the clause and the view. */
enum policy_report policy_monitor_clause(const struct policy_clause *clause,
                                         const struct policy_view *view,
                                         struct threshold_miss *ret_miss);
/* The worst judgement of the clauses of a rule, which need not match. *ret_miss is of the first
 * clause with a breach. */
enum policy_report policy_monitor_rule(const struct policy_rule *rule,
                                       const struct policy_view *view,
                                       struct threshold_miss *ret_miss);
/* The same for all rules that match the event. */
enum policy_report policy_monitor(const struct policy *policy, const struct policy_view *view,
                                  struct threshold_miss *ret_miss);

#endif
