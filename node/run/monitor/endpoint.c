/* The monitoring endpoint: /livez, /readyz and /metrics, for anyone who can reach its address.
 *
 * One thread runs the HTTP server and writes the pages. It never waits for the event loop or
 * for a queue, so that it can report a node that is stuck. The loop publishes a status snapshot
 * instead, and the other values can be read from any thread. The lock is never held during
 * I/O. If the endpoint fails, the node logs a warning and runs without it. */
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "http_server/server.h"
#include "ledger/read/read.h"
#include "ledger/state_tree/state_tree.h"
#include "program/allocated.h"
#include "run/memory.h"
#include "run/run_internal.h"
#include "store/budget.h"

enum { STATUS_GOOD = 200, STATUS_NO_PAGE = 404, STATUS_NO_METHOD = 405, STATUS_NOT_NOW = 503 };
enum { LOOK_MS = 100, DEADLINE_MS = 5000 };
enum { CONNECTIONS = 32, REQUEST_SIZE = 8 * 1024, PAGE_SIZE_MAX = 64 * 1024 };

struct run_monitor {
    struct http_server *server;
    pthread_t thread;
    char page[PAGE_SIZE_MAX]; /* the thread's */
    pthread_mutex_t lock;
    struct watch now; /* under the lock; changed by the loop alone */
    uint64_t started_ms;
};

void run_count_sync(struct run *run, uint64_t us)
{
    atomic_fetch_add(&run->counted.syncs[monitor_sync_bucket(us)], 1);
    atomic_fetch_add(&run->counted.syncs_us, us);
}

void run_count_events(struct run *run, const struct ledger_block_result *result)
{
    for (uint32_t i = 0; i < result->events_count; i++) {
        const struct ledger_event_result *event = &result->events[i];

        if (event->outcome == LEDGER_VOID)
            atomic_fetch_add(&run->counted.verdicts[MONITOR_VOID], 1);
        else if (event->outcome == LEDGER_RECORDED)
            atomic_fetch_add(
                &run->counted.verdicts[event->allowed ? MONITOR_ALLOW : MONITOR_DENY], 1);
    }
}

static uint64_t age_s(uint64_t since_ms, uint64_t now_ms)
{
    return since_ms < now_ms ? (now_ms - since_ms) / 1000 : 0;
}

static void gather(struct run *run, const struct watch *watch, struct monitor_values *metrics)
{
    const uint64_t now_ms = clock_wall_ms(), scrubbed_ms = atomic_load(&run->scrubbed.ended_ms);
    const uint64_t started_ms = run->watch->started_ms;
    const struct state_tree_memory tree = state_tree_memory(ledger_state_tree(run->ledger));

    *metrics = (struct monitor_values){
        .now_ms = clock_monotonic_ms(),
        .wall_ms = now_ms,
        .syncs_us = atomic_load(&run->counted.syncs_us),
        .queues = {[MONITOR_LOOP] = queue_count(run->inbox),
                   [MONITOR_WRITES] = queue_count(run->writes),
                   [MONITOR_APPLIES] = queue_count(run->applies),
                   [MONITOR_CHECKS] = queue_count(run->works),
                   [MONITOR_ASKS] = fair_queue_count(run->requests[SCHEDULE_ASKS]),
                   [MONITOR_READS] = fair_queue_count(run->requests[SCHEDULE_READS]),
                   [MONITOR_QUERIES] = fair_queue_count(run->requests[SCHEDULE_QUERIES])},
        .requests = client_net_held(run->clients),
        .checkpoint_age_s = age_s(watch->published_wall_ms, now_ms),
        .scrub_age_s = age_s(scrubbed_ms > 0 ? scrubbed_ms : started_ms, now_ms),
        .memory_size = run_memory_resident(),
        .budget_size = budget_get().total,
        .state_tree_size = tree.current + tree.retained,
        .certificate_end_s = run_certificates_end(run),
        .started_s = started_ms / 1000,
    };
    for (uint32_t i = 0; i < watch->status.members_count; i++)
        metrics->reachable[i] = serve_reachable(run, watch->status.members[i].id);
    link_reports_collect(run, &watch->status, &metrics->links);
    for (size_t i = 0; i <= MONITOR_SYNC_BOUNDS; i++)
        metrics->syncs[i] = atomic_load(&run->counted.syncs[i]);
    for (size_t i = 0; i < MONITOR_VERDICTS; i++)
        metrics->verdicts[i] = atomic_load(&run->counted.verdicts[i]);
    for (size_t i = 0; i < MONITOR_FAULTS; i++)
        metrics->faults[i] = atomic_load(&run->faults.counts[i]);
    for (size_t i = 0; i < MONITOR_CHECK_SERIES; i++)
        metrics->checks[i] = atomic_load(&run->counted.checks[i]);
    metrics->unchecked = atomic_load(&run->counted.unchecked);
    run_expiries(run, metrics->expiries);
    store_rocksdb_memory(run->store, &metrics->block_cache_size, &metrics->write_buffers_size);
    if (disk_available(run->config->data, &metrics->free_size, NULL) != TALLY_OK)
        metrics->free_size = 0;
}

/* Returns the page's HTTP status. */
static unsigned write_page(struct run *run, const char *path, struct text *page)
{
    const uint64_t now_ms = clock_monotonic_ms();
    struct monitor_values metrics;
    struct watch watch;

    pthread_mutex_lock(&run->watch->lock);
    watch = run->watch->now;
    pthread_mutex_unlock(&run->watch->lock);
    if (strcmp(path, "/livez") == 0)
        return monitor_lives(&watch, now_ms, page) ? STATUS_GOOD : STATUS_NOT_NOW;
    if (strcmp(path, "/readyz") == 0) {
        if (monitor_ready(&watch, now_ms, page)) return STATUS_GOOD;
        if (watch.status.trouble != TALLY_TROUBLE_NONE)
            text_put(page, "%s\n", serve_trouble(watch.status.trouble));
        return STATUS_NOT_NOW;
    }
    if (strcmp(path, "/metrics") != 0) {
        text_put(page, "not found; the available paths are /metrics, /livez and /readyz\n");
        return STATUS_NO_PAGE;
    }
    gather(run, &watch, &metrics);
    monitor_metrics(&watch, &metrics, page);
    return STATUS_GOOD;
}

/* As the server's `probe`, it answers under any host name, and does not wait for a body. */
static bool answer(void *context, const struct http_request *request,
                   struct http_response *ret_response)
{
    struct run *run = context;
    struct text page = text_begin(run->watch->page, sizeof run->watch->page);
    unsigned status = STATUS_NO_METHOD;

    if (strcmp(request->method, "GET") == 0 || strcmp(request->method, "HEAD") == 0)
        status = write_page(run, request->path, &page);
    else
        text_put(&page, "only GET and HEAD are supported\n");
    *ret_response = http_response_copy(status, "text/plain; version=0.0.4; charset=utf-8",
                                       bytes_of(page.to, page.at));
    if (status == STATUS_NO_METHOD) http_response_header(ret_response, "Allow", "GET, HEAD");
    return true;
}

static void log_failure(const struct run *run, enum tally_err err,
                        const struct tally_diag *diag)
{
    run_log(run, RUN_LOG_WARNING, "watch_failed", "error=%s why=\"%s\"", tally_err_name(err),
            diag->text);
}

/* Without workers, the server can be closed even after an error. */
static void *serve_pages(void *context)
{
    const struct run *run = context;
    struct tally_diag diag = {{0}};

    (void)pthread_setname_np(pthread_self(), "monitor");
    const enum tally_err err = http_server_run(run->watch->server, &diag);
    if (err != TALLY_OK) log_failure(run, err, &diag);
    return NULL;
}

static void free_monitor(struct run *run)
{
    http_server_close(run->watch->server);
    (void)pthread_mutex_destroy(&run->watch->lock);
    free(run->watch);
    run->watch = NULL;
}

/* Copies the Config in force if it has changed, and with it the genesis's tolerance. */
static void look_at_config(struct run *run, struct run_monitor *watch)
{
    struct event event = {.genesis.stolen_keys = watch->now.stolen_keys};
    struct node_log_key in_force;

    node_log_key(run->node, &in_force);
    if (in_force.config->cluster.version == watch->now.config.version) return;
    if (watch->now.config.version == 0) {
        struct arena *arena = arena_or_stop();
        uint64_t index = 0;
        const enum tally_err err =
            ledger_read_allowed(run->store, EVENT_LEDGER_GENESIS, &index, arena, &event, NULL);

        arena_close(arena);
        if (err != TALLY_OK) return;
    }
    pthread_mutex_lock(&watch->lock);
    watch->now.config = in_force.config->cluster;
    watch->now.stolen_keys = event.genesis.stolen_keys;
    pthread_mutex_unlock(&watch->lock);
}

void run_monitor_look(struct run *run, uint64_t now_ms)
{
    struct run_monitor *watch = run->watch;
    struct node_status status;

    if (watch == NULL || now_ms < watch->now.looked_ms + LOOK_MS) return;
    look_at_config(run, watch);
    node_status(run->node, now_ms, &status);
    pthread_mutex_lock(&watch->lock);
    monitor_look(&watch->now, &status, now_ms, clock_wall_ms());
    pthread_mutex_unlock(&watch->lock);
}

void run_monitor_open(struct run *run)
{
    const char *address = run->config->watch;
    const struct http_server_options options = {.address = address,
                                                .plain_anywhere = true,
                                                .embedded = true,
                                                .head_max = REQUEST_SIZE,
                                                .connections = CONNECTIONS,
                                                .request_ms = DEADLINE_MS,
                                                .response_ms = DEADLINE_MS,
                                                .stop_ms = 1, /* no client delays a stop */
                                                .probe = answer,
                                                .context = run};
    struct tally_diag diag = {{0}};
    struct run_monitor *watch;
    enum tally_err err;

    if (address == NULL) return;
    watch = allocated(calloc(1, sizeof *watch));
    (void)pthread_mutex_init(&watch->lock, NULL);
    watch->started_ms = clock_wall_ms() - (clock_monotonic_ms() - run->started_ms);
    run->watch = watch;
    run_monitor_look(run, clock_monotonic_ms());
    /* The checkpoint that was there at the start is as old as the newest record, or older. */
    watch->now.published_wall_ms = atomic_load(&run->time_ms);
    err = http_server_open(&options, &watch->server, &diag);
    if (err == TALLY_OK && pthread_create(&watch->thread, NULL, serve_pages, run) != 0)
        err = fail(&diag, TALLY_E_NO_MEMORY, "cannot start a thread");
    if (err == TALLY_OK) {
        run_log(run, RUN_LOG_INFO, "watch_listens", "url=http://%s/metrics", address);
        return;
    }
    log_failure(run, err, &diag);
    free_monitor(run);
}

void run_monitor_close(struct run *run)
{
    if (run->watch == NULL) return;
    http_server_stop(run->watch->server);
    (void)pthread_join(run->watch->thread, NULL);
    free_monitor(run);
}
