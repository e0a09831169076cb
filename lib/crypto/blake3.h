/* crypto/blake3 - An implementation of BLAKE3 with 32-byte output.
 *
 * No system library provides it. The code follows "BLAKE3: one function, fast everywhere"
 * (O'Connor, Aumasson, Neves, Wilcox-O'Hearn) and cites its sections. Keyed hashing and
 * extended output are not supported. Nothing allocates or fails. A struct blake3 belongs to one
 * thread at a time. */
#ifndef CRYPTO_BLAKE3_H
#define CRYPTO_BLAKE3_H

#include <stddef.h>
#include <stdint.h>

enum {
    BLAKE3_BYTES = 32,
    BLAKE3_BLOCK_BYTES = 64,
    BLAKE3_DEPTH_MAX = 54, /* of the tree over 2^64 bytes in chunks of 2^10 */
};

/* The state of an incremental hash. */
struct blake3 {
    uint8_t block[BLAKE3_BLOCK_BYTES]; /* the latest block, which may be the final one */
    uint32_t block_size;               /* bytes filled in `block` */
    uint32_t blocks;                   /* earlier blocks in the current chunk */
    uint32_t chunk[8];                 /* their chaining value */
    uint64_t chunks;                   /* completed chunks */
    uint32_t depth;
    uint32_t trees[BLAKE3_DEPTH_MAX][8]; /* roots of complete trees over them, large to small */
};

void blake3_begin(struct blake3 *state);
/* `data` may be NULL when `size` is 0. */
void blake3_update(struct blake3 *state, const void *data, size_t size);
/* Write the hash; `state` must be begun again before another use. */
void blake3_finish(struct blake3 *state, uint8_t ret_hash[BLAKE3_BYTES]);

#endif
