/* premises - Decides the promotion of an approved version again, by the policy in force and
 * with today's facts about its inputs. Its signers, its baselines and its moment stay as they
 * were. Results live in the inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_PREMISES_H
#define GOVERNANCE_ELIGIBILITY_PREMISES_H

#include "governance/eligibility/warnings.h"

/* Hash the inputs of a version, the view's kind of environment and, if `licensed`, the view's
 * licences. The digest is stored, so its definition must never change. */
void premises_digest(const struct provenance *provenance, const struct policy_view *view,
                     bool licensed, struct tally_hash *ret_digest);

/* Add stricter_tier or stricter_policy if the promotion would be denied. The age of results is
 * left to the caller: *requirements are those of the approval, and become those of the policy
 * in force. */
TALLY_NODISCARD enum tally_err premises_warn(struct inquiry *inquiry,
                                             const struct verdict *verdict,
                                             struct requirements *requirements,
                                             struct warnings *warnings);

/* The same for an approval without premises, by the rules that ask only about its inputs. */
TALLY_NODISCARD enum tally_err premises_warn_of_inputs(struct inquiry *inquiry,
                                                       const struct verdict *verdict,
                                                       struct warnings *warnings);

#endif
