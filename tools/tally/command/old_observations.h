/* old_observations - Runs 'tally observe --stopped --older-than', which ends the observations
 * that killed replicas left at an endpoint. */
#ifndef COMMAND_OLD_OBSERVATIONS_H
#define COMMAND_OLD_OBSERVATIONS_H

#include "cli/cli.h"

extern const struct cli_option old_observations_option;
/* Runs the command, whose command line has that option. Errors are reported. */
TALLY_NODISCARD enum tally_err old_observations_run(struct cli *cli);

#endif
