/* counted_results - Finds the results that a new approval depends on, from feature level 5 on.
 * Pure and thread-safe. Errors: TALLY_E_NO_MEMORY. */
#ifndef GOVERNANCE_RULES_COUNTED_RESULTS_H
#define GOVERNANCE_RULES_COUNTED_RESULTS_H

#include "governance/rules/govern.h"
#include "governance/state/terms.h"

/* Add the newest result that each evidence clause of the terms counts in each suite, and the
 * newest pass of every other suite. */
TALLY_NODISCARD enum tally_err counted_results_add(struct arena *arena,
                                                   const struct facts_view *view,
                                                   struct terms *terms);
/* Keep with a pass the baselines against which the clause counted its result. */
TALLY_NODISCARD enum tally_err
counted_results_keep_baselines(struct arena *arena, const struct policy_evidence_need *need,
                               const struct policy_view *view,
                               const struct policy_result *result, struct approval_pass *pass);

#endif
