/* client/perform - Performs one call of the client library, including its retries. */
#ifndef CLIENT_PERFORM_H
#define CLIENT_PERFORM_H

#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/limits.h"
#include "client/rpc/rpc.h"
#include "client/terms.h"

/* The result of a call. The public structure is a member of `response`, and everything is
 * allocated in `arena`. */
struct result {
    struct arena *arena;
    struct buffer *encoded; /* the response as a node sent it, or NULL */
    struct rpc_response response;
    struct tally_diag too_old; /* holds the message of a response that `is_too_old` */
};

/* Returns TALLY_E_INVALID if this process was forked after its parent called this function. The
 * library's threads do not exist in the child, so a call there would hang. Thread-safe. */
TALLY_NODISCARD enum tally_err forks_check(struct tally_diag *diag);

/* Decodes a response that this process made. Errors: those of rpc_response_decode(). */
TALLY_NODISCARD enum tally_err client_result_new(struct bytes bytes, struct result **ret_result,
                                                 struct tally_diag *diag);
/* Decodes the response of the selected node. One that is too old for the request
 * (rpc/release.h) gets the code TALLY_E_LEVEL. Errors: those of rpc_response_decode(). */
TALLY_NODISCARD enum tally_err client_result_received(const struct tally_client *client,
                                                      const struct rpc_request *request,
                                                      struct bytes bytes,
                                                      struct result **ret_result);
/* Returns the release that made a public result, such as an answer. */
uint32_t client_result_release(const void *public_result);
void client_result_free(struct result *result); /* NULL is accepted */

/* Performs `request`, retrying until the client's deadline. `wait_ms` extends the deadline for
 * requests that wait at the node. Free *ret_result with
 * tally_client_result_free(&result->response.append). The errors are those of
 * tally/client.h. */
TALLY_NODISCARD enum tally_err client_perform(struct tally_client *client,
                                              const struct rpc_request *request,
                                              uint32_t wait_ms, struct result **ret_result,
                                              struct tally_diag *diag);

/* One of several reads that do not depend on each other. */
struct client_read {
    const struct rpc_request *request; /* a lookup, or a check without a proof or a wait */
    uint32_t timeout_ms;               /* 0: the client's */
    /* The outcome, as client_perform() would give it. Free `result`, which is NULL after an
     * error, with client_result_free(). */
    enum tally_err err;
    struct result *result;
    struct tally_diag diag;
    bool skipped; /* `err` and `diag` are those of an earlier read */
};
/* Performs the reads in any order. Up to RPC_PIPELINE_MAX of them share
 * one round trip; the first read on a connection is sent alone. Once a read has failed with an
 * error for which tally_err_retry() holds, those that are still unanswered are skipped. */
void client_perform_all(struct tally_client *client, struct client_read *reads, size_t count);

/* Returns the longest time that one attempt waits for a response: a quarter of the client's
 * timeout, but at least one second. */
uint32_t client_attempt_ms(const struct tally_client *client);
/* Returns the client's connections (client/reach.h), which last as long as the client. */
struct reach *client_reach(const struct tally_client *client);
/* Returns the client's objections (client/objection.h), which last as long as the client. */
struct objections *client_objections(struct tally_client *client);
/* Copies the URL of the leader, as far as the client knows it from its last append. */
void client_leader(const struct tally_client *client, char ret_url[LIMIT_URL_SIZE + 1]);
/* Makes later calls go to this node as soon as it is connected. "" cancels that. */
void client_prefer(struct tally_client *client, const char *url);

#endif
