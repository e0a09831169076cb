/* version_inputs - Lists the licences of a version's inputs and its training data, for the
 * response to an approvals query. */
#ifndef LEDGER_VERSION_INPUTS_H
#define LEDGER_VERSION_INPUTS_H

#include <tally/client.h>

#include "governance/state/entry.h"

/* Set the `licences` and `training` of the result, in entries->arena. Errors: those of the
 * entries. */
TALLY_NODISCARD enum tally_err version_inputs_put(const struct entries *entries,
                                                  const char *version,
                                                  struct tally_approvals_result *result);

#endif
