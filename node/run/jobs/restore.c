/* Brings a store back to what the node has promised, at startup and after damage.
 *
 * Each source of blocks is checked against a hash that the node already trusts. A copy from
 * another member must have the hash in the following block. Blocks from the journal, which
 * restore what a power failure removed from the end of the log, must lead to the hash in the
 * safety file. The blocks of a damaged database must chain from the genesis. Whatever is
 * still missing is reported to Raft as lost, and comes from the leader. See
 * docs/internals/storage.md. */
#include <stdlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "program/allocated.h"
#include "run/jobs/jobs.h"

/* Limits of one read of the log. */
enum { SCAN_BLOCKS = 256, SCAN_SIZE = 8 * LIMIT_BLOCK_SIZE };

/* ---- startup --------------------------------------------------------------------------- */

/* Check that the log contains the block that the safety file names. A longer log is fine,
 * because the safety file is written after it. */
static enum tally_err find_lost(struct store *store, const struct safety_file_log *recorded,
                                struct raft_lost *ret_lost, struct tally_diag *diag)
{
    struct block_header header;
    struct tally_hash hash;

    *ret_lost = (struct raft_lost){0};
    if (recorded->last_index == 0) return TALLY_OK;
    if (recorded->last_index <= store_last(store)) {
        const enum tally_err err = job_header(store, recorded->last_index, &header, diag);
        if (err != TALLY_OK) return err;
        block_hash(&header, &hash);
        if (header.term == recorded->last_term && hash_equal(&hash, &recorded->last_hash)) {
            return TALLY_OK;
        }
    }
    *ret_lost = (struct raft_lost){.index = recorded->last_index,
                                   .term = recorded->last_term,
                                   .hash = recorded->last_hash};
    return TALLY_OK;
}

struct store_hard_state job_hard_state(struct store *store,
                                       const struct safety_file_log *recorded)
{
    struct store_hard_state stored = store_hard_state(store);

    if (recorded->term > stored.term) {
        stored.term = recorded->term;
        stored.vote = recorded->vote;
    } else if (recorded->term == stored.term && stored.vote == 0) {
        stored.vote = recorded->vote;
    }
    return stored;
}

/* Add the Config in a block; nothing when there is none. */
static enum tally_err add_config(const struct store_block *block, struct arena *arena,
                                 struct node_config_block **configs, uint32_t *count,
                                 struct tally_diag *diag)
{
    struct block_header header;
    const enum tally_err err = block_header_decode(block->data, &header, diag);

    if (err != TALLY_OK || header.kind != BLOCK_CONFIG) return err;
    const struct bytes config = arena_copy(arena, block_body(block->data));

    if (config.data == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(arena, *configs, *count,
                        (struct node_config_block){.index = block->index, .config = config});
}

/* Find the Config blocks above the applied index, which are in force although the state does
 * not reflect them yet. After a rebuild, these are all the Config blocks of the ledger. */
static enum tally_err find_configs(struct store *store, uint64_t applied, struct arena *arena,
                                   struct node_start *start, struct tally_diag *diag)
{
    struct node_config_block *configs = NULL;
    enum tally_err err = TALLY_OK;

    for (uint64_t from = applied + 1; from <= store_last(store) && err == TALLY_OK;) {
        struct store_block *blocks = NULL;
        size_t count = 0;

        err = store_read(store, from, SCAN_BLOCKS, SCAN_SIZE, &blocks, &count, diag);
        for (size_t i = 0; i < count && err == TALLY_OK; i++) {
            err = add_config(&blocks[i], arena, &configs, &start->configs_count, diag);
        }
        free(blocks);
        from += count;
    }
    start->configs = configs;
    return err;
}

enum tally_err job_start(struct store *store, const struct ledger *ledger,
                         const struct safety_file_data *safety_file, struct arena *arena,
                         struct node_start *ret_start, struct tally_diag *diag)
{
    const uint64_t last = store_last(store);
    struct node_start start = {
        .hard_state = job_hard_state(store, &safety_file->log),
        .signed_size = safety_file->signed_size,
        .applied = ledger_applied(ledger),
        .size = ledger_size(ledger),
        .boundary = ledger_boundary(ledger),
    };
    const uint64_t from = min_u64(max_u64(start.hard_state.commit, start.applied), last);
    enum tally_err err;

    if (start.applied > last || from == 0)
        return fail(diag, TALLY_E_CORRUPT, "block %llu was applied, but the log ends at %llu",
                    (unsigned long long)start.applied, (unsigned long long)last);
    err = find_lost(store, &safety_file->log, &start.lost, diag);
    if (err == TALLY_OK) err = find_configs(store, start.applied, arena, &start, diag);
    if (err == TALLY_OK) err = ledger_read_former(store, arena, &start.former, diag);
    if (err == TALLY_E_NOT_FOUND) err = TALLY_OK;
    if (err == TALLY_OK) err = ledger_read_level(store, &start.level, diag);
    if (err == TALLY_OK && start.applied > 0) {
        err = ledger_read_pending(store, arena, &start.pending, &start.pending_index, diag);
        if (err == TALLY_E_NOT_FOUND) err = TALLY_OK;
    }
    if (err != TALLY_OK) return err;
    err = job_checkpoint(store, arena, &start.checkpoint);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    *ret_start = start;
    return store_read(store, from, (size_t)(last - from + 1), SIZE_MAX, &ret_start->blocks,
                      &ret_start->blocks_count, diag);
}

enum tally_err job_signed_before(struct store *store,
                                 const struct safety_file_data *safety_file,
                                 struct tally_diag *diag)
{
    struct tally_hash root;
    enum tally_err err;

    if (safety_file->signed_size == 0) return TALLY_OK;
    err = ledger_read_root(store, safety_file->signed_size, &root, diag);
    if (err != TALLY_OK || hash_equal(&root, &safety_file->signed_root)) return err;
    return fail(diag, TALLY_E_SPLIT_VIEW,
                "the Merkle root of the first %llu records differs from the root that this "
                "node cosigned earlier",
                (unsigned long long)safety_file->signed_size);
}

/* ---- from the journal ------------------------------------------------------------------ */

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
static enum tally_err check_block_hash(struct store *store, uint64_t index,
                                       const struct tally_hash *hash)
{
    struct tally_hash stored;
    const enum tally_err err = job_block_hash(store, index, &stored, NULL);

    if (err != TALLY_OK) return err;
    return hash_equal(&stored, hash) ? TALLY_OK : TALLY_E_MISMATCH;
}

/* Return true if the newest comparable block of the log is on the chain or directly precedes
 * it. */
static bool continues_log(struct store *store, const struct chained *chain, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const enum tally_err err =
            check_block_hash(store, chain[i].block.index, &chain[i].hash);

        if (err == TALLY_OK || err == TALLY_E_MISMATCH) return err == TALLY_OK;
    }
    return count > 0 && check_block_hash(store, chain[count - 1].block.index - 1,
                                         &chain[count - 1].previous) == TALLY_OK;
}

bool job_restorable(struct store *store, const struct safety_file_log *recorded,
                    struct safety_file_blocks carried)
{
    if (recorded->last_index == 0) return false;
    if (check_block_hash(store, recorded->last_index, &recorded->last_hash) == TALLY_OK)
        return true;
    struct chained *chain = calloc(carried.count + 1, sizeof *chain);
    const bool restorable =
        chain != NULL &&
        continues_log(store, chain, find_chain(carried, recorded->last_hash, chain));

    free(chain);
    return restorable;
}

enum tally_err job_restore(struct store *store, const struct safety_file_log *recorded,
                           struct safety_file_blocks carried, size_t *ret_restored,
                           struct tally_diag *diag)
{
    struct chained *chain = allocated(calloc(carried.count + 1, sizeof *chain));
    enum tally_err err = TALLY_OK;

    size_t count = find_chain(carried, recorded->last_hash, chain);
    if (!continues_log(store, chain, count)) count = 0;
    for (*ret_restored = 0; count > 0 && err == TALLY_OK; count--) {
        const struct store_block *block = &chain[count - 1].block;
        const struct store_append append = {.blocks = block, .blocks_count = 1};

        if (check_block_hash(store, block->index, &chain[count - 1].hash) == TALLY_OK) continue;
        err = block->index > store_last(store) ? store_append(store, &append, diag)
                                               : store_repair(store, block, diag);
        ++*ret_restored;
    }
    free(chain);
    return err;
}

/* ---- from other members ---------------------------------------------------------------- */

bool job_block_is(struct bytes block, const struct tally_hash *want)
{
    struct block_header header;
    struct tally_hash hash;

    if (block_header_decode(block, &header, NULL) != TALLY_OK) return false;
    block_hash(&header, &hash);
    if (!hash_equal(&hash, want)) return false;
    hash_sha256(block_body(block).data, block_body(block).size, &hash);
    return hash_equal(&hash, &header.body_hash);
}

static enum tally_err repair_one(struct store *store, uint64_t index, job_ask *ask,
                                 void *context, struct tally_diag *diag)
{
    struct block_header next;
    enum tally_err err = job_header(store, index + 1, &next, diag);

    if (err != TALLY_OK) return err;
    struct buffer *found = ask(context, index, &next.previous);

    if (found != NULL && job_block_is(buffer_bytes(found), &next.previous)) {
        const struct store_block block = {index, buffer_bytes(found)};
        err = store_repair(store, &block, diag);
    } else {
        err =
            fail(diag, TALLY_E_NOT_FOUND, "no other member supplied a valid copy of block %llu",
                 (unsigned long long)index);
    }
    buffer_release(found);
    return err;
}

enum tally_err job_repair(struct store *store, uint64_t index, job_ask *ask, void *context,
                          uint64_t *ret_last, struct tally_diag *diag)
{
    struct block_header next;
    uint64_t last = index;
    enum tally_err err;

    while ((err = job_header(store, last + 1, &next, diag)) == TALLY_E_CORRUPT) last++;
    for (uint64_t at = last; at >= index && err == TALLY_OK; at--)
        err = repair_one(store, at, ask, context, diag);
    *ret_last = last;
    return err;
}

/* ---- from a damaged database ----------------------------------------------------------- */

enum tally_err job_salvage(struct store *from, struct store *to, struct tally_diag *diag)
{
    struct store_hard_state hard_state = store_hard_state(from);
    const uint64_t given = store_last(to); /* the genesis, and the history of a recovery */
    const uint64_t commit = max_u64(hard_state.commit, given);
    struct tally_hash previous;
    enum tally_err err = job_block_hash(to, given, &previous, diag);

    if (err != TALLY_OK) return err;
    for (uint64_t next = given + 1; next <= store_last(from);) {
        struct store_block *blocks = NULL;
        size_t count = 0, good = 0;

        if (store_read(from, next, SCAN_BLOCKS, SCAN_SIZE, &blocks, &count, NULL) != TALLY_OK) {
            /* One damaged block fails the whole read, so retry with a single block. */
            if (store_read(from, next, 1, 1, &blocks, &count, NULL) != TALLY_OK) break;
        }
        for (; good < count; good++) {
            struct block_header header;

            if (job_chain_next(&blocks[good], 0, &previous, &header, NULL) != TALLY_OK) break;
        }
        hard_state.commit = min_u64(commit, next + good - 1);
        const struct store_append append = {
            .hard_state = &hard_state, .blocks = blocks, .blocks_count = good};

        err = good > 0 ? store_append(to, &append, diag) : TALLY_OK;
        free(blocks);
        if (err != TALLY_OK) return err;
        next += good;
        if (good < count) break;
    }
    return TALLY_OK;
}
