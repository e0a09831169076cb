/* Decides when the leader proposes a block, and what the block contains. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "core/node_internal.h"
#include "crypto/hash.h"
#include "formats/record/block.h"

enum {
    CHECKPOINT_MS = 100,                    /* interval when no client waits for a proof */
    GATHER_MS = 20,                         /* longest wait of appends for the previous block */
    GATHER_SIZE = 256 * 1024,               /* this many queued bytes end that wait */
    GATHER_SIZE_MAX = LIMIT_BLOCK_SIZE / 2, /* this many also end the wait for the disk */
};

/* Put a new block at the end of our log. Its events were verified at ingress. */
static void propose(struct node *node, enum block_kind kind, bool boundary, struct buffer *body)
{
    const struct publish_config *config = node->config.publish;
    const uint64_t last = raft_last_index(node->raft);
    const struct slot *previous = node_slot(node, last);
    struct block_header header = {
        .kind = kind,
        .boundary = boundary,
        .leader = config->self,
        .index = last + 1,
        .term = raft_term(node->raft),
        .body_size = (uint32_t)body->size,
    };
    struct buffer *block = buffer_new(BLOCK_HEADER_SIZE + body->size);

    ALLOCATED(block != NULL);
    ASSERT(previous != NULL);
    header.time_ms = node->wall_ms > previous->time_ms ? node->wall_ms : previous->time_ms;
    header.previous = previous->hash;
    hash_sha256(body->data, body->size, &header.body_hash);
    block_sign(&header, &config->keys->peer);
    block_header_encode(&header, block->data);
    if (body->size > 0) memcpy(block->data + BLOCK_HEADER_SIZE, body->data, body->size);
    if (!node_slot_put(node, header.index, block)) UNREACHABLE("our own header");
    buffer_release(block);
    node_slot(node, header.index)->check = CHECK_OK;
    node->proposed_ms = node->now_ms;
    if (boundary) {
        node->boundary_block = header.index;
        node->boundary_size = 0;
        node->boundary_ms = node->now_ms;
        node->boundary_wanted = false;
    }

    struct raft_event event = {.type = RAFT_EVENT_PROPOSE};
    struct raft_members members;

    event.propose.hash = node_slot(node, header.index)->hash;
    event.propose.size = (uint32_t)(BLOCK_HEADER_SIZE + body->size);
    event.propose.term_start = kind == BLOCK_TERM_START;
    if (kind == BLOCK_CONFIG) {
        if (!node_members_decode(node, buffer_bytes(body), &members)) {
            UNREACHABLE("apply made this Config");
        }
        event.propose.members = &members;
    }
    node_feed(node, &event);
    node_checks_advance(node);
}

static void propose_empty(struct node *node, enum block_kind kind, bool boundary)
{
    struct buffer *body = buffer_new(0);

    ALLOCATED(body != NULL);
    propose(node, kind, boundary, body);
    buffer_release(body);
}

bool node_lead_publishes(const struct node *node)
{
    return node->boundary_block > 0 &&
           (node->boundary_size == 0 || publish_size(node->publish) < node->boundary_size);
}

/* Return true if our last boundary delays the next one. It does so until it is published or,
 * because that is slow between distant members, until it is committed and GATHER_MS old. */
static bool boundary_open(const struct node *node)
{
    return node_lead_publishes(node) && (raft_commit(node->raft) < node->boundary_block ||
                                         node->now_ms < node->boundary_ms + GATHER_MS);
}

/* Return true if a checkpoint of our newest block is due. A checkpoint costs every member
 * more than a small block does, so it comes CHECKPOINT_MS after `since_ms` (the last boundary
 * or block) unless a client is waiting for it. */
static bool boundary_due(const struct node *node, uint64_t since_ms)
{
    return node->boundary_wanted || node->now_ms >= since_ms + CHECKPOINT_MS ||
           node_client_wants_proof(node) || node_backlog_wants_boundary(node);
}

/* Group commit: return true if queued appends should wait for more. They wait while a write
 * is in flight. Small ones also wait until the previous block is applied, so more appends share
 * a block as load rises. That wait ends after GATHER_MS, so blocks are pipelined if the quorum
 * is far away. A boundary waits only for the disk. */
static bool gather(const struct node *node, bool boundary)
{
    const size_t size = node_client_queued_size(node);

    if (node->write.in_flight) return size < GATHER_SIZE_MAX;
    return size < GATHER_SIZE && !boundary && node->applied < raft_last_index(node->raft) &&
           node->now_ms < node->proposed_ms + GATHER_MS;
}

/* Members cosign a boundary once they learn that it is committed. If no new block carries
 * the commit index to them, send a heartbeat now. */
static void tell_boundary(struct node *node, bool proposed)
{
    struct raft_event event = {.type = RAFT_EVENT_TELL, .tell_index = node->boundary_block};

    if (node->boundary_told == node->boundary_block ||
        node_backlog_commit(node, raft_commit(node->raft)) < node->boundary_block)
        return;
    node->boundary_told = node->boundary_block;
    if (!proposed) node_feed(node, &event);
}

void node_lead(struct node *node)
{
    const uint64_t last = raft_last_index(node->raft);

    if (node->halted || raft_role(node->raft) != RAFT_LEADER) return;
    if (node->lead_term != raft_term(node->raft)) {
        /* The first block of a term commits all earlier blocks (Ongaro 3.6.2). It is a
         * boundary, because the previous leader may have left a checkpoint unfinished. */
        node->lead_term = raft_term(node->raft);
        node->term_block = raft_last_index(node->raft) + 1;
        node->announced = node->term_block; /* earlier leaders may have announced the rest */
        propose_empty(node, BLOCK_TERM_START, true);
    }
    if (node_members_due(node)) propose(node, BLOCK_CONFIG, true, node->pending);
    if (node_log_key_due(node)) {
        /* An unapplied block may contain a membership change, which takes priority. */
        if (node->applied < raft_last_index(node->raft)) return;
        struct buffer *config = node_log_key_config(node);

        propose(node, BLOCK_CONFIG, true, config);
        buffer_release(config);
    }
    while (node->queue.count > 0 && raft_may_propose(node->raft, LIMIT_BLOCK_SIZE)) {
        const bool boundary = !boundary_open(node) && boundary_due(node, node->boundary_ms);

        if (gather(node, boundary) || node_backlog_full(node)) break;
        struct buffer *body =
            node_client_body(node, raft_last_index(node->raft) + 1, raft_term(node->raft));

        propose(node, BLOCK_EVENTS, boundary, body);
        buffer_release(body);
    }
    const bool covered = raft_last_index(node->raft) == node->boundary_block;

    if (node->queue.count == 0 && !boundary_open(node) && !node->write.in_flight &&
        (node->boundary_wanted || !covered) && boundary_due(node, node->proposed_ms) &&
        raft_may_propose(node->raft, LIMIT_BLOCK_SIZE)) {
        propose_empty(node, BLOCK_EVENTS, true);
    }
    tell_boundary(node, raft_last_index(node->raft) > last);
}
