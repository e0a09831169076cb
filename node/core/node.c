/* Turns events into actions. Each step applies the event's direct changes, runs the Raft
 * step and its effects, and then, always in this order, proposes, starts a write and starts
 * an apply.
 *
 * The node does no I/O and reads no clock, so the simulator runs the same code. Invariants:
 * - At most one write, one apply and one cosignature are in progress.
 * - A block is applied only when it is committed, durable here and checked.
 * - Raft sees a received block only after its header and its hash chain were checked.
 * - A node that has seen two conflicting signed statements halts, and ignores all later
 *   events. */
#include "core/node.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "core/node_internal.h"
#include "crypto/hash.h"
#include "formats/record/block.h"
#include "program/allocated.h"

/* ---- the list of actions --------------------------------------------------------------- */

struct node_action *node_action_add(struct node_actions *actions, enum node_action_type type)
{
    ALLOCATED(ARRAY_RESERVE(actions->items, actions->capacity, actions->count + 1));
    actions->items[actions->count] = (struct node_action){.type = type};
    return &actions->items[actions->count++];
}

void node_log(struct node_actions *actions, const char *name, uint64_t a, uint64_t b)
{
    struct node_action *action = node_action_add(actions, NODE_LOG);

    action->log.name = name;
    action->log.a = a;
    action->log.b = b;
}

struct node_message *node_message_new(enum peer_message_kind kind)
{
    struct node_message *message = allocated(calloc(1, sizeof *message));

    message->kind = kind;
    return message;
}

void node_send(struct node *node, uint32_t to, struct node_message *message)
{
    struct node_action *action = node_action_add(node->out, NODE_SEND);

    action->send.to = to;
    action->send.message = message;
}

void node_message_release(struct node_message *message)
{
    if (message->kind == PEER_MESSAGE_FORWARD) {
        buffer_release(message->payload);
        message->payload = NULL;
    }
    if (message->kind != PEER_MESSAGE_RAFT || message->raft.type != RAFT_APPEND) return;
    for (size_t i = 0; i < RAFT_BATCH_MAX; i++) {
        buffer_release(message->blocks[i]);
        message->blocks[i] = NULL;
    }
}

void node_action_release(struct node_action *action)
{
    switch (action->type) {
    case NODE_WRITE:
        for (size_t i = 0; i < action->write.blocks_count; i++) {
            buffer_release(action->write.blocks[i]);
        }
        free(action->write.blocks);
        break;
    case NODE_SEND:
        if (action->send.message != NULL) node_message_release(action->send.message);
        free(action->send.message);
        break;
    case NODE_VERIFY:
        buffer_release(action->verify.block);
        break;
    case NODE_ANSWER_APPEND:
        free(action->answer_append.events);
        buffer_release(action->answer_append.checkpoint);
        buffer_release(action->answer_append.response);
        break;
    case NODE_ANSWER_WAIT:
        buffer_release(action->answer_wait.checkpoint);
        break;
    case NODE_MEMBERS:
        free(action->members.list);
        break;
    case NODE_PUBLISH:
        buffer_release(action->publish.checkpoint);
        break;
    case NODE_APPLY:
    case NODE_SIGN:
    case NODE_READ:
    case NODE_LOG:
        break;
    case NODE_HALT:
        free(action->halt.evidence);
        break;
    }
    action->type = NODE_LOG; /* makes a second release harmless */
}

void node_actions_clear(struct node_actions *actions)
{
    for (size_t i = 0; i < actions->count; i++) node_action_release(&actions->items[i]);
    actions->count = 0;
}

void node_actions_free(struct node_actions *actions)
{
    node_actions_clear(actions);
    free(actions->items);
    *actions = (struct node_actions){0};
}

/* ---- opening, closing and status ------------------------------------------------------- */

/* Put the stored blocks in the cache, and fill `entries` with their metadata for Raft. */
static enum tally_err cache_stored_blocks(struct node *node, const struct node_start *start,
                                          struct raft_entry *entries, struct tally_diag *diag)
{
    struct tally_hash previous = {0};

    for (size_t i = 0; i < start->blocks_count; i++) {
        const struct store_block *stored = &start->blocks[i];
        struct block_header header;
        const enum tally_err err = block_header_decode(stored->data, &header, diag);

        if (err != TALLY_OK) return err;
        if (header.index != stored->index ||
            (i > 0 && !hash_equal(&header.previous, &previous)))
            return fail(diag, TALLY_E_CORRUPT, "block %llu does not follow the block before it",
                        (unsigned long long)stored->index);
        struct buffer *block = allocated(buffer_copy(stored->data));
        previous = node_slot_put(node, stored->index, block)->hash;
        buffer_release(block);
        entries[i] = (struct raft_entry){
            .term = header.term, .size = (uint32_t)stored->data.size, .hash = previous};
    }
    return TALLY_OK;
}

/* Return true if there is another voter to ask in the rollback check. */
static bool has_other_voter(const struct raft_members *members, uint32_t self)
{
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->voters[i] && members->ids[i] != self) return true;
    }
    return false;
}

static enum tally_err start_raft(struct node *node, const struct node_start *start,
                                 struct tally_diag *diag)
{
    const struct publish_config *publish = node->config.publish;
    const uint64_t last = start->blocks[0].index + start->blocks_count - 1;
    /* Blocks may have been committed, but not yet on this disk at shutdown. */
    const uint64_t commit = min_u64(max_u64(start->hard_state.commit, start->applied), last);
    struct raft_config config = {.self = publish->self,
                                 .election_ms = node->config.election_ms,
                                 .heartbeat_ms = node->config.heartbeat_ms};
    struct raft_start core = {.term = start->hard_state.term,
                              .vote = start->hard_state.vote,
                              .first = start->blocks[0].index,
                              .entries_count = start->blocks_count,
                              .lost = start->lost,
                              .now_ms = node->now_ms,
                              .random = node->random};
    struct raft_entry *entries = calloc(start->blocks_count, sizeof *entries);
    struct raft_config_at configs[RAFT_CONFIGS_MAX];
    enum tally_err err;

    if (entries == NULL) return TALLY_E_NO_MEMORY;
    core.configs = configs;
    err = node_members_start(node, start, commit, configs, &core.configs_count, diag);
    core.ask_peers = err == TALLY_OK &&
                     has_other_voter(&configs[core.configs_count - 1].members, publish->self);
    node->asking = core.ask_peers;
    if (err == TALLY_OK) err = cache_stored_blocks(node, start, entries, diag);
    core.commit = commit;
    core.entries = entries;
    if (err == TALLY_OK) err = raft_open(&config, &core, &node->raft);
    free(entries);
    if (err == TALLY_E_INVALID) tally_diag_set(diag, "the log has too many uncommitted blocks");
    node->durable = last;
    node->checked = node->unchecked_to = commit;
    return err;
}

enum tally_err node_open(const struct node_setup *setup, const struct node_start *start,
                         uint64_t now_ms, uint64_t random, struct node **ret_node,
                         struct tally_diag *diag)
{
    struct node *node = calloc(1, sizeof *node);
    enum tally_err err = TALLY_E_NO_MEMORY;

    ASSERT(start->blocks_count > 0 && setup->publish->keys != NULL);
    if (node == NULL) return err;
    node->config = *setup;
    node->now_ms = now_ms;
    node->random = random;
    node->read.sent = node->read.answered = node->forward.id = random / 2;
    node->applied = node->apply_to = start->applied;
    node->size = start->size;
    node->boundary = start->boundary;
    node->signed_before = start->signed_size;
    err = start_raft(node, start, diag);
    if (err == TALLY_OK) err = publish_open(setup->publish, &node->publish, diag);
    if (err == TALLY_OK) publish_restore(node->publish, start->checkpoint);
    if (err == TALLY_OK && start->boundary.size > 0 &&
        publish_boundary(node->publish, start->boundary.size, &start->boundary.root) ==
            PUBLISH_DIVERGENT)
        err = fail(diag, TALLY_E_CORRUPT,
                   "the root of the stored checkpoint does not match the stored records");
    if (err == TALLY_OK)
        *ret_node = node;
    else
        node_close(node);
    return err;
}

void node_close(struct node *node)
{
    struct node_actions unsent = {0};

    if (node == NULL) return;
    node_abandon(node, &unsent);
    node_actions_free(&unsent);
    for (size_t i = 0; i < node->held_count; i++) {
        node_message_release(node->held[i].message);
        free(node->held[i].message);
    }
    free(node->held);
    for (size_t i = 0; i < RAFT_RING; i++) {
        buffer_release(node->slots[i].block);
    }
    buffer_release(node->pending);
    free(node->known);
    publish_close(node->publish);
    raft_close(node->raft);
    free(node);
}

void node_status(const struct node *node, uint64_t now_ms, struct node_status *ret_status)
{
    const struct raft_members *members = raft_members(node->raft);

    *ret_status = (struct node_status){
        .role = raft_role(node->raft),
        .term = raft_term(node->raft),
        .leader = raft_leader(node->raft),
        .last = raft_last_index(node->raft),
        .commit = raft_commit(node->raft),
        .applied = node->applied,
        .size = node->size,
        .published = publish_size(node->publish),
        .lost = raft_lost(node->raft).index,
        .trouble = node_trouble(node),
        .leader_size = publish_signed_by(node->publish, raft_leader(node->raft)),
        .successor = raft_successor(node->raft),
        .forwarded_appends = node->forward.total,
        .follower_reads = node->read.total,
        .members_count = members->count,
    };
    memcpy(ret_status->refused, node->refused, sizeof node->refused);
    for (uint32_t i = 0; i < members->count; i++) {
        const struct ledger_member *member = node_member(node, members->ids[i]);
        uint64_t heard_ms = 0;

        ret_status->members[i].id = members->ids[i];
        ret_status->members[i].voter = members->voters[i];
        if (member != NULL) {
            strcpy(ret_status->members[i].name, member->name);
            strcpy(ret_status->members[i].site, member->site);
        }
        raft_peer(node->raft, members->ids[i], &ret_status->members[i].match, &heard_ms);
        ret_status->members[i].heard_ms_ago =
            heard_ms == 0 ? UINT64_MAX : now_ms - node->paused_ms - heard_ms;
    }
}

const struct raft *node_raft(const struct node *node)
{
    return node->raft;
}

/* ---- halting on conflicting signed statements ------------------------------------------ */

enum { HEADER_HEX = 2 * BLOCK_HEADER_SIZE + 1, EVIDENCE_SIZE = 3 * HEADER_HEX + 512 };

static void halt(struct node *node, const char *why, char *evidence)
{
    struct node_action *action = node_action_add(node->out, NODE_HALT);

    node->halted = true;
    action->halt.why = why;
    action->halt.evidence = evidence;
}

/* Format the evidence. The header is signed and includes the body's hash, so it is enough to
 * prove which leader produced the block. */
static char *blocks_text(struct node *node, const struct block_header *header,
                         struct bytes other, uint32_t from)
{
    const struct slot *slot = node_slot(node, header->index);
    char ours[HEADER_HEX] = "in the database", hash[65] = "", theirs[HEADER_HEX];
    char *text = alloc_or_stop(EVIDENCE_SIZE);

    if (slot != NULL) bytes_hex(slot->hash.bytes, sizeof slot->hash.bytes, hash);
    if (slot != NULL && slot->block != NULL) {
        bytes_hex(slot->block->data, BLOCK_HEADER_SIZE, ours);
    }
    bytes_hex(other.data, BLOCK_HEADER_SIZE, theirs);
    (void)snprintf(text, EVIDENCE_SIZE,
                   "block=%" PRIu64 " term=%" PRIu64 " leader=%" PRIu32 " sent_by=%" PRIu32
                   "\nour_hash=%s\nour_header=%s\nother_header=%s\n",
                   header->index, header->term, header->leader, from, hash, ours, theirs);
    return text;
}

/* If the leader named in the received block signed it, two conflicting blocks were signed.
 * Otherwise the message proves nothing and is ignored. */
void node_halt_blocks(struct node *node, uint64_t index)
{
    const struct node_message *message = node->incoming;
    const struct ledger_member *leader;
    struct block_header header;
    struct bytes block;

    if (node->halted || message == NULL || index <= message->raft.prev_index ||
        index > message->raft.prev_index + message->raft.entries_count) {
        return;
    }
    block = buffer_bytes(message->blocks[index - message->raft.prev_index - 1]);
    if (block_header_decode(block, &header, NULL) != TALLY_OK) return;
    leader = node_member(node, header.leader);
    if (leader == NULL || block_verify(block, &header, leader->peer_key, NULL) != TALLY_OK) {
        node_log(node->out, "evidence_unsigned", index, message->raft.from);
        return;
    }
    halt(node, "two different blocks were signed for the same log index",
         blocks_text(node, &header, block, message->raft.from));
}

void node_halt_roots(struct node *node)
{
    const struct peer_cosignature *other = publish_divergent(node->publish);
    char bytes[2 * sizeof other->bytes + 1];
    char *text;

    if (node->halted) return;
    text = alloc_or_stop(EVIDENCE_SIZE);
    bytes_hex(other->bytes, sizeof other->bytes, bytes);
    (void)snprintf(text, EVIDENCE_SIZE,
                   "size=%" PRIu64 " member=%" PRIu32 "\nother_root=%s\nother_cosignature=%s\n",
                   other->size, other->member, OUT_HEX(other->root.bytes), bytes);
    halt(node, "another member cosigned a different Merkle root for the same tree size", text);
}

/* ---- messages from members ------------------------------------------------------------- */

enum {
    BACKLOG_BLOCKS_MAX = RAFT_UNACKED_MAX, /* blocks not yet written or verified */
    BACKLOG_BLOCKS_MAX_LOW = 32,           /* the limit when disk space is low */
};

/* The metadata that Raft needs for the blocks of a message. */
struct described {
    uint32_t count;
    struct raft_entry entries[RAFT_BATCH_MAX];
    struct raft_members members[RAFT_BATCH_MAX]; /* of the Configs */
    const struct raft_members *pointers[RAFT_BATCH_MAX];
};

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
            node_log(node->out, "config_not_expected", message->raft.from, header.index);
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
 * A leader normally pauses before that, and resends any blocks that are dropped. */
static bool is_backlogged(const struct node *node)
{
    const uint64_t done = min_u64(node->durable, node->checked);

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
    if (message->raft.entries_count > 0 && is_backlogged(node)) {
        node_log(node->out, "blocks_dropped_backlog", raft_last_index(node->raft),
                 node->checked);
        return;
    }
    event.message = message->raft;
    node_prefer_message(node, &message->raft);
    if (message->raft.type == RAFT_PREVOTE) node_fit_prevote(node, &message->raft);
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
    case PEER_MESSAGE_RAFT:
        on_raft_message(node, event->message.from, message);
        return;
    case PEER_MESSAGE_MEMORY:
        node_on_memory(node, event->message.from, &message->memory);
        return;
    case PEER_MESSAGE_FORWARD:
        node_on_forward(node, event->message.from, message);
        return;
    case PEER_MESSAGE_COSIGNATURE:
        if (message->cosignature.member != event->message.from) return;
        node_published(node, publish_add(node->publish, &message->cosignature));
        /* Send the commit index again: the publication policy may need members that received
         * the block after it was committed. */
        if (node_lead_publishes(node)) node->boundary_told = 0;
        return;
    case PEER_MESSAGE_INTRODUCTION:
    case PEER_MESSAGE_BLOCK:
    case PEER_MESSAGE_LOG_KEY:
    case PEER_MESSAGE_LINKS:
        UNREACHABLE("the caller handles these kinds");
    }
}

/* ---- other events ---------------------------------------------------------------------- */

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
    node_prefer_restart(node, member);
}

static void on_transfer(struct node *node, const struct node_event *event)
{
    struct raft_event transfer = {.type = RAFT_EVENT_TRANSFER};

    transfer.transfer_to = event->transfer.to;
    if (raft_successor(node->raft) == RAFT_NOBODY) node->prefer.operator_asked = true;
    node_feed(node, &transfer);
    node_forward_transfer(node, event->transfer.request);
}

static void on_tick(struct node *node, const struct node_event *event)
{
    struct raft_event tick = {.type = RAFT_EVENT_TICK};

    node->reading = event->reading;
    node_feed(node, &tick);
    node_fit_tick(node);
    node_prefer_tick(node);
    node_members_tick(node);
    node_memory_tick(node);
    node_client_expire(node);
    node_read_tick(node);
    node_forward_settle(node);
    node_sign_begin(node); /* the newest boundary may predate a restart */
    node_repeat_cosignature(node);
}

/* ---- the step -------------------------------------------------------------------------- */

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

    ASSERT(node->applied <= node->apply_to && node->apply_to <= raft_commit(node->raft));
    ASSERT(node->apply_to <= min_u64(node->durable, node->checked));
    ASSERT(max_u64(node->durable, node->checked) <= raft_last_index(node->raft));
    ASSERT(node->signed_size <= node->sign_asked);
}
