/* The rollback check at startup. Restoring a machine snapshot rolls back the log and the safety
 * file together, which only the other members can detect. A starting node therefore asks them
 * what it acknowledged and cosigned. It does not vote until all have replied, or until enough
 * to form a quorum with it have replied and the rest have had some time. */
#include <stdlib.h>

#include "base/alloc.h"
#include "core/node_internal.h"

enum {
    ASK_HEARTBEATS = 4,
    WAIT_HEARTBEATS = 32, /* how long to wait for the rest after a quorum has replied */
};

static void send(struct node *node, uint32_t to, const struct peer_memory *memory)
{
    struct node_message *message = calloc(1, sizeof *message);
    struct node_action *action;

    ALLOCATED(message != NULL);
    message->kind = NODE_MESSAGE_MEMORY;
    message->memory = *memory;
    action = node_action_add(node->out, NODE_SEND);
    action->send.to = to;
    action->send.message = message;
}

static void answer(struct node *node, uint32_t to)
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
    send(node, to, &memory);
}

/* Detect a rollback: the member recorded a later acknowledgement or cosignature than we have
 * or know to be lost. The exact loss is unknown, so the end of that member's log is returned as
 * an upper bound. Index 0 means no rollback. */
static struct raft_lost beyond(struct node *node, const struct peer_memory *memory)
{
    const uint64_t signed_size =
        node->signed_size > node->signed_before ? node->signed_size : node->signed_before;
    const uint64_t known_lost = raft_lost(node->raft).index;
    const uint64_t last = raft_last_index(node->raft);
    struct raft_lost lost = {0};

    if (memory->match <= (last > known_lost ? last : known_lost) &&
        memory->signed_size <= signed_size) {
        return lost;
    }
    if (memory->signed_size > signed_size) node->signed_before = memory->signed_size;
    lost.index = memory->last_index;
    lost.term = memory->last_term;
    return lost;
}

/* Return true if all other voters have replied, or if enough to form a quorum with us
 * replied WAIT_HEARTBEATS ago. */
static bool enough(struct node *node)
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

    if (!enough(node)) return;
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
        if ((node->told >> i & 1) == 0) send(node, members->ids[i], &question);
    }
}

/* Only the first reply of each member that was asked counts. Otherwise an attacker with one
 * member's key could disable the other members repeatedly and at any time. */
void node_on_memory(struct node *node, uint32_t from, const struct peer_memory *memory)
{
    const struct raft_members *members = raft_members(node->raft);
    struct raft_event event = {.type = RAFT_EVENT_REMEMBERED};
    uint32_t position = 0;

    if (!memory->answer) {
        answer(node, from);
        return;
    }
    while (position < members->count && members->ids[position] != from) position++;
    if (!node->asking || position == members->count || (node->told >> position & 1) != 0)
        return;
    node->told |= UINT32_C(1) << position;
    event.lost = beyond(node, memory);
    if (event.lost.index > 0) {
        node_log(node->out, "peer_remembers_more", from, memory->signed_size);
        node_feed(node, &event);
    }
    vote_again(node);
}
