/* The event loop, which passes events through node/core one at a time.
 *
 * Most events take less time than waking a thread. The loop is therefore a role, guarded by the
 * mutex `turn`: a thread that delivers a job result or a peer message takes the role if it is
 * free. The loop's own thread handles ticks, client events and longer backlogs. A thread checks
 * the inbox after it releases the role, so that no event is left unhandled. */
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "net/peer_codec.h"
#include "program/allocated.h"
#include "run/monitor/log_fields.h"
#include "run/run_internal.h"
#include "run/serve/access.h"
#include "run/serve/holder.h"

/* ---- actions --------------------------------------------------------------------------- */

/* Performing an action never waits for another thread. */

enum { LIGHT_MAX = 2, LIGHT_BLOCK_SIZE = 4096 };

bool run_send_peer(struct run *run, uint32_t to, const struct peer_message *message)
{
    struct buffer *bytes = NULL;
    const bool sent =
        peer_message_encode(message, &bytes, NULL) == TALLY_OK &&
        peer_net_send(run->peers, to, peer_message_channel(message), buffer_bytes(bytes));

    buffer_release(bytes);
    return sent;
}

void run_send(struct run *run, uint32_t to, const struct node_message *from)
{
    struct peer_message message = {.kind = from->kind,
                                   .raft = from->raft,
                                   .cosignature = from->cosignature,
                                   .memory = from->memory,
                                   .forward = from->forward};

    if (from->payload != NULL) message.payload = buffer_bytes(from->payload);
    for (uint32_t i = 0; from->raft.type == RAFT_APPEND && i < from->raft.entries_count; i++)
        message.blocks[i] = buffer_bytes(from->blocks[i]);
    (void)run_send_peer(run, to, &message);
}

/* The level of an event; see docs/reference/log-events.md. */
static enum run_log_level level_of(const char *name)
{
    static const char *const marked[] = {
        "block_refused",       "term_absurd",      "second_leader",  "two_blocks_one_place",
        "blocks_malformed",    "blocks_unchained", "root_divergent", "void_recorded",
        "peer_remembers_more", "log_lost",         "clock_wrong",    "disk_slow",
        "peer_clock_wrong",    "blocks_in_future", "rate_limited",   "denials_limited"};

    return text_among(name, marked, COUNT(marked)) ? RUN_LOG_WARNING : RUN_LOG_INFO;
}

/* The named fields come last, so that the released fields keep their positions. */
static void log_numbers(const struct run *run, enum run_log_level level, const char *event,
                        unsigned long long a, unsigned long long b)
{
    char named[LOG_FIELDS_SIZE];
    struct text text = text_begin(named, sizeof named);

    log_fields_put(&text, event, a, b);
    if (strcmp(event, "log_lost") == 0) {
        run_log(run, level, event, "a=%llu b=%llu why=\"%s\"%s", a, b,
                serve_trouble(TALLY_TROUBLE_LOG_LOST), named);
    } else {
        run_log(run, level, event, "a=%llu b=%llu%s", a, b, named);
    }
}

static void log_line(struct run *run, const struct node_action *action)
{
    const enum run_log_level level = level_of(action->log.name);
    uint64_t left_out = 0;

    /* A refused client retries several times a second. */
    if (action->log.actor[0] != '\0' &&
        log_limit_repeats(&run->log_limit, action->log.name, action->log.actor,
                          clock_monotonic_ms()))
        return;
    if (!log_limit_pass(&run->log_limit, action->log.name, clock_monotonic_ms(), &left_out)) {
        return;
    }
    if (left_out > 0) {
        run_log(run, level, action->log.name, "left_out=%llu", (unsigned long long)left_out);
    }
    if (action->log.actor[0] != '\0')
        run_log(run, level, action->log.name, "actor=%s", action->log.actor);
    else
        log_numbers(run, level, action->log.name, action->log.a, action->log.b);
}

static void perform(struct run *run, struct node_action *action)
{
    switch (action->type) {
    case NODE_MEMBERS:
        run_members(run, action);
        return;
    case NODE_SEND:
        run_send(run, action->send.to, action->send.message);
        return;
    case NODE_WRITE:
    case NODE_SIGN:
    case NODE_APPLY:
    case NODE_PUBLISH:
    case NODE_VERIFY:
    case NODE_READ:
    case NODE_ANSWER_APPEND:
    case NODE_ANSWER_WAIT:
        run_work(run, (struct work){.kind = WORK_ACTION, .action = *action});
        action->type = NODE_LOG; /* the copy owns its resources */
        return;
    case NODE_LOG:
        log_line(run, action);
        return;
    case NODE_HALT:
        run_halt(run, action->halt.why, action->halt.evidence);
    }
}

/* Return true if performing the action is faster than waking a worker. */
static bool is_light(const struct node_action *action)
{
    if (action->type == NODE_VERIFY) return action->verify.block->size <= LIGHT_BLOCK_SIZE;
    return action->type == NODE_ANSWER_APPEND && action->answer_append.checkpoint == NULL &&
           action->answer_append.code != TALLY_E_FAULT;
}

/* Start the actions from node_step(), and empty run->actions. */
static void perform_all(struct run *run)
{
    struct node_action light[LIGHT_MAX];
    size_t light_count = 0;

    for (size_t i = 0; i < run->actions.count; i++) {
        struct node_action *action = &run->actions.items[i];

        if (light_count < LIGHT_MAX && is_light(action)) {
            light[light_count++] = *action;
            continue;
        }
        perform(run, action);
        node_action_release(action);
    }
    run->actions.count = 0;
    /* Perform these last, so that other threads have already started on the rest. */
    for (size_t i = 0; i < light_count; i++) run_action(run, &light[i]);
}

/* ---- messages from members ------------------------------------------------------------- */

static void pass_to_node(struct run *run, uint32_t from, const struct peer_message *decoded)
{
    struct node_message message = {.kind = decoded->kind,
                                   .raft = decoded->raft,
                                   .cosignature = decoded->cosignature,
                                   .memory = decoded->memory,
                                   .forward = decoded->forward};
    struct node_event event = {.type = NODE_MESSAGE, .message = {from, &message}};

    if (decoded->payload.size > 0) message.payload = buffer_copy(decoded->payload);
    for (uint32_t i = 0; i < decoded->raft.entries_count; i++)
        message.blocks[i] = allocated(buffer_copy(decoded->blocks[i]));
    run_step(run, &event);
    node_message_release(&message);
}

void run_on_peer_message(void *context, uint32_t from, enum peer_channel channel,
                         struct bytes bytes)
{
    struct run *run = context;
    struct peer_message decoded;
    struct arena *arena = arena_or_stop();

    (void)channel;
    if (peer_message_decode(bytes, from, run->publish.self, arena, &decoded, NULL) ==
        TALLY_OK) {
        switch (decoded.kind) {
        case PEER_MESSAGE_RAFT:
        case PEER_MESSAGE_COSIGNATURE:
        case PEER_MESSAGE_MEMORY:
            pass_to_node(run, from, &decoded);
            break;
        case PEER_MESSAGE_FORWARD:
            if (decoded.forward.kind == PEER_FORWARD_REQUEST)
                serve_forwarded(run, from, decoded.forward.id, decoded.payload);
            else
                pass_to_node(run, from, &decoded);
            break;
        case PEER_MESSAGE_INTRODUCTION:
            run_introduced(run, from, &decoded.introduction);
            break;
        case PEER_MESSAGE_BLOCK:
            run_on_block(run, from, &decoded.block);
            break;
        case PEER_MESSAGE_LOG_KEY:
            run_on_log_key(run, from, &decoded.log_key);
            break;
        case PEER_MESSAGE_LINKS:
            link_reports_receive(run, &decoded.links);
            break;
        }
    }
    arena_close(arena);
}

/* ---- events ---------------------------------------------------------------------------- */

enum {
    TICK_MS = 10,
    EVENTS_A_VISIT = 4,       /* limit for a thread that borrows the role */
    TLS_PAUSE_MS = 10 * 1000, /* between log lines about TLS failures */
};

/* Marsaglia's xorshift. Elections only need numbers that differ between nodes, and the
 * operating system's generator costs a system call each time. */
static uint64_t next_random(struct run *run)
{
    run->random ^= run->random << 13;
    run->random ^= run->random >> 7;
    run->random ^= run->random << 17;
    return run->random;
}

void run_step(struct run *run, struct node_event *event)
{
    event->now_ms = clock_monotonic_ms();
    event->wall_ms = clock_wall_ms();
    event->random = next_random(run);
    node_step(run->node, event, &run->actions);
    perform_all(run);
}

void run_on_peer_session(void *context, uint32_t peer)
{
    struct node_event event = {.type = NODE_SESSION, .session_from = peer};

    run_log(context, RUN_LOG_INFO, "peer_session", "member=%u", (unsigned)peer);
    run_step(context, &event);
}

void run_on_peer_silent(void *context, uint32_t peer)
{
    run_log(context, RUN_LOG_WARNING, "peer_silent", "member=%u seconds=%d", (unsigned)peer,
            PEER_NET_SILENT_MS / 1000);
}

/* Runs on connection threads. Any remote host can trigger it, so the log is rate-limited. */
void run_on_tls_reason(void *context, const char *reason)
{
    struct run *run = context;
    const uint64_t now_ms = clock_monotonic_ms();

    if (run->tls_told_ms != 0 && now_ms < run->tls_told_ms + TLS_PAUSE_MS) return;
    run->tls_told_ms = now_ms;
    run_log(run, RUN_LOG_WARNING, "tls_failed", "why=\"%s\"", reason);
}

/* Returns false if the inbox is empty. */
static bool handle_next(struct run *run)
{
    void *item = queue_pop(run->inbox, 0);

    if (item == &run->woken) {
        atomic_store(&run->wake_pending, false);
        run->next_poll_ms = peer_net_poll(run->peers, clock_monotonic_ms());
    } else if (item != NULL) {
        struct inbox *inbox = item;

        if (inbox->status) {
            node_status(run->node, clock_monotonic_ms(), &inbox->request->status);
            run_work(run, (struct work){.kind = WORK_STATUS, .request = inbox->request});
        } else {
            run_step(run, &inbox->event);
        }
        run_inbox_free(inbox);
    }
    return item != NULL;
}

static void tick(struct run *run, uint64_t now_ms)
{
    struct node_event event = {.type = NODE_TICK};

    if (!run->read_only) {
        if (now_ms >= run->next_poll_ms) run->next_poll_ms = peer_net_poll(run->peers, now_ms);
        event.reading = ledger_is_reading(run->ledger);
        link_reports_send(run, now_ms);
    }
    run_introduce(run, now_ms);
    run_log_key(run, now_ms);
    run_step(run, &event);
    if (node_in_contact(run->node)) atomic_store(&run->contact_ms, now_ms);
    atomic_store(&run->stuck.leader, raft_leader(node_raft(run->node)));
    access_look(run->access);
    run_monitor_look(run, now_ms);
}

/* ---- sharing the loop's role ----------------------------------------------------------- */

static void wake_loop(struct run *run)
{
    (void)queue_push(run->bell, run); /* fails if a wake-up is already pending */
}

static void borrow_role(struct run *run)
{
    /* Borrow the role only while the loop thread is idle, or its ticks could starve. */
    if (!atomic_load(&run->resting) || pthread_mutex_trylock(&run->turn) != 0) return;
    for (int i = 0; i < EVENTS_A_VISIT && atomic_load(&run->resting); i++)
        if (!handle_next(run)) break;
    pthread_mutex_unlock(&run->turn);
    if (queue_count(run->inbox) > 0) wake_loop(run);
}

static void add_to_inbox(struct run *run, struct inbox *inbox)
{
    if (queue_push(run->inbox, inbox)) return;
    /* The queue is closed because the node is stopping. It cannot be full, because pending work
     * is bounded elsewhere. */
    ASSERT(queue_closed(run->inbox));
    run_request_drop(inbox->request);
    run_inbox_free(inbox);
}

void run_post(struct run *run, struct inbox *inbox)
{
    add_to_inbox(run, inbox);
    wake_loop(run);
}

void run_bring(struct run *run, struct inbox *inbox)
{
    add_to_inbox(run, inbox);
    borrow_role(run);
}

/* Runs on connection threads. One marker in the inbox is enough. */
void run_on_wake(void *context)
{
    struct run *run = context;

    if (!atomic_exchange(&run->wake_pending, true) && queue_push(run->inbox, &run->woken))
        borrow_role(run);
}

void *run_loop_main(void *context)
{
    struct run *run = context;
    uint64_t tick_ms = 0;

    run_monitor_open(run);
    pthread_mutex_lock(&run->turn);
    while (!atomic_load(&run->stopping)) {
        uint64_t now_ms = clock_monotonic_ms();

        /* Handle pending events first, or the tick could report a false timeout. */
        for (const uint64_t until_ms = now_ms + TICK_MS; now_ms < until_ms && handle_next(run);)
            now_ms = clock_monotonic_ms();
        if (now_ms >= tick_ms) {
            tick(run, now_ms);
            tick_ms = now_ms + TICK_MS;
        }
        pthread_mutex_unlock(&run->turn);
        atomic_store(&run->resting, true);
        (void)queue_pop(run->bell, queue_count(run->inbox) > 0 ? 0 : tick_ms - now_ms);
        atomic_store(&run->resting, false);
        pthread_mutex_lock(&run->turn);
    }
    pthread_mutex_unlock(&run->turn);
    run_monitor_close(run);
    return NULL;
}
