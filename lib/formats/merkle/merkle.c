/* Merkle trees as in RFC 9162: verifying proofs, appending leaves, and building proofs
 * (merkle.h).
 *
 * A frontier holds one perfect subtree for each set bit of its size, which is all that
 * appending needs. Proofs are built from the hashes of perfect subtrees, which a reader
 * supplies, so the same code serves a store, tiles and a list in memory. Sizes are below
 * MERKLE_SIZE_MAX, so no shift overflows. Nothing here allocates. */
#include "formats/merkle/merkle.h"

#include <tally/verify.h>

#include "base/assert.h"
#include "crypto/hash.h"

/* ---- verifying ------------------------------------------------------------------------- */

/* The two verification algorithms of RFC 9162, with its variable names. */

void tally_leaf_hash(const void *data, size_t size, struct tally_hash *ret_leaf)
{
    hash_leaf(data, size, ret_leaf);
}

/* RFC 9162 2.1.3.2. */
enum tally_err merkle_path_root(const struct tally_hash *leaf, uint64_t index, uint64_t size,
                                const struct tally_hash *path, size_t path_count,
                                struct tally_hash *ret_root)
{
    uint64_t fn = index;
    uint64_t sn = size - 1;
    struct tally_hash r = *leaf;

    if (index >= size) return TALLY_E_PROOF;
    for (size_t i = 0; i < path_count; i++) {
        if (sn == 0) return TALLY_E_PROOF; /* too many hashes */
        if ((fn & 1) != 0 || fn == sn) {
            hash_node(&path[i], &r, &r);
            while ((fn & 1) == 0 && fn != 0) {
                fn >>= 1;
                sn >>= 1;
            }
        } else {
            hash_node(&r, &path[i], &r);
        }
        fn >>= 1;
        sn >>= 1;
    }
    if (sn != 0) return TALLY_E_PROOF;
    *ret_root = r;
    return TALLY_OK;
}

enum tally_err tally_verify_inclusion(const struct tally_hash *leaf, uint64_t index,
                                      uint64_t size, const struct tally_hash *proof,
                                      size_t proof_count, const struct tally_hash *root)
{
    struct tally_hash r;

    if (index >= size || size >= MERKLE_SIZE_MAX || proof_count > TALLY_PROOF_HASHES_MAX)
        return TALLY_E_INVALID;
    const enum tally_err err = merkle_path_root(leaf, index, size, proof, proof_count, &r);
    return err == TALLY_OK && hash_equal(&r, root) ? TALLY_OK : TALLY_E_PROOF;
}

/* RFC 9162 2.1.4.2. */
enum tally_err tally_verify_consistency(uint64_t old_size, const struct tally_hash *old_root,
                                        uint64_t new_size, const struct tally_hash *new_root,
                                        const struct tally_hash *proof, size_t proof_count)
{
    if (old_size == 0 || old_size > new_size || new_size >= MERKLE_SIZE_MAX ||
        proof_count > TALLY_PROOF_HASHES_MAX)
        return TALLY_E_INVALID;
    if (old_size == new_size) {
        return proof_count == 0 && hash_equal(old_root, new_root) ? TALLY_OK : TALLY_E_PROOF;
    }
    if (proof_count == 0) return TALLY_E_PROOF;

    /* Step 2 puts the old root in front of the path of a perfect old tree; here `seed` is
     * that first hash, and `next` the first one after it. */
    const bool perfect = (old_size & (old_size - 1)) == 0;
    const struct tally_hash *seed = perfect ? old_root : &proof[0];
    const size_t next = perfect ? 0 : 1;
    uint64_t fn = old_size - 1;
    uint64_t sn = new_size - 1;
    while ((fn & 1) != 0) {
        fn >>= 1;
        sn >>= 1;
    }
    struct tally_hash fr = *seed;
    struct tally_hash sr = *seed;
    for (size_t i = next; i < proof_count; i++) {
        if (sn == 0) return TALLY_E_PROOF; /* too many hashes */
        if ((fn & 1) != 0 || fn == sn) {
            hash_node(&proof[i], &fr, &fr);
            hash_node(&proof[i], &sr, &sr);
            while ((fn & 1) == 0 && fn != 0) {
                fn >>= 1;
                sn >>= 1;
            }
        } else {
            hash_node(&sr, &proof[i], &sr);
        }
        fn >>= 1;
        sn >>= 1;
    }
    if (sn != 0) return TALLY_E_PROOF; /* too few hashes */
    return hash_equal(&fr, old_root) && hash_equal(&sr, new_root) ? TALLY_OK : TALLY_E_PROOF;
}

/* ---- the frontier ---------------------------------------------------------------------- */

_Static_assert(TALLY_PROOF_HASHES_MAX >= MERKLE_LEVELS + 1, "every honest proof fits");

uint32_t merkle_append(struct merkle_frontier *frontier, const struct tally_hash *leaf,
                       struct merkle_node *ret_nodes)
{
    struct tally_hash hash = *leaf;
    const uint64_t index = frontier->size;
    uint32_t level = 0;

    ASSERT(index < MERKLE_SIZE_MAX - 1);
    /* As in a binary counter, each set low bit is a complete left sibling to merge with. */
    for (;; level++) {
        if (ret_nodes != NULL)
            ret_nodes[level] = (struct merkle_node){level, index >> level, hash};
        if ((index >> level & 1) == 0) break;
        hash_node(&frontier->node[level], &hash, &hash);
    }
    frontier->node[level] = hash;
    frontier->size++;
    return level + 1;
}

void merkle_frontier_root(const struct merkle_frontier *frontier, struct tally_hash *ret_root)
{
    struct tally_hash root = {{0}};
    bool started = false;

    /* Smaller subtrees are on the right, so fold from the lowest level up. */
    for (uint32_t level = 0; level < MERKLE_LEVELS; level++) {
        if ((frontier->size >> level & 1) == 0) continue;
        if (started)
            hash_node(&frontier->node[level], &root, &root);
        else
            root = frontier->node[level];
        started = true;
    }
    if (!started) hash_sha256(NULL, 0, &root);
    *ret_root = root;
}

enum tally_err merkle_restore(const struct merkle_reader *reader, uint64_t size,
                              struct merkle_frontier *ret_frontier)
{
    struct merkle_frontier frontier = {.size = size};

    if (size >= MERKLE_SIZE_MAX) return TALLY_E_INVALID;
    for (uint32_t level = 0; level < MERKLE_LEVELS; level++) {
        if ((size >> level & 1) == 0) continue;
        const enum tally_err err =
            reader->read(reader->ctx, level, (size >> level) - 1, &frontier.node[level]);
        if (err != TALLY_OK) return err;
    }
    *ret_frontier = frontier;
    return TALLY_OK;
}

/* ---- building proofs ------------------------------------------------------------------- */

/* Is `begin` a multiple of the smallest power of two >= end - begin? */
static bool range_aligned(uint64_t begin, uint64_t end)
{
    uint64_t width = 1;

    while (width < end - begin) width <<= 1;
    return (begin & (width - 1)) == 0;
}

enum tally_err merkle_range(const struct merkle_reader *reader, uint64_t begin, uint64_t end,
                            struct tally_hash *ret_hash)
{
    struct tally_hash hash = {{0}};
    bool started = false;

    if (begin >= end || end >= MERKLE_SIZE_MAX || !range_aligned(begin, end))
        return TALLY_E_INVALID;
    /* The set bits of the width are the perfect subtrees, largest leftmost; the one of bit
     * l ends where the bits below l are cut off. */
    const uint64_t width = end - begin;
    for (uint32_t level = 0; level < MERKLE_LEVELS; level++) {
        if ((width >> level & 1) == 0) continue;
        struct tally_hash left;
        const uint64_t index = ((begin + width) >> level) - 1;
        const enum tally_err err = reader->read(reader->ctx, level, index, &left);
        if (err != TALLY_OK) return err;
        if (started)
            hash_node(&left, &hash, &hash);
        else
            hash = left;
        started = true;
    }
    ASSERT(started);
    *ret_hash = hash;
    return TALLY_OK;
}

enum tally_err merkle_root_at(const struct merkle_reader *reader, uint64_t size,
                              struct tally_hash *ret_root)
{
    if (size >= MERKLE_SIZE_MAX) return TALLY_E_INVALID;
    if (size == 0) {
        hash_sha256(NULL, 0, ret_root);
        return TALLY_OK;
    }
    return merkle_range(reader, 0, size, ret_root);
}

/* Append to `proof` the siblings on the way from node (level, index) up to the root of the
 * tree of `size` leaves. A right sibling may be cut by the end of the tree, or lie beyond
 * it: RFC 6962 lifts a lone left child up a level, so that level has no hash. */
static enum tally_err climb(const struct merkle_reader *reader, uint32_t level, uint64_t index,
                            uint64_t size, struct merkle_proof *proof)
{
    for (; (size - 1) >> level > 0; level++, index >>= 1) {
        const uint64_t sibling = index ^ 1;
        const uint64_t begin = sibling << level;
        const uint64_t full_end = begin + (UINT64_C(1) << level);

        if (begin >= size) continue;
        ASSERT(proof->count < TALLY_PROOF_HASHES_MAX);
        const enum tally_err err = merkle_range(
            reader, begin, full_end < size ? full_end : size, &proof->hashes[proof->count]);
        if (err != TALLY_OK) return err;
        proof->count++;
    }
    return TALLY_OK;
}

enum tally_err merkle_prove_inclusion(const struct merkle_reader *reader, uint64_t index,
                                      uint64_t size, struct merkle_proof *ret_proof)
{
    if (index >= size || size >= MERKLE_SIZE_MAX) return TALLY_E_INVALID;
    ret_proof->count = 0;
    return climb(reader, 0, index, size, ret_proof);
}

enum tally_err merkle_prove_consistency(const struct merkle_reader *reader, uint64_t old_size,
                                        uint64_t new_size, struct merkle_proof *ret_proof)
{
    uint32_t level = 0;

    if (old_size > new_size || new_size >= MERKLE_SIZE_MAX) return TALLY_E_INVALID;
    ret_proof->count = 0;
    if (old_size == 0 || old_size == new_size) return TALLY_OK;

    /* Start at the last perfect subtree of the old tree. It is the whole old tree when
     * old_size is a power of two: the verifier has that hash already (the old root). */
    while ((old_size >> level & 1) == 0) level++;
    const uint64_t index = (old_size >> level) - 1;
    if (index > 0) {
        const enum tally_err err =
            reader->read(reader->ctx, level, index, &ret_proof->hashes[0]);
        if (err != TALLY_OK) return err;
        ret_proof->count = 1;
    }
    return climb(reader, level, index, new_size, ret_proof);
}

/* ---- trees in memory ------------------------------------------------------------------- */

void merkle_root(const struct tally_hash *leaves, size_t count, struct tally_hash *ret_root)
{
    struct merkle_frontier frontier = {.size = 0};

    for (size_t i = 0; i < count; i++) merkle_append(&frontier, &leaves[i], NULL);
    merkle_frontier_root(&frontier, ret_root);
}

/* An inner node has the position of the last leaf of its left half. */
static size_t inner_position(uint32_t level, uint64_t index)
{
    return (size_t)((2 * index + 1) << (level - 1)) - 1;
}

void merkle_inner_nodes(const struct tally_hash *leaves, size_t count,
                        struct tally_hash *ret_inner)
{
    struct merkle_frontier frontier = {.size = 0};
    struct merkle_node nodes[MERKLE_LEVELS];

    for (size_t i = 0; i < count; i++) {
        const uint32_t completed = merkle_append(&frontier, &leaves[i], nodes);

        for (uint32_t level = 1; level < completed; level++)
            ret_inner[inner_position(level, nodes[level].index)] = nodes[level].hash;
    }
}

struct list {
    const struct tally_hash *leaves, *inner;
};

static enum tally_err read_from_list(void *ctx, uint32_t level, uint64_t index,
                                     struct tally_hash *ret_hash)
{
    const struct list *list = ctx;

    if (level > 0 && list->inner != NULL)
        *ret_hash = list->inner[inner_position(level, index)];
    else
        merkle_root(list->leaves + (index << level), (size_t)1 << level, ret_hash);
    return TALLY_OK;
}

void merkle_path(const struct tally_hash *leaves, const struct tally_hash *inner, size_t count,
                 size_t index, struct merkle_proof *ret_proof)
{
    const struct merkle_reader reader = {&(struct list){leaves, inner}, read_from_list};
    const enum tally_err err = merkle_prove_inclusion(&reader, index, count, ret_proof);

    ASSERT(err == TALLY_OK);
}
