/* precondition - Determines whether a denial consists only of precondition failures
 * (governance/rule_table/rules.h). */
#ifndef RULES_PRECONDITION_H
#define RULES_PRECONDITION_H

#include "base/arena.h"
#include "governance/rules/decide.h"

/* `facts` must be those from which `verdict` was decided. For the rules of a policy, these are
 * precondition failures: missing votes, evidence, inputs or fields, a delay that is not over,
 * and a version that has not reached the required state. These are not: a missing role, a
 * forbid rule, a failed result, an open incident or emergency, and a blocked artifact, base or
 * data set. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err precondition_failure_alone(const struct decide_facts *facts,
                                                          const struct decide_verdict *verdict,
                                                          struct arena *arena,
                                                          bool *ret_precondition_failure);

#endif
