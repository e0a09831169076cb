/* check_groups - Coalesces concurrent checks that have the same body, so that they share one
 * request to a node, one verification and one response. Nothing is cached. Thread-safe. */
#ifndef API_CHECK_GROUPS_H
#define API_CHECK_GROUPS_H

#include "server/api/call.h"

/* Sets the call's response or problem, or defers the call. Either way, the response comes from
 * a run of `handler` that begins after this function was entered. It must depend neither on the
 * caller nor on any part of the request but its body. */
void check_groups_run(struct call *call, enum tally_err (*handler)(struct call *call));

#endif
