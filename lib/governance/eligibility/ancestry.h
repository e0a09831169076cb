/* ancestry - Collects what a version inherits from the versions that it is derived from: its
 * authors, its risk tier, and the names and kinds by which a policy's rules match it.
 *
 * Below feature level 5 a version is its own only ancestor. Results live in the inquiry's
 * arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_ANCESTRY_H
#define GOVERNANCE_ELIGIBILITY_ANCESTRY_H

#include "governance/eligibility/concerns.h"

/* Set the ancestors of a policy's view. Reads no entry. */
TALLY_NODISCARD enum tally_err ancestry_view(const struct inquiry *inquiry,
                                             const struct provenance *provenance,
                                             struct policy_view *view);
/* The same, and the event, the subject and the kind of a promotion of the version. */
TALLY_NODISCARD enum tally_err ancestry_view_promotion(const struct inquiry *inquiry,
                                                       const struct provenance *provenance,
                                                       struct policy_view *view);
/* The highest RiskTier of a source's model, of an assessment, and of the other models that have
 * the same weights; 0 if there is none. */
TALLY_NODISCARD enum tally_err ancestry_tier(const struct inquiry *inquiry,
                                             const struct concerns *concerns,
                                             uint8_t *ret_tier);
/* The tier that applies to the version: that one, or that of its own model if it is higher. */
TALLY_NODISCARD enum tally_err ancestry_applied_tier(const struct inquiry *inquiry,
                                                     const struct concerns *concerns,
                                                     uint8_t *ret_tier);
/* The same for a status proof, which others must not be able to inflate. If too many other
 * models have the same weights, the tier of the approval stands for them. */
TALLY_NODISCARD enum tally_err ancestry_provable_tier(const struct inquiry *inquiry,
                                                      const struct concerns *concerns,
                                                      uint8_t approved, uint8_t *ret_tier);
/* The first ancestor that is a merge or a quantised copy and names no source; or NULL. */
const struct provenance_item *ancestry_untraced(const struct inquiry *inquiry,
                                                const struct provenance *provenance);
/* The parties that count as authors, and the named authors (state/people.h). Reads no entry. */
TALLY_NODISCARD enum tally_err ancestry_authors(const struct inquiry *inquiry,
                                                const struct provenance *provenance,
                                                struct names *ret_authors);
/* The setting of each ancestor's model, starting with the version's own, and if `origins` is
 * true also those of their runs and their code. */
TALLY_NODISCARD enum tally_err ancestry_settings(const struct inquiry *inquiry,
                                                 const struct provenance *provenance,
                                                 bool origins, struct setting **ret_settings,
                                                 uint32_t *ret_count);

#endif
