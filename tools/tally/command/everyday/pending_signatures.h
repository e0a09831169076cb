/* pending_signatures - The part of `tally pending` that lists the events which wait on the
 * server for a signature. One thread. */
#ifndef EVERYDAY_PENDING_SIGNATURES_H
#define EVERYDAY_PENDING_SIGNATURES_H

#include "auditor/review/review.h"
#include "cli/cli.h"

/* Returns the member `signature_requests` of the command's JSON (docs/reference/review.md),
 * which lasts until the command returns. A failure is part of that result. *ret_note says what
 * the list does not cover, or is NULL. *ret_partial is set if a server may keep further events.
 * The command must be connected. */
struct json_t *pending_signatures_read(struct cli *cli, const struct review_query *query,
                                       const char **ret_note, bool *ret_partial);
/* Prints that result as text, and returns whether it lists an event. */
bool pending_signatures_print(struct output *output, const struct json_t *result);
/* Returns the command that signs the event with this command's key, in its region. */
const char *pending_signatures_command(struct cli *cli, const char *hash);

#endif
