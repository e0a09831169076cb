/* proto - Encodes and decodes protobuf messages with limits on size and memory.
 *
 * A message is a pointer to a generated struct, and a descriptor is a pointer to that struct's
 * descriptor. Both are `void` pointers here, so that no header depends on protobuf-c. The
 * functions are thread-safe. */
#ifndef RPC_PROTO_H
#define RPC_PROTO_H

#include <stddef.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/bytes.h"

enum proto_reading {
    PROTO_STRICT,  /* refuses unknown or repeated fields, and NUL in a string */
    PROTO_LENIENT, /* ignores unknown fields */
};

/* Decodes a message of at most `size_max` bytes into `arena`, and stores a pointer to the
 * generated struct in *ret_message. Its strings are valid UTF-8. Errors: TALLY_E_TOO_LARGE,
 * TALLY_E_MALFORMED (also if decoding needs more memory than LIMIT_ARENA_* in base/limits.h
 * allows), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err proto_decode(const void *descriptor, struct bytes bytes,
                                            size_t size_max, enum proto_reading reading,
                                            struct arena *arena, void **ret_message,
                                            struct tally_diag *diag);
/* Encodes a message into a buffer that the caller must release. Errors: TALLY_E_TOO_LARGE (more
 * than `size_max` bytes), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err proto_encode(const void *message, size_t size_max,
                                            struct buffer **ret_bytes, struct tally_diag *diag);

#endif
