/* watch - Polls the nodes once a second for `tally cluster watch`.
 *
 * On a terminal it redraws a status screen; otherwise it prints one line per change.
 * watch_nodes() restores the terminal before it returns. It is not thread-safe, and only one
 * watch may run at a time. */
#ifndef CLUSTER_WATCH_H
#define CLUSTER_WATCH_H

#include "cli/cli.h"
#include "cluster/health.h"
#include "cluster/nodes.h"

/* Prints one frame of the status screen to cli->output->out. */
typedef void watch_print(struct cli *cli, const struct nodes *nodes,
                         const struct health *health);

/* Polls until the user presses q, or SIGINT or SIGTERM arrives. Errors, reported through
 * cli_fail: TALLY_E_NO_MEMORY, TALLY_E_INVALID (a malformed URL), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err watch_nodes(struct cli *cli, uint32_t timeout_ms,
                                           watch_print *print);

#endif
