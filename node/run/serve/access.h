/* access - Enforces the ledger's restriction of reading and the configuration's `readers` on
 * client requests, and logs who reads.
 *
 * serve_request() asks before it does anything else with a request, serve_wait_answer() asks
 * again after a read has waited, and serve_answer() before it sends what was read. A request
 * that another member forwarded was checked by that member. Functions that name no thread,
 * except access_open() and access_close(), are thread-safe. */
#ifndef SERVE_ACCESS_H
#define SERVE_ACCESS_H

#include <tally/err.h>

#include "client/rpc/rpc.h"
#include "net/readers.h"

struct access;
struct client_request;
struct run;

/* Return the level that a request needs. Every kind that is not listed needs READER_FULL. */
enum reader_access access_needed(enum rpc_kind kind);

/* Load the rules, and reload their files every second. Errors: those of readers_open() and
 * of reading the state. */
TALLY_NODISCARD enum tally_err access_open(struct run *run, struct access **ret_access,
                                           struct tally_diag *diag);
void access_close(struct access *access); /* NULL is accepted */

/* On the apply thread, before it changes the state. */
void access_applying(struct access *access);
/* On the apply thread, before it reports applied blocks: take the ledger's rules from the
 * state. Errors: those of reading the state. */
TALLY_NODISCARD enum tally_err access_applied(struct access *access, struct tally_diag *diag);
/* On the loop, at each tick: find out whether this node has caught up. A node that is new,
 * rebuilt or rolled back has not applied all that the ledger says about its readers. */
void access_look(struct access *access);
/* Call it before serving a request that has not waited for a read index. Errors: TALLY_E_BUSY,
 * or TALLY_E_NOT_LEADER for a check, with a message, until the node has caught up. */
TALLY_NODISCARD enum tally_err access_check_caught_up(struct access *access, enum rpc_kind kind,
                                                      struct tally_diag *diag);

/* Errors, with a message for the client: TALLY_E_ACCESS, or TALLY_E_NOT_LEADER if only a fault
 * of this node, such as an expired revocation list, prevents the request. */
TALLY_NODISCARD enum tally_err access_check(struct access *access,
                                            const struct client_request *client,
                                            const struct rpc_request *request,
                                            struct tally_diag *diag);
/* The same for a response that has been read from the state, which may have changed the rules
 * since the request arrived. An append or a transfer has already happened, and passes. Further
 * errors: those of reading the state. */
TALLY_NODISCARD enum tally_err access_check_answer(struct access *access,
                                                   const struct client_request *client,
                                                   const struct rpc_request *request,
                                                   struct tally_diag *diag);
/* Log which kinds of requests a closed connection made. */
void access_left(struct access *access, const struct reader *reader);
/* Return the first expiry of the readers' authorities. */
struct expiry access_expiry(struct access *access);
/* Set the members `readers` and `reading_flags`. */
void access_describe(struct access *access, struct tally_status_result *status);

#endif
