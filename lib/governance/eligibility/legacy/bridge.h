/* bridge - Converts the eligibility answers of feature levels 1 to 3 (legacy.h) to the types
 * of eligibility.h. Texts live in entries->arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_LEGACY_BRIDGE_H
#define GOVERNANCE_ELIGIBILITY_LEGACY_BRIDGE_H

#include "governance/eligibility/candidate.h"
#include "governance/eligibility/legacy/legacy.h"

/* As candidate_choose(). For a provable question, it reads exactly the entries that a released
 * verifier reads. */
TALLY_NODISCARD enum tally_err bridge_choose(struct inquiry *inquiry,
                                             const struct eligibility_question *question,
                                             struct candidate *ret_candidate);
/* As eligibility_obstacle_find(), for the artifact with this root. `obstacle` starts empty. */
TALLY_NODISCARD enum tally_err bridge_obstacle(const struct entries *entries,
                                               const struct tally_hash *root,
                                               struct obstacle *obstacle);

#endif
