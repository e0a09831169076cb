/* policy_gate - Checks whether a given set of people could satisfy the rules that match one
 * kind of event (a "gate"). policy_survey and the lock-out checks use it. Pure and
 * thread-safe. */
#ifndef POLICY_POLICY_GATE_H
#define POLICY_POLICY_GATE_H

#include "governance/policy/policy_survey.h"

/* Add a finding, unless there is one of its type for the same clause. */
void policy_finding_add(struct policy_findings *findings, const struct policy_finding *finding);

/* Could the persons satisfy the rules, with some acting as actor, approvers and evaluators, and
 * one as the excluded party? If they cannot, or can only when a particular person is not the
 * excluded one, a finding is added.
 *   rules  bit n is set if policy->rules[n] matches
 *   view   an event of that kind; its only person is the actor, with its kind (0: any) */
bool policy_gate_passable(const struct policy *policy, const uint64_t *rules,
                          const struct policy_view *view, const struct policy_person *persons,
                          uint32_t persons_count, struct policy_findings *findings);

/* The roles (policy_role_bit()) that the rules require for an event of this type number. */
uint64_t policy_gate_roles(const struct policy *policy, uint32_t event);
/* The roles that are required to publish a policy; 0 if there are none. */
uint64_t policy_gate_publishers(const struct policy *policy);
/* Could these persons, all of them human, publish the next version of this policy? `findings`
 * is scratch space. */
bool policy_gate_publishable(const struct policy *policy, const struct policy_person *persons,
                             uint32_t persons_count, struct policy_findings *findings);

#endif
