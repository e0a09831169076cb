/* Decides whether this node is fit to lead, and when to transfer leadership. A leader delays
 * the whole cluster if its disk is slow, it cannot get checkpoints published, or its clock
 * differs from the others'. */
#include <stdlib.h>

#include "base/assert.h"
#include "core/node_internal.h"

enum {
    SLOW_MS = 10000,        /* how long consecutive group commits may be slow */
    SLOW_APART_MS = 1000,   /* a longer gap between slow writes restarts that period */
    SLOW_AGAIN_MS = 60000,  /* interval between a non-leader's disk_slow messages */
    UNPUBLISHED_MS = 5000,  /* how long a boundary may stay unpublished */
    CLOCK_FRESH_MS = 5000,  /* how long a member's clock reading is valid */
    HAND_OVER_AGAIN = 10,   /* election timeouts between transfer attempts */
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

bool node_unfit(const struct node *node)
{
    return node->reading || node_no_space(node) || node->clock_wrong || ahead_of_clock(node);
}

enum tally_trouble node_trouble(const struct node *node)
{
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

/* ---- disk ---- */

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

/* ---- clock ---- */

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
                     (uint64_t)(off_ms < 0 ? -off_ms : off_ms));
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
    wrong = node->clock_off_ms > most_ms || node->clock_off_ms < -most_ms;
    if (wrong && !node->clock_wrong) {
        node_log(node->out, "clock_wrong",
                 (uint64_t)(node->clock_off_ms < 0 ? -node->clock_off_ms : node->clock_off_ms),
                 node->clock_off_ms < 0);
    }
    node->clock_wrong = wrong;
    look_at_clocks(node);
}

/* ---- publication ---- */

static bool unpublished(struct node *node)
{
    const bool waits = raft_role(node->raft) == RAFT_LEADER && node_lead_publishes(node);

    if (!waits) {
        node->unpublished_since_ms = 0;
    } else if (node->unpublished_since_ms == 0) {
        node->unpublished_since_ms = node->now_ms;
    }
    return waits && node->now_ms - node->unpublished_since_ms >= UNPUBLISHED_MS;
}

void node_fit_tick(struct node *node)
{
    look_at_clock(node);
    if (node->write.in_flight &&
        node->now_ms - node->write.began_ms > node->config.election_ms / 2) {
        look_at_write(node, node->now_ms - node->write.began_ms);
    }
    if (raft_role(node->raft) != RAFT_LEADER) {
        node->unpublished_since_ms = 0;
        return;
    }
    if (unpublished(node)) {
        node->unpublished_since_ms = node->now_ms;
        hand_over(node, "unpublished", 0);
    } else if (node_unfit(node)) {
        hand_over(node, "unfit_to_lead", 0);
    }
}
