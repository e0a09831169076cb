/* The decisions of a leader: when it proposes a block and what the block contains, when it
 * tells others of a commit, and when it gives up leadership.
 *
 * The first block of a term is a TermStart. A block's time is never earlier than its
 * predecessor's, and a Config is proposed only when the previous one is applied and
 * published. Appends that arrive while the disk or the quorum is busy share the next block. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "core/node_internal.h"
#include "crypto/hash.h"
#include "formats/record/block.h"
#include "program/allocated.h"

/* ---- the backlog ----------------------------------------------------------------------- */

/* Keeps a leader's backlog of unapplied blocks from delaying checks.
 *
 * A linearizable read must see every block that any member has applied. Invariant: while this
 * node leads, no other member knows of a commit beyond `announced`, so none has applied more. A
 * check that reads the leader's store therefore waits only for `announced`. While there are
 * reads, Raft's messages announce a large backlog only after the leader has applied it. */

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

/* Return true if the next block is so large that reads want it published at once. */
static bool backlog_wants_boundary(const struct node *node)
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
static bool backlog_is_full(struct node *node)
{
    const uint64_t last = raft_last_index(node->raft);

    if (backlog_wants_boundary(node) && checkpoint_expected(node)) return true;
    return unapplied_reach(node, last, NODE_UNAPPLIED_SIZE) ||
           is_large(node, reads_first(node) ? last : raft_commit(node->raft));
}

/* ---- proposing ------------------------------------------------------------------------- */

enum {
    CHECKPOINT_MS = 100,                    /* interval when no client waits for a proof */
    GATHER_MS = 20,                         /* longest wait of appends for the previous block */
    GATHER_SIZE = 256 * 1024,               /* this many queued bytes end that wait */
    GATHER_SIZE_MAX = LIMIT_BLOCK_SIZE / 2, /* this many also end the wait for the disk */
};

/* Put a new block at the end of our log. Its events were verified at ingress. */
static void propose(struct node *node, enum block_kind kind, bool boundary, struct bytes body)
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
        .body_size = (uint32_t)body.size,
    };
    struct buffer *block = allocated(buffer_new(BLOCK_HEADER_SIZE + body.size));

    ASSERT(previous != NULL);
    header.time_ms = node->wall_ms > previous->time_ms ? node->wall_ms : previous->time_ms;
    header.previous = previous->hash;
    hash_sha256(body.data, body.size, &header.body_hash);
    block_sign(&header, &config->keys->peer);
    block_header_encode(&header, block->data);
    if (body.size > 0) memcpy(block->data + BLOCK_HEADER_SIZE, body.data, body.size);
    node_slot_put(node, header.index, block)->check = CHECK_OK;
    buffer_release(block);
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
    event.propose.size = (uint32_t)(BLOCK_HEADER_SIZE + body.size);
    event.propose.term_start = kind == BLOCK_TERM_START;
    if (kind == BLOCK_CONFIG) {
        if (!node_members_decode(node, body, &members)) {
            UNREACHABLE("apply made this Config");
        }
        event.propose.members = &members;
    }
    node_feed(node, &event);
    node_checks_advance(node);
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
           node_client_wants_proof(node) || backlog_wants_boundary(node);
}

/* Group commit: return true if queued appends should wait for more. They wait while a write
 * is in flight. Small ones also wait until the previous block is applied, so more appends share
 * a block as load rises. That wait ends after GATHER_MS, so blocks are pipelined if the quorum
 * is far away. A boundary waits only for the disk. */
static bool should_gather(const struct node *node, bool boundary)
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
        propose(node, BLOCK_TERM_START, true, (struct bytes){0});
    }
    if (node->config.stuck) return;
    if (node_members_due(node)) propose(node, BLOCK_CONFIG, true, buffer_bytes(node->pending));
    if (node_log_key_due(node)) {
        /* An unapplied block may contain a membership change, which takes priority. */
        if (node->applied < raft_last_index(node->raft)) return;
        struct buffer *config = node_log_key_config(node);

        propose(node, BLOCK_CONFIG, true, buffer_bytes(config));
        buffer_release(config);
    }
    while (node->queue.count > 0 && raft_may_propose(node->raft, LIMIT_BLOCK_SIZE)) {
        const bool boundary = !boundary_open(node) && boundary_due(node, node->boundary_ms);

        if (should_gather(node, boundary) || backlog_is_full(node)) break;
        struct buffer *body =
            node_client_body(node, raft_last_index(node->raft) + 1, raft_term(node->raft));

        propose(node, BLOCK_EVENTS, boundary, buffer_bytes(body));
        buffer_release(body);
    }
    const bool covered = raft_last_index(node->raft) == node->boundary_block;

    if (node->queue.count == 0 && !boundary_open(node) && !node->write.in_flight &&
        (node->boundary_wanted || !covered) && boundary_due(node, node->proposed_ms) &&
        raft_may_propose(node->raft, LIMIT_BLOCK_SIZE)) {
        propose(node, BLOCK_EVENTS, true, (struct bytes){0});
    }
    tell_boundary(node, raft_last_index(node->raft) > last);
}

/* ---- fitness to lead ------------------------------------------------------------------- */

/* Decides whether this node is fit to lead, and when to transfer leadership. A leader delays
 * the whole cluster if its disk is slow, it cannot get checkpoints published, or its clock
 * differs from the others'. */

enum {
    SLOW_MS = 10000,        /* how long consecutive group commits may be slow */
    SLOW_APART_MS = 1000,   /* a longer gap between slow writes restarts that period */
    SLOW_AGAIN_MS = 60000,  /* interval between a non-leader's disk_slow messages */
    UNPUBLISHED_MS = 5000,  /* how long a boundary may stay unpublished */
    CLOCK_FRESH_MS = 5000,  /* how long a member's clock reading is valid */
    HAND_OVER_AGAIN = 10,   /* election timeouts between transfer attempts */
    BLOCKING_ELECTIONS = 6, /* election timeouts before a stuck node campaigns */
    FUTURE_FRESH_MS = 5000, /* how long a future-dated block is reported as trouble */
};

/* Return true if our newest block is uncommitted and dated far ahead of our clock. No honest
 * member accepts it before that time, so a node without the block must lead. A block that only
 * repeats the committed block's timestamp is exempt, because it means that the clocks were set
 * back. */
static bool ahead_of_clock(const struct node *node)
{
    const uint64_t index = raft_last_index(node->raft), commit = raft_commit(node->raft);
    const struct slot *last = &node->slots[index % RAFT_RING];
    const struct slot *taken = &node->slots[commit % RAFT_RING];

    return index > commit && last->index == index &&
           last->time_ms > node->wall_ms + node->config.future_ms &&
           !(taken->index == commit && last->time_ms == taken->time_ms);
}

bool node_no_space(const struct node *node)
{
    return node->config.read_only || node->space != SPACE_GOOD;
}

void node_fit_prevote(struct node *node, const struct raft_message *prevote)
{
    const uint64_t last = raft_last_index(node->raft);
    const uint64_t term = raft_entry(node->raft, last)->term;
    const bool older =
        prevote->last_term != term ? prevote->last_term < term : prevote->last_index < last;

    if (!node->config.stuck || !older) return;
    if (node->blocking_since_ms == 0) node->blocking_since_ms = node->now_ms;
    node->blocking_at_ms = node->now_ms;
}

/* Return true if a candidate keeps asking for a vote that our newer log denies. A stuck node
 * then campaigns after all, but only to pass on its blocks and transfer the leadership. */
static bool blocks_election(const struct node *node)
{
    const uint64_t patience_ms = (uint64_t)node->config.election_ms * BLOCKING_ELECTIONS;

    return node->blocking_at_ms >= node->blocking_since_ms + patience_ms;
}

bool node_unfit(const struct node *node)
{
    if (node->config.stuck && !blocks_election(node)) return true;
    return node->reading || node_no_space(node) || node->clock_wrong || ahead_of_clock(node);
}

enum tally_trouble node_trouble(const struct node *node)
{
    if (node->config.stuck) return TALLY_TROUBLE_APPLY_FAILED;
    if (node->config.read_only) return TALLY_TROUBLE_READ_ONLY;
    if (node->space == SPACE_FULL) return TALLY_TROUBLE_DISK_FULL;
    if (raft_lost(node->raft).index > 0) return TALLY_TROUBLE_LOG_LOST;
    if (node->future_at_ms > 0 && node->now_ms - node->future_at_ms < FUTURE_FRESH_MS)
        return TALLY_TROUBLE_CLOCK_LATE;
    if (node->space == SPACE_LOW) return TALLY_TROUBLE_DISK_LOW;
    if (node->clock_wrong) return TALLY_TROUBLE_CLOCK_WRONG;
    if (ahead_of_clock(node)) return TALLY_TROUBLE_BLOCK_EARLY;
    if (node->reading) return TALLY_TROUBLE_READS;
    return node->asking ? TALLY_TROUBLE_ASKS : TALLY_TROUBLE_NONE;
}

static void hand_over(struct node *node, const char *why, uint64_t detail)
{
    struct raft_event event = {.type = RAFT_EVENT_TRANSFER};

    if (node->now_ms < node->hand_over_at_ms) return;
    node->hand_over_at_ms = node->now_ms + (uint64_t)node->config.election_ms * HAND_OVER_AGAIN;
    node_log(node->out, why, raft_term(node->raft), detail);
    node_feed(node, &event);
}

/* ---- fitness: the disk ----------------------------------------------------------------- */

void node_fit_space(struct node *node, enum space_state space)
{
    node->space = space;
    if (space != SPACE_GOOD) node_client_no_space(node);
}

/* Handle a slow write, finished or still in flight, that has taken `took_ms`. */
static void look_at_write(struct node *node, uint64_t took_ms)
{
    const uint64_t election_ms = node->config.election_ms;

    if (node->slow_since_ms == 0 || node->now_ms - took_ms > node->slow_at_ms + SLOW_APART_MS)
        node->slow_since_ms = node->now_ms - took_ms;
    node->slow_at_ms = node->now_ms;
    if (took_ms <= 2 * election_ms && node->now_ms - node->slow_since_ms < SLOW_MS) return;
    if (raft_role(node->raft) == RAFT_LEADER) {
        hand_over(node, "disk_slow", took_ms);
    } else if ((node->slow_told_ms == 0 ||
                node->now_ms - node->slow_told_ms >= SLOW_AGAIN_MS)) {
        node->slow_told_ms = node->now_ms;
        node_log(node->out, "disk_slow", raft_term(node->raft), took_ms);
    }
}

void node_fit_written(struct node *node, uint64_t took_ms)
{
    if (took_ms > node->config.election_ms / 2) {
        look_at_write(node, took_ms);
    } else {
        node->slow_since_ms = 0;
    }
}

bool node_fit_slow(const struct node *node)
{
    return node->slow_since_ms > 0 && node->now_ms <= node->slow_at_ms + SLOW_APART_MS &&
           node->slow_at_ms - node->slow_since_ms > node->config.election_ms;
}

/* ---- fitness: the clock ---------------------------------------------------------------- */

void node_fit_clock(struct node *node, uint32_t from, uint64_t wall_ms)
{
    size_t at = 0;

    if (wall_ms == 0 || wall_ms > INT64_MAX || !raft_is_voter(node->raft, from)) return;
    while (at < LIMIT_MEMBERS && node->clocks[at].id != from) at++;
    if (at == LIMIT_MEMBERS) { /* reuse a slot that belongs to no current voter */
        at = 0;
        while (at < LIMIT_MEMBERS && raft_is_voter(node->raft, node->clocks[at].id)) at++;
    }
    if (at == LIMIT_MEMBERS) return; /* every slot belongs to a voter */
    node->clocks[at].id = from;
    node->clocks[at].heard_ms = node->now_ms;
    node->clocks[at].off_ms = (int64_t)wall_ms - (int64_t)node->wall_ms;
}

static int by_value(const void *a, const void *b)
{
    const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;

    return (x > y) - (x < y);
}

/* How far our clock is from the median of the voters', our own included. */
static int64_t median_off(const struct node *node)
{
    int64_t off_ms[LIMIT_MEMBERS + 1] = {0}; /* [0] is ours */
    size_t count = 1;

    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        if (node->clocks[i].id == 0 || !raft_is_voter(node->raft, node->clocks[i].id)) continue;
        if (node->now_ms - node->clocks[i].heard_ms > CLOCK_FRESH_MS) continue;
        off_ms[count++] = node->clocks[i].off_ms;
    }
    if (count < 3) return 0; /* two clocks cannot show which is wrong */
    qsort(off_ms, count, sizeof off_ms[0], by_value);
    return -off_ms[count / 2];
}

/* Log a member whose clock is wrong, so that it can be fixed before that member leads. It is
 * logged once until it is correct again, and only after a delay, because earlier readings are
 * misleading just after our own clock jumps. */
static void look_at_clocks(struct node *node)
{
    const int64_t most_ms = (int64_t)node->config.future_ms;

    for (size_t i = 0; i < LIMIT_MEMBERS; i++) {
        const int64_t off_ms = node->clocks[i].off_ms + node->clock_off_ms;

        if (node->clocks[i].id == 0 || node->now_ms - node->clocks[i].heard_ms > CLOCK_FRESH_MS)
            continue;
        if (off_ms <= most_ms && off_ms >= -most_ms) {
            node->clocks[i].wrong_since_ms = 0;
            node->clocks[i].wrong_told = false;
        } else if (node->clocks[i].wrong_since_ms == 0) {
            node->clocks[i].wrong_since_ms = node->now_ms;
        } else if (!node->clocks[i].wrong_told &&
                   node->now_ms - node->clocks[i].wrong_since_ms > CLOCK_FRESH_MS) {
            node_log(node->out, "peer_clock_wrong", node->clocks[i].id,
                     (uint64_t)llabs(off_ms));
            node->clocks[i].wrong_told = true;
        }
    }
}

static void look_at_clock(struct node *node)
{
    const int64_t most_ms = (int64_t)node->config.future_ms;
    bool wrong;

    if (raft_role(node->raft) != RAFT_LEADER) {
        /* A follower receives no clock readings, so it becomes eligible again after a
         * delay. */
        if (node->clock_wrong && node->now_ms >= node->hand_over_at_ms) {
            node->clock_wrong = false;
        }
        return;
    }
    node->clock_off_ms = median_off(node);
    wrong = llabs(node->clock_off_ms) > most_ms;
    if (wrong && !node->clock_wrong) {
        node_log(node->out, "clock_wrong", (uint64_t)llabs(node->clock_off_ms),
                 node->clock_off_ms < 0);
    }
    node->clock_wrong = wrong;
    look_at_clocks(node);
}

/* ---- fitness: publication -------------------------------------------------------------- */

void node_fit_tick(struct node *node)
{
    if (raft_leader(node->raft) != RAFT_NOBODY)
        node->blocking_since_ms = node->blocking_at_ms = 0;
    look_at_clock(node);
    if (node->write.in_flight &&
        node->now_ms - node->write.began_ms > node->config.election_ms / 2) {
        look_at_write(node, node->now_ms - node->write.began_ms);
    }
    const bool leads = raft_role(node->raft) == RAFT_LEADER;
    const bool waits = leads && node_lead_publishes(node);

    if (!waits) node->unpublished_since_ms = 0;
    if (waits && node->unpublished_since_ms == 0) node->unpublished_since_ms = node->now_ms;
    if (waits && node->now_ms - node->unpublished_since_ms >= UNPUBLISHED_MS) {
        node->unpublished_since_ms = node->now_ms;
        hand_over(node, "unpublished", 0);
    } else if (leads && node_unfit(node)) {
        hand_over(node, "unfit_to_lead", 0);
    }
}
