/* Restores blocks from the safety file's journal. A power failure can remove the end of the
 * log, or a part just before the end; see docs/internals/storage.md. */
#include <stdlib.h>

#include "base/alloc.h"
#include "crypto/hash.h"
#include "formats/record/block.h"
#include "run/jobs/jobs.h"

struct chained {
    struct store_block block;
    struct tally_hash hash, previous;
};

/* Collect the block with hash `wanted` and its predecessors in the journal, newest first. The
 * hash covers only the header. If two blocks have the same hash, the older was rejected and
 * truncated. */
static size_t find_chain(struct safety_file_blocks carried, struct tally_hash wanted,
                         struct chained *ret_chain)
{
    size_t count = 0;

    for (size_t i = carried.count; i-- > 0;) {
        struct block_header header;
        struct tally_hash hash;

        if (block_header_decode(carried.items[i], &header, NULL) != TALLY_OK) continue;
        block_hash(&header, &hash);
        if (!hash_equal(&hash, &wanted)) continue;
        ret_chain[count++] =
            (struct chained){{header.index, carried.items[i]}, hash, header.previous};
        wanted = header.previous;
    }
    return count;
}

/* Check that the log has the block with this hash. Errors: TALLY_E_MISMATCH (it has a different
 * block), and those of job_header. */
static enum tally_err has(struct store *store, uint64_t index, const struct tally_hash *hash)
{
    struct tally_hash stored;
    const enum tally_err err = job_block_hash(store, index, &stored, NULL);

    if (err != TALLY_OK) return err;
    return hash_equal(&stored, hash) ? TALLY_OK : TALLY_E_MISMATCH;
}

/* Return true if the newest comparable block of the log is on the chain or directly precedes
 * it. */
static bool continues(struct store *store, const struct chained *chain, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const enum tally_err err = has(store, chain[i].block.index, &chain[i].hash);

        if (err == TALLY_OK || err == TALLY_E_MISMATCH) return err == TALLY_OK;
    }
    return count > 0 &&
           has(store, chain[count - 1].block.index - 1, &chain[count - 1].previous) == TALLY_OK;
}

bool job_restorable(struct store *store, const struct safety_file_log *recorded,
                    struct safety_file_blocks carried)
{
    if (recorded->last_index == 0) return false;
    if (has(store, recorded->last_index, &recorded->last_hash) == TALLY_OK) return true;
    struct chained *chain = calloc(carried.count + 1, sizeof *chain);
    const bool restorable =
        chain != NULL &&
        continues(store, chain, find_chain(carried, recorded->last_hash, chain));

    free(chain);
    return restorable;
}

enum tally_err job_restore(struct store *store, const struct safety_file_log *recorded,
                           struct safety_file_blocks carried, size_t *ret_restored,
                           struct tally_diag *diag)
{
    struct chained *chain = calloc(carried.count + 1, sizeof *chain);
    enum tally_err err = TALLY_OK;

    ALLOCATED(chain != NULL);
    size_t count = find_chain(carried, recorded->last_hash, chain);
    if (!continues(store, chain, count)) count = 0;
    for (*ret_restored = 0; count > 0 && err == TALLY_OK; count--) {
        const struct store_block *block = &chain[count - 1].block;
        const struct store_append append = {.blocks = block, .blocks_count = 1};

        if (has(store, block->index, &chain[count - 1].hash) == TALLY_OK) continue;
        err = block->index > store_last(store) ? store_append(store, &append, diag)
                                               : store_repair(store, block, diag);
        ++*ret_restored;
    }
    free(chain);
    return err;
}
