/* delegations - Finds the delegations that must be renewed, and warns about them.
 *
 * The facts are unverified responses from a node. It is not thread-safe. */
#ifndef STATUS_DELEGATIONS_H
#define STATUS_DELEGATIONS_H

#include "client/read/delegations.h"
#include "output/output.h"

struct json_t;

/* Return a new JSON list of the delegations that no other renews, and that expire within
 * DELEGATIONS_NOTICE_MS or whose giver could no longer grant them. NULL if there is none, or if
 * the node does not respond. */
struct json_t *delegations_notices(struct cluster cluster, uint64_t now_ms);
/* Print that list as warnings on standard error. NULL is accepted. */
void delegations_print_notices(struct output *output, const struct json_t *notices);

#endif
