/* Requests that wait for a read round, a checkpoint or new records. node_read.c adds what a
 * follower needs from the leader for them. */
#include "base/assert.h"
#include "core/node_internal.h"

/* Return true if the condition that this request waits for is met. */
static bool waiting_done(const struct node *node, const struct waiting *waiting,
                         const struct buffer **ret_checkpoint)
{
    *ret_checkpoint = NULL;
    switch (waiting->kind) {
    case NODE_WAIT_PROOF:
        *ret_checkpoint =
            publish_find(node->publish, waiting->index, waiting->cosignatures_min);
        return *ret_checkpoint != NULL;
    case NODE_WAIT_RECORDS:
        return node->size > waiting->index;
    case NODE_WAIT_READ:
        return waiting->released && (waiting->member != 0 || node->applied >= waiting->index);
    }
    UNREACHABLE("wait kind");
}

static void answer_wait(struct node *node, const struct waiting *waiting, enum tally_err code,
                        const struct buffer *checkpoint)
{
    if (waiting->member != 0) {
        if (code == TALLY_OK) node_read_reply(node, waiting); /* otherwise it asks again */
        return;
    }
    struct node_action *action = node_action_add(node->out, NODE_ANSWER_WAIT);

    if (code == TALLY_OK && waiting->kind == NODE_WAIT_READ && waiting->give_up_ms != 0)
        node->read.total++;
    action->answer_wait.handle = waiting->handle;
    action->answer_wait.code = code;
    action->answer_wait.index = waiting->index;
    action->answer_wait.leader = raft_leader(node->raft);
    action->answer_wait.why = node_client_why(node, code);
    action->answer_wait.size = node->size;
    action->answer_wait.boundary_ms = node->boundary.time_ms;
    if (code == TALLY_OK && waiting->kind == NODE_WAIT_READ && node->size > 0)
        checkpoint = publish_find(node->publish, node->size - 1, 0);
    if (checkpoint != NULL) {
        action->answer_wait.checkpoint = buffer_hold((struct buffer *)checkpoint);
    }
}

void node_wait_redirect(struct node *node, size_t at, const char *why)
{
    answer_wait(node, &node->waits[at], TALLY_E_NOT_LEADER, NULL);
    node->out->items[node->out->count - 1].answer_wait.why = why;
    node->waits[at] = node->waits[--node->waits_count];
}

/* Return the block that a read must wait for once its round has ended; see node_backlog.c. */
static uint64_t read_index(const struct node *node, const struct waiting *waiting)
{
    return waiting->store_only ? node->announced : raft_commit(node->raft);
}

/* On a leader, ask Raft for a new read round. */
static void read_begin(struct node *node, struct waiting *waiting)
{
    struct raft_event event = {.type = RAFT_EVENT_READ};
    uint64_t round;

    node_backlog_note_read(node);
    node_feed(node, &event);
    round = node->effects->read_round;
    ASSERT(round != 0);
    waiting->released = node->effects->rounds_released >= round;
    waiting->index = waiting->released ? read_index(node, waiting) : round;
}

void node_client_released(struct node *node, uint64_t round)
{
    for (size_t i = 0; i < node->waits_count; i++) {
        struct waiting *waiting = &node->waits[i];

        if (waiting->kind != NODE_WAIT_READ || waiting->released || waiting->index > round) {
            continue;
        }
        if (waiting->give_up_ms != 0) continue; /* it waits for a reply, not for a round */
        waiting->released = true;
        waiting->index = read_index(node, waiting);
    }
    node_wait_settle(node);
}

static void wait_add(struct node *node, const struct waiting *waiting, bool status_proof)
{
    /* Any client can wait for a receipt or a record for a minute. The lower limit keeps
     * capacity free for reads and status proofs. */
    const size_t waits_max =
        waiting->kind == NODE_WAIT_READ || status_proof ? NODE_WAITS_MAX : NODE_WAITS_LONG_MAX;
    const struct buffer *checkpoint;

    if (waiting_done(node, waiting, &checkpoint)) {
        answer_wait(node, waiting, TALLY_OK, checkpoint);
    } else if (node_client_late(node, waiting->deadline_ms)) {
        answer_wait(node, waiting, TALLY_E_TIMEOUT, NULL);
    } else if (node->waits_count >= waits_max) {
        answer_wait(node, waiting, TALLY_E_BUSY, NULL);
    } else {
        node->waits[node->waits_count++] = *waiting;
    }
}

void node_client_wait(struct node *node, const struct node_event *event)
{
    struct waiting waiting = {
        .handle = event->wait.handle,
        .kind = event->wait.kind,
        .index = event->wait.index,
        .store_only = event->wait.store_only,
        .cosignatures_min = event->wait.cosignatures_min,
        .deadline_ms = event->wait.deadline_ms,
    };
    const bool leads = raft_role(node->raft) == RAFT_LEADER;
    const bool follows = !leads && (waiting.kind == NODE_WAIT_READ || event->wait.needs_leader);

    if (follows && node_forward_obstacle(node) != NULL) {
        answer_wait(node, &waiting, node_client_not_leading(node), NULL);
        return;
    }
    if (node->boundary.time_ms < event->wait.since_ms && (leads || follows)) {
        if (leads) node->boundary_wanted = true;
        if (waiting.index < node->size) waiting.index = node->size; /* in the new checkpoint */
    }
    if (leads && waiting.kind == NODE_WAIT_READ) read_begin(node, &waiting);
    if (follows) node_read_follow(node, &waiting);
    wait_add(node, &waiting, event->wait.since_ms != 0);
    if (follows) node_read_ask(node);
}

void node_wait_read_for(struct node *node, uint32_t member, uint64_t id)
{
    struct waiting waiting = {.handle = id,
                              .kind = NODE_WAIT_READ,
                              .member = member,
                              .deadline_ms = node_forward_give_up_ms(node) + node->paused_ms};

    read_begin(node, &waiting);
    wait_add(node, &waiting, false);
}

void node_wait_settle(struct node *node)
{
    const struct buffer *checkpoint;

    for (size_t i = 0; i < node->waits_count;) {
        const struct waiting waiting = node->waits[i];

        if (!waiting_done(node, &waiting, &checkpoint)) {
            i++;
            continue;
        }
        node->waits[i] = node->waits[--node->waits_count];
        answer_wait(node, &waiting, TALLY_OK, checkpoint);
    }
}

void node_wait_expire(struct node *node)
{
    for (size_t i = 0; i < node->waits_count;) {
        const struct waiting waiting = node->waits[i];

        if (!node_client_late(node, waiting.deadline_ms)) {
            i++;
            continue;
        }
        node->waits[i] = node->waits[--node->waits_count];
        answer_wait(node, &waiting, TALLY_E_TIMEOUT, NULL);
    }
}

void node_wait_stepped_down(struct node *node)
{
    for (size_t i = 0; i < node->waits_count;) {
        const struct waiting waiting = node->waits[i];

        if (waiting.kind != NODE_WAIT_READ || waiting.released) {
            i++;
            continue;
        }
        node->waits[i] = node->waits[--node->waits_count];
        answer_wait(node, &waiting, TALLY_E_NOT_LEADER, NULL);
    }
}

void node_wait_abandon(struct node *node)
{
    for (size_t i = 0; i < node->waits_count; i++) {
        answer_wait(node, &node->waits[i], TALLY_E_TIMEOUT, NULL);
    }
    node->waits_count = 0;
}
