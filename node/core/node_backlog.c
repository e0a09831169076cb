/* Keeps a leader's backlog of unapplied blocks from delaying checks.
 *
 * A linearizable read must see every block that any member has applied. Invariant: no other
 * member knows of a commit beyond `announced`, so none has applied more. A check that reads the
 * leader's store therefore waits only for `announced`. The leader announces a large backlog
 * only after it has applied it. */
#include "core/node_internal.h"

enum {
    READS_FIRST_MS = 10000, /* after a read has met a backlog */
    PUBLISH_MS = 250,       /* from the proposal of a large block until the next may follow */
};

/* Return true if the unapplied blocks up to `last` have at least `limit` bytes. */
static bool unapplied_reach(struct node *node, uint64_t last, uint64_t limit)
{
    uint64_t size = 0;

    for (uint64_t i = last; i > node->applied; i--) {
        const struct slot *slot = node_slot(node, i);

        if (slot == NULL) return true; /* further behind than the ring of slots reaches */
        size += slot->size;
        if (size >= limit) return true;
    }
    return false;
}

static bool is_large(struct node *node, uint64_t last)
{
    return unapplied_reach(node, last, node->config.backlog_size);
}

void node_backlog_announce(struct node *node, uint64_t index)
{
    if (index > node->announced) node->announced = index;
}

uint64_t node_backlog_commit(struct node *node, uint64_t commit)
{
    const bool withheld =
        raft_role(node->raft) == RAFT_LEADER && is_large(node, raft_commit(node->raft));

    node_backlog_announce(node, withheld ? node->applied : commit);
    return commit < node->announced ? commit : node->announced;
}

void node_backlog_note_read(struct node *node)
{
    if (is_large(node, raft_commit(node->raft)))
        node->reads_first_until_ms = node->now_ms + READS_FIRST_MS;
}

static bool reads_first(const struct node *node)
{
    return node->now_ms < node->reads_first_until_ms;
}

bool node_backlog_wants_boundary(const struct node *node)
{
    return reads_first(node) && node_client_queued_size(node) >= node->config.backlog_size;
}

/* Status proofs and reads at followers do wait for a backlog, but not for the queue. While
 * there are reads, each large block is therefore applied and published before the next. */
bool node_backlog_full(struct node *node)
{
    const uint64_t last = raft_last_index(node->raft);

    if (node_backlog_wants_boundary(node) && node_lead_publishes(node) &&
        node->now_ms < node->boundary_ms + PUBLISH_MS)
        return true;
    return unapplied_reach(node, last, NODE_UNAPPLIED_SIZE) ||
           is_large(node, reads_first(node) ? last : raft_commit(node->raft));
}
