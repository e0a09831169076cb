/* policy_clauses - Evaluates single clauses of a policy rule. Pure and thread-safe. */
#ifndef POLICY_POLICY_CLAUSES_H
#define POLICY_POLICY_CLAUSES_H

#include "governance/policy/policy_decide.h"

/* Does the clause hold in a rule with this effect? It must not be an APPROVALS clause. If it
 * does not hold, the `lack`, `have` and `need` of *miss are set. */
bool policy_clause_holds(const struct policy_clause *clause, enum policy_effect effect,
                         const struct policy_view *view, struct policy_miss *miss);
/* The persons with an approval that counts for the clause. */
uint64_t policy_clause_eligible(const struct policy_approvals *clause,
                                const struct policy_view *view);
/* Does an evidence clause with this `test_data` accept the data of the result? */
bool policy_test_data_accepted(enum policy_test_data need, const struct policy_result *result);

#endif
