#include "formats/merkle/tile_layout.h"

#include <stdio.h>

#include "base/assert.h"

enum { GROUP = 1000, GROUPS_MAX = 7 };

void tiles_path(int level, uint64_t index, uint32_t width, char ret_path[TILES_PATH_SIZE])
{
    uint32_t groups[GROUPS_MAX];
    uint32_t count = 0;
    size_t used;

    ASSERT(level >= TILES_BUNDLE && level < TILES_LEVELS);
    ASSERT(width >= 1 && width <= TILES_WIDTH);
    do {
        ASSERT(count < GROUPS_MAX);
        groups[count++] = (uint32_t)(index % GROUP);
        index /= GROUP;
    } while (index > 0);
    used = level == TILES_BUNDLE
               ? (size_t)snprintf(ret_path, TILES_PATH_SIZE, "tile/entries")
               : (size_t)snprintf(ret_path, TILES_PATH_SIZE, "tile/%d", level);
    while (count > 0) {
        count--;
        used += (size_t)snprintf(ret_path + used, TILES_PATH_SIZE - used, "/%s%03u",
                                 count > 0 ? "x" : "", (unsigned)groups[count]);
    }
    if (width < TILES_WIDTH)
        used +=
            (size_t)snprintf(ret_path + used, TILES_PATH_SIZE - used, ".p/%u", (unsigned)width);
    ASSERT(used < TILES_PATH_SIZE);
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
        const uint16_t size = bytes_get_u16(&reader);

        ret_leaves[i] = bytes_of(bytes_get(&reader, size), size);
        if (!reader.bad && size > 0) continue;
        tally_diag_set(diag, "entry %u of %u in the bundle is truncated or empty", (unsigned)i,
                       (unsigned)width);
        return TALLY_E_MALFORMED;
    }
    if (bytes_reader_done(&reader)) return TALLY_OK;
    tally_diag_set(diag, "the bundle has %zu extra bytes after its %u entries",
                   bundle.size - reader.at, (unsigned)width);
    return TALLY_E_MALFORMED;
}

size_t tiles_leaf_size(size_t leaf_size)
{
    return 2 + leaf_size;
}

void tiles_bundle_put(struct bytes_writer *writer, struct bytes leaf)
{
    ASSERT(leaf.size > 0 && leaf.size <= LIMIT_RECORD_SIZE);
    bytes_put_u16(writer, (uint16_t)leaf.size);
    bytes_put(writer, leaf.data, leaf.size);
}
