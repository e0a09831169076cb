/* Goal: whichever checkpoint a node proves a check with, and whatever its cache holds, the
 * proof gives the answer of the current state. Method: seeded histories, after each step of
 * which every question is proven with every checkpoint so far. */
#include <check.h>
#include <stdlib.h>
#include <tally/status.h>

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "run/jobs/jobs.h"
#include "support/check_main.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/stage_run.h"

#define VERSION "model/m/version/1"

enum { STEPS = 14 };

static struct stage_run stage;
static struct proof_cache *cache;
static struct tally_hash root, transition, quarantine;
static struct bytes trust;

static void setup(void)
{
    stage_run_open_level(&stage, LEVEL_NEWEST);
    cache = proof_cache_open();
    root = quarantine = fixture_hash(1);
    trust = paper_trust_of(&stage.run.fixture, 0);
    transition = stage_run_reach(&stage, (struct stage_step){0});
}

static void teardown(void)
{
    proof_cache_close(cache);
    stage_run_close(&stage);
}

static struct bytes end_checkpoint(void)
{
    struct ledger_run *run = &stage.run;

    ledger_run_batches(run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    return paper_note(&run->fixture, run->result.size, &run->result.root, PAPER_EVERYBODY);
}

enum step { NOTE_ELSEWHERE, NOTE, QUARANTINE, RELEASE, DEPLOY, STEP_KINDS };

/* Returns the rule that denied the event, or 0. */
static uint16_t append(enum step step)
{
    switch (step) {
    case QUARANTINE:
        return stage_run_append(&stage, EVENT_VERSION_QUARANTINED, FIXTURE_APPROVER, VERSION,
                                &quarantine,
                                "{\"version_quarantined\": {\"manifest_root\": \"%H\", "
                                "\"cause\": \"QUARANTINE_CAUSE_SAFETY\"}}",
                                &root);
    case RELEASE:
        return stage_run_append(&stage, EVENT_VERSION_RELEASED, FIXTURE_EVERYONE, VERSION, NULL,
                                "{\"version_released\": {\"manifest_root\": \"%H\", "
                                "\"quarantine\": \"%H\", \"report_digest\": \"%H\"}}",
                                &root, &quarantine, &quarantine);
    case DEPLOY:
        return stage_run_append(&stage, EVENT_DEPLOYMENT_STARTED, FIXTURE_EVERYONE,
                                "endpoint/e", NULL,
                                "{\"deployment_started\": {\"deployment\": \"d\", \"version\": "
                                "\"%s\", \"manifest_root\": \"%H\", \"transition\": \"%H\"}}",
                                VERSION, &root, &transition);
    default:
        return stage_run_append(
            &stage, EVENT_ANNOTATION_ADDED, FIXTURE_AUTHOR,
            step == NOTE ? VERSION : "model/other", NULL,
            "{\"annotation_added\": {\"kind\": \"minutes\", \"digest\": \"%H\"}}", &root);
    }
}

/* Returns false if the checkpoint cannot prove the current answer. */
static bool proves(struct bytes checkpoint, bool at_endpoint)
{
    struct ledger_run *run = &stage.run;
    const struct tally_question question = {
        .check = {.manifest_root = root.bytes,
                  .environment = at_endpoint ? NULL : "production",
                  .endpoint = at_endpoint ? "endpoint/e" : NULL}};
    struct tally_status *status = NULL;
    struct tally_answer proven, current;
    const enum tally_err err =
        job_prove_check(run->store, ledger_state_tree(run->ledger), cache, &question,
                        checkpoint, 0, 0, PROOF_LIMIT_SMALL, run->fixture.arena, &proven, NULL);

    if (err == TALLY_E_BUSY) return false;
    ck_assert_int_eq(err, TALLY_OK);
    ck_assert_int_eq(
        ledger_check(run->store, run->fixture.arena, &question, 0, &current, NULL, NULL),
        TALLY_OK);
    ck_assert_int_eq(tally_status_verify_at(trust.data, trust.size, proven.check.proof.data,
                                            proven.check.proof.size, &question,
                                            run->result.time_ms, &status, NULL),
                     TALLY_OK);
    ck_assert_int_eq(status->answer.answer, current.check.answer);
    ck_assert_str_eq(status->answer.why, current.check.why);
    ck_assert_str_eq(status->answer.warning, current.check.warning);
    ck_assert_uint_eq(status->answer.size, proven.check.size);
    tally_status_free(status);
    /* A shared checkpoint proves only a yes, and only if it has enough records. */
    for (uint64_t more = 0; more < 2; more++) {
        const bool serves = more == 0 && proven.check.answer == TALLY_OK;
        struct tally_answer shared = {0};

        ck_assert_int_eq(job_prove_check(run->store, ledger_state_tree(run->ledger), cache,
                                         &question, checkpoint, proven.check.size + more, 0,
                                         PROOF_LIMIT_SMALL, run->fixture.arena, &shared, NULL),
                         serves ? TALLY_OK : TALLY_E_STALE);
        ck_assert((shared.check.proof.size > 0) == serves);
    }
    return true;
}

START_TEST(every_proof_gives_the_current_answer)
{
    struct bytes checkpoints[STEPS];
    unsigned seed = (unsigned)_i;
    bool stopped = false, deployed = false;
    int last_no = 0;

    for (int step = 0; step < STEPS; step++) {
        enum step next = (enum step)(rand_r(&seed) % STEP_KINDS);

        checkpoints[step] = end_checkpoint();
        for (int i = 0; i <= step; i++) {
            ck_assert(proves(checkpoints[i], false) || i < step);
            ck_assert(proves(checkpoints[i], true) || i < step);
        }
        /* Clients refuse a yes that is older than a no, even if the stop has ended. */
        if (stopped) last_no = step;
        for (int i = 0; !stopped && i < last_no; i++) ck_assert(!proves(checkpoints[i], false));
        if (next == QUARANTINE || next == RELEASE) next = stopped ? RELEASE : QUARANTINE;
        if (next == DEPLOY && (stopped || deployed)) next = NOTE_ELSEWHERE;
        const uint16_t denial = append(next);

        if (next == QUARANTINE || next == RELEASE) {
            ck_assert_uint_eq(denial, 0);
            stopped = !stopped;
        }
        deployed |= next == DEPLOY;
    }
}
END_TEST

START_TEST(a_proof_outlives_its_tree_until_an_entry_changes)
{
    const struct bytes first = end_checkpoint();

    ck_assert(proves(first, false));
    for (int i = 0; i < 40; i++) {
        (void)append(NOTE_ELSEWHERE);
        (void)end_checkpoint();
    }
    ck_assert(proves(first, false));
    ck_assert(!proves(first, true));
    ck_assert_uint_eq(append(QUARANTINE), 0);
    ck_assert_int_eq(ledger_flush(stage.run.ledger, NULL), TALLY_OK);
    ck_assert(!proves(first, false));
}
END_TEST

START_TEST(a_checkpoint_is_shared_for_a_limited_time)
{
    ck_assert_ptr_null(proof_cache_shared(cache, 0));
    proof_cache_share(cache, bytes_of("a", 1), 0);
    proof_cache_share(cache, bytes_of("b", 1), PROOF_CACHE_SHARED_MS - 1);
    struct buffer *shared = proof_cache_shared(cache, PROOF_CACHE_SHARED_MS - 1);

    ck_assert(bytes_equal(buffer_bytes(shared), bytes_of("a", 1)));
    buffer_release(shared);
    ck_assert_ptr_null(proof_cache_shared(cache, PROOF_CACHE_SHARED_MS));
}
END_TEST

/* Small files reach the limit on their number first, and large ones that on their size. */
START_TEST(a_full_cache_is_emptied)
{
    static uint32_t file[4096];
    const struct bytes stored = bytes_of(file, _i == 0 ? sizeof file[0] : sizeof file);
    struct tally_hash first = {{0}}, key;

    proof_cache_put(cache, &first, stored);
    for (file[0] = 0; file[0] < (_i == 0 ? 9000 : 2000); file[0]++) {
        hash_sha256(file, sizeof file[0], &key);
        proof_cache_put(cache, &key, stored);
        struct buffer *found = proof_cache_get(cache, &key);

        ck_assert(found != NULL && bytes_equal(buffer_bytes(found), stored));
        buffer_release(found);
    }
    ck_assert_ptr_null(proof_cache_get(cache, &first));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("proof_cache");
    TCase *tests = tcase_create("proof_cache");

    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, every_proof_gives_the_current_answer, 0, 8);
    tcase_add_test(tests, a_proof_outlives_its_tree_until_an_entry_changes);
    tcase_add_test(tests, a_checkpoint_is_shared_for_a_limited_time);
    tcase_add_loop_test(tests, a_full_cache_is_emptied, 0, 2);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
