/* This node's copy of the log: the check that it was not rolled back, the cache of recent
 * blocks, the writes, and the start of apply.
 *
 * One write is in flight while the next is collected. Writes are numbered, and a message
 * that promises something is held until the write with that promise is durable. A block
 * stays in the cache at least until it is committed, durable and verified, so a write or a
 * verification never reads the disk. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "core/node_internal.h"
#include "formats/record/block.h"
#include "program/allocated.h"

/* ---- the rollback check ---------------------------------------------------------------- */

/* The rollback check at startup. Restoring a machine snapshot rolls back the log and the safety
 * file together, which only the other members can detect. A starting node therefore asks them
 * what it acknowledged and cosigned. It does not vote until all have replied, or until enough
 * to form a quorum with it have replied and the rest have had some time. */

enum {
    ASK_HEARTBEATS = 4,
    WAIT_HEARTBEATS = 32, /* how long to wait for the rest after a quorum has replied */
};

static void send_memory(struct node *node, uint32_t to, const struct peer_memory *memory)
{
    struct node_message *message = node_message_new(PEER_MESSAGE_MEMORY);

    message->memory = *memory;
    node_send(node, to, message);
}

static void answer_question(struct node *node, uint32_t to)
{
    const uint64_t last = raft_last_index(node->raft);
    struct peer_memory memory = {
        .answer = true,
        .signed_size = publish_signed_by(node->publish, to),
        .last_index = last,
        .last_term = raft_entry(node->raft, last)->term,
    };
    uint64_t heard_ms;

    if (raft_role(node->raft) == RAFT_LEADER) {
        raft_peer(node->raft, to, &memory.match, &heard_ms);
    }
    send_memory(node, to, &memory);
}

/* Detect a rollback: the member recorded a later acknowledgement or cosignature than we have
 * or know to be lost. The exact loss is unknown, so the end of that member's log is returned as
 * an upper bound. Index 0 means no rollback. */
static struct raft_lost find_rollback(struct node *node, const struct peer_memory *memory)
{
    const uint64_t signed_size = max_u64(node->signed_size, node->signed_before);
    const uint64_t known_lost = raft_lost(node->raft).index;
    const uint64_t last = raft_last_index(node->raft);

    if (memory->match <= max_u64(last, known_lost) && memory->signed_size <= signed_size)
        return (struct raft_lost){0};
    if (memory->signed_size > signed_size) node->signed_before = memory->signed_size;
    return (struct raft_lost){.index = memory->last_index, .term = memory->last_term};
}

/* Return true if all other voters have replied, or if enough to form a quorum with us
 * replied WAIT_HEARTBEATS ago. */
static bool enough_have_replied(struct node *node)
{
    const struct raft_members *members = raft_members(node->raft);
    uint32_t voters = 0, silent = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        if (!members->voters[i]) continue;
        voters++;
        silent += members->ids[i] != node->config.publish->self && (node->told >> i & 1) == 0;
    }
    if (silent == 0) return true;
    if (voters - silent < voters / 2 + 1) return false;
    if (node->suffices_at_ms == 0)
        node->suffices_at_ms =
            node->now_ms + (uint64_t)node->config.heartbeat_ms * WAIT_HEARTBEATS;
    return node->now_ms >= node->suffices_at_ms;
}

static void vote_again(struct node *node)
{
    struct raft_event event = {.type = RAFT_EVENT_REMEMBERED};

    if (!enough_have_replied(node)) return;
    node->asking = false;
    node_feed(node, &event);
}

void node_memory_tick(struct node *node)
{
    const struct raft_members *members = raft_members(node->raft);
    const struct peer_memory question = {0};

    if (node->asking) vote_again(node);
    if (!node->asking || node->now_ms < node->ask_at_ms) return;
    node->ask_at_ms = node->now_ms + (uint64_t)node->config.heartbeat_ms * ASK_HEARTBEATS;
    for (uint32_t i = 0; i < members->count; i++) {
        if (!members->voters[i] || members->ids[i] == node->config.publish->self) continue;
        if ((node->told >> i & 1) == 0) send_memory(node, members->ids[i], &question);
    }
}

/* Only the first reply of each member that was asked counts. Otherwise an attacker with one
 * member's key could disable the other members repeatedly and at any time. */
void node_on_memory(struct node *node, uint32_t from, const struct peer_memory *memory)
{
    const int position = node_position(node, from);
    struct raft_event event = {.type = RAFT_EVENT_REMEMBERED};

    if (!memory->answer) {
        answer_question(node, from);
        return;
    }
    if (!node->asking || position < 0 || (node->told >> position & 1) != 0) return;
    node->told |= UINT32_C(1) << position;
    event.lost = find_rollback(node, memory);
    if (event.lost.index > 0) {
        node_log(node->out, "peer_remembers_more", from, memory->signed_size);
        node_feed(node, &event);
    }
    vote_again(node);
}

/* ---- the cache of recent blocks -------------------------------------------------------- */

enum {
    APPLY_BLOCKS_MAX = 64, /* blocks in one APPLY job */
    APPLY_GATHER_MS = 20,  /* longest time that a follower defers applying */
    APPLY_GATHER = 4,      /* most blocks deferred; they may delay a proof */
};

struct slot *node_slot(struct node *node, uint64_t index)
{
    struct slot *slot = &node->slots[index % RAFT_RING];

    return index > 0 && slot->index == index ? slot : NULL;
}

struct slot *node_slot_put(struct node *node, uint64_t index, struct buffer *block)
{
    struct slot *slot = &node->slots[index % RAFT_RING];
    struct block_header header;

    const enum tally_err err = block_header_decode(buffer_bytes(block), &header, NULL);
    ASSERT(err == TALLY_OK && header.index == index);
    if (slot->block != NULL) node->cached_size -= slot->block->size;
    buffer_release(slot->block);
    *slot = (struct slot){
        .index = index,
        .term = header.term,
        .time_ms = header.time_ms,
        .leader = header.leader,
        .size = (uint32_t)block->size,
        .boundary = header.boundary,
        .block = buffer_hold(block),
    };
    block_hash(&header, &slot->hash);
    node->cached_size += block->size;
    if (node->cached_from == 0 || index < node->cached_from) node->cached_from = index;
    return slot;
}

void node_slots_truncate(struct node *node, uint64_t from)
{
    struct slot *slot;

    for (uint64_t index = from; (slot = node_slot(node, index)) != NULL; index++) {
        if (slot->block != NULL) node->cached_size -= slot->block->size;
        buffer_release(slot->block);
        *slot = (struct slot){0};
    }
    if (node->durable >= from) node->durable = from - 1;
    if (node->checked >= from) node->checked = from - 1;
}

/* Evict the oldest blocks that are committed, durable and verified. An uncommitted block stays,
 * because no other member may have a copy with which to repair ours. The last block stays,
 * because the next block's timestamp depends on it. */
void node_slots_evict(struct node *node)
{
    const uint64_t last = raft_last_index(node->raft);

    while (node->cached_size > node->config.cache_size && node->cached_from < last) {
        struct slot *slot = node_slot(node, node->cached_from);

        if (slot != NULL && slot->block != NULL) {
            if (slot->index > node->durable || slot->index > node->checked) return;
            if (slot->index > raft_commit(node->raft)) return;
            node->cached_size -= slot->block->size;
            buffer_release(slot->block);
            slot->block = NULL;
        }
        node->cached_from++;
    }
}

/* ---- writes ---------------------------------------------------------------------------- */

static bool write_collected(const struct node *node)
{
    return node->write.hard_state_set || node->write.truncate_from > 0 || node->write.from > 0;
}

uint64_t node_write_newest(const struct node *node)
{
    if (write_collected(node)) return node->write.number + 1;
    return node->write.in_flight ? node->write.number : 0;
}

void node_write_collect(struct node *node, const struct raft_effects *fx)
{
    const uint64_t truncate_from = fx->truncate_from;

    if (fx->persist_hard_state) node->write.hard_state_set = true;
    if (truncate_from > 0) {
        if (node->write.to >= truncate_from) node->write.to = truncate_from - 1;
        if (node->write.to < node->write.from) node->write.from = node->write.to = 0;
        if (node->write.truncate_from == 0 || truncate_from < node->write.truncate_from) {
            node->write.truncate_from = truncate_from;
        }
    }
    if (fx->append_last >= fx->append_first && fx->append_last > 0) {
        ASSERT(node->write.from == 0 || fx->append_first == node->write.to + 1);
        if (node->write.from == 0) node->write.from = fx->append_first;
        node->write.to = fx->append_last;
    }
}

static struct node_log_end log_end(struct node *node, uint64_t index)
{
    const struct slot *slot = node_slot(node, index);

    ASSERT(slot != NULL);
    return (struct node_log_end){.index = index, .term = slot->term, .hash = slot->hash};
}

void node_write_begin(struct node *node)
{
    const struct store_hard_state hard_state = {
        .term = raft_term(node->raft),
        .vote = raft_vote(node->raft),
        .commit = raft_commit(node->raft),
    };
    struct node_action *action;
    size_t count = 0;

    if (node->write.in_flight || node->halted) return;
    if (!write_collected(node)) return;
    action = node_action_add(node->out, NODE_WRITE);
    action->write.hard_state = hard_state;
    node->write.hard_term = hard_state.term;
    action->write.truncate_from = node->write.truncate_from;
    action->write.first = node->write.from;
    node->write.last = node->write.last_term = 0;
    if (node->write.from > 0) {
        count = (size_t)(node->write.to - node->write.from + 1);
        action->write.blocks = allocated(calloc(count, sizeof *action->write.blocks));
        for (size_t i = 0; i < count; i++) {
            const struct slot *slot = node_slot(node, node->write.from + i);

            ASSERT(slot != NULL && slot->block != NULL);
            action->write.blocks[i] = buffer_hold(slot->block);
            node->write.last_term = slot->term;
        }
        action->write.blocks_count = count;
        node->write.last = node->write.to;
    }
    action->write.lost = raft_lost(node->raft).index > 0;
    if (node->write.truncate_from > 0) {
        action->write.kept = log_end(node, node->write.truncate_from - 1);
    }
    action->write.end = node->write.from > 0            ? log_end(node, node->write.to)
                        : node->write.truncate_from > 0 ? action->write.kept
                                                        : log_end(node, node->durable);
    node->write.in_flight = true;
    node->write.began_ms = node->now_ms;
    node->write.number++;
    node->write.hard_state_set = false;
    node->write.truncate_from = node->write.from = node->write.to = 0;
}

void node_hold(struct node *node, uint64_t write, uint32_t to, struct node_message *message)
{
    ALLOCATED(ARRAY_RESERVE(node->held, node->held_capacity, node->held_count + 1));
    node->held[node->held_count++] =
        (struct held_message){.write = write, .to = to, .message = message};
}

void node_held_release(struct node *node)
{
    size_t kept = 0;

    for (size_t i = 0; i < node->held_count; i++) {
        const struct held_message held = node->held[i];

        if (held.write > node->write.number || node->write.in_flight)
            node->held[kept++] = held;
        else
            node_send(node, held.to, held.message);
    }
    node->held_count = kept;
}

/* ---- applying -------------------------------------------------------------------------- */

/* Return true to defer applying. The leader never defers, because clients wait for it. A
 * follower batches blocks until one is a boundary, because a job costs more than a small block
 * does. */
static bool gather_to_apply(struct node *node, uint64_t to)
{
    if (node->apply_since_ms == 0) node->apply_since_ms = node->now_ms;
    if (node->applied < node->forward.index) return false; /* a client is waiting */
    if (raft_role(node->raft) == RAFT_LEADER || to >= node->applied + APPLY_GATHER ||
        node->now_ms >= node->apply_since_ms + APPLY_GATHER_MS)
        return false;
    for (uint64_t index = node->applied + 1; index <= to; index++) {
        const struct slot *slot = node_slot(node, index);

        if (slot == NULL || slot->boundary) return false;
    }
    return true;
}

/* Start an APPLY job for blocks that are committed, durable and checked. Committed blocks
 * that failed verification get a separate job, which marks them Void. */
void node_apply_begin(struct node *node)
{
    const uint64_t commit = raft_commit(node->raft);
    uint64_t to = commit < node->durable ? commit : node->durable;
    struct node_action *action;
    bool verified;

    if (node->halted || node->config.stuck || node->apply_to != node->applied) return;
    if (to > node->checked) to = node->checked;
    if (to > node->applied + APPLY_BLOCKS_MAX) to = node->applied + APPLY_BLOCKS_MAX;
    if (to <= node->applied || gather_to_apply(node, to)) return;
    node->apply_since_ms = 0;

    const uint64_t first = node->applied + 1;

    if (first <= node->unchecked_to) {
        verified = false;
        if (to > node->unchecked_to) to = node->unchecked_to;
    } else {
        const struct slot *slot = node_slot(node, first);

        verified = slot != NULL && slot->check == CHECK_OK;
        for (uint64_t index = first + 1; index <= to; index++) {
            slot = node_slot(node, index);
            if ((slot != NULL && slot->check == CHECK_OK) != verified) to = index - 1;
        }
    }
    action = node_action_add(node->out, NODE_APPLY);
    action->apply.from = first;
    action->apply.to = to;
    action->apply.verified = verified;
    node->apply_to = to;
}
