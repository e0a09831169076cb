/* decision - Finds out what has become of a request for approval, and waits for that.
 *
 * A node lists only open requests, so the end of a request is read from the version's events.
 * The results are unverified responses. Errors, not reported: those of
 * tally_client_decision(). One thread. */
#ifndef READ_DECISION_H
#define READ_DECISION_H

#include <tally/decision.h>

#include "client/read/history.h"

/* The states of struct tally_decision. Both of the last two are called "stopped". */
enum decision_state {
    DECISION_OPEN,
    DECISION_READY,
    DECISION_APPROVED,
    DECISION_REJECTED,
    DECISION_WITHDRAWN,
    DECISION_EXPIRED,
    DECISION_SUSPENDED, /* the request is open or approved, but the version is stopped */
    DECISION_ENDED,     /* no request for the version can succeed */
};

struct decision {
    enum decision_state state;
    struct tally_decision told;
};

/* Reads the present state of `request`, which is an approval.requested event. */
TALLY_NODISCARD enum tally_err decision_read(struct cluster cluster,
                                             const struct history_event *request,
                                             struct decision *ret_decision,
                                             struct tally_diag *diag);

struct decision_wait {
    uint64_t request; /* the index of its record */
    uint64_t wait_ms;
    /* Receives what is missing, or the cause of an outage, whenever that changes; or NULL. */
    void (*progress)(void *context, const char *text);
    void *context;
};
/* Works like tally_client_decision(). The client must not be in a scope (client/terms.h). */
TALLY_NODISCARD enum tally_err decision_await(struct cluster cluster,
                                              const struct decision_wait *wait,
                                              struct tally_decision *ret_decision,
                                              struct tally_diag *diag);

/* Returns a new JSON object with `state`, `why`, `index` and `size`, or NULL. */
struct json_t *decision_json(const struct tally_decision *decision);

#endif
