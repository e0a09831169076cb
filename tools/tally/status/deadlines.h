/* deadlines - Lists the deadlines for the console's start page, which has no copy of the log.
 *
 * The facts are unverified responses of a node. Times are in milliseconds since 1970. One
 * thread for each client. */
#ifndef STATUS_DEADLINES_H
#define STATUS_DEADLINES_H

#include <tally/client.h>

struct json_t;

/* It is longer than the grace period of 30 days in the built-in policies. */
enum { DEADLINES_HORIZON_DAYS = 45 };

/* Returns a new JSON list of {what, subject, environment, due_ms}, the earliest first, with the
 * deadlines that have passed or lie within the horizon. It has the approvals of serving
 * versions only, and a delegation from DELEGATIONS_NOTICE_MS before its expiry. Errors: those
 * of the client, and TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err deadlines_ask(struct tally_client *client, uint64_t now_ms,
                                             struct json_t **ret_list, struct tally_diag *diag);

#endif
