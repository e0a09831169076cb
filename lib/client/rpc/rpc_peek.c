/* The functions of rpc.h that look at the first bytes of an encoded request. */
#include "client/rpc/rpc.h"

/* A kind's value is its field number in Request, and a canonical encoding starts with that
 * field. */
bool rpc_request_begins_fresh(struct bytes bytes)
{
    enum { FRESH_TAG = 9 << 3 };

    return bytes.size >= 2 && bytes.data[0] == FRESH_TAG && bytes.data[1] == 1;
}

enum rpc_kind rpc_request_kind_claimed(struct bytes bytes)
{
    enum { WIRE_BYTES = 2 };
    const size_t at = rpc_request_begins_fresh(bytes) ? 2 : 0;

    if (bytes.size == at || (bytes.data[at] & 7) != WIRE_BYTES) return RPC_NONE;
    const int field = bytes.data[at] >> 3;

    /* The tag of a field from 16 on has a second byte. */
    if (field >= 16 && (bytes.size == at + 1 || bytes.data[at + 1] != 1)) return RPC_NONE;
    const bool known = (field >= RPC_APPEND && field <= RPC_TRANSFER) ||
                       (field >= RPC_CHECK && field <= RPC_EFFECTS);

    return known ? (enum rpc_kind)field : RPC_NONE;
}
