/* tile_tree - Reads the nodes of a Merkle tree from its tiles, for the proofs of merkle.h.
 *
 * The tiles are not authenticated, so verify each proof against a signed root. A tree caches
 * one full and one partial tile of each level (128 KiB), and belongs to one thread at
 * a time. */
#ifndef MERKLE_TILE_TREE_H
#define MERKLE_TILE_TREE_H

#include "formats/merkle/merkle.h"
#include "formats/merkle/tile_layout.h"

/* Reads the first `width` hashes of a tile, for example from a directory or over HTTP. */
typedef enum tally_err tile_read(void *context, uint32_t level, uint64_t index, uint32_t width,
                                 struct tally_hash *ret_hashes, struct tally_diag *diag);

/* Set the first four fields, and zero the others. */
struct tile_tree {
    tile_read *read;
    void *context;
    uint64_t size;           /* in leaves; it determines the widths of the partial tiles */
    struct tally_diag *diag; /* for the errors of `read`; may be NULL */
    struct tile_cached {
        uint64_t index;
        uint32_t width; /* 0: empty */
        struct tally_hash hashes[TILES_WIDTH];
    } cache[TILES_LEVELS][2];
};

/* Returns the reader for merkle_prove_inclusion(), merkle_prove_consistency() and
 * merkle_root_at(), at any size up to the tree's. Its errors are those of `read`, and
 * TALLY_E_INVALID for a node beyond the tree. */
struct merkle_reader tile_tree_reader(struct tile_tree *tree);
/* Proves that `hashes` are the leaf hashes of the level 0 tile `index` in the tree with this
 * root. It does not read that tile. Errors: TALLY_E_PROOF, and those of the reader. After an
 * error the cache is empty. */
TALLY_NODISCARD enum tally_err tile_tree_check(struct tile_tree *tree,
                                               const struct tally_hash *root, uint64_t index,
                                               const struct tally_hash *hashes);

#endif
