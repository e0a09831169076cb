/* The work on the block log: writing blocks, reading them for other members, and applying
 * them.
 *
 * The safety file must never name a block that the log may lack. A write therefore moves the
 * file's end back before it truncates, and forward only when the new blocks are durable. The
 * exception is a log that was rolled back, for which the file keeps the old end until the
 * log has caught up. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/jobs/jobs.h"

/* ---- writing --------------------------------------------------------------------------- */

enum tally_err job_write(struct store *store, const struct node_action *write, bool carried,
                         struct tally_diag *diag)
{
    struct store_block *blocks =
        allocated(calloc(write->write.blocks_count + 1, sizeof *blocks));
    const struct store_append append = {
        .hard_state = &write->write.hard_state,
        .truncate_from = write->write.truncate_from,
        .blocks = blocks,
        .blocks_count = write->write.blocks_count,
        .unsynced = carried,
    };
    enum tally_err err;

    for (size_t i = 0; i < write->write.blocks_count; i++) {
        blocks[i] =
            (struct store_block){write->write.first + i, buffer_bytes(write->write.blocks[i])};
    }
    err = store_append(store, &append, diag);
    for (size_t i = 0; i < append.blocks_count && err == TALLY_OK; i++)
        store_keep(store, blocks[i].index, write->write.blocks[i]);
    free(blocks);
    return err;
}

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

/* ---- reading --------------------------------------------------------------------------- */

enum tally_err job_header(struct store *store, uint64_t index, struct block_header *ret_header,
                          struct tally_diag *diag)
{
    struct store_block *block = NULL;
    size_t count = 0;
    enum tally_err err = store_read(store, index, 1, 1, &block, &count, diag);

    if (err == TALLY_OK) err = block_header_decode(block[0].data, ret_header, diag);
    free(block);
    return err;
}

enum tally_err job_block_hash(struct store *store, uint64_t index, struct tally_hash *ret_hash,
                              struct tally_diag *diag)
{
    struct block_header header;
    const enum tally_err err = job_header(store, index, &header, diag);

    if (err == TALLY_OK) block_hash(&header, ret_hash);
    return err;
}

enum tally_err job_chain_next(const struct store_block *block, uint64_t term_min,
                              struct tally_hash *previous, struct block_header *ret_header,
                              struct tally_diag *diag)
{
    if (block_header_decode(block->data, ret_header, diag) != TALLY_OK) return TALLY_E_CORRUPT;
    if (ret_header->index != block->index || ret_header->term < term_min ||
        (!hash_is_zero(previous) && !hash_equal(&ret_header->previous, previous)))
        return fail(diag, TALLY_E_CORRUPT,
                    "block %llu does not continue the chain of blocks: its header does not "
                    "match the previous block",
                    (unsigned long long)block->index);
    block_hash(ret_header, previous);
    return TALLY_OK;
}

enum tally_err job_read(struct store *store, const struct node_action *action,
                        struct node_message *ret_message, struct node_event *ret_done,
                        struct tally_diag *diag)
{
    const uint64_t from = action->read.from, to = action->read.to;
    struct raft_message raft = action->read.message;
    struct block_header previous;
    struct store_block *blocks = NULL;
    size_t count = min_u64(to - from + 1, RAFT_BATCH_MAX);
    enum tally_err err;

    ASSERT(from <= to && action->type == NODE_READ);
    *ret_done = (struct node_event){
        .type = NODE_READ_DONE,
        .read_done = {.to = action->read.member, .first = from, .last = from - 1}};
    if (action->read.answer && from > 1) { /* a backfill does not name the previous block yet */
        err = job_header(store, from - 1, &previous, diag);
        if (err != TALLY_OK) return err;
        raft.prev_index = from - 1;
        raft.prev_term = previous.term;
        block_hash(&previous, &raft.prev_hash);
    }
    err = store_read(store, from, count, LIMIT_BLOCK_SIZE, &blocks, &count, diag);
    if (err != TALLY_OK) return err;

    raft.entries_count = (uint32_t)count;
    *ret_message = (struct node_message){.kind = PEER_MESSAGE_RAFT, .raft = raft};
    ret_done->read_done.last += count;
    for (size_t i = 0; i < count; i++) {
        ret_message->blocks[i] = allocated(buffer_copy(blocks[i].data));
        ret_done->read_done.size += blocks[i].data.size;
    }
    free(blocks);
    return TALLY_OK;
}

/* ---- applying -------------------------------------------------------------------------- */

static void *copy(struct region *region, const void *data, size_t size)
{
    return size == 0 ? NULL : memcpy(region_alloc(region, size), data, size);
}

/* Copy the parts of a result that live in the ledger's arena. */
static void copy_result(struct ledger_block_result *result, struct region *region)
{
    struct ledger_event_result *events =
        copy(region, result->events, result->events_count * sizeof *events);

    for (uint32_t i = 0; i < result->events_count; i++)
        events[i].failed_rules = copy(region, events[i].failed_rules,
                                      events[i].failed_rules_count * sizeof(uint16_t));
    result->events = events;
    result->pending.data = copy(region, result->pending.data, result->pending.size);
    result->config.data = copy(region, result->config.data, result->config.size);
}

enum tally_err job_apply(struct store *store, struct ledger *ledger, uint64_t from, uint64_t to,
                         bool verified, struct job_applied *ret_applied,
                         struct tally_diag *diag)
{
    struct job_applied applied = {.region = region_open()};
    enum tally_err err = TALLY_OK;
    size_t unwritten = 0; /* bytes of blocks; their changes take several times as much memory */

    ASSERT(from <= to);
    applied.results = region_zalloc(applied.region, to - from + 1, sizeof *applied.results);
    for (uint64_t index = from; index <= to && err == TALLY_OK; index++) {
        struct ledger_block_result *result = &applied.results[applied.count++];
        struct buffer *block = NULL;

        err = store_hold(store, index, &block, diag);
        if (err != TALLY_OK) break;
        err = ledger_apply(ledger, buffer_bytes(block), verified, result, diag);
        if (err == TALLY_OK) copy_result(result, applied.region);
        unwritten += block->size;
        buffer_release(block);
        if (err != TALLY_OK || unwritten < LIMIT_BLOCK_SIZE) continue;
        err = ledger_write(ledger, diag);
        unwritten = 0;
    }
    if (err == TALLY_OK) err = ledger_flush(ledger, diag);
    applied.level = ledger_level(ledger);
    if (err == TALLY_OK)
        *ret_applied = applied;
    else
        region_close(applied.region);
    return err;
}
