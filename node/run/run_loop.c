/* The loop: one event after the other goes through node/core. */
#include <stdlib.h>

#include "base/clock.h"
#include "run/run_internal.h"

enum {
    TICK_MS = 10,
    EVENTS_A_TURN = 256,      /* events between two looks at the network */
    TLS_PAUSE_MS = 10 * 1000, /* between two lines about connections that came to nothing */
};

/* Marsaglia's xorshift: elections need numbers that differ from those of other nodes, and the
 * operating system's take a call each. */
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
    run_perform(run);
}

void run_on_peer_message(void *context, uint32_t from, enum peer_channel channel,
                         struct bytes message)
{
    (void)channel;
    run_peer_message(context, from, message);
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

/* On threads of connections. Anybody can cause it, so it is said once in a while. */
void run_on_tls_reason(void *context, const char *reason)
{
    struct run *run = context;
    const uint64_t now_ms = clock_monotonic_ms();

    if (run->tls_told_ms != 0 && now_ms < run->tls_told_ms + TLS_PAUSE_MS) return;
    run->tls_told_ms = now_ms;
    run_log(run, RUN_LOG_WARNING, "tls_failed", "why=\"%s\"", reason);
}

/* On threads of connections: one mark in the inbox is enough. */
void run_on_wake(void *context)
{
    struct run *run = context;

    if (!atomic_exchange(&run->wake_pending, true)) (void)queue_push(run->inbox, &run->woken);
}

static void handle(struct run *run, struct inbox *inbox)
{
    if (inbox->status) {
        struct work *work = run_work_new(WORK_STATUS);

        node_status(run->node, clock_monotonic_ms(), &inbox->request->status);
        work->request = inbox->request;
        run_work(run, work);
    } else {
        run_step(run, &inbox->event);
    }
    run_inbox_free(inbox);
}

void *run_loop_main(void *context)
{
    struct run *run = context;

    if (arena_open(0, &run->light) != TALLY_OK) abort();
    run_watch_open(run);
    while (!atomic_load(&run->stopping)) {
        uint64_t now_ms = clock_monotonic_ms();
        const uint64_t until =
            run->next_tick_ms < run->next_poll_ms ? run->next_tick_ms : run->next_poll_ms;
        void *item = queue_pop(run->inbox, until > now_ms ? until - now_ms : 0);

        for (int i = 0; item != NULL && i < EVENTS_A_TURN; i++) {
            if (item == &run->woken) {
                atomic_store(&run->wake_pending, false);
                run->next_poll_ms = 0;
            } else {
                handle(run, item);
            }
            item = i + 1 < EVENTS_A_TURN ? queue_pop(run->inbox, 0) : NULL;
        }
        now_ms = clock_monotonic_ms();
        if (now_ms >= run->next_poll_ms) {
            run->next_poll_ms = run->read_only ? UINT64_MAX : peer_net_poll(run->peers, now_ms);
        }
        if (now_ms >= run->next_tick_ms) {
            struct node_event tick = {
                .type = NODE_TICK,
                .reading = !run->read_only && ledger_is_reading(run->ledger),
            };

            run_introduce(run, now_ms);
            run_log_key(run, now_ms);
            run->next_tick_ms = now_ms + TICK_MS;
            run_step(run, &tick);
            run_watch_look(run, now_ms);
        }
    }
    run_watch_close(run);
    arena_close(run->light);
    return NULL;
}
