/* approval_terms - Stores the terms on which a stage.transitioned approves a version: its
 * voters, the passes that they relied on, the tier, the policy's requirements and the expiry
 * time. This state is maintained at every feature level. It also finds the results that a new
 * approval depends on. */
#ifndef RELEASE_APPROVAL_TERMS_H
#define RELEASE_APPROVAL_TERMS_H

#include "governance/rules/govern.h"
#include "governance/state/terms.h"

/* The terms that the transition would store, without its voters and premises. */
TALLY_NODISCARD enum tally_err approval_terms_make(const struct event *event,
                                                   const struct facts *facts,
                                                   struct terms *ret_terms);
/* For an allowed transition. Errors are those of the entries. */
govern_const_step approval_terms_put;
/* A pass clears a failure for a promotion only if the clauses of the promotion count it. Fail
 * the rule if they do not. Call it for any event, once the policy's view is complete. */
govern_step approval_terms_gather;

/* ---- counted results ------------------------------------------------------------------- */

/* Finds the results that a new approval depends on, from feature level 5 on.
 * Pure and thread-safe. Errors: TALLY_E_NO_MEMORY. */

/* Keep with a pass the baselines against which the clause counted its result. */
TALLY_NODISCARD enum tally_err
counted_results_keep_baselines(struct arena *arena, const struct policy_evidence_need *need,
                               const struct policy_view *view,
                               const struct policy_result *result, struct approval_pass *pass);

/* Would the policy in force allow a promotion with this view, and accept its recipe, if any? */
bool approval_is_permitted(const struct govern *govern, const struct policy_view *view);

/* Add a correction to the authorisation chain of a promotion if the policy would deny that with
 * one of the statements that the correction replaced, and likewise the grants of its voters.
 * Other events, and all below feature level 6, are ignored. Call it once the policy's view is
 * complete. */
govern_step approval_premises_gather;

#endif
