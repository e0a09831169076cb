/* relayed - What a node and the server that relays its protocol must agree on. Thread-safe. */
#ifndef RPC_RELAYED_H
#define RPC_RELAYED_H

#include "client/rpc/rpc.h"

/* Returns true if the access level `gate` permits this kind. Any other needs `full`. */
bool rpc_is_open_to_gates(enum rpc_kind kind);

/* Encodes a node's successful response again, without `leader_url` and `member_urls`, and with
 * RPC_PIPELINE_MAX as `pipeline_max`. It keeps the fields that this release does not know. The
 * caller must release *ret_bytes. Errors: those of proto_decode() and proto_encode(). */
TALLY_NODISCARD enum tally_err rpc_response_relayed(struct bytes response,
                                                    struct buffer **ret_bytes,
                                                    struct tally_diag *diag);

#endif
