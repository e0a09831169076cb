/* version_list - Runs 'tally request', 'approve' or 'promote' for the versions of --list, or
 * for a version and its conversions. */
#ifndef COMMAND_VERSION_LIST_H
#define COMMAND_VERSION_LIST_H

#include "cli/cli.h"
#include "client/workflow/workflow.h"

/* Writes the options that lists add to a command, and returns their number. That is 0 if the
 * command takes no list, and at most 4. */
size_t version_list_options(enum event_type type, struct cli_option *to);
/* Runs the command of `workflow`, whose command line has --list or --conversions.
 * Errors are reported. */
TALLY_NODISCARD enum tally_err version_list_run(struct cli *cli,
                                                const struct workflow *workflow);

#endif
