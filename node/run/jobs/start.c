/* Startup jobs: reconciling the safety file with the log, and salvaging a damaged log. */
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "crypto/hash.h"
#include "formats/record/block.h"
#include "run/jobs/jobs.h"

/* Limits of one read of the log. */
enum { SCAN_BLOCKS = 256, SCAN_SIZE = 8 * LIMIT_BLOCK_SIZE };

struct safety_file_log job_safety_file_before(const struct safety_file_log *old,
                                              const struct node_action *write)
{
    const struct node_log_end *kept = &write->write.kept;
    struct safety_file_log next = *old;

    if (kept->index == 0 || write->write.lost || old->last_index <= kept->index) return next;
    next.last_index = kept->index;
    next.last_term = kept->term;
    next.last_hash = kept->hash;
    return next;
}

struct safety_file_log job_safety_file_after(const struct safety_file_log *old,
                                             const struct node_action *write)
{
    const struct node_log_end *end = &write->write.end;
    struct safety_file_log next = *old;

    next.term = write->write.hard_state.term;
    next.vote = write->write.hard_state.vote;
    if (write->write.lost && (end->term < old->last_term ||
                              (end->term == old->last_term && end->index < old->last_index))) {
        return next;
    }
    next.last_index = end->index;
    next.last_term = end->term;
    next.last_hash = end->hash;
    return next;
}

bool job_safety_file_same(const struct safety_file_log *a, const struct safety_file_log *b)
{
    return a->term == b->term && a->vote == b->vote && a->last_index == b->last_index &&
           a->last_term == b->last_term && hash_equal(&a->last_hash, &b->last_hash);
}

/* The journal has no commit index. A leader that had restored a Config from it would not know
 * that the authorising event is committed, so its followers would never accept the Config. */
static bool has_config(const struct node_action *write)
{
    for (size_t i = 0; i < write->write.blocks_count; i++) {
        struct block_header header;

        if (block_header_decode(buffer_bytes(write->write.blocks[i]), &header, NULL) !=
                TALLY_OK ||
            header.kind == BLOCK_CONFIG)
            return true;
    }
    return false;
}

bool job_safety_file_may_carry(const struct safety_file_log *old,
                               const struct node_action *write)
{
    return write->write.blocks_count > 0 && write->write.first == old->last_index + 1 &&
           write->write.truncate_from == 0 && !write->write.lost &&
           write->write.hard_state.term == old->term &&
           write->write.hard_state.vote == old->vote && !has_config(write);
}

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
                                 uint32_t *capacity, struct tally_diag *diag)
{
    struct block_header header;
    struct bytes config;
    const enum tally_err err = block_header_decode(block->data, &header, diag);

    if (err != TALLY_OK || header.kind != BLOCK_CONFIG) return err;
    if (*count == *capacity) {
        const uint32_t more = 2 * *capacity + 8;
        struct node_config_block *grown = arena_zalloc(arena, more, sizeof *grown);

        if (grown == NULL) return TALLY_E_NO_MEMORY;
        if (*count > 0) memcpy(grown, *configs, *count * sizeof *grown);
        *configs = grown;
        *capacity = more;
    }
    config = arena_copy(arena, block_body(block->data));
    if (config.data == NULL) return TALLY_E_NO_MEMORY;
    (*configs)[(*count)++] =
        (struct node_config_block){.index = block->index, .config = config};
    return TALLY_OK;
}

/* Find the Config blocks above the applied index, which are in force although the state does
 * not reflect them yet. After a rebuild, these are all the Config blocks of the ledger. */
static enum tally_err find_configs(struct store *store, uint64_t applied, struct arena *arena,
                                   struct node_start *start, struct tally_diag *diag)
{
    struct node_config_block *configs = NULL;
    uint32_t capacity = 0;
    enum tally_err err = TALLY_OK;

    for (uint64_t from = applied + 1; from <= store_last(store) && err == TALLY_OK;) {
        struct store_block *blocks = NULL;
        size_t count = 0;

        err = store_read(store, from, SCAN_BLOCKS, SCAN_SIZE, &blocks, &count, diag);
        for (size_t i = 0; i < count && err == TALLY_OK; i++) {
            err =
                add_config(&blocks[i], arena, &configs, &start->configs_count, &capacity, diag);
        }
        free(blocks);
        from += count;
    }
    start->configs = configs;
    return err;
}

enum tally_err job_start(struct store *store, const struct ledger *ledger,
                         const struct safety_file_data *safety_file, struct arena *arena,
                         struct node_start *ret_start, struct store_block **ret_blocks,
                         struct store_value *ret_checkpoint, struct tally_diag *diag)
{
    const uint64_t last = store_last(store);
    struct node_start start = {
        .hard_state = job_hard_state(store, &safety_file->log),
        .signed_size = safety_file->signed_size,
        .applied = ledger_applied(ledger),
        .size = ledger_size(ledger),
        .boundary = ledger_boundary(ledger),
    };
    uint64_t from =
        start.hard_state.commit > start.applied ? start.hard_state.commit : start.applied;
    struct store_value checkpoint = {0};
    enum tally_err err;

    if (from > last) from = last;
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
    err = store_read(store, from, (size_t)(last - from + 1), SIZE_MAX, ret_blocks,
                     &start.blocks_count, diag);
    if (err != TALLY_OK) return err;
    err = job_checkpoint(store, &checkpoint);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) {
        free(*ret_blocks);
        return err;
    }
    start.blocks = *ret_blocks;
    start.checkpoint = bytes_of(checkpoint.data, checkpoint.size);
    *ret_checkpoint = checkpoint;
    *ret_start = start;
    return TALLY_OK;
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

enum tally_err job_salvage(struct store *from, struct store *to, struct tally_diag *diag)
{
    struct store_hard_state hard_state = store_hard_state(from);
    const uint64_t given = store_last(to); /* the genesis, and the history of a recovery */
    const uint64_t commit = hard_state.commit > given ? hard_state.commit : given;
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

            if (block_header_decode(blocks[good].data, &header, NULL) != TALLY_OK) break;
            if (header.index != next + good) break;
            if (!hash_equal(&header.previous, &previous)) break;
            block_hash(&header, &previous);
        }
        hard_state.commit = commit < next + good - 1 ? commit : next + good - 1;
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
