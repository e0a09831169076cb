/* client/relay - Sends a client's requests through a Tally server, with POST /v1/rpc.
 *
 * The server is not trusted more than a node: callers verify its proofs and receipts. TLS uses
 * the system's authorities or $TALLY_LOG_CA, and never the nodes' keys. The connection stays
 * open between requests, but each POST may reach another replica and another node. The HTTP
 * client may send a POST twice. One thread at a time. */
#ifndef CLIENT_RELAY_H
#define CLIENT_RELAY_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/buffer.h"

struct relay;

/* Opens a handle for an address of server_address.h, and sends nothing. It borrows the texts of
 * `certificate`, and `cancelled`, which ends a request soon after any thread has set it.
 * Errors: TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err relay_open(const char *address,
                                          struct tally_certificate certificate,
                                          const atomic_bool *cancelled,
                                          struct relay **ret_relay, struct tally_diag *diag);
void relay_close(struct relay *relay); /* NULL is accepted */

enum relay_cause {
    RELAY_OUTAGE,  /* no connection, no reply in time, or the status 502 or 504 */
    RELAY_BUSY,    /* the status 429 or 503 */
    RELAY_FAULT,   /* a reply that cannot be used; the requests may have taken effect */
    RELAY_REFUSED, /* a refusal that a retry will not overcome */
};

/* Why a POST brought no responses. */
struct relay_failure {
    enum relay_cause cause;
    enum tally_err err; /* with RELAY_REFUSED: TALLY_E_ACCESS or TALLY_E_TOO_LARGE */
    uint32_t pause_ms;  /* that the server asks for, or 0 */
    struct tally_diag why;
};

/* Sends 1 to RPC_PIPELINE_MAX encoded requests in one POST. If it returns true, the caller must
 * release each of `ret_answers`. Otherwise they are NULL, and *ret_failure is set. */
TALLY_NODISCARD bool relay_ask(struct relay *relay, const struct bytes *requests, size_t count,
                               uint32_t timeout_ms, struct buffer **ret_answers,
                               struct relay_failure *ret_failure);

#endif
