/* version_inputs - Lists a version's inputs, their licences and its training data, for the
 * response to an approvals query. */
#ifndef LEDGER_VERSION_INPUTS_H
#define LEDGER_VERSION_INPUTS_H

#include <tally/client.h>

#include "governance/state/entry.h"

/* Set the `inputs`, `licences` and `training` of the result, in entries->arena. Errors: those
 * of the entries. */
TALLY_NODISCARD enum tally_err version_inputs_put(const struct entries *entries,
                                                  const char *version, uint64_t time_ms,
                                                  struct tally_approvals_result *result);

#endif
