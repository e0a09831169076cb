/* Linearizable reads and status proofs on a follower or a learner (Ongaro 6.4).
 *
 * Invariant: a read uses only a read index that was requested after the read arrived. The
 * leader confirms its leadership after it receives that request, so the index covers every
 * append that was acknowledged before the read began. One request serves all reads that are
 * waiting when it is sent. A wait that the leader cannot help soon fails with E_NOT_LEADER and
 * a cause, so that the client tries another node. */
#include "core/node_internal.h"

enum {
    AGAIN_HEARTBEATS = 2, /* interval between requests that have had no effect */
    BEHIND_BLOCKS = 1024, /* a node that is further behind fails a read at once */
};

static const char behind[] = "this node is behind the leader";

static bool awaits_index(const struct waiting *waiting)
{
    return waiting->give_up_ms != 0 && waiting->kind == NODE_WAIT_READ && !waiting->released;
}

void node_read_follow(const struct node *node, struct waiting *waiting)
{
    waiting->give_up_ms = node_forward_give_up_ms(node);
    if (waiting->kind == NODE_WAIT_READ) waiting->index = node->read.sent + 1;
}

void node_read_ask(struct node *node)
{
    const uint64_t again_ms =
        node->now_ms + (uint64_t)node->config.heartbeat_ms * AGAIN_HEARTBEATS;
    const uint32_t leader = raft_leader(node->raft);
    const uint64_t term = raft_term(node->raft);
    bool index = false, boundary = false;

    for (size_t i = 0; i < node->waits_count; i++) {
        const struct waiting *waiting = &node->waits[i];

        index |= awaits_index(waiting);
        boundary |= waiting->give_up_ms != 0 && waiting->kind == NODE_WAIT_PROOF &&
                    waiting->index >= node->boundary.size;
    }
    if ((!index && !boundary) || node_forward_obstacle(node) != NULL) return;
    if (index && (node->read.answered == node->read.sent || node->read.sent_term != term ||
                  node->now_ms >= node->read.again_ms)) {
        node->read.sent++;
        node->read.sent_term = term;
        node->read.again_ms = again_ms;
        node_forward_send(
            node, leader,
            (struct peer_forward){.kind = PEER_FORWARD_READ, .id = node->read.sent}, NULL);
    }
    /* Any boundary after the applied blocks covers all of these waits. */
    if (boundary && (node->read.boundary_after < node->boundary.block ||
                     node->now_ms >= node->read.boundary_again_ms)) {
        node->read.boundary_after = node->applied;
        node->read.boundary_again_ms = again_ms;
        node_forward_send(
            node, leader,
            (struct peer_forward){.kind = PEER_FORWARD_BOUNDARY, .index = node->applied}, NULL);
    }
}

void node_read_reply(struct node *node, const struct waiting *waiting)
{
    const struct peer_forward reply = {
        .kind = PEER_FORWARD_READ_REPLY,
        .id = waiting->handle,
        .term = raft_role(node->raft) == RAFT_LEADER ? raft_term(node->raft) : 0,
        .index = waiting->index,
        .wall_ms = node->wall_ms,
    };

    node_backlog_announce(node, reply.index);
    node_forward_send(node, waiting->member, reply, NULL);
}

/* Return why this node must not serve reads with this reply, or NULL. Answers are evaluated at
 * this node's time, so a wrong clock could hide that an approval has expired. */
static const char *unusable(const struct node *node, const struct peer_forward *reply)
{
    const uint64_t apart_ms = node->wall_ms > reply->wall_ms ? node->wall_ms - reply->wall_ms
                                                             : reply->wall_ms - node->wall_ms;

    if (apart_ms > node->config.future_ms) return "this node's clock differs from the leader's";
    return reply->index > raft_last_index(node->raft) + BEHIND_BLOCKS ? behind : NULL;
}

void node_read_on_reply(struct node *node, uint32_t from, const struct peer_forward *reply)
{
    const char *why = unusable(node, reply);

    if (from != raft_leader(node->raft)) return;
    if (reply->id <= node->read.answered || reply->id > node->read.sent) return;
    node->read.answered = reply->id;
    for (size_t i = node->waits_count; i-- > 0;) {
        struct waiting *waiting = &node->waits[i];

        if (!awaits_index(waiting) || waiting->index > reply->id) continue;
        if (why != NULL) {
            node_wait_redirect(node, i, why);
            continue;
        }
        waiting->released = true;
        waiting->index = reply->index;
    }
    node_forward_learn(node, from, reply);
    node_wait_settle(node);
    node_read_ask(node);
}

/* Return why a follower's wait must fail now, or NULL. */
static const char *hopeless(const struct node *node, const struct waiting *waiting,
                            const char *obstacle)
{
    if (!waiting->released && obstacle != NULL) return obstacle;
    if (node->now_ms < waiting->give_up_ms) return NULL;
    if (waiting->kind == NODE_WAIT_PROOF)
        return "this node has no current checkpoint with enough cosignatures";
    return waiting->released ? behind : "this node has received no read index from the leader";
}

void node_read_tick(struct node *node)
{
    const char *obstacle = node_forward_obstacle(node);

    for (size_t i = node->waits_count; i-- > 0;) {
        if (node->waits[i].give_up_ms == 0) continue;
        const char *why = hopeless(node, &node->waits[i], obstacle);

        if (why != NULL) node_wait_redirect(node, i, why);
    }
    node_read_ask(node);
}
