/* tiles - Lays out a log as C2SP tlog-tiles files (docs/reference/formats.md, "Export").
 *
 * A tree of `size` leaves is divided into tiles of 256 hashes. Tile (level, index) holds the
 * hashes of the perfect subtrees of 256^level leaves, starting at subtree index * 256; level 0
 * holds leaf hashes. A bundle holds the leaves of one level 0 tile. The last tile of a level
 * may be partial, in which case its file name gives its width (its number of hashes).
 *
 * The functions have no side effects except through callbacks, and are thread-safe. */
#ifndef LOG_TILES_H
#define LOG_TILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/bytes.h"
#include "base/limits.h"

enum {
    TILES_WIDTH = 256,    /* hashes of a full tile */
    TILES_LEVELS = 8,     /* 0..7: sizes are below 2^63 */
    TILES_BUNDLE = -1,    /* in place of a level: the entries */
    TILES_PATH_SIZE = 64, /* of a path with its NUL */
    TILES_BUNDLE_SIZE_MAX = TILES_WIDTH * (2 + LIMIT_RECORD_SIZE),
    TILES_TILE_SIZE_MAX = TILES_WIDTH * TALLY_HASH_BYTES,
};

/* Formats a path such as "tile/0/x001/x234/067" or "tile/entries/000.p/17". `width` is 1..256;
 * a width below 256 denotes a partial tile. */
void tiles_path(int level, uint64_t index, uint32_t width, char ret_path[TILES_PATH_SIZE]);
/* Returns the width of a tile in a tree of `size` leaves, from 0 (the tile does not exist) to
 * 256. TILES_BUNDLE counts as level 0. */
uint32_t tiles_width(int level, uint64_t index, uint64_t size);

/* Splits a bundle of exactly `width` leaves into `ret_leaves`, which point into the bundle.
 * Error: TALLY_E_MALFORMED (the wrong number of leaves, an empty leaf, or trailing bytes). */
TALLY_NODISCARD enum tally_err tiles_bundle_split(struct bytes bundle, uint32_t width,
                                                  struct bytes *ret_leaves,
                                                  struct tally_diag *diag);
/* Returns the number of bytes that a leaf occupies in a bundle. */
size_t tiles_leaf_size(size_t leaf_size);
/* Appends a leaf of 1..LIMIT_RECORD_SIZE bytes to a bundle. */
void tiles_bundle_put(struct bytes_writer *writer, struct bytes leaf);

/* Receives each tile when it is full, and the partial tiles at the end. An error stops the
 * caller. */
typedef enum tally_err tiles_visit(void *context, uint32_t level, uint64_t index,
                                   const struct tally_hash *hashes, uint32_t width,
                                   struct tally_diag *diag);

/* Builds a tree leaf by leaf and holds the last tile of each level. Zero it to start. */
struct tiles_builder {
    uint64_t size; /* leaves */
    struct tally_hash hashes[TILES_LEVELS][TILES_WIDTH];
};
/* Add a leaf hash; full tiles are visited, lower levels first. Errors: of `visit`. */
TALLY_NODISCARD enum tally_err tiles_add(struct tiles_builder *builder,
                                         const struct tally_hash *leaf, tiles_visit *visit,
                                         void *context, struct tally_diag *diag);
/* Visit the partial tiles. Errors: of `visit`. */
TALLY_NODISCARD enum tally_err tiles_finish(const struct tiles_builder *builder,
                                            tiles_visit *visit, void *context,
                                            struct tally_diag *diag);
/* The root of the tree so far; SHA-256("") for the empty one. */
void tiles_root(const struct tiles_builder *builder, struct tally_hash *ret_root);

#endif
