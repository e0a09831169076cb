/* rehearsed - Runs a command that only reads and prints in few round trips
 * (auditor/log/rehearsal.h). */
#ifndef COMMAND_REHEARSED_H
#define COMMAND_REHEARSED_H

#include "cli/cli.h"

/* In a rehearsal, whatever it prints is discarded, and so is what it allocates in the command's
 * arena and region. It must skip every other effect. */
typedef enum tally_err rehearsed_command(struct cli *cli, const void *context,
                                         bool is_rehearsal);

/* Returns the result of the real run of `body`. Call options_connect() first. */
TALLY_NODISCARD enum tally_err rehearsed_run(struct cli *cli, rehearsed_command *body,
                                             const void *context);

#endif
