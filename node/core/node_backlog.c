/* Keeps a leader's backlog of unapplied blocks from delaying checks.
 *
 * A linearizable read must see every block that any member has applied. Invariant: while this
 * node leads, no other member knows of a commit beyond `announced`, so none has applied more. A
 * check that reads the leader's store therefore waits only for `announced`. While there are
 * reads, Raft's messages announce a large backlog only after the leader has applied it. */
#include "core/node_internal.h"

enum {
    READS_FIRST_MS = 10000, /* after a read */
    DELAY_MS_MAX = 250,     /* of an announcement, and of appends that wait for a checkpoint */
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

void node_backlog_note_read(struct node *node)
{
    node->reads_first_until_ms = node->now_ms + READS_FIRST_MS;
    (void)node_backlog_commit(node, raft_commit(node->raft)); /* a sole voter sends nothing */
}

static bool reads_first(const struct node *node)
{
    return raft_role(node->raft) == RAFT_LEADER && node->now_ms < node->reads_first_until_ms;
}

/* The delay is limited, so that a leader whose apply is stalled cannot hide a revocation. */
uint64_t node_backlog_commit(struct node *node, uint64_t commit)
{
    const bool large = reads_first(node) && is_large(node, raft_commit(node->raft));

    if (!large)
        node->withheld_until_ms = 0;
    else if (node->withheld_until_ms == 0)
        node->withheld_until_ms = node->now_ms + DELAY_MS_MAX;
    node_backlog_announce(node,
                          node->now_ms < node->withheld_until_ms ? node->applied : commit);
    return commit < node->announced ? commit : node->announced;
}

bool node_backlog_wants_boundary(const struct node *node)
{
    return reads_first(node) && node_client_queued_size(node) >= node->config.backlog_size;
}

/* Return true if our last boundary is unpublished and recent, and publication progresses. */
static bool checkpoint_expected(const struct node *node)
{
    const uint64_t since_ms = node->unpublished_since_ms;

    return node_lead_publishes(node) && node->now_ms < node->boundary_ms + DELAY_MS_MAX &&
           (since_ms == 0 || node->now_ms < since_ms + DELAY_MS_MAX);
}

/* Status proofs and reads at followers do wait for a backlog, but not for the queue. While
 * there are reads, each large block is therefore applied and published before the next. */
bool node_backlog_full(struct node *node)
{
    const uint64_t last = raft_last_index(node->raft);

    if (node_backlog_wants_boundary(node) && checkpoint_expected(node)) return true;
    return unapplied_reach(node, last, NODE_UNAPPLIED_SIZE) ||
           is_large(node, reads_first(node) ? last : raft_commit(node->raft));
}
