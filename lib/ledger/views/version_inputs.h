/* version_inputs - Lists a version's inputs, their licences and its training data, for the
 * response to an approvals query. For a data set, it lists the inherited findings as inputs. */
#ifndef VIEWS_VERSION_INPUTS_H
#define VIEWS_VERSION_INPUTS_H

#include <tally/client.h>

#include "governance/eligibility/concerns.h"

/* Set the `inputs`, `authors`, `licences` and `training` of the result, in entries->arena.
 * Errors: those of the entries. */
TALLY_NODISCARD enum tally_err version_inputs_put(const struct entries *entries,
                                                  const char *version, uint64_t time_ms,
                                                  struct tally_approvals_result *result);
/* Is this concern of a data set a revocation, a quarantine or a withdrawal of another subject,
 * and the first concern with that finding? */
bool version_inputs_inherited(const struct concerns *concerns, uint32_t position);

#endif
