/* relayed - What a node and the server that relays its protocol must agree on. Thread-safe. */
#ifndef RPC_RELAYED_H
#define RPC_RELAYED_H

#include "client/rpc/rpc.h"

/* Returns true if the access level `gate` permits this kind. Any other needs `full`. */
bool rpc_is_open_to_gates(enum rpc_kind kind);
/* Returns true for the read that the stop of an artifact needs, which a credential keeps while
 * it may deliver stops. Its response has only hashes and counts. */
bool rpc_drafts_stop(const struct rpc_request *request);

/* Encodes a node's successful response again, without `leader_url` and `member_urls`. It
 * keeps the fields that this release does not know.
 *
 * `too_old` is NULL, or says that the node is too old for the request. The response then keeps
 * its body, but gets this message and the code TALLY_E_LEVEL. A client of 0.8.0 sees only that
 * error, whereas rpc_response_decode_for() judges the node by the body.
 *
 * The caller must release *ret_bytes. Errors: those of proto_decode() and proto_encode(). */
TALLY_NODISCARD enum tally_err rpc_response_relayed(struct bytes response, const char *too_old,
                                                    struct buffer **ret_bytes,
                                                    struct tally_diag *diag);

#endif
