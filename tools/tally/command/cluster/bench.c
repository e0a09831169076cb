#include "command/cluster/bench.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "crypto/secret.h"
#include "formats/event/event.h"
#include "formats/record/batch.h"

enum {
    SAMPLES_MAX = 2 * 1024 * 1024,
    DISK_BLOCK = 4096,
    PROOF_EVENTS_MAX = 64, /* limit for a request that waits for proofs */
};

struct worker {
    pthread_t thread;
    const struct bench_load *load;
    struct tally_client *client;
    struct arena *arena;
    uint32_t number; /* from 0 */
    uint64_t begin_us, deadline_us, events, refused;
    struct bench_times connect, commit, proof;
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

static void times_merge(struct bench_times *to, struct bench_times *from)
{
    for (size_t i = 0; i < from->count; i++) times_add(to, from->items[i]);
    bench_times_free(from);
}

static void times_sort(struct bench_times *times)
{
    if (times->count > 0)
        qsort(times->items, times->count, sizeof times->items[0], compare_u32);
}

uint32_t bench_percentile(const struct bench_times *times, uint32_t permille)
{
    if (times->count == 0) return 0;
    const size_t rank = (times->count * permille + 999) / 1000;

    return times->items[rank == 0 ? 0 : rank - 1];
}

void bench_times_free(struct bench_times *times)
{
    free(times->items);
    *times = (struct bench_times){0};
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
                                             &load->key->signer, &signer, diag);
    if (err != TALLY_OK) return err;
    *ret_batch = batch_encode(events, count, &signer, 1, arena);
    return ret_batch->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Sends one request. Every `proof_every`-th request waits for its proofs. */
static void request(struct worker *worker, uint64_t number)
{
    const struct bench_load *load = worker->load;
    const bool proof = load->proof_every > 0 && number % load->proof_every == 0;
    const uint32_t count =
        proof && load->batch_events > PROOF_EVENTS_MAX ? PROOF_EVENTS_MAX : load->batch_events;
    const struct tally_append_result *result = NULL;
    struct tally_diag diag = {""};

    arena_reset(worker->arena, 0);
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
    times_add(proof ? &worker->proof : &worker->commit, clock_monotonic_us() - begin_us);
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
 * fixed schedule, and a late client catches up. Returns false when the time is over. */
static bool wait_for_turn(const struct worker *worker, uint64_t number)
{
    const struct bench_load *load = worker->load;
    const uint64_t before =
        ((number - 1) * load->clients + worker->number) * load->batch_events;
    const uint64_t due_us =
        load->rate == 0 ? 0 : worker->begin_us + before * 1000000 / load->rate;
    const uint64_t end_us = due_us < worker->deadline_us ? due_us : worker->deadline_us;
    uint64_t now_us = clock_monotonic_us();

    for (; now_us < end_us; now_us = clock_monotonic_us())
        (void)usleep(end_us - now_us < 100000 ? (useconds_t)(end_us - now_us) : 100000);
    return now_us < worker->deadline_us;
}

/* The first response includes the TLS handshake, which would be the p99 of a short run. */
static void *work(void *context)
{
    struct worker *worker = context;
    const struct tally_status_result *status = NULL;

    if (tally_client_status(worker->client, &status, NULL) == TALLY_OK)
        times_add(&worker->connect, clock_monotonic_us() - worker->begin_us);
    tally_client_result_free(status);
    for (uint64_t number = 1; wait_for_turn(worker, number); number++) request(worker, number);
    return NULL;
}

/* Adds one client's counts to the result. Only the first client's error is printed. */
static void collect(struct worker *worker, struct bench_result *result, bool *reported)
{
    result->events += worker->events;
    result->refused += worker->refused;
    times_merge(&result->connect, &worker->connect);
    times_merge(&result->commit, &worker->commit);
    times_merge(&result->proof, &worker->proof);
    if (worker->err == TALLY_OK || *reported) return;
    *reported = true;
    (void)cli_fail(worker->load->cli, worker->err, &worker->diag);
}

enum tally_err bench_run(const struct bench_load *load, const struct cluster_options *cluster,
                         struct bench_result *ret_result)
{
    struct worker *workers = calloc(load->clients, sizeof *workers);
    struct bench_result result = {0};
    uint32_t opened = 0, started = 0;
    bool reported = false;
    enum tally_err err = TALLY_OK;

    if (workers == NULL) return cli_fail(load->cli, TALLY_E_NO_MEMORY, NULL);
    for (; opened < load->clients && err == TALLY_OK; opened++) {
        workers[opened].load = load;
        err = cluster_open(load->cli->output, cluster, false, &workers[opened].client);
        if (err == TALLY_OK) err = arena_open(0, &workers[opened].arena);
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
    result.seconds = (double)(clock_monotonic_us() - begin_us) / 1e6;
    for (uint32_t i = 0; i < opened; i++) {
        collect(&workers[i], &result, &reported);
        tally_client_close(workers[i].client);
        arena_close(workers[i].arena);
    }
    free(workers);
    times_sort(&result.connect);
    times_sort(&result.commit);
    times_sort(&result.proof);
    if (err == TALLY_OK) {
        *ret_result = result;
    } else {
        bench_times_free(&result.connect);
        bench_times_free(&result.commit);
        bench_times_free(&result.proof);
    }
    return err;
}

/* ---- disk ---------------------------------------------------------------------------- */

static enum tally_err sync_often(int fd, struct bench_disk *disk, struct tally_diag *diag)
{
    const uint8_t block[DISK_BLOCK] = {1};
    const uint64_t begin_us = clock_monotonic_us();
    uint64_t at_us = begin_us;

    while (at_us - begin_us < 1000000) {
        if (write(fd, block, sizeof block) != (ssize_t)sizeof block || fdatasync(fd) != 0)
            return fail(diag, TALLY_E_IO,
                        "cannot write and sync the test file in the --disk directory: %s",
                        strerror(errno));
        const uint64_t done_us = clock_monotonic_us();

        times_add(&disk->sync, done_us - at_us);
        at_us = done_us;
    }
    disk->syncs_per_second = (double)disk->sync.count / ((double)(at_us - begin_us) / 1e6);
    times_sort(&disk->sync);
    return TALLY_OK;
}

enum tally_err bench_disk(const char *directory, struct bench_disk *ret_disk,
                          struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    struct bench_disk disk = {0};

    const int size = snprintf(path, sizeof path, "%s/tally-bench.XXXXXX", directory);
    if (size < 0 || (size_t)size >= sizeof path)
        return fail(diag, TALLY_E_IO, "the path given with --disk is too long");
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return fail(diag, TALLY_E_IO, "cannot create a test file in '%s': %s", directory,
                    strerror(errno));
    const enum tally_err err = sync_often(fd, &disk, diag);
    (void)close(fd);
    (void)unlink(path);
    if (err == TALLY_OK)
        *ret_disk = disk;
    else
        bench_times_free(&disk.sync);
    return err;
}
