/* state_tree_proof - Verifies state tree (sparse Merkle tree) proofs against a root hash.
 *
 * The hash of a subtree depends on the number of leaves in it:
 *   none     32 zero bytes
 *   one      SHA-256(0x02 || key path || value)
 *   several  SHA-256(0x03 || left || right), where the left side has the leaves whose next bit
 *            of the key path is 0, most significant bit first
 *
 * A proof covers a sorted list of distinct key paths. It describes the tree from the root down,
 * left side first, with these steps (in hexadecimal):
 *   00        the subtree is empty, so the queried paths that lead here are absent
 *   01        the subtree has one leaf, which is queried; other queried paths here are absent
 *   02 leaf   the subtree has one leaf (path, value), which is not queried; all queried paths
 *             here are absent
 *   03        the queried paths diverge; the left side follows, then the right side
 *   40+n ...  the queried paths stay together for n levels (1 to 63); n non-zero sibling hashes
 *             follow, from the top
 *   80+n      the same for n levels whose siblings are empty
 * Runs must be as long as possible and no trailing bytes are allowed, so each list has exactly
 * one valid proof.
 *
 * The functions are pure and thread-safe. Recursion is limited to 256 levels. */
#ifndef STATE_TREE_STATE_TREE_PROOF_H
#define STATE_TREE_STATE_TREE_PROOF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/verify.h>

#include "base/bytes.h"

enum { STATE_TREE_DEPTH = 8 * TALLY_HASH_BYTES };

struct state_tree_leaf {
    struct tally_hash key_path;
    struct tally_hash value; /* SHA-256 of the value; zeros if the key is absent */
};

enum state_tree_step {
    STATE_TREE_EMPTY,
    STATE_TREE_ASKED,
    STATE_TREE_OTHER,
    STATE_TREE_PART,
    STATE_TREE_RUN = 0x40,
    STATE_TREE_LONE = 0x80,
    STATE_TREE_RUN_MAX = 63
};

/* Return true if `proof` shows that the tree with this root contains `leaves`, which must be
 * sorted and distinct. */
bool state_tree_verify(const struct tally_hash *root, const struct state_tree_leaf *leaves,
                       size_t count, struct bytes proof);

/* Compare two leaves by key path, for qsort(). */
int state_tree_compare(const void *a, const void *b);

/* ---- for state_tree.c ---- */

/* Return the bit of the key path that selects the side at this depth. */
static inline bool state_tree_bit(const struct tally_hash *key_path, uint32_t depth)
{
    return (key_path->bytes[depth / 8] >> (7 - depth % 8) & 1) != 0;
}
/* Count the leaves that belong on the left side. They must be sorted and share their path above
 * `depth`. */
size_t state_tree_part(const struct state_tree_leaf *leaves, size_t count, uint32_t depth);
void state_tree_hash_leaf(const struct state_tree_leaf *leaf, struct tally_hash *ret_hash);
/* `ret_hash` may alias either input. */
void state_tree_hash_sides(const struct tally_hash *left, const struct tally_hash *right,
                           struct tally_hash *ret_hash);

#endif
