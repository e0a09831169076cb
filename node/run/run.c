/* The threads of a node, the queues between them, and how they start and stop. run.h lists
 * the threads, and run_loop.c has the event loop.
 *
 * Each part of the state has one writer: the writer thread for the log and the safety file,
 * the apply thread for the ledger, and the loop for node/core. A result goes back to the
 * loop as an event. Client requests have queues of their own, so none delays the
 * verification of a block. A failed write is never retried, and ends or restarts the
 * process. A node may exit at any point without losing what it has acknowledged, so its stop
 * has a deadline. */
#include "run/run.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/build_id.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "config/node_config.h"
#include "crypto/secret.h"
#include "formats/event/feature.h"
#include "formats/record/genesis.h"
#include "ledger/read/read.h"
#include "ledger/read/search_cache.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/run_internal.h"
#include "run/serve/access.h"
#include "run/serve/holder.h"
#include "store/budget.h"
#include "wire/listener.h"
#include "wire/wire.h"

/* ---- the writer thread ----------------------------------------------------------------- */

/* Durably update the safety file, unless it already has this state. */
static void update_safety_file(struct run *run, struct safety_file_log next)
{
    const struct safety_file_data data = safety_file_data(run->safety_file);
    struct tally_diag diag = {{0}};
    enum tally_err err;

    if (job_safety_file_same(&data.log, &next)) return;
    err = safety_file_log(run->safety_file, &next, &diag);
    if (err != TALLY_OK) run_fatal(run, "witness_failed", err, &diag);
}

/* Small blocks need one sync, of the journal that holds them. All other writes need two. */
static void write_blocks(struct run *run, const struct node_action *action)
{
    struct buffer *const *blocks = action->write.blocks;
    const size_t count = action->write.blocks_count;
    const struct safety_file_log old = safety_file_data(run->safety_file).log;
    const struct safety_file_log before = job_safety_file_before(&old, action);
    const struct safety_file_log after = job_safety_file_after(&before, action);
    const bool carried = job_safety_file_may_carry(&old, action) &&
                         safety_file_can_carry(run->safety_file, blocks, count);
    struct tally_diag diag = {{0}};

    run_space_before_write(run);
    update_safety_file(run, before);
    const uint64_t began_us = clock_monotonic_us();
    enum tally_err err = job_write(run->store, action, carried, &diag);
    if (err == TALLY_OK && carried)
        err = safety_file_carry(run->safety_file, &after, blocks, count, &diag);
    if (err != TALLY_OK) run_fatal(run, "write_failed", err, &diag);
    run_count_sync(run, clock_monotonic_us() - began_us);
    update_safety_file(run, after);
    run_bring(run, run_inbox_new(NODE_WRITTEN));
}

static void sign_tree(struct run *run, const struct node_action *action)
{
    struct inbox *inbox = run_inbox_new(NODE_SIGNED);
    const struct safety_file_data data = safety_file_data(run->safety_file);
    struct tally_diag diag = {{0}};
    enum tally_err err = TALLY_OK;

    if (!run->signed_before_checked && action->sign.size > data.signed_size) {
        err = job_signed_before(run->store, &data, &diag);
        run->signed_before_checked = true;
    }
    if (err == TALLY_OK)
        err = safety_file_sign(run->safety_file, action->sign.size, &action->sign.root, &diag);
    if (err == TALLY_E_SPLIT_VIEW) {
        char evidence[2 * OUT_HEX_SIZE];

        (void)snprintf(evidence, sizeof evidence, "signed_root=%s\n",
                       OUT_HEX(data.signed_root.bytes));
        run_halt(run, diag.text, evidence);
    }
    if (err != TALLY_OK) run_fatal(run, "witness_failed", err, &diag);
    publish_cosign(&run->publish, action->sign.size, &action->sign.root, action->sign.time_ms,
                   &inbox->event.cosigned);
    run_bring(run, inbox);
}

/* ---- the apply thread ------------------------------------------------------------------ */

static void apply_blocks(struct run *run, const struct node_action *action)
{
    struct inbox *inbox = run_inbox_new(NODE_APPLIED);
    struct tally_diag diag = {{0}};
    bool suspect = false;

    run_space_before_write(run);
    access_applying(run->access);
    enum tally_err err =
        stuck_try_apply(run, action->apply.from, action->apply.to, action->apply.verified,
                        &inbox->applied, &suspect, &diag);

    if (suspect) stuck_restart(run, action->apply.to, err, &diag);
    if (err == TALLY_OK) err = access_applied(run->access, &diag);
    if (err != TALLY_OK) run_fatal(run, "apply_failed", err, &diag);
    if (ledger_start_is_slow(run->ledger, &diag))
        run_log(run, RUN_LOG_WARNING, "next_start_slow", "why=\"%s\"", diag.text);
    atomic_store(&run->time_ms, ledger_time_ms(run->ledger));
    atomic_store(&run->applied, ledger_applied(run->ledger));
    for (size_t i = 0; i < inbox->applied.count; i++) {
        run_follow_applied(run, &inbox->applied.results[i]);
        run_count_events(run, &inbox->applied.results[i]);
    }
    inbox->event.applied.results = inbox->applied.results;
    inbox->event.applied.count = inbox->applied.count;
    inbox->event.applied.level = inbox->applied.level;
    run_bring(run, inbox);
}

static void keep_checkpoint(struct run *run, const struct node_action *action)
{
    const struct bytes checkpoint = buffer_bytes(action->publish.checkpoint);
    struct tally_diag diag = {{0}};

    run_space_before_write(run);
    /* A client that reads the checkpoint must also find the proof of its Config. */
    run_follow_published(run, action->publish.size, checkpoint);
    if (action->publish.superseded) return;
    const enum tally_err err = job_keep_checkpoint(run->store, checkpoint, &diag);

    if (err != TALLY_OK) run_fatal(run, "checkpoint_failed", err, &diag);
}

/* ---- workers --------------------------------------------------------------------------- */

enum { REQUEST_WORKER_NICE = 5 }; /* nice value of client and scrub threads */

static void verify_block(struct run *run, const struct node_action *action)
{
    struct inbox *inbox = run_inbox_new(NODE_VERIFIED);
    struct tally_diag diag = {{0}};

    inbox->event.verified.index = action->verify.index;
    inbox->event.verified.term = action->verify.term;
    inbox->event.verified.ok =
        job_verify(&run->publish.ledger_id, action, ledger_batch_cache(run->ledger), &diag);
    if (!inbox->event.verified.ok) {
        run_log(run, RUN_LOG_ERROR, "block_refused", "block=%llu why=\"%s\"",
                (unsigned long long)action->verify.index, diag.text);
    }
    run_bring(run, inbox);
}

static void read_blocks(struct run *run, const struct node_action *action)
{
    struct inbox *inbox = run_inbox_new(NODE_READ_DONE);
    struct node_message message;
    struct tally_diag diag = {{0}};
    const enum tally_err err = job_read(run->store, action, &message, &inbox->event, &diag);

    if (err == TALLY_OK) {
        run_send(run, action->read.member, &message);
        node_message_release(&message);
    } else if (err == TALLY_E_CORRUPT) {
        run_met_damage(run, &diag);
    } else if (err != TALLY_E_NOT_FOUND) { /* the log may have been truncated meanwhile */
        run_fatal(run, "read_failed", err, &diag);
    }
    if (action->read.answer) {
        run_bring(run, inbox);
    } else {
        run_inbox_free(inbox);
    }
}

void run_action(struct run *run, struct node_action *action)
{
    if (action->type == NODE_WRITE) write_blocks(run, action);
    if (action->type == NODE_SIGN) sign_tree(run, action);
    if (action->type == NODE_APPLY) apply_blocks(run, action);
    if (action->type == NODE_PUBLISH) keep_checkpoint(run, action);
    if (action->type == NODE_VERIFY) verify_block(run, action);
    if (action->type == NODE_READ) read_blocks(run, action);
    if (action->type == NODE_ANSWER_APPEND) serve_append_answer(run, action);
    if (action->type == NODE_ANSWER_WAIT) serve_wait_answer(run, action);
    node_action_release(action);
}

static void do_work(struct work *work)
{
    struct run *run = work->run;

    switch (work->kind) {
    case WORK_REQUEST:
        if (clock_monotonic_ms() > work->arrived_ms + RUN_REQUEST_WAIT_MS) {
            serve_busy(work->client); /* its client may give up before an answer */
        } else {
            serve_request(run, work->client);
        }
        return;
    case WORK_STATUS:
        serve_status(run, work->request);
        return;
    case WORK_BLOCK:
        run_give_block(run, work->member, work->block);
        return;
    case WORK_ACTION:
        break;
    }
    run_action(run, &work->action);
}

static void *serve_jobs(void *queue)
{
    for (struct work *work; (work = queue_pop(queue, UINT64_MAX)) != NULL; free(work))
        do_work(work);
    return NULL;
}

static void *serve_clients(void *fair_queue)
{
    for (void *work; (work = fair_queue_pop(fair_queue)) != NULL; free(work)) do_work(work);
    return NULL;
}

/* Only queries keep the normal priority, so that they preempt the other classes. */
static void *serve_clients_niced(void *fair_queue)
{
    run_step_back();
    return serve_clients(fair_queue);
}

void run_step_back(void)
{
    (void)setpriority(PRIO_PROCESS, (id_t)gettid(), REQUEST_WORKER_NICE);
}

/* ---- fatal errors ---------------------------------------------------------------------- */

void run_again(const struct run *run)
{
    run_log_flush();
    /* NNG's threads run until the exec, so their descriptors must stay open until then. */
    (void)close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
    (void)execv("/proc/self/exe", run->restart);
}

_Noreturn void run_fatal(const struct run *run, const char *event, enum tally_err err,
                         const struct tally_diag *diag)
{
    run_log(run, RUN_LOG_ERROR, event, "error=%s why=\"%s\"", tally_err_name(err), diag->text);
    if (err == TALLY_E_CORRUPT) {
        /* The stored data is damaged, so restart and rebuild the database. */
        run_rebuild_want(run->config->data, diag->text);
        run_again(run);
    }
    if (err == TALLY_E_BUSY) run_again(run); /* see ledger_apply() */
    /* Another program filled the disk since the last check, so restart as a read-only node. */
    if (err == TALLY_E_IO && run_space_gone(run)) run_again(run);
    run_log_flush();
    _exit((int)err);
}

_Noreturn void run_halt(const struct run *run, const char *why, const char *evidence)
{
    struct tally_diag diag = {{0}};
    const enum tally_err err = run_halt_keep(run->config->data, why, evidence, &diag);

    if (err != TALLY_OK) /* the node exits regardless */
        run_log(run, RUN_LOG_ERROR, "halt_not_kept", "error=%s why=\"%s\" evidence=\"%s\"",
                tally_err_name(err), diag.text, evidence);
    tally_diag_set(&diag, "%s; see docs/operations/troubleshooting.md", why);
    run_fatal(run, "halted", TALLY_E_SPLIT_VIEW, &diag);
}

/* ---- queues ---------------------------------------------------------------------------- */

struct inbox *run_inbox_new(enum node_event_type type)
{
    struct inbox *inbox = allocated(calloc(1, sizeof *inbox));

    inbox->event.type = type;
    return inbox;
}

void run_request_drop(struct served_request *request)
{
    if (request == NULL) return;
    client_net_reply(request->client, (struct bytes){0});
    region_close(request->region);
    free(request);
}

void run_inbox_free(struct inbox *inbox)
{
    buffer_release(inbox->batch);
    region_close(inbox->applied.region);
    free(inbox);
}

/* Return the request that an action answers, or NULL if it is no answer. */
static struct served_request *request_of(const struct node_action *action)
{
    if (action->type == NODE_ANSWER_APPEND)
        return (struct served_request *)(uintptr_t)action->answer_append.handle;
    if (action->type != NODE_ANSWER_WAIT) return NULL;
    return (struct served_request *)(uintptr_t)action->answer_wait.handle;
}

static void work_drop(struct work *work)
{
    switch (work->kind) {
    case WORK_REQUEST:
        serve_busy(work->client);
        break;
    case WORK_STATUS:
        run_request_drop(work->request);
        break;
    case WORK_ACTION:
        run_request_drop(request_of(&work->action));
        node_action_release(&work->action);
        break;
    case WORK_BLOCK:
        break;
    }
    free(work);
}

static bool enqueue(struct run *run, struct work *work)
{
    const struct served_request *request = work->request;
    const struct client_request *client = work->client;

    if (work->kind == WORK_BLOCK)
        return fair_queue_push(run->requests[SCHEDULE_READS], work->member, &work->item);
    if (work->kind == WORK_ACTION) {
        const enum node_action_type type = work->action.type;

        if (type == NODE_WRITE || type == NODE_SIGN) return queue_push(run->writes, work);
        if (type == NODE_APPLY || type == NODE_PUBLISH) return queue_push(run->applies, work);
        /* No client request delays block verification or the answers to recorded appends. */
        if (type != NODE_ANSWER_WAIT) return queue_push(run->works, work);
        request = request_of(&work->action);
    }
    if (request != NULL) client = request->client;

    const struct bytes bytes = client_request_bytes(client);
    const enum rpc_kind kind =
        request != NULL ? request->rpc.kind : rpc_request_kind_claimed(bytes);
    const bool large_proof = request != NULL && request->rpc.large_proof;
    const enum schedule_class class =
        large_proof ? SCHEDULE_LARGE_PROOFS : schedule_class_of(kind, bytes.size);

    return fair_queue_push(run->requests[class], client_request_source(client), &work->item);
}

void run_work(struct run *run, struct work work)
{
    struct work *queued = memcpy(alloc_or_stop(sizeof work), &work, sizeof work);

    queued->run = run;
    if (!enqueue(run, queued)) work_drop(queued);
}

/* ---- interruptible sleep --------------------------------------------------------------- */

/* If `asked` is set, run_scrub_now() also ends the sleep. */
static bool rest(struct run *run, uint64_t ms, bool asked)
{
    const struct timespec until = clock_deadline(ms);
    bool goes_on;

    pthread_mutex_lock(&run->rest.lock);
    for (int err = 0; !run->rest.stop && !(asked && run->rest.asked) && err != ETIMEDOUT;) {
        err = pthread_cond_timedwait(&run->rest.wake, &run->rest.lock, &until);
    }
    if (asked) run->rest.asked = false;
    goes_on = !run->rest.stop;
    pthread_mutex_unlock(&run->rest.lock);
    return goes_on;
}

bool run_rest(struct run *run, uint64_t ms)
{
    return rest(run, ms, false);
}

bool run_rest_or_asked(struct run *run, uint64_t ms)
{
    return rest(run, ms, true);
}

/* ---- starting -------------------------------------------------------------------------- */

enum { DESCRIPTORS_KEPT = 2048 }; /* not for connections; at most half the limit */

/* Limit connections so that they cannot use the descriptors that the database needs. */
static void limit_connections(void)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0) return;
    files.rlim_cur = files.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &files);
    listener_limit(files.rlim_max - min_u64(files.rlim_max / 2, DESCRIPTORS_KEPT));
}

static void on_left(void *context, const struct reader *reader)
{
    access_left(((const struct run *)context)->access, reader);
}

/* Runs on connection threads. */
static void on_request(void *context, struct client_request *client)
{
    struct run *run = context;

    switch (schedule_arrival(client_request_bytes(client), client_request_held_size(client))) {
    case SCHEDULE_REFUSE:
        serve_busy(client);
        return;
    case SCHEDULE_BEGIN_READ:
        serve_request(run, client);
        return;
    case SCHEDULE_ENQUEUE:
        break;
    }
    run_work(run, (struct work){.kind = WORK_REQUEST,
                                .client = client,
                                .arrived_ms = clock_monotonic_ms()});
}

/* A node whose first block is damaged must start, so it then goes without the preference. */
static void read_leader_site(struct run *run, struct node_setup *setup)
{
    struct arena *scratch = arena_or_stop();
    struct event genesis;

    if (!run->config->sets_priority &&
        ledger_read_event(run->store, 0, scratch, &genesis, NULL) == TALLY_OK)
        genesis_leader_site(&genesis, setup->leader_site);
    arena_close(scratch);
}

static enum tally_err open_node(struct run *run, struct arena *arena, struct tally_diag *diag)
{
    struct node_setup setup = {
        .publish = &run->publish,
        .election_ms = run->election_ms,
        .heartbeat_ms = run->config->profile == NODE_PROFILE_WAN ? 200 : 30,
        .leader_priority = run->config->leader_priority,
        .site_priority = NODE_PRIORITY_LEADER_SITE,
        .prefer_ms = NODE_PREFER_MS,
        .future_ms = run->config->future_ms,
        .cache_size = budget_get().recent_blocks,
        .backlog_size = NODE_BACKLOG_SIZE,
        .read_only = run->read_only,
        .stuck = run->stuck.block != 0,
    };
    const struct safety_file_data safety_file = safety_file_data(run->safety_file);
    struct node_start start;
    enum tally_err err = job_start(run->store, run->ledger, &safety_file, arena, &start, diag);

    if (err != TALLY_OK) return err;
    if (start.lost.index > 0) {
        run_log(run, RUN_LOG_WARNING, "log_cut_short", "ends=%llu said=%llu term=%llu",
                (unsigned long long)store_last(run->store),
                (unsigned long long)start.lost.index, (unsigned long long)start.lost.term);
    }
    if (!level_has(start.level, FEATURE_LEADER_PRIORITY) &&
        setup.leader_priority != NODE_PRIORITY_DEFAULT)
        run_log(run, RUN_LOG_WARNING, "priority_ignored",
                "why=\"leader_priority needs feature level 6; see 'tally cluster upgrade'\"");
    read_leader_site(run, &setup);
    run->random = secret_random_u64();
    err = node_open(&setup, &start, clock_monotonic_ms(), run->random, &run->node, diag);
    free(start.blocks);
    return err;
}

/* A new or rebuilt node starts with the members of the genesis. It needs no address for those
 * that have left, because current members introduce each other. One reachable member is enough,
 * including a later one whose key the configuration file names or peers/follow.c finds. */
static enum tally_err open_peers(struct run *run, struct tally_diag *diag)
{
    const struct node_config_tls *tls = &run->config->tls_peers;
    struct peer_introduction peers[LIMIT_MEMBERS];
    struct peer_net_config config = {
        .self = run->publish.self,
        .incarnation = run->keys.incarnation,
        .listen_url = run->config->peer_listen,
        .tls = {.cert = tls->cert.text, .key = tls->key.text, .ca = tls->ca.text},
        .peers = peers,
        .wake = run_on_wake,
        .on_message = run_on_peer_message,
        .on_session = run_on_peer_session,
        .on_silent = run_on_peer_silent,
        .context = run,
    };
    uint32_t others = 0;
    enum tally_err err;

    for (uint32_t i = 0; i < run->publish.cluster.members_count; i++) {
        const struct ledger_member *member = &run->publish.cluster.members[i];

        if (member->id == run->publish.self) continue;
        others++;
        if (run_member_address(run, member, &peers[config.peers_count])) config.peers_count++;
    }
    err = run_certificate(run, config.listen_url, "peers", &config.tls, diag);
    if (err == TALLY_OK) err = run_guests_configured(run, peers, &config.peers_count, diag);
    if (err != TALLY_OK) return err;
    if (others > 0 && config.peers_count == 0 &&
        (run->config->peers_count == 0 || !run_names_keys(run)))
        return fail(diag, TALLY_E_INVALID,
                    "no address is known for any other member; add one under 'peers' "
                    "in the configuration file");
    memcpy(config.ledger_id, run->publish.ledger_id.bytes, sizeof config.ledger_id);
    config.key = run->keys.peer;
    wire_tls_tell(run_on_tls_reason, run);
    err = peer_net_open(&config, &run->peers, diag);
    secret_wipe(&config.key, sizeof config.key);
    return err;
}

static enum tally_err open_queues(struct run *run)
{
    enum tally_err err = queue_open(RUN_QUEUE_ITEMS, &run->inbox);

    if (err == TALLY_OK) err = queue_open(1, &run->bell);
    if (err == TALLY_OK) err = queue_open(RUN_QUEUE_ITEMS, &run->writes);
    if (err == TALLY_OK) err = queue_open(RUN_QUEUE_ITEMS, &run->applies);
    if (err == TALLY_OK) err = queue_open(RUN_QUEUE_ITEMS, &run->works);
    for (size_t i = 0; i < SCHEDULE_CLASSES && err == TALLY_OK; i++)
        err = fair_queue_open(secret_random_u64(), &run->requests[i]);
    return err;
}

/* Start `count` threads. `name` appears in `top -H`. */
static bool start(struct run_threads *threads, size_t count, void *(*work)(void *),
                  void *context, const char *name)
{
    ASSERT(threads->count + count <= COUNT(threads->items));
    for (; count > 0; count--) {
        if (pthread_create(&threads->items[threads->count], NULL, work, context) != 0)
            return false;
        (void)pthread_setname_np(threads->items[threads->count++], name);
    }
    return true;
}

static enum tally_err start_threads(struct run *run)
{
    const long cores = sysconf(_SC_NPROCESSORS_ONLN);
    const size_t workers = cores < 2 ? 2 : min_u64((uint64_t)cores, RUN_WORKERS_MAX);
    const size_t scrubs = run->read_only ? 0 : 1; /* it can repair nothing without disk space */
    struct run_threads *servers = &run->servers;
    const bool started =
        start(servers, 1, serve_jobs, run->writes, "writer") &&
        start(servers, 1, serve_jobs, run->applies, "apply") &&
        start(servers, workers, serve_jobs, run->works, "worker") &&
        start(servers, workers, serve_clients_niced, run->requests[SCHEDULE_ASKS], "asker") &&
        start(servers, workers, serve_clients, run->requests[SCHEDULE_QUERIES], "query") &&
        start(servers, 1, serve_clients_niced, run->requests[SCHEDULE_READS], "reader") &&
        /* Not niced, because it takes the lock of the state tree, which queries need too. */
        start(servers, 1, serve_clients, run->requests[SCHEDULE_LARGE_PROOFS], "prover") &&
        start(servers, 1, run_loop_main, run, "loop") &&
        start(&run->sleepers, 1, run_space_main, run, "space") &&
        start(&run->sleepers, scrubs, run_scrub_main, run, "scrub");

    return started ? TALLY_OK : TALLY_E_NO_MEMORY;
}

static struct rate_limit rate_of(const struct node_config_rate *rate)
{
    return (struct rate_limit){(uint32_t)rate->events_per_second.value,
                               node_config_burst(rate)};
}

static void set_rate_limits(struct run *run, const struct node_config_rates *rates)
{
    const struct node_config_rate *principals = rates->principals.items;

    for (uint32_t i = 0; i < rates->principals.count; i++)
        run->overrides[i] = (struct rate_override){node_config_principal(&principals[i]),
                                                   rate_of(&principals[i])};
    run->rate_limits =
        (struct rate_limits){rate_of(&rates->others), run->overrides, rates->principals.count};
}

enum tally_err run_open(const struct node_config *config, char **restart, struct run **ret_run,
                        struct tally_diag *diag)
{
    struct run *run = calloc(1, sizeof *run);
    struct client_net_config clients = {
        .listen_url = config->client_listen,
        .tls = {.cert = config->tls_clients.cert.text, .key = config->tls_clients.key.text},
        .on_request = on_request,
        .on_left = on_left,
        .context = run};
    uint64_t blocks, records;
    enum tally_err err;

    if (run == NULL) return TALLY_E_NO_MEMORY;
    run->config = config;
    run->restart = restart;
    run->election_ms = config->profile == NODE_PROFILE_WAN ? 1000 : 150;
    set_rate_limits(run, &config->rate_limits);
    (void)pthread_mutex_init(&run->faults.lock, NULL);
    (void)pthread_mutex_init(&run->directory.lock, NULL);
    (void)pthread_mutex_init(&run->links.lock, NULL);
    (void)pthread_mutex_init(&run->space.lock, NULL);
    (void)pthread_mutex_init(&run->follow.lock, NULL);
    (void)pthread_mutex_init(&run->chain.lock, NULL);
    (void)pthread_mutex_init(&run->readers_in_use.lock, NULL);
    run->searches = search_cache_open(SEARCH_CACHE_SIZE);
    ALLOCATED(run->searches != NULL);
    run->proofs = proof_cache_open();
    run->large_proofs = proof_cache_open();
    (void)pthread_mutex_init(&run->turn, NULL);
    (void)pthread_mutex_init(&run->rest.lock, NULL);
    clock_condition_init(&run->rest.wake);
    run->started_ms = clock_monotonic_ms();
    limit_connections();
    run_explain_aborts(run);
    err = sign_init();
    if (err == TALLY_OK) err = open_queues(run);
    struct arena *arena = arena_or_stop();
    if (err == TALLY_OK) err = run_files_open(run, arena, diag);
    if (err == TALLY_OK) run->trials = allocated(trials_open(run->store));
    if (err == TALLY_OK) err = open_node(run, arena, diag);
    arena_close(arena);
    if (err == TALLY_OK && !run->read_only) err = open_peers(run, diag);
    if (err == TALLY_OK)
        err = run_certificate(run, clients.listen_url, "clients", &clients.tls, diag);
    if (err == TALLY_OK) err = access_open(run, &run->access, diag);
    if (err == TALLY_OK) err = holder_open(run, &run->holder);
    if (err == TALLY_OK) err = client_net_open(&clients, &run->clients, diag);
    if (err != TALLY_OK) goto out;
    blocks = store_last(run->store); /* read before the threads take ownership */
    records = ledger_size(run->ledger);
    err = start_threads(run);
    if (err != TALLY_OK) goto out;
    run_follow_start(run);
    run_log(run, RUN_LOG_INFO, "started",
            "origin=%s member=%u blocks=%llu records=%llu version=%s", run->publish.origin,
            (unsigned)run->publish.self, (unsigned long long)blocks,
            (unsigned long long)records, build_id());
    if (config->advertise[0] == '\0')
        run_log(run, RUN_LOG_WARNING, "not_advertised",
                "why=\"this node listens on a wildcard address, so it does not know "
                "its client URL; set 'advertise' in the configuration file\"");
    run_report_unknown_names(run);
    *ret_run = run;
    return TALLY_OK;

out:
    run_close(run);
    return err;
}

bool run_signal(struct run *run, int signal)
{
    switch (signal) {
    case SIGTERM:
    case SIGINT:
    case SIGQUIT:
        run->stopped_by = signal;
        run_log(run, RUN_LOG_INFO, "stopping", "signal=SIG%s", sigabbrev_np(signal));
        return true;
    case SIGHUP:
    case SIGUSR2:
        run_log(run, RUN_LOG_WARNING, "signal_ignored",
                "signal=SIG%s why=\"the configuration is read only at startup; send SIGTERM to "
                "stop the node\"",
                sigabbrev_np(signal));
        return false;
    case SIGUSR1:
        run_scrub_now(run);
        return false;
    default:
        return false;
    }
}

/* ---- stopping -------------------------------------------------------------------------- */

enum { STOP_S = 3 }; /* time for all threads to finish their work */

static void join(const struct run_threads *threads)
{
    for (size_t i = 0; i < threads->count; i++) pthread_join(threads->items[i], NULL);
}

/* Stop accepting requests, and end the threads that only post work. The others end when their
 * queues are closed and empty. */
static void stop_threads(struct run *run)
{
    struct queue *const queues[] = {run->works, run->applies, run->writes, run->inbox,
                                    run->bell};

    client_net_stop(run->clients);
    /* End all current and future sleeps. */
    pthread_mutex_lock(&run->rest.lock);
    run->rest.stop = true;
    pthread_cond_broadcast(&run->rest.wake);
    pthread_mutex_unlock(&run->rest.lock);
    join(&run->sleepers);
    if (run->follow.started) pthread_join(run->follow.thread, NULL);
    atomic_store(&run->stopping, true);
    for (size_t i = 0; i < SCHEDULE_CLASSES; i++) fair_queue_close(run->requests[i]);
    for (size_t i = 0; i < COUNT(queues); i++) {
        if (queues[i] != NULL) queue_close(queues[i]);
    }
    join(&run->servers);
}

static void drain_queues(struct run *run)
{
    struct inbox *inbox;

    while (run->inbox != NULL && (inbox = queue_pop(run->inbox, 0)) != NULL) {
        if ((void *)inbox == &run->woken) continue;
        run_request_drop(inbox->request);
        run_inbox_free(inbox);
    }
    if (run->bell != NULL) (void)queue_pop(run->bell, 0);
    queue_free(run->bell);
    queue_free(run->inbox);
    queue_free(run->writes);
    queue_free(run->applies);
    queue_free(run->works);
    for (size_t i = 0; i < SCHEDULE_CLASSES; i++) fair_queue_free(run->requests[i]);
}

/* Drop the requests that the node core holds. Their clients do not learn the outcome, and retry
 * on another node. */
static void drop_waiting(struct run *run)
{
    if (run->node == NULL) return;
    node_abandon(run->node, &run->actions);
    for (size_t i = 0; i < run->actions.count; i++)
        run_request_drop(request_of(&run->actions.items[i]));
}

static void *end_anyway(void *context)
{
    struct run *run = context;
    const struct timespec until = clock_deadline(STOP_S * 1000);

    if (sem_clockwait(&run->stopped, CLOCK_MONOTONIC, &until) == 0) return NULL;
    run_log(run, RUN_LOG_WARNING, "stop_cut_short", "seconds=%d", STOP_S);
    run_log_flush();
    _exit(0);
}

/* Long reads and slow disks can delay a thread. A node can exit at any point without losing
 * data, so it waits only about as long as the members take to notice a missing leader. */
static void stop_in_time(struct run *run)
{
    pthread_t thread;
    bool bounded;

    (void)sem_init(&run->stopped, 0, 0);
    bounded = run->servers.count > 0 && pthread_create(&thread, NULL, end_anyway, run) == 0;
    stop_threads(run);
    holder_close(run->holder);
    peer_net_close(run->peers);
    drain_queues(run);
    drop_waiting(run);
    node_actions_free(&run->actions);
    node_close(run->node);
    client_net_close(run->clients);
    access_close(run->access);
    wire_tls_tell(NULL, NULL);
    (void)sem_post(&run->stopped);
    if (bounded) (void)pthread_join(thread, NULL);
    (void)sem_destroy(&run->stopped);
}

void run_close(struct run *run)
{
    if (run == NULL) return;
    stop_in_time(run);
    safety_file_close(run->safety_file);
    ledger_close(run->ledger);
    store_close(run->store);
    run_explain_aborts(NULL);
    if (run->stopped_by != 0) run_log(run, RUN_LOG_INFO, "stopped", "status=0");
    keyfile_node_wipe(&run->keys);
    secret_wipe(&run->certificate, sizeof run->certificate);
    secret_wipe(&run->log_key, sizeof run->log_key);
    (void)pthread_cond_destroy(&run->rest.wake);
    (void)pthread_mutex_destroy(&run->rest.lock);
    (void)pthread_mutex_destroy(&run->space.lock);
    (void)pthread_mutex_destroy(&run->follow.lock);
    (void)pthread_mutex_destroy(&run->chain.lock);
    (void)pthread_mutex_destroy(&run->readers_in_use.lock);
    arena_close(run->chain.arena);
    search_cache_close(run->searches);
    trials_close(run->trials);
    proof_cache_close(run->proofs);
    proof_cache_close(run->large_proofs);
    (void)pthread_mutex_destroy(&run->faults.lock);
    (void)pthread_mutex_destroy(&run->directory.lock);
    (void)pthread_mutex_destroy(&run->links.lock);
    (void)pthread_mutex_destroy(&run->turn);
    free(run);
}
