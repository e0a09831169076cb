/* A lane that has finished its message takes the next one, so messages may differ in size.
 * AVX-512 would halve the time again, but a core that uses it occasionally runs everything more
 * slowly for a while, which costs a node more than it gains. */
#include "fastpath/hash_lanes.h"

#ifndef __x86_64__

hash_leaves_hasher *hash_lanes_hasher(void)
{
    return NULL;
}

bool hash_lanes_faster(void)
{
    return false;
}

#else

#include <cpuid.h>
#include <string.h>

enum { LANES = 8, BLOCK = 64, WORDS = 16, ROUNDS = 64, STATE = 8 };

typedef uint32_t lanes __attribute__((vector_size(LANES * sizeof(uint32_t))));

/* One message being hashed, with its padding: 0x00, its data, 0x80, zeros, the number of
 * bits. */
struct lane {
    const struct bytes *data; /* NULL: there are no more messages */
    size_t at, end;           /* the next block, and how many there are */
};

struct work {
    lanes state[STATE], words[WORDS];
    struct lane all[LANES];
    const struct bytes *data;
    size_t next, count, open; /* messages: the next, all, and those in lanes */
    struct tally_hash *hashes;
};

static const uint32_t start[STATE] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                      0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};

static const uint32_t constants[ROUNDS] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4,
    0xab1c5ed5, 0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe,
    0x9bdc06a7, 0xc19bf174, 0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f,
    0x4a7484aa, 0x5cb0a9dc, 0x76f988da, 0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7,
    0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967, 0x27b70a85, 0x2e1b2138, 0x4d2c6dfc,
    0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85, 0xa2bfe8a1, 0xa81a664b,
    0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070, 0x19a4c116,
    0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7,
    0xc67178f2};

static void take_next(struct work *work, size_t position)
{
    struct lane *lane = &work->all[position];

    *lane = (struct lane){0};
    if (work->next == work->count) return;
    lane->data = &work->data[work->next++];
    lane->end = (1 + lane->data->size + 1 + 8 + BLOCK - 1) / BLOCK;
    work->open++;
    for (size_t i = 0; i < STATE; i++) work->state[i][position] = start[i];
}

/* Return the lane's next block, either directly from the data or assembled in `buffer`. */
static const uint8_t *block_of(const struct lane *lane, uint8_t buffer[BLOCK])
{
    const size_t from = lane->at * BLOCK, size = lane->data->size;

    if (from > 0 && from + BLOCK <= size + 1) return lane->data->data + from - 1;
    memset(buffer, 0, BLOCK);
    const size_t skip = from == 0 ? 1 : 0, begin = from + skip - 1;
    const size_t left = begin < size ? size - begin : 0;
    const size_t taken = left < BLOCK - skip ? left : BLOCK - skip;
    if (taken > 0) memcpy(buffer + skip, lane->data->data + begin, taken);
    if (begin <= size && taken < BLOCK - skip) buffer[skip + taken] = 0x80;
    if (lane->at + 1 == lane->end)
        for (size_t i = 0; i < 8; i++)
            buffer[BLOCK - 1 - i] = (uint8_t)((size + 1) * 8 >> 8 * i);
    return buffer;
}

static void read_words(struct work *work)
{
    for (size_t position = 0; position < LANES; position++) {
        uint8_t buffer[BLOCK];
        uint32_t words[WORDS];

        if (work->all[position].data == NULL) continue;
        memcpy(words, block_of(&work->all[position], buffer), BLOCK);
        for (size_t i = 0; i < WORDS; i++)
            work->words[i][position] = __builtin_bswap32(words[i]);
    }
}

#define TURN(x, n) ((x) >> (n) | (x) << (32 - (n)))

/* FIPS 180-4, 6.2.2. */
static __attribute__((target("avx2"))) void compress(struct work *work)
{
    lanes w[WORDS], s[STATE];

    memcpy(w, work->words, sizeof w);
    memcpy(s, work->state, sizeof s);
#pragma GCC unroll 64
    for (size_t i = 0; i < ROUNDS; i++) {
        if (i >= WORDS) {
            const lanes x = w[(i + 1) % WORDS], y = w[(i + 14) % WORDS];

            w[i % WORDS] += w[(i + 9) % WORDS] + (TURN(x, 7) ^ TURN(x, 18) ^ x >> 3) +
                            (TURN(y, 17) ^ TURN(y, 19) ^ y >> 10);
        }
        const lanes a = s[0], b = s[1], c = s[2], e = s[4], f = s[5], g = s[6];
        const lanes one = s[7] + (TURN(e, 6) ^ TURN(e, 11) ^ TURN(e, 25)) +
                          (g ^ (e & (f ^ g))) + constants[i] + w[i % WORDS];
        const lanes two = (TURN(a, 2) ^ TURN(a, 13) ^ TURN(a, 22)) + ((a & b) | (c & (a | b)));

        s[7] = g, s[6] = f, s[5] = e, s[4] = s[3] + one;
        s[3] = c, s[2] = b, s[1] = a, s[0] = one + two;
    }
    for (size_t i = 0; i < STATE; i++) work->state[i] += s[i];
}

static void finish(struct work *work, size_t position)
{
    const struct lane *lane = &work->all[position];
    uint8_t *hash = work->hashes[lane->data - work->data].bytes;

    for (size_t i = 0; i < STATE; i++) {
        const uint32_t word = __builtin_bswap32(work->state[i][position]);

        memcpy(hash + i * sizeof word, &word, sizeof word);
    }
    work->open--;
}

static void side_by_side(const struct bytes *data, size_t count, struct tally_hash *ret_hashes)
{
    struct work work = {.data = data, .count = count, .hashes = ret_hashes};

    for (size_t position = 0; position < LANES; position++) take_next(&work, position);
    while (work.open > 0) {
        read_words(&work);
        compress(&work);
        for (size_t position = 0; position < LANES; position++) {
            struct lane *lane = &work.all[position];

            if (lane->data == NULL || ++lane->at < lane->end) continue;
            finish(&work, position);
            take_next(&work, position);
        }
    }
}

hash_leaves_hasher *hash_lanes_hasher(void)
{
    return __builtin_cpu_supports("avx2") != 0 ? side_by_side : NULL;
}

bool hash_lanes_faster(void)
{
    unsigned a = 0, features = 0, c = 0, d = 0;

    (void)__get_cpuid_count(7, 0, &a, &features, &c, &d);
    return (features & bit_SHA) == 0 && hash_lanes_hasher() != NULL;
}

#endif
