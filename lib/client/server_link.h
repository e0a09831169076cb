/* client/server_link - Sends a client's requests through a Tally server, with POST /v1/rpc.
 *
 * The server is not trusted more than a node: callers verify its proofs and receipts. TLS uses
 * the system's authorities or server_authority(), and never the nodes' keys. The connection
 * stays open between requests, but each POST may reach another replica and another node. The
 * HTTP client may send a POST twice. One thread at a time. */
#ifndef CLIENT_SERVER_LINK_H
#define CLIENT_SERVER_LINK_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/buffer.h"

struct server_link;

/* Opens a handle for an address of server_address.h, and sends nothing. It borrows the texts of
 * `certificate`, and `cancelled`, which ends a request soon after any thread has set it.
 * Errors: TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err server_link_open(const char *address,
                                                struct tally_certificate certificate,
                                                const atomic_bool *cancelled,
                                                struct server_link **ret_link,
                                                struct tally_diag *diag);
void server_link_close(struct server_link *link); /* NULL is accepted */

enum server_link_cause {
    SERVER_LINK_OUTAGE,  /* no reply in time, a proxy's substitute, or the status 502 or 504 */
    SERVER_LINK_BUSY,    /* the status 429, or the server's own 503 */
    SERVER_LINK_FAULT,   /* a reply that cannot be used; the requests may have taken effect */
    SERVER_LINK_REFUSED, /* a refusal that a retry will not overcome */
};

/* Why a POST brought no responses. */
struct server_link_failure {
    enum server_link_cause cause;
    enum tally_err err; /* with SERVER_LINK_REFUSED: TALLY_E_ACCESS or TALLY_E_TOO_LARGE */
    uint32_t pause_ms;  /* that the server asks for, or 0 */
    struct tally_diag why;
};

/* Sends 1 to RPC_PIPELINE_MAX encoded requests in one POST. If it returns true, the caller must
 * release each of `ret_answers`. Otherwise they are NULL, and *ret_failure is set. */
TALLY_NODISCARD bool server_link_ask(struct server_link *link, const struct bytes *requests,
                                     size_t count, uint32_t timeout_ms,
                                     struct buffer **ret_answers,
                                     struct server_link_failure *ret_failure);

#endif
