/* client/objection - Remembers the failures of a client that are not an outage.
 *
 * A gate may let an artifact run in an outage, and a timeout alone does not show that there is
 * one. The client's rules for threads apply. */
#ifndef CLIENT_OBJECTION_H
#define CLIENT_OBJECTION_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

struct reach;
struct rpc_request;
struct rpc_response;

/* A zeroed structure has no objection. */
struct objections {
    /* Each is "" or the last refusal: of a check with a proof, of another check, and of any
     * other request. */
    struct tally_diag requests[3];
    struct tally_diag handshake; /* or "" */
};

/* Records that a request to the selected node failed, and not because of an outage. */
void objections_add(struct objections *objections, const struct reach *reach,
                    const struct rpc_request *request, const char *why);
/* Records the selected node's response if it is an objection. NULL is an undecodable one. */
void objections_note_response(struct objections *objections, const struct reach *reach,
                              const struct rpc_request *request,
                              const struct rpc_response *response);
/* Records reach_failure(), unless it is an outage. */
void objections_note_failure(struct objections *objections, const struct reach *reach,
                             const struct rpc_request *request);
/* Records a refused handshake, unless a node has been connected since `began_ms` (monotonic).
 * Such a node shows that the client's settings are right, and withdraws an earlier refusal. */
void objections_note_handshakes(struct objections *objections, struct reach *reach,
                                uint64_t began_ms);
/* Withdraws the objections that the success of this request has overcome. */
void objections_withdraw(struct objections *objections, const struct rpc_request *request);
/* Implements client_take_objection(). */
bool objections_take(struct objections *objections, struct tally_diag *ret_why);

#endif
