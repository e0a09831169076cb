/* client/barrier - Lets the reads of one command share the cost of one linearizable read.
 *
 * A node answers a `fresh` read only when it has applied every append that was acknowledged
 * before the read was sent, and its state never moves back while a connection lasts. That read
 * is therefore a barrier: later reads on the same connection see those appends too, without
 * another round between the nodes. Such reads can miss what was acknowledged after the barrier,
 * so a barrier exists only inside a scope (client/terms.h), and for BARRIER_MS at most.
 *
 * Requests through a server get no barrier here, because each POST may reach another replica.
 *
 * Times are those of clock_boot_ms(). A zeroed structure has no scope. One thread. */
#ifndef CLIENT_BARRIER_H
#define CLIENT_BARRIER_H

#include <stdbool.h>
#include <stdint.h>

#include "client/rpc/rpc.h"

enum { BARRIER_MS = 2000 };

struct barrier {
    uint32_t scopes;     /* how many are open */
    uint64_t connection; /* on which the linearizable read succeeded; 0: there was none */
    uint64_t until_ms;
};

/* Returns true if the request only looks something up in the node's applied state. Checks, dry
 * runs, proofs and requests that wait do not. */
bool request_is_lookup(const struct rpc_request *request);
/* Returns true if the request may omit `fresh` on this connection. */
bool barrier_covers(const struct barrier *barrier, const struct rpc_request *request,
                    uint64_t connection, uint64_t now_ms);
/* Records the response to a request that was sent with `fresh`. */
void barrier_note(struct barrier *barrier, const struct rpc_request *request,
                  const struct rpc_response *response, uint64_t connection, uint64_t sent_ms);
void barrier_end(struct barrier *barrier);

#endif
