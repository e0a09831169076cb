/* Goal: whoever asks what would become of an event gets the errors of an append, and harms
 * nobody: no signature stands between him and the rules. test_ledger_random compares the
 * answers with decisions. */
#include <check.h>
#include <stdio.h>

#include "base/work.h"
#include "ledger/effects/overlay.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/ledger_run.h"
#include "support/ledger/policy_random.h"
#include "support/ledger/random_history.h"

static struct ledger_run run;
static struct ledger_event_result said;
static bool slip;

static void setup(void)
{
    ledger_run_open(&run);
}

static void teardown(void)
{
    ledger_run_close(&run);
}

static enum tally_err ask(struct bytes event)
{
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    return ledger_ask(run.store, event, 0, NULL, run.fixture.arena, &said, &slip, NULL);
}

static enum tally_err ask_spec(struct fixture_spec spec)
{
    return ask(fixture_event(&run.fixture, &spec));
}

START_TEST(errors_of_an_append)
{
    const struct tally_hash other = fixture_hash(5);

    ck_assert_int_eq(ask(bytes_of("no event", 8)), TALLY_E_MALFORMED);
    ck_assert_int_eq(ask_spec((struct fixture_spec){.type = EVENT_MODEL_CREATED,
                                                    .who = FIXTURE_AUTHOR,
                                                    .ledger_id = &other}),
                     TALLY_E_WRONG_LEDGER);
    ck_assert_int_eq(
        ask_spec((struct fixture_spec){.type = EVENT_MODEL_CREATED, .who = FIXTURE_STRANGER}),
        TALLY_E_UNKNOWN_KEY);
    ck_assert_int_eq(ask_spec((struct fixture_spec){.type = EVENT_MODEL_CREATED,
                                                    .who = FIXTURE_AUTHOR,
                                                    .actor = "principal/admin"}),
                     TALLY_E_SIGNERS);
}
END_TEST

START_TEST(recorded_before)
{
    const struct fixture_spec spec = {
        .type = EVENT_MODEL_CREATED, .who = FIXTURE_NOBODY, .id = 7};

    ck_assert_int_eq(ask_spec(spec), TALLY_OK);
    ck_assert(said.outcome == LEDGER_RECORDED && !said.allowed && said.index == 0);
    const uint64_t index = ledger_run_event(&run, &spec, NULL)->index;

    ck_assert_int_eq(ask_spec(spec), TALLY_OK);
    ck_assert(said.outcome == LEDGER_REPEATED && !said.allowed && !slip);
    ck_assert_uint_eq(said.index, index);
}
END_TEST

/* Returns the work that the rules do for the event's effects. */
static uint64_t work_of_effects(struct bytes event, struct overlay *decided)
{
    const struct ledger_effects_options options = {.decided = decided};
    const uint64_t start = work_done();
    struct tally_effects effects;

    ck_assert_int_eq(
        ledger_effects(run.store, event, 0, &options, run.fixture.arena, &effects, NULL),
        TALLY_OK);
    return work_done() - start;
}

START_TEST(a_flush_ends_the_reuse_of_a_decision)
{
    const struct fixture_spec spec = {.type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR};
    const struct fixture_spec other = {.type = EVENT_MODEL_CREATED, .who = FIXTURE_NOBODY};
    const struct bytes event = fixture_event(&run.fixture, &spec);
    struct overlay decided = {.is_reusable = false};
    const struct ledger_effects_options options = {.decided = &decided};

    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(
        ledger_ask(run.store, event, 0, &options, run.fixture.arena, &said, &slip, NULL),
        TALLY_OK);
    ck_assert_uint_lt(work_of_effects(event, &decided), work_of_effects(event, NULL));
    (void)ledger_run_event(&run, &other, NULL);
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    ck_assert_uint_eq(work_of_effects(event, &decided), work_of_effects(event, NULL));
}
END_TEST

/* Somebody new, with a key. */
static void add_person(uint8_t number, struct event_signer *signer)
{
    const uint8_t seed[32] = {number};
    char subject[32];
    struct sign_key key;
    struct fixture_spec spec = {
        .type = EVENT_PRINCIPAL_REGISTERED, .who = FIXTURE_ADMIN, .subject = subject};

    (void)snprintf(subject, sizeof subject, "principal/p%u", number);
    sign_keypair_from_seed(seed, &key);
    ck_assert(ledger_run_event(&run, &spec, NULL)->allowed);
    spec.type = EVENT_KEY_ENROLLED;
    spec.public_key = key.public_key;
    ck_assert(ledger_run_event(&run, &spec, NULL)->allowed);
    sign_key_id(key.public_key, &signer->key_id);
    signer->meaning = MEANING_RESPONSIBILITY;
}

/* A genesis is signed by more keys than any other event. Nobody can append a second one, but
 * anybody can ask about it. */
START_TEST(more_signers_than_parties)
{
    struct event_signer signers[LIMIT_GENESIS_SIGNERS] = {{.meaning = MEANING_AUTHOR}};

    fixture_key_id(&run.fixture, FIXTURE_ADMIN, &signers[0].key_id);
    for (uint8_t i = 1; i < LIMIT_GENESIS_SIGNERS; i++) add_person(i, &signers[i]);
    ck_assert_int_eq(ask_spec((struct fixture_spec){.type = EVENT_LEDGER_GENESIS,
                                                    .who = FIXTURE_ADMIN,
                                                    .signers = signers,
                                                    .signers_count = LIMIT_GENESIS_SIGNERS}),
                     TALLY_OK);
    ck_assert(!said.allowed);
}
END_TEST

/* Goal: no event that somebody thinks up stops a node. Method: on a ledger where much has
 * happened, each type with any signers in any sense, for any of them, about anything. */
START_TEST(any_event)
{
    static struct random_history history;
    static const char *const subjects[] = {NULL, "model/m/version/1", "principal/author",
                                           "endpoint/e", "dataset/d"};
    uint64_t state = (uint64_t)_i;
    uint32_t decided = 0;

    random_history_open(&history, state, 40);
    struct fixture *fixture = &history.run.run.fixture;
    for (size_t n = 0; n < 20 * EVENT_TYPES_COUNT; n++) {
        struct event_signer signers[LIMIT_EVENT_SIGNERS];
        const bool by_root = policy_random_draw(&state, 8) == 0;
        const uint32_t count =
            by_root ? 1 : 1 + (uint32_t)policy_random_draw(&state, LIMIT_EVENT_SIGNERS);
        const enum fixture_who who =
            (enum fixture_who)policy_random_draw(&state, FIXTURE_PEOPLE);
        const enum event_type type = event_types[n % EVENT_TYPES_COUNT]->type;

        for (uint32_t i = 0; i < count; i++) {
            fixture_key_id(fixture, (enum fixture_who)((who + i) % FIXTURE_PEOPLE),
                           &signers[i].key_id);
            signers[i].meaning =
                i == 0 ? event_actor_meaning(type)
                       : (uint8_t)(1 + policy_random_draw(&state, MEANING_EXECUTE));
        }
        if (by_root) sign_key_id(fixture->root.public_key, &signers[0].key_id);
        const struct fixture_spec spec = {
            .type = type,
            .who = who,
            .subject =
                subjects[policy_random_draw(&state, sizeof subjects / sizeof subjects[0])],
            .actor = by_root ? "" : NULL,
            .on_behalf_of = by_root || count == 1 || policy_random_draw(&state, 2) == 0
                                ? NULL
                                : fixture_actor((enum fixture_who)((who + 1) % FIXTURE_PEOPLE)),
            .signers = signers,
            .signers_count = count};
        const enum tally_err err =
            ledger_ask(history.run.run.store, fixture_event(fixture, &spec), 0, NULL,
                       fixture->arena, &said, &slip, NULL);

        ck_assert(err == TALLY_OK || err == TALLY_E_MALFORMED || err == TALLY_E_SIGNERS ||
                  err == TALLY_E_UNKNOWN_KEY);
        decided += err == TALLY_OK ? 1 : 0;
    }
    ck_assert_uint_gt(decided, EVENT_TYPES_COUNT);
    random_history_close(&history);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ledger_ask");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, errors_of_an_append);
    tcase_add_test(all, recorded_before);
    tcase_add_test(all, a_flush_ends_the_reuse_of_a_decision);
    tcase_add_test(all, more_signers_than_parties);
    tcase_add_loop_test(all, any_event, 0, 6);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
