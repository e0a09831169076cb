/* Pending appends. An append moves through queue -> proposed ->
 * (proving) -> response. E_NOT_LEADER and E_BUSY mean that it was not proposed. Once it is
 * proposed, the only possible responses are its result and E_TIMEOUT (outcome unknown). Event
 * ids make retries idempotent in either case. A follower passes appends to node_forward.c. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "core/node_internal.h"
#include "formats/record/block.h"

/* The handle of a request that was answered but must stay in its list. */
enum { ANSWERED = 0 };

/* Other threads set deadlines with a clock that includes pauses. */
bool node_client_late(const struct node *node, uint64_t deadline_ms)
{
    return deadline_ms <= node->now_ms + node->paused_ms;
}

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

/* Return the error for a request to a non-leader. It is E_BUSY if there is no leader and
 * this node is out of disk space, which may be the cause. */
enum tally_err node_client_not_leading(const struct node *node)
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

const char *node_client_why(const struct node *node, enum tally_err code)
{
    if (code != TALLY_E_NOT_LEADER) return code == TALLY_E_BUSY ? busy_why(node) : NULL;
    const char *obstacle = node_forward_obstacle(node);

    return obstacle != NULL ? obstacle : "this node is not the leader";
}

/* Answer with an error code, or with the results if `code` is OK. Takes over the resources
 * of `pending`. */
static void answer(struct node *node, struct pending *pending, enum tally_err code,
                   const struct buffer *checkpoint)
{
    struct node_action *action;

    buffer_release(pending->batch);
    pending->batch = NULL;
    if (pending->handle == ANSWERED) {
        free(pending->events);
        pending->events = NULL;
        return;
    }
    action = node_action_add(node->out, NODE_ANSWER_APPEND);
    action->answer_append.handle = pending->handle;
    action->answer_append.code = code;
    action->answer_append.leader = raft_leader(node->raft);
    action->answer_append.why = node_client_why(node, code);
    action->answer_append.rate_limited = pending->rate_limited;
    pending->handle = ANSWERED;
    if (code == TALLY_OK) {
        action->answer_append.events = pending->events;
        action->answer_append.events_count = pending->events_count;
        if (checkpoint != NULL) {
            action->answer_append.checkpoint = buffer_hold((struct buffer *)checkpoint);
        }
    } else {
        free(pending->events);
    }
    pending->events = NULL;
}

static void answer_all(struct node *node, struct pending_list *list, enum tally_err code)
{
    for (size_t i = 0; i < list->count; i++) answer(node, &list->items[i], code, NULL);
    list->count = 0;
}

/* A key, an event or a reinstatement may be in a block that is not applied yet. The leader can
 * refuse definitively only after it has applied all earlier terms. */
static void refuse(struct node *node, struct pending *pending, enum tally_err code)
{
    const bool sure =
        node->applied >= node->term_block && node->lead_term == raft_term(node->raft);

    answer(node, pending, sure ? code : TALLY_E_BUSY, NULL);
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

void node_client_append(struct node *node, const struct node_event *event)
{
    struct pending pending = {
        .handle = event->append.handle,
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
            answer(node, &pending, node_client_not_leading(node), NULL);
        else if (node_forward_append(node, event))
            buffer_release(pending.batch);
        else
            answer(node, &pending, TALLY_E_BUSY, NULL);
    } else if (node_no_space(node)) {
        answer(node, &pending, TALLY_E_BUSY, NULL);
    } else if (event->append.refused != TALLY_OK) {
        refuse(node, &pending, event->append.refused);
    } else if (in_work >= LIMIT_REQUESTS_IN_WORK) {
        answer(node, &pending, TALLY_E_BUSY, NULL);
    } else if (!denials_admit(&node->denials, &admission->barred)) {
        note_refusal(node, admission, ADMISSION_DENIALS);
        refuse(node, &pending, TALLY_E_SIGNERS);
    } else if (!rates_admit(&node->rates, &admission->charge, event->now_ms)) {
        note_refusal(node, admission, ADMISSION_RATE);
        pending.rate_limited = true;
        answer(node, &pending, TALLY_E_BUSY, NULL);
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
    struct bytes *batches = calloc(node->queue.count + 1, sizeof *batches);
    struct buffer *body;

    ALLOCATED(batches != NULL);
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
    body = buffer_new(size);
    ALLOCATED(body != NULL);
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
    const size_t rules_max = sizeof to->failed_rules / sizeof to->failed_rules[0];

    to->index = from->index;
    to->time_ms = from->time_ms;
    to->allowed = from->allowed;
    to->repeated_request = from->outcome == LEDGER_REPEATED;
    to->policy_version = from->policy_version;
    to->failed_rules_count =
        (uint16_t)(from->failed_rules_count < rules_max ? from->failed_rules_count : rules_max);
    for (size_t i = 0; i < to->failed_rules_count; i++)
        to->failed_rules[i] = from->failed_rules[i];
}

/* Copy the request's results, which start at `events`, into `pending`. Returns the response
 * code. */
static enum tally_err take_results(struct pending *pending,
                                   const struct ledger_event_result *events)
{
    pending->events = calloc(pending->events_count, sizeof *pending->events);
    ALLOCATED(pending->events != NULL);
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
            answer(node, &pending, TALLY_E_TIMEOUT, NULL);
            continue;
        }
        const enum tally_err code = take_results(&pending, result->events + at);

        at += pending.events_count;
        if (code == TALLY_OK && pending.proof && pending.handle != ANSWERED) {
            list_add(&node->proving, &pending);
        } else {
            answer(node, &pending, code, NULL);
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
        answer(node, &pending, TALLY_OK, checkpoint);
    }
    node_wait_settle(node);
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
        answer(node, &pending, TALLY_E_TIMEOUT, NULL);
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
            answer(node, pending, TALLY_E_TIMEOUT, NULL);
    }
    expire_list(node, &node->proving);
    node_wait_expire(node);
}

void node_client_lost(struct node *node, uint64_t truncated_from)
{
    while (node->proposed.count > 0 &&
           node->proposed.items[node->proposed.count - 1].block >= truncated_from) {
        struct pending pending = node->proposed.items[--node->proposed.count];

        answer(node, &pending, TALLY_E_TIMEOUT, NULL);
    }
}

void node_client_no_space(struct node *node)
{
    answer_all(node, &node->queue, TALLY_E_BUSY);
}

void node_client_stepped_down(struct node *node)
{
    answer_all(node, &node->queue, TALLY_E_NOT_LEADER);
    node_wait_stepped_down(node);
}

void node_abandon(struct node *node, struct node_actions *actions)
{
    node->out = actions;
    answer_all(node, &node->queue, TALLY_E_TIMEOUT);
    answer_all(node, &node->proposed, TALLY_E_TIMEOUT);
    answer_all(node, &node->proving, TALLY_E_TIMEOUT);
    node_wait_abandon(node);
    node_forward_abandon(node, 0);
    node->out = NULL;
}

void node_client_close(struct node *node)
{
    struct pending_list *const lists[] = {&node->queue, &node->proposed, &node->proving};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        for (size_t k = 0; k < lists[i]->count; k++) {
            buffer_release(lists[i]->items[k].batch);
            free(lists[i]->items[k].events);
        }
    }
    for (size_t i = 0; i < node->forward.count; i++)
        buffer_release(node->forward.items[i].response);
}
