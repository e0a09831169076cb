/* premises - Decides the promotion of an approved version again, by the policy in force and
 * with today's facts about its inputs. Its signers, its baselines and its moment stay as they
 * were. Results live in the inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_PREMISES_H
#define GOVERNANCE_ELIGIBILITY_PREMISES_H

#include "governance/eligibility/warnings.h"

/* Hash the inputs of a version, the view's kind of environment and, if `licensed`, the view's
 * licences. The digest is stored, so its definition must never change. Votes keep this
 * one: others can add overlaps to a data set, and must not be able to make a vote lapse. */
void premises_inputs_digest(const struct provenance *provenance, const struct policy_view *view,
                            bool licensed, struct tally_hash *ret_digest);

/* Hash the same facts, and also how each input is used and what it overlaps. Approvals store
 * this digest, so its definition must never change either.
 *
 * Invariant: the digest covers every fact that the recheck reads and that can change, because
 * premises_warn() skips the recheck while the digest is the same. The exceptions are the
 * policy, the tier and the data class, which it compares itself, and the results, which every
 * check judges by the approval's own clauses. The authors follow from the inputs. */
void premises_digest(const struct provenance *provenance, const struct policy_view *view,
                     bool licensed, struct tally_hash *ret_digest);

/* Does the policy that gave the approval ask for a data class, and has that class changed? */
TALLY_NODISCARD enum tally_err premises_class_changed(struct inquiry *inquiry,
                                                      const struct verdict *verdict,
                                                      bool *ret_changed);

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

/* An approval from below level 7 has no policy condition. If its policy is forged, decide
 * it by the one that stands in: add REASON(KEY_COMPROMISED), or apply that policy's lifetime to
 * the verdict's terms. The verdict must have its concerns. */
TALLY_NODISCARD enum tally_err premises_judge_forged(struct inquiry *inquiry,
                                                     struct verdict *verdict);

#endif
