#include "formats/merkle/tile_tree.h"

#include <string.h>

static enum tally_err read_node(void *context, uint32_t level, uint64_t index,
                                struct tally_hash *ret_hash)
{
    struct tile_tree *tree = context;

    if (level >= MERKLE_LEVELS || index >= tree->size >> level) return TALLY_E_INVALID;
    const uint32_t tile_level = level / TILES_HEIGHT, height = level % TILES_HEIGHT;
    const uint64_t first = index << height; /* among the hashes of the tile's level */
    const uint64_t tile = first / TILES_WIDTH;
    const uint32_t width = tiles_width((int)tile_level, tile, tree->size);
    struct tile_cached *cached = &tree->cache[tile_level][width < TILES_WIDTH];

    if (cached->index != tile || cached->width != width) {
        cached->width = 0;
        const enum tally_err err =
            tree->read(tree->context, tile_level, tile, width, cached->hashes, tree->diag);
        if (err != TALLY_OK) return err;
        cached->index = tile;
        cached->width = width;
    }
    merkle_root(&cached->hashes[first % TILES_WIDTH], (size_t)1 << height, ret_hash);
    return TALLY_OK;
}

struct merkle_reader tile_tree_reader(struct tile_tree *tree)
{
    return (struct merkle_reader){.ctx = tree, .read = read_node};
}

/* The inclusion path of a tile's first leaf depends on all other hashes of the tile. */
enum tally_err tile_tree_check(struct tile_tree *tree, const struct tally_hash *root,
                               uint64_t index, const struct tally_hash *hashes)
{
    const uint32_t width = tiles_width(0, index, tree->size);
    const struct merkle_reader reader = tile_tree_reader(tree);
    struct tile_cached *cached = &tree->cache[0][width < TILES_WIDTH];
    struct merkle_proof path;

    if (width == 0) return TALLY_E_INVALID;
    cached->index = index;
    cached->width = width;
    memcpy(cached->hashes, hashes, width * sizeof *hashes);
    enum tally_err err =
        merkle_prove_inclusion(&reader, index * TILES_WIDTH, tree->size, &path);
    if (err == TALLY_OK && tally_verify_inclusion(hashes, index * TILES_WIDTH, tree->size,
                                                  path.hashes, path.count, root) != TALLY_OK)
        err = TALLY_E_PROOF;
    if (err != TALLY_OK) memset(tree->cache, 0, sizeof tree->cache);
    return err;
}
