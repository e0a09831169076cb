/* Goal: a change that makes apply read or write more is seen when it is made.
 * Method: versions go through their life cycle, with one block and one flush for each step, and
 * the store counts its calls. tests/bench/counts adds instructions to the printed table. If a
 * count changes on purpose, copy it from there into `steps`. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "formats/event/level.h"
#include "ledger/ledger.h"
#include "store/store_internal.h"
#include "support/check_main.h"
#include "support/ledger/stage_run.h"

enum { ROUNDS = 15, ATTEMPTS = 10, BATCH = 64, KEY_SIZE_MAX = 512 };
enum step { REGISTER, EVALUATE, REQUEST, APPROVE, PROMOTE, MONITOR, NOTE, NOTES, STEPS };
/* An insertion writes a new key before the last one with its tag, which costs RocksDB most. */
enum count { READS, WRITES, INSERTIONS, COUNTS };

static const struct {
    const char *name;
    uint32_t counts[COUNTS]; /* the medians over the rounds */
} steps[STEPS] = {
    [REGISTER] = {"version.registered", {6, 16, 4}},
    [EVALUATE] = {"evaluation.recorded", {6, 18, 7}},
    [REQUEST] = {"approval.requested", {2, 15, 3}},
    [APPROVE] = {"approval.granted", {3, 16, 4}},
    [PROMOTE] = {"stage.transitioned", {8, 25, 7}},
    [MONITOR] = {"monitoring.reported", {1, 11, 1}},
    [NOTE] = {"annotation.added", {0, 13, 1}},
    [NOTES] = {"annotation.added*64", {0, 173, 76}},
};

/* ---- a store that counts ---- */

static const struct store_ops *real;
static uint32_t counts[COUNTS]; /* since the last block was stored */
static struct last_key {
    uint8_t data[KEY_SIZE_MAX];
    size_t size;
} last_keys[STORE_FAMILIES][UINT8_MAX + 1];

static enum tally_err append(struct store *store, const struct store_append *blocks,
                             uint64_t last, struct tally_diag *diag)
{
    memset(counts, 0, sizeof counts);
    return real->append(store, blocks, last, diag);
}

static enum tally_err get(struct store *store, enum store_family family, struct bytes key,
                          struct store_value *ret_value, struct tally_diag *diag)
{
    counts[READS]++;
    return real->get(store, family, key, ret_value, diag);
}

static enum tally_err scan(struct store *store, enum store_family family, struct bytes prefix,
                           struct bytes from, bool back, store_visit *visit, void *context,
                           struct tally_diag *diag)
{
    counts[READS]++;
    return real->scan(store, family, prefix, from, back, visit, context, diag);
}

static enum tally_err put(struct store *store, const struct store_put *puts, size_t count,
                          struct tally_diag *diag)
{
    for (size_t i = 0; i < count; i++) {
        const struct bytes key = puts[i].key;
        struct last_key *last = &last_keys[puts[i].family][key.data[0]];
        struct store_value value = {0};

        counts[WRITES]++;
        if (bytes_compare(key, bytes_of(last->data, last->size)) > 0) {
            memcpy(last->data, key.data, key.size);
            last->size = key.size;
        } else if (real->get(store, puts[i].family, key, &value, diag) == TALLY_E_NOT_FOUND) {
            counts[INSERTIONS]++;
        }
        store_value_free(&value);
    }
    return real->put(store, puts, count, diag);
}

/* ---- the life cycle ---- */

static uint32_t samples[STEPS][COUNTS][ROUNDS];

/* tests/bench/counts reads the instruction counter after each call of this function. */
static void step_ended(struct stage_run *run, enum step step, uint32_t round)
{
    ck_assert_int_eq(ledger_flush(run->run.ledger, NULL), TALLY_OK);
    for (int i = 0; i < COUNTS; i++) samples[step][i][round] = counts[i];
}

/* Events of 1 KiB that each name a document, like those of `tally bench`. */
static void add_notes(struct ledger_run *run, const char *version, uint32_t count)
{
    const struct tally_hash digest = fixture_hash(run->chain.index);
    const struct fixture_spec spec = {
        .type = EVENT_ANNOTATION_ADDED,
        .who = FIXTURE_EVERYONE,
        .subject = version,
        .padding = 790,
        .payload = fixture_payload(
            &run->fixture, "{\"annotation_added\": {\"kind\": \"note\", \"digest\": \"%H\"}}",
            &digest)};
    struct bytes events[BATCH];

    for (uint32_t i = 0; i < count; i++) events[i] = fixture_event(&run->fixture, &spec);
    const struct bytes batch = fixture_batch(&run->fixture, spec.who, events, count);

    ledger_run_batches(run, &batch, 1, false);
    for (uint32_t i = 0; i < count; i++) ck_assert(run->result.events[i].allowed);
}

static void run_round(struct stage_run *run, uint32_t round)
{
    const struct tally_hash root = fixture_hash(100 + round);
    struct event_ref ref = {.rel = REL_EVALUATES};
    struct tally_hash request, approval;
    char version[64];
    struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                .who = FIXTURE_AUTHOR,
                                .subject = version,
                                .base = &run->base,
                                .manifest_root = &root};
    struct stage_step step = {.who = FIXTURE_AUTHOR, .version = version, .root = &root};

    (void)snprintf(version, sizeof version, "model/m/version/%u", (unsigned)(100 + round));
    ck_assert(ledger_run_event(&run->run, &spec, &ref.event_hash)->allowed);
    step_ended(run, REGISTER, round);
    spec = (struct fixture_spec){.type = EVENT_EVALUATION_RECORDED,
                                 .who = FIXTURE_EVERYONE,
                                 .subject = version,
                                 .refs = &ref,
                                 .refs_count = 1,
                                 .manifest_root = &root};
    ck_assert(ledger_run_event(&run->run, &spec, NULL)->allowed);
    step_ended(run, EVALUATE, round);
    ck_assert_uint_eq(stage_run_request(run, step, &request), 0);
    step_ended(run, REQUEST, round);
    step.who = FIXTURE_APPROVER;
    step.request = &request;
    ck_assert_uint_eq(stage_run_approve(run, step, &approval), 0);
    step_ended(run, APPROVE, round);
    step.who = FIXTURE_EVERYONE;
    step.approvals[0] = &approval;
    ck_assert_uint_eq(stage_run_promote(run, step, NULL), 0);
    step_ended(run, PROMOTE, round);
    run->run.chain.time_ms += 1000;
    stage_run_monitor(run, &root, "DRIFT", "WITHIN");
    step_ended(run, MONITOR, round);
    add_notes(&run->run, version, 1);
    step_ended(run, NOTE, round);
    add_notes(&run->run, version, BATCH);
    step_ended(run, NOTES, round);
}

static int compare(const void *a, const void *b)
{
    return (int)*(const uint32_t *)a - (int)*(const uint32_t *)b;
}

static uint32_t median(enum step step, enum count count)
{
    qsort(samples[step][count], ROUNDS, sizeof(uint32_t), compare);
    return samples[step][count][ROUNDS / 2];
}

/* Lowers each of `least` to its count in a new ledger. Returns whether they equal `steps`. */
static bool measure(uint32_t least[STEPS][COUNTS])
{
    struct stage_run run;
    bool same = true;

    stage_run_open_level(&run, LEVEL_NEWEST);
    real = run.run.store->ops;
    struct store_ops counting = *real;

    counting.append = append;
    counting.get = get;
    counting.scan = scan;
    counting.put = put;
    run.run.store->ops = &counting;
    memset(last_keys, 0, sizeof last_keys);
    for (uint32_t round = 0; round < ROUNDS; round++) run_round(&run, round);
    stage_run_close(&run);
    for (enum step step = 0; step < STEPS; step++)
        for (enum count count = 0; count < COUNTS; count++) {
            const uint32_t found = median(step, count);

            if (found < least[step][count]) least[step][count] = found;
            same = same && least[step][count] == steps[step].counts[count];
        }
    return same;
}

START_TEST(counts_are_unchanged)
{
    uint32_t least[STEPS][COUNTS];
    bool same = false;

    memset(least, 0xff, sizeof least);
    /* The state's cache has a random seed, and two keys that share a slot cause more reads. */
    for (int i = 0; i < ATTEMPTS && !same; i++) same = measure(least);
    for (enum step step = 0; step < STEPS; step++)
        printf("counts %-20s %4u %4u %4u\n", steps[step].name, (unsigned)least[step][READS],
               (unsigned)least[step][WRITES], (unsigned)least[step][INSERTIONS]);
    (void)fflush(stdout);
    ck_assert_msg(same, "the reads, writes or insertions above differ from those in 'steps'");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger costs");
    TCase *all = tcase_create("all");

    tcase_add_test(all, counts_are_unchanged);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
