/* bench_apply - what apply costs per event, signatures excluded.
 *
 * usage: bench_apply [EVENTS [DIRECTORY [FEATURE_LEVEL]]]
 *
 * Annotations of about 1 KiB over 1,000 versions, in signed batches of 64, a block each, four
 * blocks a flush; on the store in memory and on RocksDB in DIRECTORY (a new one under /tmp,
 * removed afterwards). Then, in memory, 2,048 events of each of some types, without a policy
 * and under the default one (tools/policies, so run it in the source directory), and the median
 * over these types. From feature level 3 on each flush also changes the map of what is shown.
 *
 * Every figure is the median over blocks of the thread's processor time, in microseconds per
 * event. Beside apply stands what no ledger can avoid, measured in the same moments: SHA-256 of
 * the event's bytes, and decoding its batch (with that hash in it). On a busy machine the
 * figures grow together: compare them with each other. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "ledger/ledger.h"
#include "support/ledger/ledger_fixture.h"
#include "support/ledger/ledger_run.h"
#include "support/ledger/policy_run.h"
#include "support/store_mem.h"

enum {
    EVENTS = 100000,
    TYPE_EVENTS = 2048,
    BATCH = 64,
    FLUSH = 4,
    MODELS = 50,
    SUBJECTS = 1000,
    PADDING = 790
};

/* Event number i is about <before>i modulo MODELS<between>i modulo `subjects` (0: i). */
struct kind {
    enum event_type type;
    const char *before, *between;
    uint32_t subjects, padding;
    enum event_rel rel; /* it refers to base/b, or to the version that it judges */
};
static const struct kind note = {
    EVENT_ANNOTATION_ADDED, "model/m", "/version/", SUBJECTS, PADDING, 0};
static const struct kind kinds[] = {
    {EVENT_ANNOTATION_ADDED, "model/m", "/version/", SUBJECTS, 0, 0},
    {EVENT_BASE_MODEL_REGISTERED, "base/b", "-", 0, 0, 0},
    {EVENT_DATASET_REGISTERED, "dataset/d", "-", 0, 0, 0},
    {EVENT_CODE_REGISTERED, "code/c", "-", 0, 0, 0},
    {EVENT_MODEL_CREATED, "model/n", "-", 0, 0, 0},
    {EVENT_RUN_STARTED, "model/m", "/run/", 0, 0, REL_BASE},
    {EVENT_VERSION_REGISTERED, "model/m", "/version/", 0, 0, REL_BASE},
    {EVENT_EVALUATION_RECORDED, "model/m", "/version/judged-", MODELS, 0, REL_EVALUATES},
    {EVENT_INCIDENT_OPENED, "incident/i", "-", 0, 0, 0},
};
enum { KINDS = sizeof kinds / sizeof kinds[0] };

enum figure { HASH, DECODE, APPLY, PUT, FIGURES };

struct bench {
    const struct kind *kind;
    struct bytes policy; /* size 0: none is in force */
    struct fixture fixture;
    struct fixture_chain chain;
    struct tally_hash base, versions[MODELS]; /* registrations of what events refer to */
    uint64_t events;
    double *us[FIGURES]; /* per event, of each block; PUT: of each flush */
    size_t counts[FIGURES];
};

static void must(enum tally_err err, const struct tally_diag *diag)
{
    if (err == TALLY_OK) return;
    fprintf(stderr, "%s: %s\n", tally_err_name(err), diag->text);
    exit(EXIT_FAILURE);
}

/* ---- figures ---- */

static double now_us(void)
{
    struct timespec now;

    ASSERT(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void add(struct bench *bench, enum figure figure, double begin, uint32_t events)
{
    bench->us[figure][bench->counts[figure]++] = (now_us() - begin) / events;
}

static int compare(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;

    return x < y ? -1 : x > y;
}

static double middle(double *values, size_t count)
{
    qsort(values, count, sizeof *values, compare);
    return values[count / 2];
}

static double median(struct bench *bench, enum figure figure)
{
    return middle(bench->us[figure], bench->counts[figure]);
}

/* ---- events ---- */

static struct bytes make_event(struct bench *bench, uint64_t number)
{
    const struct kind *kind = bench->kind;
    const uint32_t model = (uint32_t)(number % MODELS);
    const struct tally_hash root = fixture_hash(MODELS + model);
    const struct event_ref ref = {kind->rel,
                                  kind->rel == REL_BASE ? bench->base : bench->versions[model]};
    char subject[64];

    snprintf(subject, sizeof subject, "%s%u%s%u", kind->before, (unsigned)model, kind->between,
             (unsigned)(kind->subjects == 0 ? number : number % kind->subjects));
    return fixture_event(&bench->fixture,
                         &(struct fixture_spec){.type = kind->type,
                                                .who = FIXTURE_EVERYONE,
                                                .subject = subject,
                                                .padding = kind->padding,
                                                .refs = &ref,
                                                .refs_count = kind->rel == 0 ? 0 : 1,
                                                .manifest_root = &root});
}

static void apply_all(struct bench *bench, struct ledger *ledger, struct bytes batch)
{
    struct ledger_block_result result;
    struct tally_diag diag = {{0}};

    must(ledger_apply(ledger,
                      fixture_block_events(&bench->fixture, &bench->chain, false, &batch, 1),
                      true, &result, &diag),
         &diag);
    for (uint32_t i = 0; i < result.events_count; i++) ASSERT(result.events[i].allowed);
}

static void apply_one(struct bench *bench, struct ledger *ledger, struct fixture_spec spec,
                      struct tally_hash *ret_hash)
{
    struct bytes event;

    spec.who = FIXTURE_EVERYONE;
    event = fixture_event(&bench->fixture, &spec);
    *ret_hash = fixture_event_hash(event);
    apply_all(bench, ledger, fixture_batch(&bench->fixture, spec.who, &event, 1));
}

/* What events refer to, then the policy, published by both admins. */
static void prepare(struct bench *bench, struct ledger *ledger)
{
    static const enum fixture_who who[] = {FIXTURE_ADMIN, FIXTURE_EVERYONE};
    static const uint8_t meanings[] = {MEANING_AUTHOR, MEANING_APPROVE};
    struct event_signer signers[2];
    struct fixture_spec publish = {.type = EVENT_POLICY_PUBLISHED,
                                   .who = FIXTURE_ADMIN,
                                   .subject = "policy/default",
                                   .policy = bench->policy,
                                   .version = 1,
                                   .signers = signers,
                                   .signers_count = 2};
    struct bytes event;

    apply_one(bench, ledger, (struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED},
              &bench->base);
    for (uint32_t i = 0; i < MODELS; i++) {
        const struct tally_hash root = fixture_hash(MODELS + i);
        struct tally_hash model;
        char subject[64];

        snprintf(subject, sizeof subject, "model/m%u", (unsigned)i);
        apply_one(bench, ledger,
                  (struct fixture_spec){.type = EVENT_MODEL_CREATED, .subject = subject},
                  &model);
        snprintf(subject, sizeof subject, "model/m%u/version/judged-%u", (unsigned)i,
                 (unsigned)i);
        apply_one(bench, ledger,
                  (struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                        .subject = subject,
                                        .base = &bench->base,
                                        .manifest_root = &root},
                  &bench->versions[i]);
    }
    if (bench->policy.size == 0) return;
    for (uint32_t i = 0; i < 2; i++) {
        fixture_key_id(&bench->fixture, who[i], &signers[i].key_id);
        signers[i].meaning = meanings[i];
    }
    event = fixture_event(&bench->fixture, &publish);
    apply_all(bench, ledger, fixture_batch_of(&bench->fixture, who, meanings, 2, &event, 1));
}

/* ---- runs ---- */

/* The next block; whether its last event was allowed. */
static bool run_block(struct bench *bench, struct ledger *ledger, size_t *ret_event_size)
{
    struct arena *arena = bench->fixture.arena;
    struct ledger_block_result result;
    struct tally_diag diag = {{0}};
    struct bytes events[BATCH], bytes, block;
    struct tally_hash hash;
    struct batch batch;
    double begin;

    for (uint32_t i = 0; i < BATCH; i++) events[i] = make_event(bench, bench->events++);
    bytes = fixture_batch(&bench->fixture, FIXTURE_EVERYONE, events, BATCH);
    block = fixture_block_events(&bench->fixture, &bench->chain, false, &bytes, 1);
    begin = now_us();
    for (uint32_t i = 0; i < BATCH; i++) hash_leaf(events[i].data, events[i].size, &hash);
    add(bench, HASH, begin, BATCH);
    begin = now_us();
    must(batch_decode(bytes, &bench->fixture.ledger_id, arena, &batch, &diag), &diag);
    add(bench, DECODE, begin, BATCH);
    begin = now_us();
    must(ledger_apply(ledger, block, true, &result, &diag), &diag);
    add(bench, APPLY, begin, BATCH);
    ASSERT(result.events_count == BATCH);
    *ret_event_size = events[0].size;
    return result.events[BATCH - 1].allowed;
}

/* Apply `events` events to a new ledger in `store`; whether the last one was allowed. */
static bool run(struct bench *bench, struct store *store, uint64_t events,
                size_t *ret_event_size)
{
    struct arena *genesis = bench->fixture.arena, *arena = NULL;
    struct ledger *ledger = NULL;
    struct tally_diag diag = {{0}};
    bool allowed = false;

    must(ledger_create(store, bench->fixture.genesis_file, &diag), &diag);
    must(ledger_open(store, &ledger, &diag), &diag);
    must(arena_open(0, &arena), &diag);
    fixture_chain_begin(&bench->fixture, &bench->chain);
    bench->fixture.arena = arena;
    memset(bench->counts, 0, sizeof bench->counts);
    prepare(bench, ledger);
    for (bench->events = 0; bench->events < events;) {
        arena_reset(arena);
        allowed = run_block(bench, ledger, ret_event_size);
        if (bench->counts[APPLY] % FLUSH != 0) continue;
        const double begin = now_us();

        must(ledger_flush(ledger, &diag), &diag);
        add(bench, PUT, begin, BATCH * FLUSH);
    }
    bench->fixture.arena = genesis;
    arena_close(arena);
    ledger_close(ledger);
    return allowed;
}

static void run_store(struct bench *bench, struct store *store, const char *name,
                      uint64_t events)
{
    size_t size = 0;

    ASSERT(run(bench, store, events, &size));
    printf("%-8s %8" PRIu64 " %6zu %8.2f %8.2f %8.2f %8.2f\n", name, bench->events, size,
           median(bench, HASH), median(bench, DECODE), median(bench, APPLY),
           median(bench, PUT));
    store_close(store);
}

static void run_types(struct bench *bench, uint32_t level)
{
    struct ledger_run holder = {.fixture = bench->fixture};
    const struct bytes policy =
        policy_run_file(&holder, level < 4   ? "tools/policies/level3/default.yaml"
                                 : level < 5 ? "tools/policies/level4/default.yaml"
                                 : level < 8 ? "tools/policies/level7/default.yaml"
                                             : "tools/policies/default.yaml");
    double us[2][KINDS]; /* of apply: without the policy, and with it */

    printf("\n%-24s %6s %8s %8s %8s %8s\n", "in memory", "bytes", "SHA-256", "decode", "apply",
           "policy");
    for (size_t i = 0; i < KINDS; i++) {
        bench->kind = &kinds[i];
        for (int governed = 0; governed < 2; governed++) {
            struct store *store = NULL;
            size_t size = 0;

            bench->policy = governed == 0 ? (struct bytes){0} : policy;
            must(store_mem_open(&store), &(struct tally_diag){{0}});
            const bool allowed = run(bench, store, TYPE_EVENTS, &size);

            ASSERT(allowed || governed == 1);
            us[governed][i] = median(bench, APPLY);
            if (governed == 1) {
                printf("%-24s %6zu %8.2f %8.2f %8.2f %8.2f%s\n",
                       event_type_info(kinds[i].type)->name, size, median(bench, HASH),
                       median(bench, DECODE), us[0][i], us[1][i], allowed ? "" : "  (denied)");
            }
            store_close(store);
        }
    }
    printf("%-24s %6s %8s %8s %8.2f %8.2f\n", "median of these types", "", "", "",
           middle(us[0], KINDS), middle(us[1], KINDS));
}

int main(int argc, char **argv)
{
    const uint64_t events = argc > 1 ? strtoull(argv[1], NULL, 10) : EVENTS;
    const uint64_t blocks = (events > TYPE_EVENTS ? events : TYPE_EVENTS) / BATCH + 1;
    const uint32_t level = argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : LEVEL_NEWEST;
    char made[] = "/tmp/bench_apply.XXXXXX", path[4096], command[4200];
    const char *directory = argc > 2 ? argv[2] : mkdtemp(made);
    struct tally_diag diag = {{0}};
    struct store *store = NULL;
    struct bench bench = {.kind = &note};

    if (events < BATCH * FLUSH || events > 100000000 || directory == NULL) {
        fprintf(stderr, "usage: bench_apply [EVENTS [DIRECTORY [FEATURE_LEVEL]]]\n");
        return EXIT_FAILURE;
    }
    for (int i = 0; i < FIGURES; i++) {
        bench.us[i] = calloc(blocks, sizeof *bench.us[i]);
        ASSERT(bench.us[i] != NULL);
    }
    fixture_open_level(&bench.fixture, 1, level);

    printf("%-8s %8s %6s %8s %8s %8s %8s\n", "store", "events", "bytes", "SHA-256", "decode",
           "apply", "flush");
    must(store_mem_open(&store), &diag);
    run_store(&bench, store, "memory", events);
    snprintf(path, sizeof path, "%s/store", directory);
    must(store_rocksdb_create(path, &diag), &diag);
    must(store_rocksdb_open(path, &store, &diag), &diag);
    run_store(&bench, store, "rocksdb", events);
    run_types(&bench, level);
    fixture_close(&bench.fixture);
    for (int i = 0; i < FIGURES; i++) free(bench.us[i]);
    snprintf(command, sizeof command, "rm -rf '%s'", path);
    if (system(command) != 0) return EXIT_FAILURE;
    return directory == made ? (rmdir(made) == 0 ? EXIT_SUCCESS : EXIT_FAILURE) : EXIT_SUCCESS;
}
