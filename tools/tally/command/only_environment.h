/* only_environment - Supplies a recording command's --environment, if the ledger has only one.
 *
 * A check must never use it: a gate has to say where it runs. */
#ifndef COMMAND_ONLY_ENVIRONMENT_H
#define COMMAND_ONLY_ENVIRONMENT_H

#include "cli/cli.h"

/* Errors, printed: `missing` (the ledger has none, or several), and those of the client. */
TALLY_NODISCARD enum tally_err only_environment_take(struct cli *cli, enum tally_err missing);

#endif
