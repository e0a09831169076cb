/* delegations - Reads the delegations of services from the log, for commands that list, revoke
 * or explain them.
 *
 * The result is a convenience and is not verified; only the ledger decides whether a delegation
 * covers an event. One thread. */
#ifndef WORKFLOW_DELEGATIONS_H
#define WORKFLOW_DELEGATIONS_H

#include "client/workflow/history.h"

enum delegation_status {
    DELEGATION_ACTIVE,
    DELEGATION_GIVER_SUSPENDED, /* it counts again when the giver is reinstated */
    DELEGATION_SERVICE_SUSPENDED,
    /* The others are final. */
    DELEGATION_EXPIRED,
    DELEGATION_REVOKED,
    DELEGATION_GIVER_REPLACED, /* the service's responsible person has changed */
    /* A key that signed it was compromised. Only an audit shows whether a delegation depends on
     * another compromised key. */
    DELEGATION_COMPROMISED,
};

struct delegation_item {
    const struct history_event *grant;
    enum delegation_status status;
    uint64_t since_ms; /* when it got this status */
};

struct delegation_list {
    uint32_t count;
    struct delegation_item *items; /* oldest first */
};

/* Read every delegation that `service` (NULL: any principal) was ever granted into the arena,
 * with its status at `now_ms`. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err delegation_list_read(struct cluster cluster, const char *service,
                                                    uint64_t now_ms, struct arena *arena,
                                                    struct delegation_list *ret_list,
                                                    struct tally_diag *diag);
/* Has it ended permanently? */
static inline bool delegation_has_ended(const struct delegation_item *item)
{
    return item->status >= DELEGATION_EXPIRED;
}
/* "active", "giver_suspended" and so on. */
const char *delegation_status_name(enum delegation_status status);

#endif
