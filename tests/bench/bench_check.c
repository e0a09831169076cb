/* bench_check - Load generator for the checks and floods of tests/bench/run.
 *
 *   bench_check LOAD CLIENTS SECONDS PAUSE_MS SOURCE ROOTS KEYFILE LEDGER_ID
 *
 * LOAD is a name from `loads` below. Each client is a thread with its own connection and one
 * request at a time, and pauses for PAUSE_MS after each. The clients connect from the IPv4
 * address SOURCE to the nodes in TALLY_CLUSTER, and trust TALLY_TRUST. The file ROOTS has
 * manifest roots of 32 bytes each. Checks ask for each in turn whether it may run in
 * `production`, and fail unless the answer is yes and, for `proof`, verified. KEYFILE signs the
 * appends for the ledger LEDGER_ID (hex); for `denied`, its principal must have no role. The
 * one client of `note` annotates the checked versions in turn. The program prints one line of
 * JSON. The time starts when all clients are connected. If BENCH_NODES has the process ids of
 * the nodes, it also reports their processor time for each request. */
#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <tally/gate.h>
#include <time.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "base/os/disk.h"
#include "command/cluster/bench.h"
#include "crypto/secret.h"
#include "formats/record/batch.h"

enum { ROOTS_MAX = 1 << 20 };
enum { CLIENTS_MAX = 1024, SAMPLES_MAX = 4 << 20, EVENT_SIZE = 1024 };
enum { MEDIUM_EVENTS = 64, BATCH_EVENTS = 900 };

enum load { CHECK, PROOF, APPEND, NOTE, MEDIUM, BATCH, DENIED, FORGED, LOG, PROVE, LOADS };
static const char *const loads[LOADS] = {"check", "proof",  "append", "note", "medium",
                                         "batch", "denied", "forged", "log",  "prove"};

/* Constant while the threads run, except that `note` replaces the event. */
static enum load load;
static uint64_t duration_us, pause_ms;
static struct sockaddr_in source = {.sin_family = AF_INET};
static struct tally_hash ledger_id;
static struct user_key key;
static struct bytes trust, roots, event;
static size_t id_offset;

static pthread_barrier_t connected;
static uint32_t samples[SAMPLES_MAX]; /* microseconds */
static atomic_size_t samples_count, failed, asked;
static atomic_size_t
    new_checkpoints; /* verified answers whose checkpoint their client lacked */

/* A node schedules requests by client address, and the client library has no option for it, so
 * this function replaces libc's for NNG. */
__attribute__((visibility("default"))) int bench_connect(int fd, const struct sockaddr *to,
                                                         socklen_t size) __asm__("connect");
int bench_connect(int fd, const struct sockaddr *to, socklen_t size)
{
    if (to->sa_family == AF_INET &&
        bind(fd, (const struct sockaddr *)&source, sizeof source) != 0)
        return -1;
    return (int)syscall(SYS_connect, fd, to, size);
}

static void must(enum tally_err err, const struct tally_diag *diag)
{
    if (err == TALLY_OK) return;
    fprintf(stderr, "bench_check: %s: %s: %s\n", loads[load], tally_err_text(err), diag->text);
    _exit((int)err);
}

static size_t next_root(void)
{
    return atomic_fetch_add(&asked, 1) % (roots.size / TALLY_HASH_BYTES);
}

/* Ask as `tally check` does: without a trust file for CHECK, and with one for PROOF. `size` is
 * that of the client's last verified checkpoint. */
static enum tally_err ask(struct tally_client *client, uint64_t *size, struct tally_diag *diag)
{
    const size_t number = next_root();
    const struct tally_question question = {
        .check = {.manifest_root = roots.data + number * TALLY_HASH_BYTES,
                  .environment = "production"}};
    const struct tally_gate gate = {.trust = load == PROOF ? trust.data : NULL,
                                    .trust_size = trust.size,
                                    .needs_proof = load == PROOF};
    struct tally_gate_result *result = NULL;
    enum tally_err err = tally_gate_check(client, &gate, &question, &result, diag);

    if (err != TALLY_OK) return err;
    err = result->answer->check.answer;
    if (load == PROOF && !result->verified) abort();
    if (load == PROOF && result->status->receipt->size != *size) {
        if (*size != 0) atomic_fetch_add(&new_checkpoints, 1);
        *size = result->status->receipt->size;
    }
    tally_gate_result_free(result);
    return err;
}

static struct bytes make_batch(uint32_t count, struct arena *arena)
{
    struct bytes events[BATCH_EVENTS];
    struct batch_signer signer;
    uint8_t random[BATCH_EVENTS][10];

    secret_random(random, count * sizeof random[0]);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t *copy = arena_alloc(arena, event.size);

        if (copy == NULL) abort();
        memcpy(copy, event.data, event.size);
        event_id_make(clock_wall_ms(), random[i], copy + id_offset);
        events[i] = bytes_of(copy, event.size);
    }
    struct tally_diag diag = {""};
    must(batch_sign_by(events, count, &ledger_id, MEANING_AUTHOR, &key.signer, &signer, &diag),
         &diag);
    if (load == FORGED) signer.signature[40] ^= 1;
    return batch_encode(events, count, &signer, 1, arena);
}

/* A forged batch is made once and then sent again, which costs the client least. */
static enum tally_err append(struct tally_client *client, struct arena *arena,
                             struct bytes *batch, struct tally_diag *diag)
{
    const struct tally_append_result *result = NULL;

    if (load != FORGED || batch->data == NULL) {
        arena_reset(arena);
        if (load == NOTE) {
            const char *version = arena_printf(arena, "model/scorer%zu/version/1", next_root());

            must(bench_event(&key, &ledger_id, version, EVENT_SIZE, arena, &event, &id_offset,
                             diag),
                 diag);
        }
        *batch = make_batch(load == BATCH    ? BATCH_EVENTS
                            : load == MEDIUM ? MEDIUM_EVENTS
                                             : 1,
                            arena);
    }
    enum tally_err err = tally_client_append(client, batch->data, batch->size,
                                             TALLY_ACK_COMMITTED, &result, diag);

    if (err == TALLY_OK && result->outcomes[0].allowed == (load == DENIED))
        err = TALLY_E_DENIED;
    tally_client_result_free(result);
    return load == FORGED && err == TALLY_E_SIGNATURE ? TALLY_OK : err;
}

static enum tally_err read_many(struct tally_client *client, struct tally_diag *diag)
{
    const struct tally_log_result *log = NULL;
    const struct tally_prove_result *proofs = NULL;
    const enum tally_err err =
        load == LOG
            ? tally_client_log(client, &(struct tally_log_query){.limit = 1000}, &log, diag)
            : tally_client_prove_many(
                  client, &(struct tally_prove_query){.count = 256, .wait_ms = 1000}, &proofs,
                  diag);

    tally_client_result_free(log);
    tally_client_result_free(proofs);
    return err;
}

static void *work(void *context)
{
    const struct tally_client_options options = {
        .urls = getenv("TALLY_CLUSTER"), .ca_file = getenv("TALLY_CA"), .fresh = load <= PROOF};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    struct bytes batch = {0};
    uint64_t size = 0;

    must(arena_open(0, &arena), &diag);
    must(tally_client_open(&options, &client, &diag), &diag);
    must(ask(client, &size, &diag), &diag);
    (void)pthread_barrier_wait(&connected);
    const uint64_t end_us = clock_monotonic_us() + duration_us;
    for (uint64_t begin_us; (begin_us = clock_monotonic_us()) < end_us;) {
        const enum tally_err err = load <= PROOF    ? ask(client, &size, &diag)
                                   : load <= FORGED ? append(client, arena, &batch, &diag)
                                                    : read_many(client, &diag);
        const size_t at = atomic_fetch_add(&samples_count, 1);

        if (at < SAMPLES_MAX) samples[at] = (uint32_t)(clock_monotonic_us() - begin_us);
        if (!tally_err_retry(err)) must(err, &diag);
        if (err != TALLY_OK) atomic_fetch_add(&failed, 1);
        if (pause_ms > 0) (void)poll(NULL, 0, (int)pause_ms);
    }
    tally_client_close(client);
    arena_close(arena);
    return context;
}

static int compare(const void *a, const void *b)
{
    return (*(const uint32_t *)a > *(const uint32_t *)b) -
           (*(const uint32_t *)a < *(const uint32_t *)b);
}

/* The processor time that some processes have used. `ids` has spaces between them, and 0 is
 * this process. */
static double processor_us(const char *ids)
{
    double sum = 0;

    for (char *end; ids != NULL && *ids != '\0'; ids = end) {
        struct timespec time;
        clockid_t clock;

        if (clock_getcpuclockid((pid_t)strtol(ids, &end, 10), &clock) != 0 || end == ids ||
            clock_gettime(clock, &time) != 0)
            abort();
        sum += (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
    }
    return sum;
}

static void report(double seconds, double client_us, double nodes_us)
{
    const size_t count = atomic_load(&samples_count), failures = atomic_load(&failed);
    const struct bench_times times = {.items = samples,
                                      .count = count < SAMPLES_MAX ? count : SAMPLES_MAX};

    qsort(samples, times.count, sizeof samples[0], compare);
    printf(
        "{\"requests\": %zu, \"failed\": %zu, \"requests_per_second\": %.1f, \"p50_ms\": %.3f, "
        "\"p99_ms\": %.3f, \"client_us\": %.1f, \"nodes_us\": %.1f, \"new_checkpoints\": "
        "%zu}\n",
        count, failures, (double)(count - failures) / seconds,
        bench_percentile(&times, 500) / 1e3, bench_percentile(&times, 990) / 1e3,
        client_us / (double)count, nodes_us / (double)count, atomic_load(&new_checkpoints));
}

int main(int argc, char **argv)
{
    const unsigned long clients = argc == 9 ? strtoul(argv[2], NULL, 10) : 0;
    const char *trust_path = getenv("TALLY_TRUST");
    static pthread_t threads[CLIENTS_MAX];
    struct tally_diag diag = {""};
    struct arena *arena = NULL;

    while (clients > 0 && load < LOADS && strcmp(argv[1], loads[load]) != 0) load++;
    if (clients == 0 || clients > CLIENTS_MAX || load == LOADS || trust_path == NULL ||
        inet_pton(AF_INET, argv[5], &source.sin_addr) != 1 ||
        !bytes_unhex(argv[8], strlen(argv[8]), ledger_id.bytes, TALLY_HASH_BYTES)) {
        fprintf(stderr, "usage: see the head of tests/bench/bench_check.c\n");
        return 64;
    }
    must(sign_init(), &diag);
    must(arena_open(0, &arena), &diag);
    must(disk_read_trust(trust_path, LIMIT_TRUST_FILE_SIZE, arena, &trust, &diag), &diag);
    must(disk_read(argv[6], ROOTS_MAX * TALLY_HASH_BYTES, arena, &roots, &diag), &diag);
    if (roots.size < TALLY_HASH_BYTES) abort();
    must(keyfile_user_load(argv[7], &key, &diag), &diag);
    must(bench_event(&key, &ledger_id, "model/flood", EVENT_SIZE, arena, &event, &id_offset,
                     &diag),
         &diag);
    (void)pthread_barrier_init(&connected, NULL, (unsigned)clients + 1);
    duration_us = strtoull(argv[3], NULL, 10) * 1000000;
    pause_ms = strtoull(argv[4], NULL, 10);
    for (unsigned long i = 0; i < clients; i++)
        if (pthread_create(&threads[i], NULL, work, NULL) != 0) abort();
    (void)pthread_barrier_wait(&connected);
    const uint64_t begin_us = clock_monotonic_us();
    const double client_us = processor_us("0"), nodes_us = processor_us(getenv("BENCH_NODES"));
    for (unsigned long i = 0; i < clients; i++) (void)pthread_join(threads[i], NULL);
    report((double)(clock_monotonic_us() - begin_us) / 1e6, processor_us("0") - client_us,
           processor_us(getenv("BENCH_NODES")) - nodes_us);
    arena_close(arena);
    return 0;
}
