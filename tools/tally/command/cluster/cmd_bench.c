/* `tally bench`: a load generator and a disk sync benchmark.
 *
 * Each client is a thread with its own connection that appends batches of events. The threads
 * share no mutable state while they run. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "command/cluster/bench.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "formats/event/draft.h"
#include "formats/event/event.h"
#include "formats/record/batch.h"
#include "program/allocated.h"

struct bench_load {
    struct cli *cli;
    struct tally_hash ledger_id;
    struct bytes event; /* one encoded event; its id is replaced in every copy */
    size_t id_offset;   /* offset of the event id in `event` */
    uint32_t clients, batch_events;
    uint64_t duration_ms;
    uint64_t rate; /* events per second of all clients together; 0: as many as possible */
};

enum { CONNECT, COMMIT, PROOF, SYNC, TIMES };

struct bench_result {
    uint64_t events;  /* committed */
    uint64_t refused; /* failed requests; the first error was printed */
    double seconds;
    struct bench_times times[TIMES]; /* sorted; the owner frees their items */
    double syncs_per_second;         /* with --disk */
    uint64_t written, nodes;         /* bytes, by this many nodes */
};

enum {
    SAMPLES_MAX = 2 * 1024 * 1024,
    DISK_BLOCK = 4096,
    PROOF_EVERY = 16,
    PROOF_EVENTS_MAX = 64, /* limit for a request that waits for proofs */
};

struct worker {
    pthread_t thread;
    const struct bench_load *load;
    struct tally_client *client;
    struct arena *arena;
    uint32_t number; /* from 0 */
    uint64_t begin_us, deadline_us, events, refused;
    struct bench_times times[TIMES];
    struct tally_diag diag; /* of the first request that failed */
    enum tally_err err;
};

/* ---- times --------------------------------------------------------------------------- */

/* Without space, the samples so far are sufficient. */
static void times_add(struct bench_times *times, uint64_t value)
{
    if (times->count < SAMPLES_MAX &&
        ARRAY_RESERVE(times->items, times->capacity, times->count + 1))
        times->items[times->count++] = (uint32_t)min_u64(value, UINT32_MAX);
}

uint32_t bench_percentile(const struct bench_times *times, uint32_t permille)
{
    if (times->count == 0) return 0;
    const size_t rank = (times->count * permille + 999) / 1000;

    return times->items[rank == 0 ? 0 : rank - 1];
}

/* ---- load ---------------------------------------------------------------------------- */

/* Builds a batch of copies of the template event, each with a new id. */
static enum tally_err make_batch(const struct bench_load *load, uint32_t count,
                                 struct arena *arena, struct bytes *ret_batch,
                                 struct tally_diag *diag)
{
    struct bytes *events = arena_alloc(arena, count * sizeof *events);
    uint8_t *copies = arena_alloc(arena, count * load->event.size);
    uint8_t(*random)[10] = arena_alloc(arena, count * sizeof *random);
    struct batch_signer signer;

    if (events == NULL || copies == NULL || random == NULL) return TALLY_E_NO_MEMORY;
    secret_random(random, count * sizeof *random);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t *copy = copies + i * load->event.size;

        memcpy(copy, load->event.data, load->event.size);
        event_id_make(clock_wall_ms(), random[i], copy + load->id_offset);
        events[i] = bytes_of(copy, load->event.size);
    }
    const enum tally_err err = batch_sign_by(events, count, &load->ledger_id, MEANING_AUTHOR,
                                             &load->cli->key.signer, &signer, diag);
    if (err != TALLY_OK) return err;
    *ret_batch = batch_encode(events, count, &signer, 1, arena);
    return ret_batch->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Sends one request. Every PROOF_EVERY-th request waits for its proofs. */
static void request(struct worker *worker, uint64_t number)
{
    const struct bench_load *load = worker->load;
    const bool proof = number % PROOF_EVERY == 0;
    const uint32_t count =
        proof && load->batch_events > PROOF_EVENTS_MAX ? PROOF_EVENTS_MAX : load->batch_events;
    const struct tally_append_result *result = NULL;
    struct tally_diag diag = {""};

    arena_reset(worker->arena);
    struct bytes batch = {0};
    enum tally_err err = make_batch(load, count, worker->arena, &batch, &diag);
    const uint64_t begin_us = clock_monotonic_us();
    if (err == TALLY_OK)
        err =
            tally_client_append(worker->client, batch.data, batch.size,
                                proof ? TALLY_ACK_PROOF : TALLY_ACK_COMMITTED, &result, &diag);
    if (err != TALLY_OK) {
        if (worker->refused++ == 0) {
            worker->err = err;
            worker->diag = diag;
        }
        if (!tally_err_retry(err))
            worker->deadline_us = 0; /* stop, because a retry would fail too */
        return;
    }
    times_add(&worker->times[proof ? PROOF : COMMIT], clock_monotonic_us() - begin_us);
    worker->events += result->outcomes_count;
    if (!result->outcomes[0].allowed && worker->err == TALLY_OK) {
        worker->err = TALLY_E_DENIED;
        tally_diag_set(
            &worker->diag,
            "the principal that owns --key is not allowed to append annotation.added events");
    }
    tally_client_result_free(result);
}

/* Waits until the client's request `number` is due. With a rate, the clients take turns on a
 * fixed schedule, and a late client catches up. Returns false when the time is over, except
 * that a client that has connected late still sends its first request. */
static bool wait_for_turn(const struct worker *worker, uint64_t number)
{
    const struct bench_load *load = worker->load;
    const uint64_t before =
        ((number - 1) * load->clients + worker->number) * load->batch_events;
    const uint64_t due_us =
        load->rate == 0 ? 0 : worker->begin_us + before * 1000000 / load->rate;
    const uint64_t end_us = min_u64(due_us, worker->deadline_us);
    uint64_t now_us = clock_monotonic_us();

    for (; now_us < end_us; now_us = clock_monotonic_us())
        (void)usleep(end_us - now_us < 100000 ? (useconds_t)(end_us - now_us) : 100000);
    if (number == 1 && worker->times[CONNECT].count > 0) return due_us < worker->deadline_us;
    return now_us < worker->deadline_us;
}

/* The first response includes the TLS handshake, which would be the p99 of a short run. */
static void *work(void *context)
{
    struct worker *worker = context;
    const struct tally_status_result *status = NULL;

    if (tally_client_status(worker->client, &status, NULL) == TALLY_OK)
        times_add(&worker->times[CONNECT], clock_monotonic_us() - worker->begin_us);
    tally_client_result_free(status);
    for (uint64_t number = 1; wait_for_turn(worker, number); number++) request(worker, number);
    return NULL;
}

/* Adds one client's counts to the result. Only the first client's error is printed. */
static void collect(struct worker *worker, struct bench_result *result, bool *reported)
{
    result->events += worker->events;
    result->refused += worker->refused;
    for (size_t i = 0; i < TIMES; i++) {
        for (size_t k = 0; k < worker->times[i].count; k++)
            times_add(&result->times[i], worker->times[i].items[k]);
        free(worker->times[i].items);
    }
    if (worker->err == TALLY_OK || *reported) return;
    *reported = true;
    (void)cli_fail(worker->load->cli, worker->err, &worker->diag);
}

/* Runs the load. Errors, reported through cli_fail: TALLY_E_NO_MEMORY, and TALLY_E_INVALID or
 * TALLY_E_IO from opening a client. */
static enum tally_err bench_run(const struct bench_load *load,
                                const struct cluster_options *cluster,
                                struct bench_result *result)
{
    struct worker *workers = calloc(load->clients, sizeof *workers);
    uint32_t opened = 0, started = 0;
    bool reported = false;
    enum tally_err err = TALLY_OK;

    if (workers == NULL) return cli_fail(load->cli, TALLY_E_NO_MEMORY, NULL);
    for (; opened < load->clients && err == TALLY_OK; opened++) {
        workers[opened].load = load;
        err = cluster_open(load->cli->output, cluster, false, &workers[opened].client);
        workers[opened].arena = arena_or_stop();
    }
    const uint64_t begin_us = clock_monotonic_us();
    for (; err == TALLY_OK && started < load->clients; started++) {
        workers[started].number = started;
        workers[started].begin_us = begin_us;
        workers[started].deadline_us = begin_us + load->duration_ms * 1000;
        if (pthread_create(&workers[started].thread, NULL, work, &workers[started]) != 0)
            err = cli_failf(load->cli, TALLY_E_NO_MEMORY,
                            "cannot start another client thread; use fewer --clients");
    }
    if (err != TALLY_OK && started > 0) started--; /* the last one did not start */
    for (uint32_t i = 0; i < started; i++) (void)pthread_join(workers[i].thread, NULL);
    result->seconds = (double)(clock_monotonic_us() - begin_us) / 1e6;
    for (uint32_t i = 0; i < opened; i++) {
        collect(&workers[i], result, &reported);
        tally_client_close(workers[i].client);
        arena_close(workers[i].arena);
    }
    free(workers);
    for (struct bench_times *times = result->times; times < result->times + TIMES; times++)
        if (times->count > 0)
            qsort(times->items, times->count, sizeof *times->items, compare_u32);
    return err;
}

/* ---- disk ---------------------------------------------------------------------------- */

/* Repeatedly appends 4 KiB to a temporary file in `directory` and calls fdatasync, for one
 * second. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
static enum tally_err bench_disk(const char *directory, struct bench_result *result,
                                 struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    const int size = snprintf(path, sizeof path, "%s/tally-bench.XXXXXX", directory);
    if (size < 0 || (size_t)size >= sizeof path)
        return fail(diag, TALLY_E_IO, "the path given with --disk is too long");
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return fail(diag, TALLY_E_IO, "cannot create a test file in '%s': %s", directory,
                    strerror(errno));
    const uint8_t block[DISK_BLOCK] = {1};
    const uint64_t begin_us = clock_monotonic_us();
    uint64_t at_us = begin_us;
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && at_us - begin_us < 1000000) {
        if (write(fd, block, sizeof block) != (ssize_t)sizeof block || fdatasync(fd) != 0)
            err = fail(diag, TALLY_E_IO,
                       "cannot write and sync the test file in the --disk directory: %s",
                       strerror(errno));
        const uint64_t done_us = clock_monotonic_us();

        times_add(&result->times[SYNC], done_us - at_us);
        at_us = done_us;
    }
    result->syncs_per_second =
        (double)result->times[SYNC].count / ((double)(at_us - begin_us) / 1e6);
    (void)close(fd);
    (void)unlink(path);
    return err;
}

enum {
    ARENA_SIZE_MAX = 16 * 1024 * 1024,
    PAD_MAX = 900,      /* of one media type, within LIMIT_TEXT_SIZE */
    ARTIFACTS_MAX = 60, /* enough to fill the largest event */
    STATUS_TIMEOUT_MS = 5000,
};

/* ---- the event ----------------------------------------------------------------------- */

/* Encodes an annotation padded with `pad` bytes of media type, spread over enough artifacts. */
static enum tally_err encode(const struct draft_fill *fill, const char *subject, uint64_t pad,
                             struct arena *arena, struct bytes *ret_event,
                             struct tally_diag *diag)
{
    struct tally_hash digest;

    hash_sha256("tally bench", 11, &digest);
    json_t *draft = json_pack("{s:s, s:{s:s, s:o}}", "subject", subject, "annotation_added",
                              "kind", "bench", "digest", out_json_hash(digest.bytes));

    for (uint32_t i = 0; pad > 0 && i < ARTIFACTS_MAX; i++) {
        char text[PAD_MAX + 1], role[16];
        const size_t size = pad < PAD_MAX ? (size_t)pad : PAD_MAX;

        memset(text, 'x', size);
        text[size] = '\0';
        pad -= size;
        (void)snprintf(role, sizeof role, "pad-%02u", (unsigned)i);
        out_append(draft, "artifacts",
                   json_pack("{s:s, s:o, s:s}", "role", role, "manifest_root",
                             out_json_hash(digest.bytes), "media_type", text));
    }
    if (draft == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = draft_encode(draft, fill, arena, ret_event, diag);

    json_decref(draft);
    return err;
}

enum tally_err bench_event(const struct user_key *key, const struct tally_hash *ledger_id,
                           const char *subject, uint64_t size, struct arena *arena,
                           struct bytes *ret_event, size_t *ret_id_offset,
                           struct tally_diag *diag)
{
    struct event event;
    uint64_t pad = 0;

    const struct draft_fill fill = {.ledger_id = ledger_id,
                                    .signers = &key->signer,
                                    .signers_count = 1,
                                    .time_ms = clock_wall_ms()};
    enum tally_err err = encode(&fill, subject, 0, arena, ret_event, diag);
    /* Framing takes part of the padding: approach the size from below. */
    while (err == TALLY_OK && ret_event->size + 64 < size && pad < size) {
        pad += size - ret_event->size - 48;
        err = encode(&fill, subject, pad, arena, ret_event, diag);
    }
    if (err == TALLY_OK) err = event_decode(*ret_event, arena, &event, diag);
    if (err != TALLY_OK) return err;
    const uint8_t *id = memmem(ret_event->data, ret_event->size, event.id, sizeof event.id);
    if (id == NULL) return TALLY_E_INVALID;
    *ret_id_offset = (size_t)(id - ret_event->data);
    return TALLY_OK;
}

/* ---- the status of the nodes --------------------------------------------------------- */

struct survey {
    uint64_t written; /* bytes, by all nodes; 0 if any node does not respond or restarted */
    uint64_t nodes;   /* in --cluster */
    size_t leader_at; /* offset of the leader's URL in --cluster; 0 if it is not known */
};

/* since_ms is the monotonic time of the previous survey, or 0. A restart resets a node's count.
 * The elapsed time is read for each node, because the one before it may have been slow. */
static struct survey survey_nodes(struct cli *cli, uint64_t since_ms)
{
    const struct cluster_options cluster = options_cluster(cli);
    struct survey survey = {0};
    bool complete = true;

    for (const char *url = cluster.urls;;) {
        const size_t size = strcspn(url, ",");
        const struct tally_status_result *status = NULL;
        struct tally_client *client = NULL;
        const enum tally_err err =
            cluster_open_one(&cluster, url, size, STATUS_TIMEOUT_MS, &client, NULL);
        const uint64_t elapsed_ms = since_ms == 0 ? 0 : clock_monotonic_ms() - since_ms;

        if (err != TALLY_OK || tally_client_status(client, &status, NULL) != TALLY_OK) {
            cli_note(cli, "%.*s does not respond, so disk writes are not measured", (int)size,
                     url);
            complete = false;
        } else {
            if (status->uptime_ms < elapsed_ms) {
                cli_note(cli, "%.*s restarted, so disk writes are not measured", (int)size,
                         url);
                complete = false;
            }
            survey.written += status->disk_written;
            if (strcmp(status->role, "leader") == 0)
                survey.leader_at = (size_t)(url - cluster.urls);
            tally_client_result_free(status);
        }
        tally_client_close(client);
        survey.nodes++;
        if (!complete) survey.written = 0;
        if (url[size] == '\0') return survey;
        url += size + 1;
    }
}

/* ---- output -------------------------------------------------------------------------- */

static json_t *json_times(const struct bench_times *times)
{
    return json_pack("{s:o, s:f, s:f, s:f, s:f}", "samples", out_json_number(times->count),
                     "p50_ms", bench_percentile(times, 500) / 1e3, "p90_ms",
                     bench_percentile(times, 900) / 1e3, "p99_ms",
                     bench_percentile(times, 990) / 1e3, "max_ms",
                     bench_percentile(times, 1000) / 1e3);
}

static double per_event_byte(const struct bench_load *load, const struct bench_result *result)
{
    const double bytes = (double)result->events * (double)load->event.size;

    return bytes > 0 ? (double)result->written / bytes / (double)result->nodes : 0;
}

static enum tally_err print_json(struct cli *cli, const struct bench_load *load,
                                 const struct bench_result *result)
{
    json_t *object = json_pack(
        "{s:i, s:i, s:o, s:f, s:o, s:o, s:f, s:o, s:o, s:o, s:f}", "clients",
        (int)load->clients, "batch", (int)load->batch_events, "event_bytes",
        out_json_number(load->event.size), "seconds", result->seconds, "events",
        out_json_number(result->events), "requests_failed", out_json_number(result->refused),
        "events_per_second", (double)result->events / result->seconds, "connect",
        json_times(&result->times[CONNECT]), "commit", json_times(&result->times[COMMIT]),
        "proof", json_times(&result->times[PROOF]), "node_bytes_written_per_event_byte",
        per_event_byte(load, result));

    if (cli_flag(cli, "disk"))
        out_put_pack(object, "disk", "{s:f, s:o}", "fdatasync_per_second",
                     result->syncs_per_second, "fdatasync", json_times(&result->times[SYNC]));
    return out_json(cli->output, object);
}

static void print_times(struct cli *cli, const char *label, const struct bench_times *times)
{
    if (times->count == 0)
        cli_line(cli, label, "not measured");
    else
        cli_line(cli, label, "p50 %.2f ms, p90 %.2f ms, p99 %.2f ms, max %.2f ms (%zu samples)",
                 bench_percentile(times, 500) / 1e3, bench_percentile(times, 900) / 1e3,
                 bench_percentile(times, 990) / 1e3, bench_percentile(times, 1000) / 1e3,
                 times->count);
}

static void print_text(struct cli *cli, const struct bench_load *load,
                       const struct bench_result *result)
{
    cli_line(cli, "load", "%u clients, %u events of %zu bytes per request, %.1f s",
             load->clients, load->batch_events, load->event.size, result->seconds);
    cli_line(cli, "committed", "%.0f events/s (%llu events, %llu requests failed)",
             (double)result->events / result->seconds, (unsigned long long)result->events,
             (unsigned long long)result->refused);
    print_times(cli, "to connect", &result->times[CONNECT]);
    print_times(cli, "to commit", &result->times[COMMIT]);
    print_times(cli, "to proof", &result->times[PROOF]);
    if (result->written > 0)
        cli_line(cli, "written", "%.2f bytes per event byte on each of %llu nodes",
                 per_event_byte(load, result), (unsigned long long)result->nodes);
    if (!cli_flag(cli, "disk")) return;
    cli_line(cli, "this disk", "%.0f fdatasync/s of 4 KiB", result->syncs_per_second);
    print_times(cli, "", &result->times[SYNC]);
}

/* ---- running ------------------------------------------------------------------------- */

static enum tally_err measure(struct cli *cli, const struct bench_load *load,
                              struct bench_result *result)
{
    const struct survey before = survey_nodes(cli, 0);
    const uint64_t begin_ms = clock_monotonic_ms();
    struct cluster_options cluster = options_cluster(cli);

    /* Clients that began at a follower would all connect again during the measurement. */
    if (before.leader_at > 0)
        cluster.urls = arena_printf(cli->arena, "%s,%.*s", cluster.urls + before.leader_at,
                                    (int)before.leader_at - 1, cluster.urls);
    if (cluster.urls == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = bench_run(load, &cluster, result);

    if (err != TALLY_OK) return err;
    const uint64_t after = before.written > 0 ? survey_nodes(cli, begin_ms).written : 0;

    result->written = after > before.written ? after - before.written : 0;
    result->nodes = before.nodes;
    if (cli_flag(cli, "json"))
        err = print_json(cli, load, result);
    else
        print_text(cli, load, result);
    if (err == TALLY_OK && result->events == 0)
        err = cli_failf(cli, TALLY_E_TIMEOUT, "no event was committed during the benchmark");
    return err;
}

static enum tally_err bench(struct cli *cli, struct bench_result *result)
{
    const char *directory = cli_text(cli, "disk");
    struct tally_diag diag = {""};
    struct bench_load load = {
        .cli = cli,
        .clients = (uint32_t)cli_number(cli, "clients", 1),
        .batch_events = (uint32_t)cli_number(cli, "batch", 1),
        .duration_ms = cli_duration_ms(cli, "duration", 10),
        .rate = cli_number(cli, "rate", 0),
    };

    enum tally_err err = options_use_key(cli);

    if (err == TALLY_OK) err = options_connect(cli, false);
    if (err != TALLY_OK) return err;
    err = cluster_ledger_id(cli->cluster, &load.ledger_id, &diag);
    options_disconnect(cli);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = bench_event(&cli->key, &load.ledger_id, cli_text_or(cli, "subject", "model/bench"),
                      cli_number(cli, "size", 1024), cli->arena, &load.event, &load.id_offset,
                      &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if ((load.event.size + 16) * load.batch_events > LIMIT_BLOCK_SIZE)
        return cli_failf(cli, TALLY_E_TOO_LARGE,
                         "a batch of %u events of %zu bytes exceeds the block size of %d "
                         "bytes; reduce --batch or --size",
                         load.batch_events, load.event.size, LIMIT_BLOCK_SIZE);
    if (directory != NULL) err = bench_disk(directory, result, &diag);
    return err == TALLY_OK ? measure(cli, &load, result) : cli_fail(cli, err, &diag);
}

static enum tally_err run(struct cli *cli)
{
    struct bench_result result = {0};
    const enum tally_err err = bench(cli, &result);

    for (size_t i = 0; i < TIMES; i++) free(result.times[i].items);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    OPTION_TEXT("key", "FILE",
                "secret key of a principal that is allowed to append annotation.added events",
                .required = true),
    OPTION_NUMBER("clients", "N", 1, 1000,
                  "number of concurrent clients, each with one request in flight (default 1)"),
    OPTION_NUMBER("size", "BYTES", 256, LIMIT_EVENT_SIZE - 1024,
                  "size of each event (default 1024)"),
    OPTION_NUMBER("batch", "B", 1, LIMIT_BLOCK_EVENTS,
                  "number of events that are signed and sent in one request (default 1)"),
    OPTION_DURATION("duration", "DURATION", 1, 86400,
                    "duration of the benchmark (default 10s)"),
    OPTION_NUMBER("rate", "N", 1, 10000000,
                  "events per second of all clients together (default: as many as possible)"),
    OPTION_TEXT("subject", "S", "subject of the generated events (default model/bench)"),
    OPTION_TEXT("disk", "DIR", "first measure fdatasync latency in DIR, as a baseline"),
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the options are invalid or incompatible"},
    {TALLY_E_TIMEOUT, "no event was committed"},
    {TALLY_E_TOO_LARGE, "a batch is larger than a block"},
};
const struct cli_command command_bench = {
    .name = "bench",
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "measure a cluster's throughput, latency and disk writes",
    .description =
        "Appends real, signed events for the given time. The events stay in the ledger "
        "permanently, so use a cluster that was set up for testing.\n\n"
        "Every 16th request of each client waits for proofs and is reported under 'to proof'. "
        "The other requests wait only for the commit and are reported under 'to commit'. Each "
        "node reports the bytes written by its own process, so list every node in --cluster. "
        "Disk writes are not measured if a node restarts. The clients start at the leader if "
        "it is listed. The time until their first response is reported under 'to connect', and "
        "counts for the throughput. With --json, a figure that was not measured is 0.",
    .examples =
        "tally bench --key=alice --clients=8 --batch=64 --duration=10s --disk=/var/lib/tally",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
