/* bench_status_proof - how long commands about the present take on a large ledger.
 *
 * usage: bench_status_proof [RECORDS [DIRECTORY]]
 *
 * Every version was tested, asked for, approved by two and promoted: 8 records each. Of one in
 * 10,000 the request is still open. The ledger is made in DIRECTORY (a new one under /tmp,
 * removed afterwards); one that is there already is used as it is. Then the commands run
 * against it in this process, without a network: printed are wall and processor time.
 *
 * Each version is built on a base and two data sets, and all have the weight digests that
 * 'tally register' gives them. Last come proofs of the present
 * (tally/status.h) about some of them: their size, and the processor time to make one and to
 * check it, without what a receipt takes: the signatures of the checkpoint. Then every
 * version gets an alias, and dry runs search for effects, without the node's time limit. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/os/clock.h"
#include "formats/event/level.h"
#include "governance/state/subject.h"
#include "ledger/storage/entries.h"
#include "store/store.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/status_run.h"

enum {
    RECORDS = 1700000,
    OF_VERSION = 8,
    VERSIONS = 64,
    MODELS = 500,
    OPEN_EVERY = 10000,
    INPUTS = 3,
    PROOFS = 100
};

static const char policy[] =
    "name: test\n"
    "roles: [admin, approver, author, deployer, evaluator]\n"
    "environments: [production, staging]\n"
    "rules:\n"
    "  - id: 1200\n"
    "    permit: anybody\n"
    "  - id: 1300\n"
    "    require: two_approve\n"
    "    events: [stage.transitioned]\n"
    "    environments: [production]\n"
    "    clauses:\n"
    "      - approvals: {role: [approver], count: 2, exclude: [author, requester]}\n";

/* What each event of a version is, and by whom. */
enum step { REGISTER, TEST, NOTE, ASK, VOTE, VOTE_TOO, PROMOTE, NOTE_TOO, STEPS };
_Static_assert((int)STEPS == (int)OF_VERSION, "records of a version");

static const struct {
    enum event_type type;
    enum fixture_who who;
} steps[STEPS] = {
    [REGISTER] = {EVENT_VERSION_REGISTERED, FIXTURE_AUTHOR},
    [TEST] = {EVENT_EVALUATION_RECORDED, FIXTURE_EVALUATOR},
    [NOTE] = {EVENT_ANNOTATION_ADDED, FIXTURE_AUTHOR},
    [ASK] = {EVENT_APPROVAL_REQUESTED, FIXTURE_AUTHOR},
    [VOTE] = {EVENT_APPROVAL_GRANTED, FIXTURE_APPROVER},
    [VOTE_TOO] = {EVENT_APPROVAL_GRANTED, FIXTURE_EVERYONE},
    [PROMOTE] = {EVENT_STAGE_TRANSITIONED, FIXTURE_EVERYONE},
    [NOTE_TOO] = {EVENT_ANNOTATION_ADDED, FIXTURE_AUTHOR},
};

#define BOUND                                                                                  \
    "\"environment\": \"production\", \"manifest_root\": \"%H\", \"policy_digest\": \"%H\", "  \
    "\"from_stage\": \"registered\", \"to_stage\": \"approved\""

static const char *payload_of(struct fixture *fixture, enum step step,
                              const struct tally_hash *root, const struct tally_hash *digest,
                              const struct tally_hash hashes[STEPS])
{
    const bool ordered = memcmp(&hashes[VOTE], &hashes[VOTE_TOO], sizeof hashes[VOTE]) < 0;

    if (step == ASK)
        return fixture_payload(fixture, "{\"approval_requested\": {" BOUND "}}", root, digest);
    if (step == VOTE || step == VOTE_TOO)
        return fixture_payload(fixture,
                               "{\"approval_granted\": {" BOUND ", \"request\": \"%H\"}}", root,
                               digest, &hashes[ASK]);
    if (step == PROMOTE)
        return fixture_payload(fixture,
                               "{\"stage_transitioned\": {" BOUND ", \"request\": \"%H\", "
                               "\"approvals\": [\"%H\", \"%H\"]}}",
                               root, digest, &hashes[ASK], &hashes[ordered ? VOTE : VOTE_TOO],
                               &hashes[ordered ? VOTE_TOO : VOTE]);
    return NULL;
}

/* Another hash that belongs to this root. */
static struct tally_hash digest_of(const struct tally_hash *root, uint8_t number)
{
    struct tally_hash digest = *root;

    digest.bytes[0] ^= number;
    return digest;
}

/* Register base/b (number 0) or a data set. */
static struct event_ref add_input(struct ledger_run *run, unsigned number)
{
    const struct tally_hash root = fixture_hash(100 + number);
    const struct tally_hash weights = digest_of(&root, 1), primary = digest_of(&root, 2);
    const bool base = number == 0;
    struct event_ref ref = {.rel = base ? REL_BASE : REL_TRAINED_ON};
    char dataset[32];
    const struct fixture_spec spec = {.type = base ? EVENT_BASE_MODEL_REGISTERED
                                                   : EVENT_DATASET_REGISTERED,
                                      .who = FIXTURE_AUTHOR,
                                      .subject = base ? "base/b" : dataset,
                                      .manifest_root = &root,
                                      .weights = base ? &weights : NULL,
                                      .primary = &primary};

    (void)snprintf(dataset, sizeof dataset, "dataset/d%u", number);
    ASSERT(ledger_run_event(run, &spec, &ref.event_hash)->allowed);
    return ref;
}

/* One block: all that happens to some versions, a batch for each step. */
static void add_versions(struct ledger_run *run, uint64_t first,
                         const struct event_ref inputs[INPUTS], const struct tally_hash *digest)
{
    static struct tally_hash hashes[VERSIONS][STEPS];
    struct fixture *fixture = &run->fixture;
    struct bytes batches[STEPS], events[VERSIONS];

    for (enum step step = REGISTER; step < STEPS; step++) {
        uint32_t count = 0;

        for (uint32_t i = 0; i < VERSIONS; i++) {
            const uint64_t number = first + i;
            const struct tally_hash root = fixture_hash(1000 + number);
            const struct tally_hash weights = digest_of(&root, 1),
                                    primary = digest_of(&root, 2);
            char subject[64];

            if (step == PROMOTE && number % OPEN_EVERY == 0) continue;
            (void)snprintf(subject, sizeof subject, "model/m%u/version/%" PRIu64,
                           (unsigned)(number % MODELS), number);
            const struct fixture_spec spec = {
                .type = steps[step].type,
                .who = steps[step].who,
                .subject = subject,
                .manifest_root = &root,
                .weights = &weights,
                .primary = &primary,
                .refs = inputs,
                .refs_count = step == REGISTER ? INPUTS : 0,
                .expected_head = step == PROMOTE ? &hashes[i][REGISTER] : NULL,
                .payload = payload_of(fixture, step, &root, digest, hashes[i])};

            events[count] = fixture_event(fixture, &spec);
            hashes[i][step] = fixture_event_hash(events[count++]);
        }
        batches[step] = fixture_batch(fixture, steps[step].who, events, count);
    }
    ledger_run_batches(run, batches, STEPS, false);
    for (uint32_t i = 0; i < run->result.events_count; i++)
        ASSERT(run->result.events[i].allowed);
}

static void make_ledger(struct ledger_run *run, uint64_t records)
{
    static const enum fixture_who both[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};
    const struct bytes compiled = policy_run_compile(run, policy);
    struct arena *kept = run->fixture.arena, *arena = NULL;
    struct event_ref inputs[INPUTS];
    struct tally_hash digest;
    char subject[32];

    for (unsigned i = 0; i < INPUTS; i++) inputs[i] = add_input(run, i);
    for (unsigned i = 0; i < MODELS; i++) {
        (void)snprintf(subject, sizeof subject, "model/m%u", i);
        ASSERT(ledger_run_event(run,
                                &(struct fixture_spec){.type = EVENT_MODEL_CREATED,
                                                       .who = FIXTURE_AUTHOR,
                                                       .subject = subject},
                                NULL)
                   ->allowed);
    }
    ASSERT(
        cli_run("environment register --environment=production --kind=production --key=admin "
                "--cluster=u") == 0);
    ASSERT(policy_run_event(run, policy_run_spec(run, 1, compiled, NULL), both, NULL)->allowed);
    policy_digest(compiled, &digest);
    ASSERT(arena_open(0, &arena) == TALLY_OK);
    run->fixture.arena = arena;
    for (uint64_t i = 0; i < records / OF_VERSION; i += VERSIONS) {
        arena_reset(arena);
        add_versions(run, i, inputs, &digest);
    }
    run->fixture.arena = kept;
    arena_close(arena);
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
}

/* Go on behind the last block of a store. */
static void find_end(struct ledger_run *run)
{
    struct store_block *block = NULL;
    struct block_header header;
    size_t count = 0;

    ASSERT(store_read(run->store, store_last(run->store), 1, SIZE_MAX, &block, &count, NULL) ==
           TALLY_OK);
    ASSERT(block_header_decode(block->data, &header, NULL) == TALLY_OK);
    run->chain.index = header.index;
    run->chain.term = header.term;
    run->chain.time_ms = header.time_ms;
    block_hash(&header, &run->chain.hash);
    free(block);
}

static void open_ledger(struct ledger_run *run, const char *path, uint64_t records)
{
    const bool is_new = access(path, F_OK) != 0;
    uint64_t begin_ms;

    ledger_close(run->ledger);
    store_close(run->store);
    if (is_new) ASSERT(store_rocksdb_create(path, NULL) == TALLY_OK);
    begin_ms = clock_monotonic_ms();
    ASSERT(store_rocksdb_open(path, &run->store, NULL) == TALLY_OK);
    if (is_new) ASSERT(ledger_create(run->store, run->fixture.genesis_file, NULL) == TALLY_OK);
    ASSERT(ledger_open(run->store, &run->ledger, NULL) == TALLY_OK);
    if (is_new) {
        make_ledger(run, records);
    } else {
        printf("opened in %" PRIu64 " ms", clock_monotonic_ms() - begin_ms);
        ASSERT(ledger_wait(run->ledger, NULL) == TALLY_OK);
        printf(", and may go on after %" PRIu64 " ms\n", clock_monotonic_ms() - begin_ms);
        find_end(run);
    }
}

/* Of this thread alone: RocksDB tidies up in others. */
static uint64_t processor_ms(void)
{
    struct timespec now;

    ASSERT(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void measure(const char *who, const char *line)
{
    const uint64_t begin_ms = clock_monotonic_ms(), begin = processor_ms();
    const int status = cli_run("%s --key=%s --cluster=u", line, who);

    printf("%8" PRIu64 " %8" PRIu64 " %6d  tally %s\n", clock_monotonic_ms() - begin_ms,
           processor_ms() - begin, status, line);
    (void)fflush(stdout);
}

/* ---- proofs ---- */

static double now_us(void)
{
    struct timespec now;

    ASSERT(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static int compare(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;

    return x < y ? -1 : x > y;
}

static double median(double values[PROOFS])
{
    qsort(values, PROOFS, sizeof values[0], compare);
    return values[PROOFS / 2];
}

static void measure_proofs(struct ledger_run *run, uint64_t versions)
{
    const struct bytes trust = paper_trust_of(&run->fixture, 0);
    double size[PROOFS], make[PROOFS], check[PROOFS];

    ledger_run_batches(run, NULL, 0, true);
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    for (uint64_t i = 0; i < PROOFS; i++) {
        const uint64_t number = 1 + i * (versions / PROOFS);
        const struct tally_hash root = fixture_hash(1000 + number);
        const struct tally_question question = {
            .check = {.manifest_root = root.bytes, .environment = "production"}};
        struct proof_extra shown = {.shown_count = 0};
        struct tally_receipt *receipt = NULL;
        struct tally_status *status = NULL;
        struct tally_answer answer;
        enum tally_verdict verdict;
        double begin = now_us();

        ASSERT(ledger_run_prove(run, run->fixture.arena, &question, run->result.size, 0,
                                &answer, &shown, NULL) == TALLY_OK);
        make[i] = now_us() - begin;
        const struct bytes file = status_run_file(run, &shown);

        begin = now_us();
        ASSERT(tally_receipt_verify(trust.data, trust.size, file.data, file.size, NULL,
                                    &verdict, &receipt, NULL) == TALLY_OK);
        check[i] = begin - now_us();
        begin = now_us();
        ASSERT(tally_status_verify(trust.data, trust.size, file.data, file.size,
                                   &question.check, &status, NULL) == TALLY_OK);
        check[i] += now_us() - begin;
        ASSERT(status->answer.answer == TALLY_OK);
        size[i] = (double)proof_extra_encode(&shown, run->fixture.arena).size;
        tally_receipt_free(receipt);
        tally_status_free(status);
    }
    printf("\na status proof: %.0f bytes, made in %.0f us, checked in %.0f us\n", median(size),
           median(make), median(check));
}

/* ---- the effects of events ---- */

/* Give every approved version an alias. In a ledger that is used again, these are denied. */
static void serve_versions(struct ledger_run *run, uint64_t versions)
{
    struct fixture *fixture = &run->fixture;
    struct arena *kept = fixture->arena;

    ASSERT(arena_open(0, &fixture->arena) == TALLY_OK);
    for (uint64_t first = 0; first < versions; first += VERSIONS) {
        struct bytes events[VERSIONS];
        const struct entries stored = entries_stored(run->store, fixture->arena, NULL);

        arena_reset(fixture->arena);
        ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
        for (uint64_t number = first; number < first + VERSIONS; number++) {
            const struct tally_hash root = fixture_hash(1000 + number);
            char model[32], format[256];
            struct subject_state state;
            bool found;

            (void)snprintf(model, sizeof model, "model/m%u", (unsigned)(number % MODELS));
            (void)snprintf(format, sizeof format,
                           "{\"alias_set\": {\"alias\": \"a%" PRIu64 "\", \"environment\": "
                           "\"production\", \"version\": \"%s/version/%" PRIu64 "\", "
                           "\"new_root\": \"%%H\"}}",
                           number, model, number);
            ASSERT(subject_state_find(&stored, model, strlen(model), &found, &state) ==
                   TALLY_OK);
            events[number - first] = fixture_event(
                fixture,
                &(struct fixture_spec){.type = EVENT_ALIAS_SET,
                                       .who = FIXTURE_EVERYONE,
                                       .subject = model,
                                       .expected_head = &state.head,
                                       .payload = fixture_payload(fixture, format, &root)});
        }
        const struct bytes batch = fixture_batch(fixture, FIXTURE_EVERYONE, events, VERSIONS);

        ledger_run_batches(run, &batch, 1, false);
    }
    arena_close(fixture->arena);
    fixture->arena = kept;
}

/* The first line fills the node's cache. The last one concerns every version. */
static void measure_effects(struct ledger_run *run, uint64_t versions)
{
    serve_versions(run, versions);
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    cli_run_write_text("note", "a note");
    printf("\nwith %" PRIu64 " versions serving\n", versions);
    measure("everyone", "quarantine --version=m1/1 --cause=safety --dry-run");
    measure("everyone", "quarantine --version=m2/2 --cause=safety --dry-run");
    measure("everyone", "annotate --subject=model/m1 --kind=note --file=note --dry-run");
    measure("everyone", "dataset quarantine --dataset=d1 --cause=privacy --dry-run");
}

/* ---- a start with the state tree file, and without ---- */

static uint64_t open_again(struct ledger_run *run)
{
    ledger_close(run->ledger);
    const uint64_t begin_ms = clock_monotonic_ms();
    ASSERT(ledger_open(run->store, &run->ledger, NULL) == TALLY_OK);
    ASSERT(ledger_wait(run->ledger, NULL) == TALLY_OK);
    return clock_monotonic_ms() - begin_ms;
}

static uint64_t add_events(struct ledger_run *run, uint32_t count)
{
    static uint32_t number;
    const uint64_t begin_ms = clock_monotonic_ms();

    for (uint32_t i = 0; i < count; i++) {
        char subject[48];
        const struct fixture_spec spec = {
            .type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR, .subject = subject};

        (void)snprintf(subject, sizeof subject, "model/n%" PRIu64 "-%u", begin_ms, number++);
        (void)ledger_run_event(run, &spec, NULL);
    }
    return clock_monotonic_ms() - begin_ms;
}

static void measure_start(struct ledger_run *run)
{
    char state_tree[4096];

    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    printf("a start takes %" PRIu64 " ms\n", open_again(run));
    find_end(run);
    printf("events, one by one: the first takes %" PRIu64 " ms", add_events(run, 1));
    for (uint32_t i = 0; i < 4; i++) printf(", 500 take %" PRIu64 " ms", add_events(run, 500));
    ASSERT(ledger_flush(run->ledger, NULL) == TALLY_OK);
    (void)open_again(run); /* nobody writes the file any more */
    (void)snprintf(state_tree, sizeof state_tree, "%s.map", store_path(run->store));
    (void)unlink(state_tree);
    printf("\na start without the state tree file takes %" PRIu64 " ms\n", open_again(run));
}

int main(int argc, char **argv)
{
    const uint64_t records = argc > 1 ? strtoull(argv[1], NULL, 10) : RECORDS;
    char made[] = "/tmp/bench_status_proof.XXXXXX", path[4096], command[4200];
    const char *directory = argc > 2 ? argv[2] : mkdtemp(made);
    static const struct {
        const char *who, *line;
    } lines[] = {
        {"approver", "pending"},
        {"approver", "pending --all"},
        {"author", "request --version=m0/20000 --environment=production"},
        {"approver", "approve --version=m0/10000"},
        {"everyone", "promote --version=m0/10000 --environment=production"},
    };

    if (records < OF_VERSION || directory == NULL || directory[0] != '/') {
        (void)fprintf(stderr,
                      "usage: bench_status_proof [RECORDS [DIRECTORY]]; an absolute path\n");
        return EXIT_FAILURE;
    }
    cli_run_open();
    ledger_cluster_open_level(LEVEL_NEWEST);
    for (enum fixture_who who = 0; who < FIXTURE_PEOPLE; who++)
        cli_run_write_key(fixture_name(who), fixture_name(who),
                          &ledger_cluster.run.fixture.people[who]);
    (void)snprintf(path, sizeof path, "%s/store", directory);
    open_ledger(&ledger_cluster.run, path, records);
    printf("%" PRIu64 " records\n%8s %8s %6s\n", ledger_size(ledger_cluster.run.ledger), "ms",
           "CPU ms", "status");
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++)
        measure(lines[i].who, lines[i].line);
    measure_proofs(&ledger_cluster.run, records / OF_VERSION);
    measure_effects(&ledger_cluster.run, records / OF_VERSION);
    measure_start(&ledger_cluster.run);
    ledger_cluster_close();
    cli_run_close();
    if (argc > 2) return EXIT_SUCCESS;
    (void)snprintf(command, sizeof command, "rm -rf '%s'", made);
    return system(command) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
