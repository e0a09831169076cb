/* The layout of C2SP tlog-tiles, and a Merkle tree that reads its nodes from tiles
 * (tile_tree.h).
 *
 * A tile holds the hashes at the bottom of its eight levels, and the nodes above them are
 * computed. For each level of tiles the cache keeps one full and one partial tile, which is
 * what one proof reads. A failed check empties the cache, because any tile in it may be the
 * wrong one. The nodes at half the height of a tile are kept for as long as the tile, so a
 * further proof hashes about 22 of its nodes instead of 247. */
#include "formats/merkle/tile_tree.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/text.h"

/* ---- the layout ------------------------------------------------------------------------ */

enum { GROUP = 1000 };

void tiles_path(int level, uint64_t index, uint32_t width, char ret_path[TILES_PATH_SIZE])
{
    struct text path = text_begin(ret_path, TILES_PATH_SIZE);
    uint64_t unit = 1; /* of the index's first group of digits */

    ASSERT(level >= TILES_BUNDLE && level < TILES_LEVELS);
    ASSERT(width >= 1 && width <= TILES_WIDTH);
    text_put(&path, level == TILES_BUNDLE ? "tile/entries" : "tile/%d", level);
    while (index / unit >= GROUP) unit *= GROUP;
    for (; unit > 0; unit /= GROUP)
        text_put(&path, "/%s%03u", unit > 1 ? "x" : "", (unsigned)(index / unit % GROUP));
    if (width < TILES_WIDTH) text_put(&path, ".p/%u", (unsigned)width);
    ASSERT(path.at < TILES_PATH_SIZE - 1);
}

uint32_t tiles_width(int level, uint64_t index, uint64_t size)
{
    const uint32_t shift = level == TILES_BUNDLE ? 0 : (uint32_t)level * TILES_HEIGHT;
    const uint64_t hashes = size >> shift;

    if (index > hashes / TILES_WIDTH) return 0;
    if (index < hashes / TILES_WIDTH) return TILES_WIDTH;
    return (uint32_t)(hashes % TILES_WIDTH);
}

enum tally_err tiles_bundle_split(struct bytes bundle, uint32_t width, struct bytes *ret_leaves,
                                  struct tally_diag *diag)
{
    struct bytes_reader reader = bytes_reader(bundle.data, bundle.size);

    ASSERT(width >= 1 && width <= TILES_WIDTH);
    for (uint32_t i = 0; i < width; i++) {
        ret_leaves[i] = bytes_get_sized(&reader, 2);
        if (!reader.bad && ret_leaves[i].size > 0) continue;
        return fail(diag, TALLY_E_MALFORMED,
                    "entry %u of %u in the bundle is truncated or empty", (unsigned)i,
                    (unsigned)width);
    }
    if (bytes_reader_done(&reader)) return TALLY_OK;
    return fail(diag, TALLY_E_MALFORMED, "the bundle has %zu extra bytes after its %u entries",
                bundle.size - reader.at, (unsigned)width);
}

size_t tiles_leaf_size(size_t leaf_size)
{
    return 2 + leaf_size;
}

void tiles_bundle_put(struct bytes_writer *writer, struct bytes leaf)
{
    ASSERT(leaf.size > 0 && leaf.size <= LIMIT_RECORD_SIZE);
    bytes_put_sized(writer, leaf, 2);
}

/* ---- the tree -------------------------------------------------------------------------- */

/* Computes the node over the 2^height hashes from `first` on. */
static void compute_node(struct tile_cached *cached, size_t first, uint32_t height,
                         struct tally_hash *ret_hash)
{
    enum { HALF = TILES_HEIGHT / 2 };

    if (height < HALF) {
        merkle_root(&cached->hashes[first], (size_t)1 << height, ret_hash);
        return;
    }
    const size_t begin = first >> HALF, count = (size_t)1 << (height - HALF);

    for (size_t i = begin; i < begin + count; i++) {
        if ((cached->known >> i & 1) == 0)
            merkle_root(&cached->hashes[i << HALF], (size_t)1 << HALF, &cached->middle[i]);
        cached->known |= UINT32_C(1) << i;
    }
    merkle_root(&cached->middle[begin], count, ret_hash);
}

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
        cached->width = cached->known = 0;
        const enum tally_err err =
            tree->read(tree->context, tile_level, tile, width, cached->hashes, tree->diag);
        if (err != TALLY_OK) return err;
        cached->index = tile;
        cached->width = width;
    }
    compute_node(cached, first % TILES_WIDTH, height, ret_hash);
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
    cached->known = 0;
    memcpy(cached->hashes, hashes, width * sizeof *hashes);
    enum tally_err err =
        merkle_prove_inclusion(&reader, index * TILES_WIDTH, tree->size, &path);
    if (err == TALLY_OK && tally_verify_inclusion(hashes, index * TILES_WIDTH, tree->size,
                                                  path.hashes, path.count, root) != TALLY_OK)
        err = TALLY_E_PROOF;
    if (err != TALLY_OK) memset(tree->cache, 0, sizeof tree->cache);
    return err;
}
