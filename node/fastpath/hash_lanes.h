/* hash_lanes - Computes the SHA-256 leaf hashes of eight messages at once with AVX2. Only a
 * running node uses it; clients and auditors hash with libcrypto alone.
 *
 * It is for x86-64 processors without SHA instructions, such as Intel's from before 2021, where
 * it takes two fifths of libcrypto's time. Thread-safe. */
#ifndef FASTPATH_HASH_LANES_H
#define FASTPATH_HASH_LANES_H

#include <stdbool.h>

#include "crypto/hash.h"

/* Return the hasher for hash_use_leaves_hasher(), or NULL if the processor cannot run it. */
hash_leaves_hasher *hash_lanes_hasher(void);
/* Return true if that hasher is faster than libcrypto on this processor. */
bool hash_lanes_faster(void);

#endif
