/* Goal: from feature level 7 on, no count denies an event that stops something. The loops run
 * at level 6 too, which must still deny it. */
#include <check.h>

#include "formats/event/level.h"
#include "governance/eligibility/eligibility.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/erasures.h"
#include "governance/state/duty.h"
#include "ledger/storage/entries.h"
#include "support/check_main.h"
#include "support/ledger/trust_run.h"

#define ALONE FIXTURE_PEOPLE

static struct ledger_run run;

static void teardown(void)
{
    ledger_run_close(&run);
}

static uint16_t until_level_6(int level, uint16_t rule)
{
    return level < 7 ? rule : 0;
}

static struct entries state(void)
{
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    return entries_stored(run.store, run.fixture.arena, NULL);
}

static bool has_open_failure(void)
{
    const struct entries entries = state();
    struct obstacle obstacle;

    ck_assert_int_eq(
        eligibility_obstacle_find(&entries, "model/m/version/1", run.chain.time_ms, &obstacle),
        TALLY_OK);
    return obstacle.text != NULL;
}

static struct tally_hash evaluate(enum fixture_who who, uint64_t test, bool failed,
                                  uint16_t rule)
{
    const struct tally_hash root = fixture_hash(1),
                            digest = fixture_hash(1000 + (uint32_t)test);
    const char *payload = fixture_payload(
        &run.fixture,
        "{\"evaluation_recorded\": {\"manifest_root\": \"%H\", \"suite\": \"nightly\", "
        "\"suite_digest\": \"%H\", \"report_digest\": \"%H\", \"category\": "
        "\"CATEGORY_SAFETY\", \"result\": \"RESULT_%s\"}}",
        &root, &digest, &digest, failed ? "FAILED" : "PASSED");
    const struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED, .payload = payload};

    return trust_run(&run, who, ALONE, spec, rule);
}

START_TEST(failure_after_256_cleared_ones)
{
    ledger_run_open_level(&run, (uint32_t)_i);
    ledger_run_version(&run, NULL, NULL);
    for (uint64_t test = 0; test < 256; test++) {
        evaluate(FIXTURE_EVALUATOR, test, true, 0);
        evaluate(FIXTURE_EVALUATOR, test, false, 0);
    }
    ck_assert(!has_open_failure());
    evaluate(FIXTURE_EVALUATOR, 256, true, until_level_6(_i, RULE_RESULT_LIMIT));
    ck_assert(has_open_failure() == (_i >= 7));
}
END_TEST

/* The oldest one keeps its no until it is cleared itself. */
START_TEST(many_open_failures)
{
    enum { COUNT_OF_TESTS = 260 };

    ledger_run_open_level(&run, 7);
    ledger_run_version(&run, NULL, NULL);
    for (uint64_t test = 0; test < COUNT_OF_TESTS; test++)
        evaluate(FIXTURE_EVALUATOR, test, true, 0);
    for (uint64_t test = 1; test < COUNT_OF_TESTS; test++)
        evaluate(FIXTURE_EVALUATOR, test, false, 0);
    ck_assert(has_open_failure());
    evaluate(FIXTURE_EVALUATOR, 0, false, 0);
    ck_assert(!has_open_failure());
}
END_TEST

/* Each key of the principal is enrolled by the one before it. */
static void fill_authorisation_chain(enum fixture_who who)
{
    struct sign_key *keys = run.fixture.people;

    for (uint32_t i = 0; i < 256; i++) {
        struct fixture_spec revoke = trust_run_revoke(&run, who, who);
        struct tally_hash old;

        sign_keypair_from_seed(fixture_hash(9000 + i).bytes, &keys[FIXTURE_SECOND]);
        trust_run(&run, who, ALONE, trust_run_enroll(&run, who, FIXTURE_SECOND), 0);
        fixture_key_id(&run.fixture, who, &old);
        keys[who] = keys[FIXTURE_SECOND];
        revoke.key_id = &old;
        trust_run(&run, who, ALONE, revoke, 0);
    }
}

START_TEST(stops_with_a_full_authorisation_chain)
{
    const uint16_t rule = until_level_6(_i, RULE_BASIS_LIMIT);
    struct event_ref ref = {.rel = REL_CORRECTS};
    const struct fixture_spec retraction = {
        .type = EVENT_EVALUATION_RETRACTED, .refs = &ref, .refs_count = 1};

    ledger_run_open_level(&run, (uint32_t)_i);
    ledger_run_version(&run, NULL, NULL);
    const struct tally_hash pass = evaluate(FIXTURE_EVERYONE, 0, false, 0);
    const struct tally_hash failure = evaluate(FIXTURE_EVERYONE, 1, true, 0);

    fill_authorisation_chain(FIXTURE_EVERYONE);
    evaluate(FIXTURE_EVERYONE, 2, true, rule);
    ref.event_hash = pass;
    trust_run(&run, FIXTURE_EVERYONE, ALONE, retraction, rule);
    /* These two would permit something. */
    evaluate(FIXTURE_EVERYONE, 1, false, RULE_BASIS_LIMIT);
    ref.event_hash = failure;
    trust_run(&run, FIXTURE_EVERYONE, ALONE, retraction, RULE_BASIS_LIMIT);
}
END_TEST

static void place_hold(uint64_t number, uint64_t until_ms, uint16_t rule)
{
    const struct tally_hash order = fixture_hash(7);
    const struct fixture_spec spec = {
        .type = EVENT_HOLD_PLACED,
        .subject = fixture_payload(&run.fixture, "hold/h%u", number),
        .payload = fixture_payload(
            &run.fixture,
            "{\"hold_placed\": {\"scope\": \"model/m\", \"authority\": "
            "\"HOLD_AUTHORITY_COURT\", \"order_digest\": \"%H\", \"until_ms\": %u}}",
            &order, until_ms)};

    trust_run(&run, FIXTURE_EVERYONE, ALONE, spec, rule);
}

START_TEST(hold_after_16_temporary_ones)
{
    struct decide_erasure erasure = {.held = false};

    ledger_run_open_level(&run, (uint32_t)_i);
    ledger_run_version(&run, NULL, NULL);
    const uint64_t until_ms = run.chain.time_ms + 1000000;

    for (uint64_t i = 0; i < HOLDS_MAX; i++) place_hold(i, until_ms, 0);
    place_hold(HOLDS_MAX, 0, until_level_6(_i, RULE_HOLD_LIMIT));
    const struct entries entries = state();

    ck_assert_int_eq(erasures_duties(&entries, "model/m", until_ms, false, &erasure), TALLY_OK);
    ck_assert(erasure.held == (_i >= 7));
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger_stops");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, NULL, teardown);
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, failure_after_256_cleared_ones, 6, 7 + 1);
    tcase_add_test(tc, many_open_failures);
    tcase_add_loop_test(tc, stops_with_a_full_authorisation_chain, 6, 7 + 1);
    tcase_add_loop_test(tc, hold_after_16_temporary_ones, 6, 8);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
