#include "crypto/blake3.h"

#include <endian.h>
#include <stdbool.h>
#include <string.h>

enum { CHUNK_BLOCKS = 16, ROUNDS = 7 };
enum { CHUNK_START = 1, CHUNK_END = 2, PARENT = 4, ROOT = 8 }; /* table 3 */

/* Table 1: the initial value of SHA-256. */
static const uint32_t initial[8] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                    0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};

/* ---- the compression function (section 2.2) ------------------------------------------ */

static inline uint32_t rotated(uint32_t word, unsigned by)
{
    return word >> by | word << (32 - by);
}

static inline void mix(uint32_t *v, int a, int b, int c, int d, uint32_t x, uint32_t y)
{
    v[a] += v[b] + x;
    v[d] = rotated(v[d] ^ v[a], 16);
    v[c] += v[d];
    v[b] = rotated(v[b] ^ v[c], 12);
    v[a] += v[b] + y;
    v[d] = rotated(v[d] ^ v[a], 8);
    v[c] += v[d];
    v[b] = rotated(v[b] ^ v[c], 7);
}

/* Mix the columns, then the diagonals, and then permute the message words (table 2). */
static inline void mix_round(uint32_t v[16], uint32_t m[16])
{
    const uint32_t next[16] = {m[2], m[6],  m[3],  m[10], m[7], m[0],  m[4],  m[13],
                               m[1], m[11], m[12], m[5],  m[9], m[14], m[15], m[8]};

    mix(v, 0, 4, 8, 12, m[0], m[1]);
    mix(v, 1, 5, 9, 13, m[2], m[3]);
    mix(v, 2, 6, 10, 14, m[4], m[5]);
    mix(v, 3, 7, 11, 15, m[6], m[7]);
    mix(v, 0, 5, 10, 15, m[8], m[9]);
    mix(v, 1, 6, 11, 12, m[10], m[11]);
    mix(v, 2, 7, 8, 13, m[12], m[13]);
    mix(v, 3, 4, 9, 14, m[14], m[15]);
    memcpy(m, next, sizeof next);
}

/* `value` becomes the chaining value after this block of `size` bytes. */
static void compress(uint32_t value[8], const uint8_t block[BLAKE3_BLOCK_BYTES],
                     uint64_t counter, uint32_t size, uint32_t flags)
{
    uint32_t v[16], m[16];

    memcpy(v, value, 8 * sizeof *v);
    memcpy(v + 8, initial, 4 * sizeof *v);
    v[12] = (uint32_t)counter;
    v[13] = (uint32_t)(counter >> 32);
    v[14] = size;
    v[15] = flags;
    memcpy(m, block, sizeof m);
    for (int i = 0; i < 16; i++) m[i] = le32toh(m[i]);
    /* Unrolling removes the permutation's moves, and is 1.5 times as fast. */
#pragma GCC unroll 7
    for (int i = 0; i < ROUNDS; i++) mix_round(v, m);
    for (int i = 0; i < 8; i++) value[i] = v[i] ^ v[i + 8];
}

/* ---- chunks (section 2.4) and the tree over them (2.5) ------------------------------- */

static void begin_chunk(struct blake3 *state)
{
    memcpy(state->chunk, initial, sizeof initial);
    state->blocks = 0;
}

/* Compress the buffered block, which may be the last of its chunk. */
static void add_block(struct blake3 *state, uint32_t flags)
{
    if (state->blocks == 0) flags |= CHUNK_START;
    memset(state->block + state->block_size, 0, sizeof state->block - state->block_size);
    compress(state->chunk, state->block, state->chunks, state->block_size, flags);
    state->blocks++;
    state->block_size = 0;
}

/* Replace `value` with the parent node of the last subtree and `value`. */
static void join(struct blake3 *state, uint32_t value[8], uint32_t flags)
{
    uint32_t both[16];

    memcpy(both, state->trees[--state->depth], 8 * sizeof *both);
    memcpy(both + 8, value, 8 * sizeof *both);
    for (int i = 0; i < 16; i++) both[i] = htole32(both[i]);
    memcpy(value, initial, sizeof initial);
    compress(value, (const uint8_t *)both, 0, sizeof both, PARENT | flags);
}

/* Merge subtrees of equal size, like carries in a binary counter. More input follows, so none
 * of them is the root. */
static void add_chunk(struct blake3 *state)
{
    state->chunks++;
    for (uint64_t left = state->chunks; left % 2 == 0; left /= 2) join(state, state->chunk, 0);
    memcpy(state->trees[state->depth++], state->chunk, sizeof state->chunk);
    begin_chunk(state);
}

/* ---- all ----------------------------------------------------------------------------- */

void blake3_begin(struct blake3 *state)
{
    state->block_size = 0;
    state->chunks = 0;
    state->depth = 0;
    begin_chunk(state);
}

void blake3_update(struct blake3 *state, const void *data, size_t size)
{
    const uint8_t *at = data;

    while (size > 0) {
        /* A full block waits until it is known not to be the last one. */
        if (state->block_size == BLAKE3_BLOCK_BYTES) {
            const bool ends = state->blocks == CHUNK_BLOCKS - 1;

            add_block(state, ends ? CHUNK_END : 0);
            if (ends) add_chunk(state);
        }
        const size_t space = BLAKE3_BLOCK_BYTES - state->block_size;
        const size_t part = size < space ? size : space;

        memcpy(state->block + state->block_size, at, part);
        state->block_size += (uint32_t)part;
        at += part;
        size -= part;
    }
}

void blake3_finish(struct blake3 *state, uint8_t ret_hash[BLAKE3_BYTES])
{
    add_block(state, CHUNK_END | (state->depth == 0 ? ROOT : 0));
    while (state->depth > 0) join(state, state->chunk, state->depth == 1 ? ROOT : 0);
    for (int i = 0; i < 8; i++) state->chunk[i] = htole32(state->chunk[i]);
    memcpy(ret_hash, state->chunk, BLAKE3_BYTES);
}
