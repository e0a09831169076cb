/* Tracks the membership in the log's Config blocks. A Config takes effect for Raft when it is
 * appended, and for checkpoint publication when it is applied. An event authorises each change.
 * The leader then proposes the Config that apply computed from that event, and followers accept
 * only an identical one. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "core/node_internal.h"
#include "program/allocated.h"

const struct ledger_member *node_member(const struct node *node, uint32_t id)
{
    for (size_t i = 0; i < node->known_count; i++) {
        if (node->known[i].id == id) return &node->known[i];
    }
    return NULL;
}

/* Remember a member permanently, because its blocks are verified long after it has left. Ids
 * are never reused, so a different key for the same id can only come from a Config that was
 * truncated. Different URLs come from a move. */
static void know(struct node *node, const struct ledger_member *member)
{
    for (size_t i = 0; i < node->known_count; i++) {
        if (node->known[i].id != member->id) continue;
        if (strcmp(node->known[i].peer_url, member->peer_url) != 0 ||
            strcmp(node->known[i].client_url, member->client_url) != 0)
            node->moved = true;
        node->known[i] = *member;
        return;
    }
    ALLOCATED(ARRAY_RESERVE(node->known, node->known_capacity, node->known_count + 1));
    node->known[node->known_count++] = *member;
}

static void members_of(const struct publish_config *config, struct raft_members *ret_members)
{
    *ret_members = (struct raft_members){.count = config->cluster.members_count};
    for (uint32_t i = 0; i < config->cluster.members_count; i++) {
        ret_members->ids[i] = config->cluster.members[i].id;
        ret_members->voters[i] = config->cluster.members[i].voter;
    }
}

bool node_members_decode(struct node *node, struct bytes config,
                         struct raft_members *ret_members)
{
    struct publish_config *next = alloc_or_stop(sizeof *next); /* too large for the stack */
    enum tally_err err;

    err = publish_config_change(node->config.publish, config, next, NULL);
    if (err == TALLY_OK) {
        members_of(next, ret_members);
        for (uint32_t i = 0; i < next->cluster.members_count; i++)
            know(node, &next->cluster.members[i]);
    }
    free(next);
    return err == TALLY_OK;
}

bool node_members_expect(const struct node *node, struct bytes config)
{
    return (node->pending != NULL && bytes_equal(buffer_bytes(node->pending), config)) ||
           node_log_key_names(node, config);
}

/* ---- peers ---- */

int node_position(const struct node *node, uint32_t id)
{
    const struct raft_members *members = raft_members(node->raft);

    for (uint32_t i = 0; i < members->count; i++)
        if (members->ids[i] == id) return (int)i;
    return -1;
}

/* Give the network the list of peers: the current members and recently removed ones. */
static void connect(struct node *node)
{
    struct node_action *action = node_action_add(node->out, NODE_MEMBERS);
    uint32_t count = 0;

    action->members.list = allocated(calloc(NODE_PEERS_MAX, sizeof *action->members.list));
    for (uint32_t i = 0; i < node->peers_count && count < NODE_PEERS_MAX; i++) {
        const struct ledger_member *member = node_member(node, node->peers[i].id);

        if (member == NULL || member->id == node->config.publish->self) continue;
        action->members.list[count] = *member;
        action->members.list[count++].voter = raft_is_voter(node->raft, member->id);
    }
    action->members.count = count;
}

/* Update the peers from the current membership, keeping removed members for a while. Returns
 * true if the list changed. */
static bool peers_follow(struct node *node)
{
    const struct raft_members *members = raft_members(node->raft);
    const uint64_t leave_at_ms =
        node->now_ms + (uint64_t)node->config.election_ms * RAFT_LEAVE_ELECTIONS;
    bool changed = false;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < node->peers_count; i++) {
        struct node_peer peer = node->peers[i];

        if (node_position(node, peer.id) >= 0) {
            peer.leave_at_ms = 0;
        } else if (peer.leave_at_ms == 0) {
            peer.leave_at_ms = leave_at_ms;
        } else if (node->now_ms >= peer.leave_at_ms) {
            changed = true;
            continue;
        }
        node->peers[kept++] = peer;
    }
    node->peers_count = kept;
    for (uint32_t i = 0; i < members->count; i++) {
        bool found = false;

        for (uint32_t k = 0; k < node->peers_count; k++) {
            if (node->peers[k].id == members->ids[i]) found = true;
        }
        if (found || node->peers_count == NODE_PEERS_MAX) continue;
        node->peers[node->peers_count++] = (struct node_peer){.id = members->ids[i]};
        changed = true;
    }
    return changed;
}

void node_members_follow(struct node *node)
{
    if (peers_follow(node) || node->moved) connect(node);
    node->moved = false;
}

void node_members_tick(struct node *node)
{
    node_members_follow(node);
    if (node->now_ms >= node->let_go_at_ms) node_published(node, publish_let_go(node->publish));
}

/* Start the period, after a new Config or a restart, in which other members may still need
 * to catch up with the change. */
static void begin_to_settle(struct node *node)
{
    node->let_go_at_ms =
        node->now_ms + (uint64_t)node->config.election_ms * RAFT_LEAVE_ELECTIONS;
}

/* ---- start ---- */

enum tally_err node_members_start(struct node *node, const struct node_start *start,
                                  uint64_t commit, struct raft_config_at *ret_configs,
                                  uint32_t *ret_count, struct tally_diag *diag)
{
    struct raft_members former;
    uint32_t count = 1;

    node->level = start->level;
    begin_to_settle(node);
    /* A leader whose removal is applied may have signed blocks that are not applied yet. */
    if (start->former.size > 0 && !node_members_decode(node, start->former, &former))
        return fail(diag, TALLY_E_CORRUPT,
                    "the previous cluster configuration cannot be decoded");
    for (uint32_t i = 0; i < node->config.publish->cluster.members_count; i++)
        know(node, &node->config.publish->cluster.members[i]);
    ret_configs[0].index = 1; /* the Config at the end of the applied log */
    members_of(node->config.publish, &ret_configs[0].members);
    for (uint32_t i = 0; i < start->configs_count; i++) {
        const struct node_config_block *block = &start->configs[i];
        struct raft_members members;

        if (!node_members_decode(node, block->config, &members))
            return fail(diag, TALLY_E_CORRUPT,
                        "the cluster configuration in block %llu cannot be decoded",
                        (unsigned long long)block->index);
        if (block->index <= commit) count = 0;
        if (count == RAFT_CONFIGS_MAX)
            return fail(diag, TALLY_E_CORRUPT,
                        "the log has too many uncommitted cluster configuration changes");
        ret_configs[count++] =
            (struct raft_config_at){.index = block->index, .members = members};
    }
    *ret_count = count;
    if (start->pending.size > 0) {
        node->pending = allocated(buffer_copy(start->pending));
        node->pending_index = start->pending_index;
    }
    return TALLY_OK;
}

/* ---- applied ---- */

void node_members_applied(struct node *node, const struct ledger_block_result *result)
{
    if (result->config.size > 0) {
        struct publish_config *next = alloc_or_stop(sizeof *next);

        if (publish_config_change(node->config.publish, result->config, next, NULL) !=
                TALLY_OK ||
            publish_change(node->publish, next, result->first_record + 1, NULL) != TALLY_OK) {
            UNREACHABLE("apply has checked the Config");
        }
        for (uint32_t i = 0; i < next->cluster.members_count; i++)
            know(node, &next->cluster.members[i]);
        free(next);
        buffer_release(node->pending);
        node->pending = NULL;
        begin_to_settle(node);
        node_log(node->out, "config_applied", result->block, raft_members(node->raft)->count);
    }
    if (result->pending.size > 0) {
        buffer_release(node->pending);
        node->pending = allocated(buffer_copy(result->pending));
        node->pending_index = result->pending_index;
    }
}

/* Return true once all learners have the current Config. They need it before the next one
 * can promote them, because a restarting node runs the rollback check against the voters in its
 * own Config, which may be gone. */
static bool learners_know(const struct node *node)
{
    const struct raft_members *members = raft_members(node->raft);
    uint64_t match = 0, heard_ms = 0;

    if (node->now_ms >= node->let_go_at_ms) return true; /* a learner may be down permanently */
    for (uint32_t i = 0; i < members->count; i++) {
        if (members->voters[i]) continue;
        raft_peer(node->raft, members->ids[i], &match, &heard_ms);
        if (match < raft_members_index(node->raft)) return false;
    }
    return true;
}

bool node_members_due(const struct node *node)
{
    if (node->pending == NULL || !raft_may_change(node->raft) || !learners_know(node))
        return false;
    /* The last Config must be applied, and published for clients that trust the previous
     * members. */
    if (raft_members_index(node->raft) > node->applied || !publish_settled(node->publish)) {
        return false;
    }
    return publish_size(node->publish) > node->pending_index;
}
