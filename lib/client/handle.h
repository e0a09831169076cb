/* client/handle - The client's state, and the steps of an exchange that single requests
 * (client.c) and pipelined ones (pipeline.c) have in common. One thread for each client. */
#ifndef CLIENT_HANDLE_H
#define CLIENT_HANDLE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "client/barrier.h"
#include "client/members.h"
#include "client/objection.h"
#include "client/perform.h"
#include "client/reach.h"
#include "formats/receipt/trust_chain.h"

struct tally_client {
    struct reach *reach;
    struct members_tls tls;
    struct trust_memo trust_memo;
    struct barrier barrier;
    struct memo *memo; /* NULL unless one is open */
    uint32_t timeout_ms;
    uint32_t proof_age_ms;
    unsigned waivers;   /* of tally/loaded.h */
    uint32_t answer_ms; /* a decaying maximum of the response times */
    uint32_t redials; /* reconnections since the nodes last served a call that needs a leader */
    uint64_t redialled_ms;      /* the time of the last one */
    uint64_t served_connection; /* the last one on which a request succeeded, or 0 */
    bool has_approached;        /* it has moved to a nearer node, and sent nothing since */
    bool fresh, drafts_stop, demands_newest;
    bool met_too_old;                 /* see client_met_too_old() */
    enum rpc_error_cause error_cause; /* see client_error_cause() */
    uint32_t refused_event;           /* of the response that set `error_cause` */
    bool outcome_unknown;             /* an attempt of the latest call may have taken effect */
    uint32_t responses_max;           /* a call gives up after so many; 0: at its deadline */
    struct objections objections;
    char leader_url[LIMIT_URL_SIZE + 1]; /* from the last response, if it was forwarded */
};

/* Selects the node at which a call begins. */
void client_choose_node(struct tally_client *client, const struct rpc_request *request);
/* Returns how long the first attempt waits for a response. `request_size` is in bytes. */
uint32_t client_patience_ms(const struct tally_client *client, size_t request_size);

/* How a request is sent on the selected connection. */
struct sending {
    const struct rpc_request *request;
    uint64_t connection; /* see reach_connection() */
    uint64_t sent_ms;    /* clock_boot_ms() */
    bool fresh;          /* the value of `Request.fresh` */
    bool behind_barrier; /* it omits `fresh`, which is right only on this connection */
};
struct sending client_sending(struct tally_client *client, const struct rpc_request *request);
/* Decodes the response `answer` and takes ownership of it. Returns NULL and sets *ret_result,
 * or returns a static text that says why the response cannot be used. */
const char *client_receive(struct tally_client *client, const struct sending *sending,
                           struct buffer *answer, struct result **ret_result);

#endif
