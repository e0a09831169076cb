/* forward - Performs relayed requests at the nodes, and encodes the responses for the caller.
 *
 * The caller has its own deadline and retry loop, and each attempt holds a worker. So a request
 * goes to each node about once, and an error that a retry may overcome is passed on. The
 * client's rules for threads apply. */
#ifndef API_FORWARD_H
#define API_FORWARD_H

#include "client/rpc/rpc.h"

/* The reads that share a round trip. It bounds the memory for their responses. */
enum { FORWARD_ROUND_MAX = 32 };

/* One request of a POST. */
struct forwarded {
    struct rpc_request request; /* a check or a log request must not wait */
    struct buffer *response;    /* encoded; NULL until it is answered; the caller releases it */
    bool at_end;                /* the response is an empty page at the end of the log */
};

/* The requests of one POST. Zero the private member. */
struct forwarding {
    struct tally_client *client; /* inside a scope (client/terms.h) */
    bool for_gate;               /* the caller's access level is not `full` */
    bool alone;                  /* the POST has one request */

    bool fresh; /* private: an earlier request was linearizable, so the later ones are too */
};

/* Answers an item with an error. The process stops if memory runs out. */
void forward_refuse(struct forwarded *item, enum tally_err code, const char *message);
/* Refuses a request whose credential waits for the operator. */
void forward_defer(struct forwarded *item, const char *message);

/* Answers the first of `count` items, which must be unanswered, and any reads that follow it
 * and can share its round trip. Errors, after which an append may have been recorded:
 * TALLY_E_TIMEOUT (no node is reachable). */
TALLY_NODISCARD enum tally_err forward_next(struct forwarding *forwarding,
                                            struct forwarded *items, size_t count,
                                            struct tally_diag *diag);

#endif
