/* forecast - Asks the ledger whether a person could run a command now.
 *
 * A forecast builds the event as the command itself would, and sends it to a node as a dry run.
 * It needs only the person's public key, and signs, stores and records nothing. One thread for
 * each client. */
#ifndef REVIEW_FORECAST_H
#define REVIEW_FORECAST_H

#include <tally/workflow.h>

#include "client/read/cluster.h"
#include "program/region.h"

enum { FORECAST_OPTIONS_MAX = 4 };

struct forecast {
    const char *command; /* the name of a row in client/workflow/rows.c */
    struct tally_option options[FORECAST_OPTIONS_MAX]; /* the unused ones have no name */
    struct tally_signer signers[2]; /* the actor, and a second signer if that has a name */
};

struct forecast_outcome {
    bool allowed;
    bool is_fixable; /* only a precondition failed, such as a second signature */
    const char *why; /* it is not allowed, in the region; "" if the node gives no facts */
};

/* A rehearsal (log/rehearsal.h) makes the reads, and allows nothing. Errors: those of the
 * client for which tally_err_retry() holds. After any other, the command would fail too. */
TALLY_NODISCARD enum tally_err forecast_run(struct cluster cluster,
                                            const struct forecast *forecast,
                                            struct region *region,
                                            struct forecast_outcome *ret_outcome,
                                            struct tally_diag *diag);

#endif
