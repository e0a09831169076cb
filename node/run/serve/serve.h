/* serve - The functions that serve client requests. run_internal.h defines the structures. */
#ifndef SERVE_SERVE_H
#define SERVE_SERVE_H

#include "client/rpc/rpc.h"
#include "core/node.h"

struct client_request;
struct run;
struct served_request;

/* These run on the workers. For a linearizable read, serve_request() only
 * decodes the request and posts it to the loop, which any thread may do. */
void serve_request(struct run *run, struct client_request *client);
void serve_status(struct run *run, struct served_request *request);
void serve_configs(struct run *run, struct served_request *request);
/* On the event loop, serve a request that member `from` forwarded. */
void serve_forwarded(struct run *run, uint32_t from, uint64_t id, struct bytes request);
/* Return the bytes to forward for a request. They are empty if it was forwarded already. */
struct bytes serve_forward_payload(const struct served_request *request);
void serve_transfer(struct run *run, struct served_request *request);
/* Return a description of `trouble`, or "" if there is none. Thread-safe. */
const char *serve_trouble(enum tally_trouble trouble);
/* Return true if the member is this node or is reachable. Thread-safe. */
bool serve_reachable(const struct run *run, uint32_t member);
/* Send the response and free the request. */
void serve_answer(struct served_request *request, const struct rpc_response *response);
/* Unless `err` is TALLY_OK, send it as the response, free the request and return true. */
bool serve_if_error(struct run *run, struct served_request *request, enum tally_err err,
                    const struct tally_diag *diag);
/* The same for the result of access_check(). */
bool serve_if_refused(struct served_request *request, enum tally_err refusal,
                      const struct tally_diag *diag);
struct tally_bytes serve_lend(struct bytes bytes);
/* Have the node wait for something on the request's behalf, until `wait_ms` after its arrival.
 * This sets the wait's `handle`, `store_only` and `deadline_ms`. */
void serve_wait(struct run *run, struct served_request *request, struct node_wait wait,
                uint32_t wait_ms);
/* Requests for receipts and for answers with a proof, before and after the wait for a
 * checkpoint. */
void serve_prove(struct run *run, struct served_request *request);
void serve_prove_answer(struct run *run, struct served_request *request,
                        struct bytes checkpoint);
/* Read the current state of the request's subject. */
TALLY_NODISCARD enum tally_err serve_find_subject(struct run *run,
                                                  struct served_request *request,
                                                  struct rpc_response *response,
                                                  struct tally_diag *diag);
void serve_prove_status_proof(struct run *run, struct served_request *request);
/* Answer a check with a proof from the shared checkpoint, or from that of its read if that is
 * young enough. Returns false, having done nothing, for any other request. */
bool serve_prove_after_read(struct run *run, struct served_request *request,
                            const struct node_action *read);
void serve_prove_status_proof_answer(struct run *run, struct served_request *request,
                                     struct bytes checkpoint);
/* Continue a request that the loop has returned in an action. */
void serve_append_answer(struct run *run, const struct node_action *action);
void serve_wait_answer(struct run *run, const struct node_action *action);
/* Answer E_BUSY without looking into the request. */
void serve_busy(struct client_request *client);

#endif
