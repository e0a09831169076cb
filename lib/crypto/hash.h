/* crypto/hash - SHA-256 by libcrypto, and the leaf and node hashes of RFC 6962 trees.
 *
 * No function allocates or fails. Thread-safe, but a struct hash_state belongs to one thread at
 * a time. */
#ifndef CRYPTO_HASH_H
#define CRYPTO_HASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/verify.h>

#include "base/bytes.h"

/* The opaque state of an incremental hash. The caller provides its memory. */
struct hash_state {
    _Alignas(16) uint8_t opaque[128];
};

void hash_begin(struct hash_state *state);
/* `data` may be NULL when `size` is 0. */
void hash_update(struct hash_state *state, const void *data, size_t size);
/* Write the hash; `state` must be begun again before another use. */
void hash_finish(struct hash_state *state, struct tally_hash *ret_hash);

/* SHA-256 of `size` bytes; `data` may be NULL when `size` is 0. */
void hash_sha256(const void *data, size_t size, struct tally_hash *ret_hash);
/* SHA-256(0x00 || data): a leaf of a tree, an event. */
void hash_leaf(const void *data, size_t size, struct tally_hash *ret_hash);
/* Compute hash_leaf() of each of `count` messages. */
typedef void hash_leaves_hasher(const struct bytes *data, size_t count,
                                struct tally_hash *ret_hashes);
hash_leaves_hasher hash_leaves;
/* Make hash_leaves() use a faster implementation for four or more messages. Only a running node
 * does this, before it starts threads: the function is not thread-safe. */
void hash_use_leaves_hasher(hash_leaves_hasher *hasher);
/* Return true if hash_leaves() is faster than `count` calls of hash_leaf(). */
bool hash_leaves_faster(size_t count);
/* SHA-256(0x01 || left || right). `ret_hash` may be `left` or `right`. */
void hash_node(const struct tally_hash *left, const struct tally_hash *right,
               struct tally_hash *ret_hash);
/* SHA-256(tag || 0x00 || data), `tag` a NUL-terminated text such as "tally/key/v1". */
void hash_tagged(const char *tag, const void *data, size_t size, struct tally_hash *ret_hash);

/* SipHash-2-4 with `number` as its key: a checksum that takes a seventh of SHA-256's time. It
 * detects damage, but does not protect against an attacker. */
void hash_short(uint64_t number, const void *data, size_t size, uint8_t ret_hash[8]);

/* Hashes are public values: the comparison takes a data-dependent time. */
bool hash_equal(const struct tally_hash *a, const struct tally_hash *b);
/* Is `hash` one of `count` hashes? */
bool hash_among(const struct tally_hash *hash, const struct tally_hash *hashes, size_t count);
/* 32 zero bytes stand for "none" where a hash may be absent; no hash is that. */
bool hash_is_zero(const struct tally_hash *hash);
/* Compare two hashes, for qsort() and bsearch(). */
int hash_compare(const void *a, const void *b);

#endif
