/* policy_publish - What 'tally policy publish' does beyond its row in rows.c, because the
 * library cannot read YAML. The functions print their errors. */
#ifndef COMMAND_POLICY_PUBLISH_H
#define COMMAND_POLICY_PUBLISH_H

#include "cli/cli.h"
#include "client/workflow/workflow.h"

/* Gives an absent --policy the name in --file. Errors: those of policy_load_open(), and
 * CLI_USAGE for a pipe. */
TALLY_NODISCARD enum tally_err policy_publish_take_name(struct cli *cli);
/* Attaches --file to run->event for 'tally policy export', and prints what the event changes.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err policy_publish_prepare(struct cli *cli,
                                                      struct workflow_run *run);

#endif
