/* approval_terms - Stores the terms on which a stage.transitioned approves a version: its
 * voters, the passes that they relied on, the tier, the policy's requirements and the expiry
 * time. This state is maintained at every feature level. */
#ifndef GOVERNANCE_RULES_APPROVAL_TERMS_H
#define GOVERNANCE_RULES_APPROVAL_TERMS_H

#include "governance/rules/govern.h"

/* The terms that the transition would store, without its voters and its end. */
TALLY_NODISCARD enum tally_err approval_terms_make(const struct govern *govern,
                                                   const struct event *event,
                                                   const struct facts *facts,
                                                   struct terms *ret_terms);
/* For an allowed transition. Errors are those of the entries. */
TALLY_NODISCARD enum tally_err approval_terms_put(const struct govern *govern,
                                                  const struct event *event,
                                                  const struct facts *facts);
/* A pass clears a failure for a promotion only if the clauses of the promotion count it. Fail
 * the rule if they do not. Call it for any event, once the policy's view is complete. */
TALLY_NODISCARD enum tally_err approval_terms_gather(const struct govern *govern,
                                                     const struct event *event,
                                                     struct facts *facts);

#endif
