/* tally/verify.h - Verifies Merkle inclusion and consistency proofs offline.
 *
 * The tree is that of RFC 6962 and RFC 9162 section 2.1, with SHA-256. Indexes start at 0. The
 * size of a tree is its number of leaves, which is below 2^63.
 *
 * The functions are pure: they perform no I/O, allocate no memory, read no clock and keep no
 * state. They are thread-safe, and safe on untrusted input. Pointers are borrowed for the
 * duration of the call. */
#ifndef TALLY_VERIFY_H
#define TALLY_VERIFY_H

#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The size of a SHA-256 hash in bytes. */
#define TALLY_HASH_BYTES 32u

/* The maximum number of hashes in a valid proof, given that tree sizes are below 2^63. */
#define TALLY_PROOF_HASHES_MAX 64u

/* A SHA-256 hash. */
struct tally_hash {
    uint8_t bytes[TALLY_HASH_BYTES]; /* The raw digest. */
};

/* Computes the hash of a leaf, SHA-256(0x00 || data). `data` may be NULL if `size` is 0. */
TALLY_API void tally_leaf_hash(const void *data, size_t size, struct tally_hash *ret_leaf);

/* Verifies that a leaf is at `index` in the tree with this size and root (RFC 9162 section
 * 2.1.3.2). Returns TALLY_OK if it is.
 *
 * Parameters:
 *   leaf   The leaf hash, from tally_leaf_hash().
 *   index  The position of the leaf, which must be less than `size`.
 *   proof  `proof_count` hashes, starting with the leaf's sibling. It may be NULL if the count
 *          is 0.
 *   root   The root hash, from a checkpoint whose signatures have been verified.
 *
 * Errors:
 *   TALLY_E_INVALID  `index`, `size` or `proof_count` is out of range.
 *   TALLY_E_PROOF    The proof has the wrong length or leads to a different root. */
TALLY_API TALLY_NODISCARD enum tally_err tally_verify_inclusion(const struct tally_hash *leaf,
                                                                uint64_t index, uint64_t size,
                                                                const struct tally_hash *proof,
                                                                size_t proof_count,
                                                                const struct tally_hash *root);

/* Verifies that the tree of `new_size` leaves extends the tree of `old_size` leaves (RFC 9162
 * section 2.1.4.2). Returns TALLY_OK if it does.
 *
 * The sizes must satisfy `1 <= old_size <= new_size < 2^63`. Size 0 is refused, because every
 * tree extends the empty tree and there is nothing to prove. `proof` has `proof_count` hashes,
 * and none if the sizes are equal.
 *
 * Errors:
 *   TALLY_E_INVALID  A size or `proof_count` is out of range.
 *   TALLY_E_PROOF    The proof has the wrong length or leads to a different root. */
TALLY_API TALLY_NODISCARD enum tally_err tally_verify_consistency(
    uint64_t old_size, const struct tally_hash *old_root, uint64_t new_size,
    const struct tally_hash *new_root, const struct tally_hash *proof, size_t proof_count);

#ifdef __cplusplus
}
#endif
#endif
