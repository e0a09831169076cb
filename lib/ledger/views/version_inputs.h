/* version_inputs - The view of what a version is built from, and of the risk tier that follows.
 *
 * Everything is read from the provenance on which the version's eligibility answer is based.
 * Results live in the arena of the entries, and errors are those of the entries. One thread. */
#ifndef VIEWS_VERSION_INPUTS_H
#define VIEWS_VERSION_INPUTS_H

#include <tally/client.h>

#include "governance/eligibility/concerns.h"

/* Read the provenance of any subject. One that is not registered has no inputs. */
TALLY_NODISCARD enum tally_err version_provenance(const struct entries *entries,
                                                  const char *subject,
                                                  struct provenance *ret_provenance);
/* "declared", "by_maker" or "by_others". Static. */
const char *version_link_word(enum provenance_link link);

/* The RiskTier that selects the policy's rules for a registered version: the highest one of its
 * model, its assessments, its sources and the other models with its weights. A caller that has
 * the version's concerns calls ancestry_applied_tier(), as this function does. */
TALLY_NODISCARD enum tally_err version_tier(struct inquiry *inquiry, const char *version,
                                            uint8_t *ret_tier);

/* Set the `inputs`, `authors`, `licences` and `training` of a response. For a data set, the
 * inputs are the subjects whose findings it inherits. */
TALLY_NODISCARD enum tally_err version_inputs_put(const struct entries *entries,
                                                  const char *version, uint64_t time_ms,
                                                  struct tally_approvals_result *result);
/* Is this concern of a data set a revocation, a quarantine or a withdrawal of another subject,
 * and the first concern with that finding? */
bool version_inputs_inherited(const struct concerns *concerns, uint32_t position);

#endif
