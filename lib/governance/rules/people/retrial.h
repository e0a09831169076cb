/* retrial - Decides an allowed event again under each policy that would have been in force if
 * newer ones were forged. It writes no entry. Results live in the entries' arena; errors are
 * those of the entries. */
#ifndef GOVERNANCE_RULES_PEOPLE_RETRIAL_H
#define GOVERNANCE_RULES_PEOPLE_RETRIAL_H

#include "governance/rules/govern.h"
#include "governance/state/policy_conditions.h"

enum { RETRIALS_MAX = 8 }; /* policies that are tried for one event */

/* Find the outcomes of the policies that are not known to be forged. *ret_is_complete is false
 * if earlier policies were left out. A policy must be in force, the facts must have a chain,
 * and govern_change() must not have changed the state yet. `govern` caches the policies. */
TALLY_NODISCARD enum tally_err retrial_run(struct govern *govern, const struct event *event,
                                           const struct facts *facts,
                                           struct policy_condition *ret_condition,
                                           bool *ret_is_complete);

#endif
