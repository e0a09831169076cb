/* The requests that wait for the cluster: appends, and waits for a read round, a checkpoint
 * or new records. Each is answered exactly once, unless the node halts.
 *
 * An append moves through queue -> proposed -> (proving) -> response. E_NOT_LEADER and
 * E_BUSY mean that it was not proposed. Once it is proposed, the only possible responses are
 * its result and E_TIMEOUT (outcome unknown). Event ids make retries idempotent in either
 * case. `proposed` is in the order of the log, because results are matched by counting
 * events. A follower passes appends to node_forward.c. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "core/node_internal.h"
#include "formats/record/block.h"
#include "program/allocated.h"

/* ---- causes of failures ---------------------------------------------------------------- */

/* Other threads set deadlines with a clock that includes pauses. */
bool node_client_late(const struct node *node, uint64_t deadline_ms)
{
    return deadline_ms <= node->now_ms + node->paused_ms;
}

/* Return the error for a request to a non-leader. It is E_BUSY if there is no leader and
 * this node is out of disk space, which may be the cause. */
static enum tally_err not_leading_error(const struct node *node)
{
    return raft_leader(node->raft) == RAFT_NOBODY && node_no_space(node) ? TALLY_E_BUSY
                                                                         : TALLY_E_NOT_LEADER;
}

static const char *busy_why(const struct node *node)
{
    return node_no_space(node)
               ? "the node is out of disk space, so nothing was recorded; free space on the "
                 "nodes and the ledger resumes automatically (see 'tally cluster status')"
               : "the node has too many requests in progress; try again";
}

/* Return the cause of an E_BUSY or E_NOT_LEADER, or NULL for other codes. Static. */
static const char *cause_of(const struct node *node, enum tally_err code)
{
    if (code != TALLY_E_NOT_LEADER) return code == TALLY_E_BUSY ? busy_why(node) : NULL;
    if (not_leading_error(node) == TALLY_E_BUSY)
        return "this node has no leader, and is out of disk space";
    const char *obstacle = node_forward_obstacle(node);

    return obstacle != NULL ? obstacle : "this node is not the leader";
}

/* ---- waits ----------------------------------------------------------------------------- */

static bool has_earlier(const struct pending_list *list, uint64_t number)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].number < number) return true;
    return false;
}

/* Return true if no append that arrived before this one can still be recorded. */
static bool earlier_are_applied(const struct node *node, uint64_t number)
{
    return raft_role(node->raft) == RAFT_LEADER && !has_earlier(&node->queue, number) &&
           !has_earlier(&node->proposed, number);
}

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
        if (waiting->refusal != 0 && !earlier_are_applied(node, waiting->refusal)) return false;
        return waiting->released && (waiting->member != 0 || node->applied >= waiting->index);
    }
    UNREACHABLE("wait kind");
}

/* Send the read index to the follower that asked for it. */
static void reply_to_follower(struct node *node, const struct waiting *waiting)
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

static void answer_wait(struct node *node, const struct waiting *waiting, enum tally_err code,
                        const struct buffer *checkpoint)
{
    if (waiting->member != 0) {
        if (code == TALLY_OK) reply_to_follower(node, waiting); /* otherwise it asks again */
        return;
    }
    if (waiting->refusal != 0) {
        struct node_action *refusal = node_action_add(node->out, NODE_ANSWER_APPEND);

        refusal->answer_append.handle = waiting->handle;
        refusal->answer_append.code = code == TALLY_OK ? TALLY_E_FAULT : TALLY_E_TIMEOUT;
        return;
    }
    struct node_action *action = node_action_add(node->out, NODE_ANSWER_WAIT);

    if (code == TALLY_OK && waiting->kind == NODE_WAIT_READ && waiting->give_up_ms != 0)
        node->read.total++;
    action->answer_wait.handle = waiting->handle;
    action->answer_wait.code = code;
    action->answer_wait.leader = raft_leader(node->raft);
    action->answer_wait.why = cause_of(node, code);
    action->answer_wait.size = node->size;
    action->answer_wait.boundary_ms = node->boundary.time_ms;
    if (code == TALLY_OK && waiting->kind == NODE_WAIT_READ && node->size > 0)
        checkpoint = publish_find(node->publish, node->size - 1, 0);
    if (checkpoint != NULL) {
        action->answer_wait.checkpoint = buffer_hold((struct buffer *)checkpoint);
    }
}

/* Answer and remove waits[at], whose position the last wait takes. */
static void end_wait(struct node *node, size_t at, enum tally_err code,
                     const struct buffer *checkpoint)
{
    answer_wait(node, &node->waits[at], code, checkpoint);
    node->waits[at] = node->waits[--node->waits_count];
}

static void redirect_wait(struct node *node, size_t at, const char *why)
{
    end_wait(node, at, TALLY_E_NOT_LEADER, NULL);
    node->out->items[node->out->count - 1].answer_wait.why = why;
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

/* Answer the waits whose condition is met. */
static void settle_waits(struct node *node)
{
    const struct buffer *checkpoint;

    for (size_t i = 0; i < node->waits_count;) {
        if (waiting_done(node, &node->waits[i], &checkpoint))
            end_wait(node, i, TALLY_OK, checkpoint);
        else
            i++;
    }
}

/* ---- reads on a leader ----------------------------------------------------------------- */

/* Return the block that a read must wait for once its round has ended; see node_lead.c. */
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
    round = node->effects.read_round;
    ASSERT(round != 0);
    waiting->released = node->effects.rounds_released >= round;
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
    settle_waits(node);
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

/* ---- reads and status proofs on a follower --------------------------------------------- */

/* Invariant (Ongaro 6.4): a read uses only a read index that was requested after the read
 * arrived. The leader confirms its leadership after it receives that request, so the index
 * covers every append that was acknowledged before the read began. One request serves all
 * reads that are waiting when it is sent. A wait that the leader cannot help soon fails with
 * E_NOT_LEADER and a cause, so that the client tries another node. */

enum {
    AGAIN_HEARTBEATS = 2, /* interval between requests that have had no effect */
    BEHIND_BLOCKS = 1024, /* a node that is further behind fails a read at once */
};

static const char behind[] = "this node is behind the leader";

static bool awaits_index(const struct waiting *waiting)
{
    return waiting->give_up_ms != 0 && waiting->kind == NODE_WAIT_READ && !waiting->released;
}

/* Make a new wait of a follower depend on the leader. Call ask_leader() once it is
 * stored. */
static void depend_on_leader(const struct node *node, struct waiting *waiting)
{
    waiting->give_up_ms = node_forward_give_up_ms(node);
    if (waiting->kind == NODE_WAIT_READ) waiting->index = node->read.sent + 1;
}

/* Ask the leader for the read index and the boundary that the waits need. */
static void ask_leader(struct node *node)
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

/* Return why this node must not serve reads with this reply, or NULL. Answers are evaluated at
 * this node's time, so a wrong clock could hide that an approval has expired. */
static const char *why_unusable(const struct node *node, const struct peer_forward *reply)
{
    const uint64_t apart_ms = node->wall_ms > reply->wall_ms ? node->wall_ms - reply->wall_ms
                                                             : reply->wall_ms - node->wall_ms;

    if (apart_ms > node->config.future_ms) return "this node's clock differs from the leader's";
    return reply->index > raft_last_index(node->raft) + BEHIND_BLOCKS ? behind : NULL;
}

void node_read_on_reply(struct node *node, uint32_t from, const struct peer_forward *reply)
{
    const char *why = why_unusable(node, reply);

    if (from != raft_leader(node->raft)) return;
    if (reply->id <= node->read.answered || reply->id > node->read.sent) return;
    node->read.answered = reply->id;
    for (size_t i = node->waits_count; i-- > 0;) {
        struct waiting *waiting = &node->waits[i];

        if (!awaits_index(waiting) || waiting->index > reply->id) continue;
        if (why != NULL) {
            redirect_wait(node, i, why);
            continue;
        }
        waiting->released = true;
        waiting->index = reply->index;
    }
    node_forward_learn(node, from, reply);
    settle_waits(node);
    ask_leader(node);
}

/* Return why a follower's wait must fail now, or NULL. */
static const char *why_hopeless(const struct node *node, const struct waiting *waiting,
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
        const char *why = why_hopeless(node, &node->waits[i], obstacle);

        if (why != NULL) redirect_wait(node, i, why);
    }
    ask_leader(node);
}

/* ---- appends --------------------------------------------------------------------------- */

/* The handle of a request that was answered but must stay in its list. */
enum { ANSWERED = 0 };

static void list_add(struct pending_list *list, const struct pending *pending)
{
    ASSERT(list->count < LIMIT_REQUESTS_IN_WORK);
    list->items[list->count++] = *pending;
}

/* Remove items[at]; the order of the rest stays. */
static void list_remove(struct pending_list *list, size_t at)
{
    ASSERT(at < list->count);
    memmove(&list->items[at], &list->items[at + 1],
            (list->count - at - 1) * sizeof list->items[0]);
    list->count--;
}

/* Answer with an error code, or with the results if `code` is OK. Takes over the resources
 * of `pending`. */
static void answer_append(struct node *node, struct pending *pending, enum tally_err code,
                          const struct buffer *checkpoint)
{
    struct node_action *action;

    buffer_release(pending->batch);
    pending->batch = NULL;
    if (pending->handle == ANSWERED || code != TALLY_OK) {
        free(pending->events);
        pending->events = NULL;
    }
    if (pending->handle == ANSWERED) return;
    action = node_action_add(node->out, NODE_ANSWER_APPEND);
    action->answer_append.handle = pending->handle;
    action->answer_append.code = code;
    action->answer_append.leader = raft_leader(node->raft);
    action->answer_append.why = cause_of(node, code);
    action->answer_append.rate_limited = pending->rate_limited;
    action->answer_append.denials_limited = pending->denials_limited;
    pending->handle = ANSWERED;
    if (code == TALLY_OK) {
        action->answer_append.events = pending->events;
        action->answer_append.events_count = pending->events_count;
        if (checkpoint != NULL) {
            action->answer_append.checkpoint = buffer_hold((struct buffer *)checkpoint);
        }
    }
    pending->events = NULL;
}

static void answer_all(struct node *node, struct pending_list *list, enum tally_err code)
{
    for (size_t i = 0; i < list->count; i++) answer_append(node, &list->items[i], code, NULL);
    list->count = 0;
}

/* A key, an event or a reinstatement may be in a block that is not applied yet. The leader can
 * refuse definitively only after it has applied all earlier terms. */
static void refuse_if_current(struct node *node, struct pending *pending, enum tally_err code)
{
    const bool sure =
        node->applied >= node->term_block && node->lead_term == raft_term(node->raft);

    answer_append(node, pending, sure ? code : TALLY_E_BUSY, NULL);
}

/* An earlier attempt of a batch that failed its trial may have passed on an older state, here
 * or on another leader. The refusal therefore waits like a linearizable read, and also for the
 * appends in progress. If that wait fails, the outcome is unknown. */
static void refuse_after_trial(struct node *node, const struct pending *pending,
                               struct admission_trial trial)
{
    struct waiting waiting = {.handle = pending->handle,
                              .kind = NODE_WAIT_READ,
                              .deadline_ms = pending->deadline_ms,
                              .refusal = pending->number};

    buffer_release(pending->batch);
    trial.size = max_u64(trial.size, node->size);
    node->failed_trials[node->failed_trials_count++ % FAILED_TRIALS_KEPT] = trial;
    read_begin(node, &waiting);
    wait_add(node, &waiting, false);
}

/* Trials run in parallel, so a retry can fail on a newer state before the attempt that passed
 * arrives here. That attempt must not be recorded after the refusal. */
static bool failed_since(const struct node *node, struct admission_trial trial)
{
    for (size_t i = 0; i < FAILED_TRIALS_KEPT; i++) {
        const struct admission_trial *failed = &node->failed_trials[i];

        if (failed->batch_id == trial.batch_id && failed->size > trial.size) return true;
    }
    return false;
}

/* Count and log a refusal by one of the limits. */
static void note_refusal(struct node *node, const struct admission *admission,
                         enum admission_limit limit)
{
    struct node_action *action = node_action_add(node->out, NODE_LOG);

    node->refused[limit]++;
    action->log.name = limit == ADMISSION_RATE ? "rate_limited" : "denials_limited";
    memcpy(action->log.actor, admission->actor, sizeof action->log.actor);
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
        /* To a check, a missing leader is an outage, even if full disks have caused it. */
        answer_wait(node, &waiting,
                    waiting.store_only ? TALLY_E_NOT_LEADER : not_leading_error(node), NULL);
        return;
    }
    if (node->boundary.time_ms < event->wait.since_ms && (leads || follows)) {
        if (leads) node->boundary_wanted = true;
        if (waiting.index < node->size) waiting.index = node->size; /* in the new checkpoint */
    }
    if (leads && waiting.kind == NODE_WAIT_READ) read_begin(node, &waiting);
    if (follows) depend_on_leader(node, &waiting);
    wait_add(node, &waiting, event->wait.since_ms != 0);
    if (follows) ask_leader(node);
}

void node_client_append(struct node *node, const struct node_event *event)
{
    struct pending pending = {
        .handle = event->append.handle,
        .number = ++node->appends,
        .batch = buffer_hold(event->append.batch),
        .events_count = event->append.events_count,
        .proof = event->append.proof,
        .deadline_ms = event->append.deadline_ms,
    };
    const struct admission *admission = &event->append.admission;
    const size_t in_work = node->queue.count + node->proposed.count + node->proving.count;

    ASSERT(event->append.events_count > 0);
    if (raft_role(node->raft) != RAFT_LEADER) {
        if (event->append.request.size == 0 || node_forward_obstacle(node) != NULL)
            answer_append(node, &pending, not_leading_error(node), NULL);
        else if (node_forward_append(node, event))
            buffer_release(pending.batch);
        else
            answer_append(node, &pending, TALLY_E_BUSY, NULL);
    } else if (node_no_space(node)) {
        answer_append(node, &pending, TALLY_E_BUSY, NULL);
    } else if (event->append.refused == TALLY_E_FAULT) {
        refuse_after_trial(node, &pending, admission->trial);
    } else if (event->append.refused != TALLY_OK) {
        refuse_if_current(node, &pending, event->append.refused);
    } else if (in_work >= LIMIT_REQUESTS_IN_WORK || failed_since(node, admission->trial)) {
        answer_append(node, &pending, TALLY_E_BUSY, NULL);
    } else if (!denials_admit(&node->denials, &admission->barred)) {
        note_refusal(node, admission, ADMISSION_DENIALS);
        pending.denials_limited = true;
        refuse_if_current(node, &pending, TALLY_E_SIGNERS);
    } else if (!rates_admit(&node->rates, &admission->charge, event->now_ms)) {
        note_refusal(node, admission, ADMISSION_RATE);
        pending.rate_limited = true;
        answer_append(node, &pending, TALLY_E_BUSY, NULL);
    } else {
        list_add(&node->queue, &pending);
    }
}

size_t node_client_queued_size(const struct node *node)
{
    size_t size = 0;

    for (size_t i = 0; i < node->queue.count; i++) size += node->queue.items[i].batch->size;
    return size;
}

/* A batch that does not fit stays in the queue, and smaller ones pass it, so that a revocation
 * need not wait for a whole queue of large batches. The oldest batch is always taken. */
struct buffer *node_client_body(struct node *node, uint64_t block, uint64_t term)
{
    size_t count = 0, events = 0, size = 0, kept = 0;
    struct bytes *batches = allocated(calloc(node->queue.count + 1, sizeof *batches));
    struct buffer *body;

    ASSERT(node->proposed.count == 0 ||
           node->proposed.items[node->proposed.count - 1].block < block);
    for (size_t i = 0; i < node->queue.count; i++) {
        const struct pending next = node->queue.items[i];
        const size_t more = block_batch_size(next.batch->size);

        if (count > 0 && (size + more > LIMIT_BLOCK_SIZE ||
                          events + next.events_count > LIMIT_BLOCK_EVENTS)) {
            node->queue.items[kept++] = next;
            continue;
        }
        list_add(&node->proposed, &next);
        batches[count++] = buffer_bytes(next.batch);
        size += more;
        events += next.events_count;
    }
    node->queue.count = kept;
    body = allocated(buffer_new(size));
    block_body_put(batches, count, body->data, size);
    for (size_t i = node->proposed.count - count; i < node->proposed.count; i++) {
        struct pending *moved = &node->proposed.items[i];

        buffer_release(moved->batch);
        moved->batch = NULL;
        moved->block = block;
        moved->term = term;
    }
    free(batches);
    return body;
}

void node_answer_fill(struct node_answer_event *to, const struct ledger_event_result *from)
{
    *to = (struct node_answer_event){.index = from->index,
                                     .time_ms = from->time_ms,
                                     .allowed = from->allowed,
                                     .repeated_request = from->outcome == LEDGER_REPEATED,
                                     .policy_version = from->policy_version};
    for (size_t i = 0; i < from->failed_rules_count && i < COUNT(to->failed_rules); i++)
        to->failed_rules[to->failed_rules_count++] = from->failed_rules[i];
}

/* Copy the request's results, which start at `events`, into `pending`. Returns the response
 * code. */
static enum tally_err copy_results(struct pending *pending,
                                   const struct ledger_event_result *events)
{
    pending->events = allocated(calloc(pending->events_count, sizeof *pending->events));
    for (uint32_t i = 0; i < pending->events_count; i++) {
        if (events[i].outcome == LEDGER_CONFLICT) return TALLY_E_CONFLICT;
        if (events[i].outcome == LEDGER_VOID) return TALLY_E_SIGNERS;
        node_answer_fill(&pending->events[i], &events[i]);
        if (events[i].index > pending->index_max) pending->index_max = events[i].index;
    }
    return TALLY_OK;
}

void node_client_applied(struct node *node, const struct ledger_block_result *result)
{
    const struct slot *slot = node_slot(node, result->block);
    uint32_t at = 0;

    while (node->proposed.count > 0 && node->proposed.items[0].block <= result->block) {
        struct pending pending = node->proposed.items[0];

        list_remove(&node->proposed, 0);
        /* The outcome is unknown if another leader's block replaced ours or the slot was
         * reused. */
        if (pending.block != result->block || slot == NULL || slot->term != pending.term ||
            at + pending.events_count > result->events_count) {
            answer_append(node, &pending, TALLY_E_TIMEOUT, NULL);
            continue;
        }
        const enum tally_err code = copy_results(&pending, result->events + at);

        at += pending.events_count;
        if (code == TALLY_OK && pending.proof && pending.handle != ANSWERED) {
            list_add(&node->proving, &pending);
        } else {
            answer_append(node, &pending, code, NULL);
        }
    }
}

bool node_client_wants_proof(const struct node *node)
{
    for (size_t i = 0; i < node->queue.count; i++)
        if (node->queue.items[i].proof) return true;
    for (size_t i = 0; i < node->proposed.count; i++)
        if (node->proposed.items[i].proof) return true;
    for (size_t i = 0; i < node->waits_count; i++)
        if (node->waits[i].kind == NODE_WAIT_PROOF) return true;
    return node->proving.count > 0;
}

void node_client_published(struct node *node)
{
    const struct buffer *checkpoint;

    for (size_t i = 0; i < node->proving.count;) {
        struct pending pending = node->proving.items[i];

        checkpoint = publish_find(node->publish, pending.index_max, 0);
        if (checkpoint == NULL) {
            i++;
            continue;
        }
        list_remove(&node->proving, i);
        answer_append(node, &pending, TALLY_OK, checkpoint);
    }
    settle_waits(node);
}

static void expire_list(struct node *node, struct pending_list *list)
{
    for (size_t i = 0; i < list->count;) {
        struct pending pending = list->items[i];

        if (!node_client_late(node, pending.deadline_ms)) {
            i++;
            continue;
        }
        list_remove(list, i);
        answer_append(node, &pending, TALLY_E_TIMEOUT, NULL);
    }
}

void node_client_expire(struct node *node)
{
    expire_list(node, &node->queue);
    /* A proposed append stays in the list, because results are matched by counting
     * events. */
    for (size_t i = 0; i < node->proposed.count; i++) {
        struct pending *pending = &node->proposed.items[i];

        if (node_client_late(node, pending->deadline_ms))
            answer_append(node, pending, TALLY_E_TIMEOUT, NULL);
    }
    expire_list(node, &node->proving);
    for (size_t i = 0; i < node->waits_count;) {
        if (node_client_late(node, node->waits[i].deadline_ms))
            end_wait(node, i, TALLY_E_TIMEOUT, NULL);
        else
            i++;
    }
}

void node_client_lost(struct node *node, uint64_t truncated_from)
{
    while (node->proposed.count > 0 &&
           node->proposed.items[node->proposed.count - 1].block >= truncated_from) {
        struct pending pending = node->proposed.items[--node->proposed.count];

        answer_append(node, &pending, TALLY_E_TIMEOUT, NULL);
    }
}

void node_client_no_space(struct node *node)
{
    answer_all(node, &node->queue, TALLY_E_BUSY);
}

void node_client_stepped_down(struct node *node)
{
    answer_all(node, &node->queue, TALLY_E_NOT_LEADER);
    for (size_t i = 0; i < node->waits_count;) {
        const struct waiting *waiting = &node->waits[i];

        if (waiting->kind == NODE_WAIT_READ && (!waiting->released || waiting->refusal != 0))
            end_wait(node, i, TALLY_E_NOT_LEADER, NULL);
        else
            i++;
    }
}

void node_abandon(struct node *node, struct node_actions *actions)
{
    node->out = actions;
    answer_all(node, &node->queue, TALLY_E_TIMEOUT);
    answer_all(node, &node->proposed, TALLY_E_TIMEOUT);
    answer_all(node, &node->proving, TALLY_E_TIMEOUT);
    for (size_t i = 0; i < node->waits_count; i++)
        answer_wait(node, &node->waits[i], TALLY_E_TIMEOUT, NULL);
    node->waits_count = 0;
    node_forward_abandon(node, 0);
    node->out = NULL;
}
