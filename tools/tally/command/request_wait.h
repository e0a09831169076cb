/* request_wait - The option --wait of 'tally request', with which a job waits for the decision
 * on its request. One thread. */
#ifndef COMMAND_REQUEST_WAIT_H
#define COMMAND_REQUEST_WAIT_H

#include "cli/cli.h"

extern const struct cli_option request_wait_option;

/* Records or finds the request, prints the result, and sets *ret_index to its record. */
typedef enum tally_err request_wait_step(struct cli *cli, uint64_t *ret_index);

/* Runs `request`, waits, and prints the decision. Returns the status of struct tally_decision,
 * or a printed error of `request` or of tally_client_decision(). */
TALLY_NODISCARD enum tally_err request_wait_run(struct cli *cli, request_wait_step *request);

#endif
