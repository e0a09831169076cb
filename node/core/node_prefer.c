/* Moves leadership to the voter with the highest `leader_priority`, by an ordinary transfer.
 *
 * A follower states its priority, and whether it is ready to lead, in each APPEND_REPLY.
 * Elections ignore both. Invariants:
 * - A leader hands over only to a voter whose priority is higher than its own, and which has
 *   been ready, reachable and up to date for the whole of its waiting time.
 * - That time doubles with each attempt of the voter to lead, until one has lasted. Every
 *   member counts the attempts, so the count outlasts a change of leader.
 * - A leader that an operator chose against the priorities stays for the rest of its term.
 * - The fields are sent only from feature level 6 on, so a ledger of a lower level has no
 *   preferred leader, whichever release its nodes run. */
#include <string.h>

#include "core/node_internal.h"
#include "formats/event/feature.h"

enum {
    ATTEMPTS_MAX = 7,    /* so the waiting time doubles at most six times */
    LASTED_MS = 600000,  /* leading for this long cancels a member's earlier attempts */
    CHECK_ELECTIONS = 2, /* election timeouts between checks of the voters */
};

/* A new member learns its site only when it applies the change that added it. */
static uint32_t own_priority(const struct node *node)
{
    const struct publish_config *now = publish_now(node->publish);

    for (uint32_t i = 0; i < now->cluster.members_count; i++) {
        const struct ledger_member *member = &now->cluster.members[i];

        if (member->id == now->self && node->config.leader_site[0] != '\0' &&
            strcmp(member->site, node->config.leader_site) == 0)
            return node->config.site_priority;
    }
    return node->config.leader_priority;
}

/* Return the record of a member, or NULL for a non-member. A change of membership that moves a
 * member to another position resets its record. */
static struct contender *contender_of(struct node *node, uint32_t id)
{
    const int position = node_position(node, id);

    if (position < 0) return NULL;
    struct contender *contender = &node->prefer.contenders[position];

    if (contender->id != id) *contender = (struct contender){.id = id};
    return contender;
}

/* Record that a member leads in `term`, or is asked to. Its waiting time starts again. */
static void count_attempt(struct contender *contender, uint64_t term)
{
    if (contender == NULL || contender->attempt_term >= term) return;
    contender->attempt_term = term;
    contender->healthy_since_ms = 0;
    if (contender->attempts < ATTEMPTS_MAX) contender->attempts++;
}

/* Return true if a voter, which may be this node, has a higher priority than member `id`. */
static bool is_outranked(struct node *node, uint32_t id)
{
    const struct raft_members *members = raft_members(node->raft);
    const struct contender *chosen = contender_of(node, id);
    uint32_t highest = own_priority(node);

    for (uint32_t i = 0; i < members->count; i++) {
        const struct contender *other = contender_of(node, members->ids[i]);

        if (members->voters[i] && other->priority > highest) highest = other->priority;
    }
    return chosen != NULL && chosen->priority < highest;
}

void node_prefer_fill(struct node *node, struct raft_message *message)
{
    if (!level_has(node->level, FEATURE_LEADER_PRIORITY)) return;
    if (message->type == RAFT_APPEND_REPLY) {
        message->priority = own_priority(node);
        message->ready = node_trouble(node) == TALLY_TROUBLE_NONE && !node_fit_slow(node);
    }
    if (message->type == RAFT_TIMEOUT_NOW)
        message->pinned = node->prefer.operator_asked && is_outranked(node, message->to);
}

void node_prefer_restart(struct node *node, uint32_t id)
{
    struct contender *contender = contender_of(node, id);

    if (contender != NULL) contender->healthy_since_ms = 0;
}

void node_prefer_message(struct node *node, const struct raft_message *message)
{
    struct contender *sender = contender_of(node, message->from);

    if (sender == NULL || message->term != raft_term(node->raft)) return;
    if (message->type == RAFT_HEARTBEAT)
        count_attempt(contender_of(node, message->successor), message->term + 1);
    if (message->type == RAFT_TIMEOUT_NOW && message->pinned)
        node->prefer.pinned_term = message->term + 1;
    if (message->type != RAFT_APPEND_REPLY) return;
    sender->priority = message->priority;
    sender->ready = message->ready &&
                    message->wall_ms <= node->wall_ms + node->config.future_ms &&
                    message->wall_ms + node->config.future_ms >= node->wall_ms;
    if (!sender->ready) sender->healthy_since_ms = 0;
}

/* Return true if the voter's waiting time is over. To be up to date, it must have what was
 * committed at the previous check, because under load a distant member never has everything. */
static bool has_waited(struct node *node, struct contender *voter)
{
    const uint32_t doublings = voter->attempts > 0 ? voter->attempts - 1 : 0;
    uint64_t match, heard_ms;

    raft_peer(node->raft, voter->id, &match, &heard_ms);
    if (!voter->ready || match < node->prefer.checked_commit ||
        node->now_ms - heard_ms >= node->config.election_ms) {
        voter->healthy_since_ms = 0;
        return false;
    }
    if (voter->healthy_since_ms == 0) voter->healthy_since_ms = node->now_ms;
    return node->now_ms - voter->healthy_since_ms >= node->config.prefer_ms << doublings;
}

static void check_voters(struct node *node)
{
    const struct raft_members *members = raft_members(node->raft);
    struct raft_event transfer = {.type = RAFT_EVENT_TRANSFER};
    struct contender *best = NULL;

    for (uint32_t i = 0; i < members->count; i++) {
        struct contender *voter = contender_of(node, members->ids[i]);

        if (!members->voters[i] || !has_waited(node, voter)) continue;
        if (voter->priority > (best != NULL ? best->priority : own_priority(node)))
            best = voter;
    }
    node->prefer.checked_commit = raft_commit(node->raft);
    if (best == NULL || !raft_may_change(node->raft)) return;
    node_log(node->out, "leader_preferred", best->id, best->priority);
    best->attempt_term = 0; /* each attempt of ours counts, even within one term */
    count_attempt(best, raft_term(node->raft) + 1);
    transfer.transfer_to = best->id;
    node_feed(node, &transfer);
}

void node_prefer_tick(struct node *node)
{
    struct preference *prefer = &node->prefer;
    struct contender *leader = contender_of(node, raft_leader(node->raft));
    const uint64_t term = raft_term(node->raft);
    const bool leads = raft_role(node->raft) == RAFT_LEADER;

    if (raft_successor(node->raft) == RAFT_NOBODY) prefer->operator_asked = false;
    if (leader == NULL) return;
    if (prefer->term != term) {
        prefer->term = term;
        prefer->term_since_ms = node->now_ms;
        count_attempt(leader, term);
        for (size_t i = 0; i < LIMIT_MEMBERS; i++) prefer->contenders[i].healthy_since_ms = 0;
        if (leads && prefer->pinned_term == term) node_log(node->out, "leader_pinned", term, 0);
    }
    if (node->now_ms - prefer->term_since_ms >= LASTED_MS) leader->attempts = 1;
    if (!leads || prefer->pinned_term == term || node->now_ms < prefer->check_at_ms) return;
    prefer->check_at_ms = node->now_ms + (uint64_t)node->config.election_ms * CHECK_ELECTIONS;
    check_voters(node);
}
