/* Turns events into actions. Each step applies the event's direct changes, runs the Raft step
 * and its effects, and then, always in this order, proposes, starts a write and starts an
 * apply. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "core/node_internal.h"
#include "crypto/hash.h"
#include "formats/record/block.h"

enum {
    BACKLOG_BLOCKS_MAX = 512,    /* blocks not yet written or verified */
    BACKLOG_BLOCKS_MAX_LOW = 32, /* the limit when disk space is low */
};

/* The metadata that Raft needs for the blocks of a message. */
struct described {
    uint32_t count;
    struct raft_entry entries[RAFT_BATCH_MAX];
    struct raft_members members[RAFT_BATCH_MAX]; /* of the Configs */
    const struct raft_members *pointers[RAFT_BATCH_MAX];
};

static uint32_t from_of(const struct node_message *message)
{
    return message->raft.from;
}

/* Decode the membership if the block is an uncommitted Config. A Config is accepted if it is
 * already in our log or node_members_expect() allows it. Returns false if it cannot be accepted
 * yet. */
static bool config_describe(struct node *node, const struct block_header *header,
                            struct bytes block, struct raft_members *ret_members,
                            const struct raft_members **ret_pointer)
{
    const struct slot *slot = node_slot(node, header->index);
    struct tally_hash hash;

    *ret_pointer = NULL;
    if (header->kind != BLOCK_CONFIG || header->index <= raft_commit(node->raft)) return true;
    block_hash(header, &hash);
    if (slot == NULL || !hash_equal(&slot->hash, &hash)) {
        if (!node_members_expect(node, block_body(block))) return false;
    }
    if (!node_members_decode(node, block_body(block), ret_members)) return false;
    *ret_pointer = ret_members;
    return true;
}

/* Check that the blocks of an AppendEntries decode, are chained by hash and have no
 * timestamp too far in the future, and fill in their metadata for Raft. */
static bool blocks_describe(struct node *node, const struct node_message *message,
                            struct described *ret_blocks, const char **ret_why)
{
    const struct raft_message *raft = &message->raft;
    const struct slot *before = node_slot(node, raft->prev_index);
    uint64_t latest_ms = node->wall_ms + node->config.future_ms;
    struct tally_hash previous = raft->prev_hash;

    /* If the clocks were set back, block timestamps stay constant until the clocks catch
     * up. */
    if (before != NULL && before->time_ms > latest_ms) latest_ms = before->time_ms;

    ret_blocks->count = raft->entries_count;
    for (uint32_t i = 0; i < raft->entries_count; i++) {
        struct block_header header;

        *ret_why = "blocks_malformed";
        if (block_header_decode(buffer_bytes(message->blocks[i]), &header, NULL) != TALLY_OK) {
            return false;
        }
        if (header.index != raft->prev_index + 1 + i || header.term > raft->term) return false;
        if (header.kind == BLOCK_HISTORY) return false; /* only initialisation stores these */
        *ret_why = "blocks_unchained";
        if (!hash_equal(&header.previous, &previous)) return false;
        *ret_why = "blocks_in_future";
        if (header.time_ms > latest_ms) {
            node->future_at_ms = node->now_ms;
            return false;
        }
        if (!config_describe(node, &header, buffer_bytes(message->blocks[i]),
                             &ret_blocks->members[i], &ret_blocks->pointers[i])) {
            /* The Config must wait until its authorising event is applied here. Accept the
             * blocks before it. */
            node_log(node->out, "config_not_expected", from_of(message), header.index);
            ret_blocks->count = i;
            return true;
        }
        block_hash(&header, &previous);
        ret_blocks->entries[i] = (struct raft_entry){
            .term = header.term,
            .size = (uint32_t)message->blocks[i]->size,
            .hash = previous,
        };
    }
    return true;
}

/* Return true if writes or verification lag so far that more blocks would only fill memory.
 * The leader resends dropped blocks. */
static bool backlog(const struct node *node)
{
    const uint64_t done = node->durable < node->checked ? node->durable : node->checked;

    return raft_last_index(node->raft) >
           done + (node->space == SPACE_GOOD ? BACKLOG_BLOCKS_MAX : BACKLOG_BLOCKS_MAX_LOW);
}

static void on_raft_message(struct node *node, uint32_t from,
                            const struct node_message *message)
{
    static struct described blocks; /* large; used only by the event loop */
    struct raft_event event = {.type = RAFT_EVENT_MESSAGE};
    const char *why = "";

    if (message->raft.from != from || message->raft.to != node->config.publish->self) return;
    /* Drop blocks while the disk is full. Raft treats the message as lost. */
    if (message->raft.entries_count > 0 && node->space == SPACE_FULL) return;
    if (message->raft.entries_count > 0 && backlog(node)) {
        node_log(node->out, "blocks_dropped_backlog", raft_last_index(node->raft),
                 node->checked);
        return;
    }
    event.message = message->raft;
    if (message->raft.type == RAFT_APPEND_REPLY) {
        node_fit_clock(node, from, message->raft.wall_ms);
    }
    if (message->raft.type == RAFT_APPEND) {
        if (message->raft.entries_count > RAFT_BATCH_MAX) return;
        if (!blocks_describe(node, message, &blocks, &why)) {
            /* Raft treats the message as lost, so the election timer keeps running. */
            node_log(node->out, why, from, message->raft.prev_index + 1);
            return;
        }
        event.message.entries_count = blocks.count;
        event.entries = blocks.entries;
        event.entries_members = blocks.pointers;
    }
    node->incoming = message;
    node_feed(node, &event);
    node->incoming = NULL;
    node_forward_commit(node);
}

static void on_message(struct node *node, const struct node_event *event)
{
    const struct node_message *message = event->message.message;

    switch (message->kind) {
    case NODE_MESSAGE_RAFT:
        on_raft_message(node, event->message.from, message);
        return;
    case NODE_MESSAGE_MEMORY:
        node_on_memory(node, event->message.from, &message->memory);
        return;
    case NODE_MESSAGE_FORWARD:
        node_on_forward(node, event->message.from, message);
        return;
    case NODE_MESSAGE_COSIGNATURE:
        if (message->cosignature.member != event->message.from) return;
        node_published(node, publish_add(node->publish, &message->cosignature));
        /* Send the commit index again: the publication policy may need members that received
         * the block after it was committed. */
        if (node_lead_publishes(node)) node->boundary_told = 0;
        return;
    }
}

static void on_written(struct node *node)
{
    struct raft_event event = {.type = RAFT_EVENT_PERSISTED};
    const uint64_t took_ms = node->now_ms - node->write.began_ms;
    uint64_t reached = node->write.last;

    ASSERT(node->write.in_flight);
    node->write.in_flight = false;
    /* Blocks that were truncated during the write do not count as durable. */
    if (node->write.truncate_from > 0 && reached >= node->write.truncate_from) {
        reached = node->write.truncate_from - 1;
    }
    if (reached > node->durable) node->durable = reached;
    node_held_release(node);
    event.persisted.index = node->write.last;
    event.persisted.term = node->write.last_term;
    event.persisted.hard_term = node->write.hard_term;
    node_feed(node, &event);
    node_fit_written(node, took_ms);
}

static void on_verified(struct node *node, const struct node_event *event)
{
    struct slot *slot = node_slot(node, event->verified.index);

    if (slot == NULL || slot->term != event->verified.term || slot->check != CHECK_ASKED)
        return;
    slot->check = event->verified.ok ? CHECK_OK : CHECK_FAILED;
    node_checks_advance(node);
}

static void on_read_done(struct node *node, const struct node_event *event)
{
    struct raft_event done = {.type = RAFT_EVENT_RANGE_SENT};

    done.range_sent.to = event->read_done.to;
    done.range_sent.first = event->read_done.first;
    done.range_sent.last = event->read_done.last;
    done.range_sent.size = event->read_done.size;
    node_feed(node, &done);
}

static void on_session(struct node *node, uint32_t member)
{
    struct raft_event reset = {.type = RAFT_EVENT_PEER_RESET};

    reset.peer = member;
    node_feed(node, &reset);
    node_forward_abandon(node, member);
}

static void on_transfer(struct node *node, const struct node_event *event)
{
    struct raft_event transfer = {.type = RAFT_EVENT_TRANSFER};

    transfer.transfer_to = event->transfer.to;
    node_feed(node, &transfer);
    node_forward_transfer(node, event->transfer.request);
}

static void on_tick(struct node *node, const struct node_event *event)
{
    struct raft_event tick = {.type = RAFT_EVENT_TICK};

    node->reading = event->reading;
    node_feed(node, &tick);
    node_fit_tick(node);
    node_members_tick(node);
    node_memory_tick(node);
    node_client_expire(node);
    node_read_tick(node);
    node_forward_settle(node);
    node_sign_begin(node); /* the newest boundary may predate a restart */
    node_repeat_cosignature(node);
}

/* A read-only node only answers clients. It does not vote, acknowledge, apply or sign. */
static void step_read_only(struct node *node, const struct node_event *event)
{
    if (event->type == NODE_TICK) node_client_expire(node);
    if (event->type == NODE_APPEND) node_client_append(node, event);
    if (event->type == NODE_WAIT) node_client_wait(node, event);
}

/* Ticks arrive several times per heartbeat, so a longer gap between steps means that the
 * process was not scheduled. That time is excluded from now_ms, so that it is not mistaken for
 * a silent peer or a slow disk. */
static void pass_time(struct node *node, uint64_t now_ms)
{
    const uint64_t passed_ms = now_ms - node->paused_ms - node->now_ms;

    if (passed_ms > node->config.heartbeat_ms)
        node->paused_ms += passed_ms - node->config.heartbeat_ms;
    node->now_ms = now_ms - node->paused_ms;
}

void node_step(struct node *node, const struct node_event *event, struct node_actions *actions)
{
    if (node->halted) return;
    node->out = actions;
    pass_time(node, event->now_ms);
    node->wall_ms = event->wall_ms;
    node->random = event->random;
    if (node->config.read_only) {
        step_read_only(node, event);
        node->out = NULL;
        return;
    }
    switch (event->type) {
    case NODE_TICK:
        on_tick(node, event);
        break;
    case NODE_MESSAGE:
        on_message(node, event);
        break;
    case NODE_SESSION:
        on_session(node, event->session_from);
        break;
    case NODE_APPEND:
        node_client_append(node, event);
        break;
    case NODE_WAIT:
        node_client_wait(node, event);
        break;
    case NODE_WRITTEN:
        on_written(node);
        break;
    case NODE_VERIFIED:
        on_verified(node, event);
        break;
    case NODE_APPLIED:
        node_applied(node, event);
        break;
    case NODE_SIGNED:
        node_signed(node, &event->cosigned);
        break;
    case NODE_READ_DONE:
        on_read_done(node, event);
        break;
    case NODE_TRANSFER:
        on_transfer(node, event);
        break;
    case NODE_RELAY:
        node_forward_relay(node, event);
        break;
    case NODE_SPACE:
        node_fit_space(node, event->space);
        break;
    case NODE_LOG_KEY:
        node_log_key_held(node, event->log_key.key, event->log_key.shared);
        break;
    }
    node_lead(node);
    node_write_begin(node);
    node_apply_begin(node);
    node_slots_evict(node);
    node->out = NULL;
}
