/* Goal: a trial decides as apply does and leaves nothing behind. It refuses what fails or is
 * too costly, but never an allowed stop for its cost, and never because of the store or a
 * flush. Method: the test runs a function of its own after either step of the rules. */
#include <check.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/trap.h"
#include "base/work.h"
#include "formats/event/level.h"
#include "governance/rules/govern.h"
#include "ledger/answers/check.h"
#include "ledger/apply/trial.h"
#include "store/store_internal.h"
#include "support/check_main.h"
#include "support/ledger/trust_run.h"

static struct ledger_run run;
static struct trials *trials;
static struct trial_result result;
static struct tally_diag diag;

/* ---- planted faults ---- */

typedef enum tally_err planted(const struct govern *govern);
static planted *in_gather, *in_change;
static const char *only_subject; /* or NULL */
static uint64_t cost;
static int calls;

static enum tally_err reach(planted *fault, const struct govern *govern,
                            const struct event *event)
{
    if (fault == NULL || !govern->entries.checks_writes) return TALLY_OK;
    if (only_subject != NULL && strcmp(event->subject, only_subject) != 0) return TALLY_OK;
    return fault(govern);
}

/* NOLINTBEGIN(bugprone-reserved-identifier): names that the linker makes */
__typeof__(govern_gather) __real_govern_gather, __wrap_govern_gather;
__typeof__(govern_change) __real_govern_change, __wrap_govern_change;

enum tally_err __wrap_govern_gather(struct govern *govern, const struct batch *batch,
                                    const struct event *event, struct facts *ret_facts)
{
    const enum tally_err err = __real_govern_gather(govern, batch, event, ret_facts);

    return err == TALLY_OK ? reach(in_gather, govern, event) : err;
}

enum tally_err __wrap_govern_change(struct govern *govern, const struct event *event,
                                    struct facts *facts)
{
    const enum tally_err err = __real_govern_change(govern, event, facts);

    return err == TALLY_OK ? reach(in_change, govern, event) : err;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static enum tally_err unreadable(const struct govern *govern)
{
    return entry_damaged(&govern->entries, "planted value");
}

/* The leak sanitizer reports the arena unless the trap closes it. */
static enum tally_err asserts(const struct govern *govern)
{
    struct arena *arena = NULL;

    (void)govern;
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_ptr_nonnull(arena_alloc(arena, 1));
    UNREACHABLE("planted");
}

static bool visit_and_assert(void *context, struct bytes key, struct bytes value)
{
    (void)key;
    (void)value;
    return asserts(context) == TALLY_OK;
}

static enum tally_err asserts_in_scan(const struct govern *govern)
{
    (void)govern;
    return store_scan_back(run.store, STORE_STATE, text_bytes("k"), visit_and_assert, NULL,
                           NULL);
}

static enum tally_err costs(const struct govern *govern)
{
    (void)govern;
    work_charge(cost);
    calls++;
    return TALLY_OK;
}

static enum tally_err reads_for_ever(const struct govern *govern)
{
    enum tally_err err = TALLY_OK;
    struct bytes value;

    work_charge(work_meter.limit - work_done() - 100 * (uint64_t)WORK_ACCESS);
    while (err == TALLY_OK) err = entry_get(&govern->entries, KEY_OF_TEXT('w', "none"), &value);
    return err;
}

/* ---- steps ---- */

static void open_at(uint32_t level)
{
    ledger_run_open_level(&run, level);
    trials = trials_open(run.store);
    ck_assert_ptr_nonnull(trials);
    in_gather = in_change = NULL;
    only_subject = NULL;
    calls = 0;
    trap_assertions(true);
}

static void setup(void)
{
    open_at(LEVEL_NEWEST);
}

static void teardown(void)
{
    trials_close(trials);
    ledger_run_close(&run);
}

static struct fixture_spec model(const char *subject)
{
    return (struct fixture_spec){.type = EVENT_MODEL_CREATED, .subject = subject};
}

static enum tally_err try_specs(enum fixture_who who, struct fixture_spec *specs,
                                uint32_t count)
{
    struct fixture *fixture = &run.fixture;
    struct bytes *events = arena_zalloc(fixture->arena, count, sizeof *events);
    struct batch batch;

    for (uint32_t i = 0; i < count; i++) {
        specs[i].who = who;
        events[i] = fixture_event(fixture, &specs[i]);
    }
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(batch_decode(fixture_batch(fixture, who, events, count),
                                  &fixture->ledger_id, fixture->arena, &batch, NULL),
                     TALLY_OK);
    return trial_run(trials, &(struct trial_request){.batch = &batch}, &result, &diag);
}

static enum tally_err try_one(enum fixture_who who, struct fixture_spec spec)
{
    return try_specs(who, &spec, 1);
}

static enum tally_err try_models(enum fixture_who who, uint32_t count)
{
    struct fixture_spec *specs = arena_zalloc(run.fixture.arena, count, sizeof *specs);

    for (uint32_t i = 0; i < count; i++)
        specs[i] = model(arena_printf(run.fixture.arena, "model/m%u", (unsigned)i));
    return try_specs(who, specs, count);
}

/* ---- tests ---- */

START_TEST(events_see_their_batch_and_the_store_but_no_other_trial)
{
    struct fixture_spec twice[] = {model("model/a"), model("model/a")};

    teardown();
    open_at((uint32_t)_i);
    const struct tally_hash before = ledger_run_contents(run.store);

    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(try_one(FIXTURE_ADMIN, trust_run_take(FIXTURE_AUTHOR, "author")),
                         TALLY_OK);
        ck_assert_uint_eq(result.allowed, 1);
        ck_assert_int_eq(try_specs(FIXTURE_AUTHOR, twice, 2), TALLY_OK);
        ck_assert_uint_eq(result.allowed, 1);
    }
    const struct tally_hash after = ledger_run_contents(run.store);

    ck_assert_mem_eq(&before, &after, sizeof before);
    ck_assert(ledger_run_event(&run, twice, NULL)->allowed);
    ck_assert_int_eq(try_specs(FIXTURE_AUTHOR, twice, 2), TALLY_OK);
    ck_assert_uint_eq(result.allowed, 0);
}
END_TEST

START_TEST(a_fault_refuses_the_batch_and_names_its_event)
{
    static planted *const faults[] = {unreadable, asserts, asserts_in_scan, reads_for_ever};
    static const char *const causes[] = {"planted value", "assertion failed: planted",
                                         "assertion failed: planted", "work budget"};

    *(_i % 2 == 0 ? &in_gather : &in_change) = faults[_i / 2];
    only_subject = "model/m1";
    ck_assert_int_eq(try_models(FIXTURE_AUTHOR, 3), TALLY_E_FAULT);
    ck_assert_uint_eq(result.position, 1);
    ck_assert_ptr_nonnull(strstr(diag.text, "event 2 of 3 (model.created, model/m1)"));
    ck_assert_ptr_nonnull(strstr(diag.text, causes[_i / 2]));
    ledger_run_version(&run, NULL, NULL); /* no lock is held */
    ck_assert_int_eq(try_models(FIXTURE_AUTHOR, 1), TALLY_OK);
    ck_assert_uint_eq(result.allowed, 1);
}
END_TEST

START_TEST(only_an_allowed_stop_has_no_budget)
{
    const struct fixture_spec stop = trust_run_suspend(FIXTURE_AUTHOR);
    struct fixture_spec mixed[] = {stop, model("model/a")};

    in_gather = in_change = costs;
    cost = 2 * TRIAL_BATCH_WORK;
    only_subject = stop.subject;
    ck_assert_int_eq(try_specs(FIXTURE_EVERYONE, mixed, 2), TALLY_OK);
    ck_assert_uint_eq(result.allowed, 2);
    ck_assert_int_eq(try_one(FIXTURE_NOBODY, stop), TALLY_E_FAULT);
    ck_assert(result.overrun);

    /* The decision for a suspended person is not even completed. */
    trust_run(&run, FIXTURE_ADMIN, FIXTURE_PEOPLE, trust_run_suspend(FIXTURE_NOBODY), 0);
    calls = 0;
    ck_assert_int_eq(try_one(FIXTURE_NOBODY, stop), TALLY_E_FAULT);
    ck_assert_int_eq(calls, 0);
}
END_TEST

START_TEST(a_failed_evaluation_is_a_stop_and_a_pass_is_not)
{
    struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED};

    ledger_run_version(&run, NULL, NULL);
    in_change = costs;
    cost = TRIAL_EVENT_WORK;
    ck_assert_int_eq(try_one(FIXTURE_EVALUATOR, spec), TALLY_E_FAULT);
    spec.failed = true;
    ck_assert_int_eq(try_one(FIXTURE_EVALUATOR, spec), TALLY_OK);
    ck_assert_uint_eq(result.allowed, 1);
}
END_TEST

START_TEST(a_batch_has_a_budget_as_a_whole)
{
    ck_assert_int_eq(try_models(FIXTURE_AUTHOR, LIMIT_BLOCK_EVENTS), TALLY_OK);
    ck_assert_uint_lt(result.work, TRIAL_DECISION_WORK / 2);
    in_gather = costs;
    cost = TRIAL_DECISION_WORK / 2;
    ck_assert_int_eq(try_models(FIXTURE_NOBODY, 64), TALLY_E_FAULT);
    ck_assert_uint_eq(result.position, 1);
    ck_assert_int_eq(try_models(FIXTURE_AUTHOR, 64), TALLY_E_FAULT);
    ck_assert_uint_eq(result.position, TRIAL_BATCH_WORK / cost - 1);
}
END_TEST

/* A block is flushed whenever that is possible, and the rules then fail. */
static enum tally_err meets_flush(const struct govern *govern)
{
    if (pthread_rwlock_trywrlock(&run.store->puts_lock) != 0) return TALLY_OK;
    (void)pthread_rwlock_unlock(&run.store->puts_lock);
    ledger_run_block(&run, fixture_block_events(&run.fixture, &run.chain, false, NULL, 0));
    if (calls++ == 0) work_charge(cost);
    return asserts(govern);
}

START_TEST(a_fault_during_a_flush_refuses_nothing)
{
    in_gather = meets_flush;
    cost = _i == 0 ? 0 : TRIAL_BATCH_WORK;
    ck_assert_int_eq(try_models(FIXTURE_AUTHOR, 1), TALLY_OK);
    ck_assert_int_eq(calls, _i + 1);
}
END_TEST

static enum tally_err get_damaged(struct store *store, enum store_family family,
                                  struct bytes key, struct store_value *ret_value,
                                  struct tally_diag *why)
{
    (void)store;
    (void)family;
    (void)key;
    (void)ret_value;
    tally_diag_set(why, "checksum mismatch");
    return TALLY_E_CORRUPT;
}

static enum tally_err damages_store(const struct govern *govern)
{
    static struct store_ops ops;

    (void)govern;
    ops = *run.store->ops;
    ops.get = get_damaged;
    run.store->ops = &ops;
    return TALLY_OK;
}

START_TEST(damage_is_not_a_fault_of_the_rules)
{
    in_gather = damages_store;
    ck_assert_int_eq(try_models(FIXTURE_AUTHOR, 1), TALLY_E_CORRUPT);
    ck_assert_str_eq(diag.text, "checksum mismatch");
}
END_TEST

static enum tally_err asserts_in_store(const struct govern *govern)
{
    struct store_value value;

    return store_get(run.store, STORE_FAMILIES, text_bytes("k"), &value, govern->entries.diag);
}

START_TEST(assertions_of_the_store_and_of_tests_abort)
{
    const pid_t child = fork();
    int status = 0;

    if (child == 0) {
        (void)signal(SIGABRT, SIG_DFL); /* in place of a sanitizer's handler */
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        trap_assertions(_i == 0);
        in_gather = _i == 0 ? asserts_in_store : asserts;
        _exit((int)try_models(FIXTURE_AUTHOR, 1));
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}
END_TEST

static enum tally_err get_and_assert(void *context, const struct entry_key *key,
                                     struct arena *arena, struct bytes *ret_value,
                                     struct tally_diag *why)
{
    (void)key;
    (void)arena;
    (void)ret_value;
    (void)why;
    return asserts(context);
}

START_TEST(an_assertion_fails_only_its_answer)
{
    const struct entries entries = {
        .get = get_and_assert, .arena = run.fixture.arena, .diag = &diag};
    const struct eligibility_question question = {.environment = text_bytes("production")};
    struct eligibility found;

    ck_assert_int_eq(check_trapped(&entries, &question, &found), TALLY_E_FAULT);
    ck_assert_ptr_nonnull(strstr(diag.text, "assertion failed: planted"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("trial");
    TCase *tc = tcase_create("trial");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, events_see_their_batch_and_the_store_but_no_other_trial, 1,
                        LEVEL_NEWEST + 1);
    tcase_add_loop_test(tc, a_fault_refuses_the_batch_and_names_its_event, 0, 8);
    tcase_add_test(tc, only_an_allowed_stop_has_no_budget);
    tcase_add_test(tc, a_failed_evaluation_is_a_stop_and_a_pass_is_not);
    tcase_add_test(tc, a_batch_has_a_budget_as_a_whole);
    tcase_add_loop_test(tc, a_fault_during_a_flush_refuses_nothing, 0, 2);
    tcase_add_test(tc, damage_is_not_a_fault_of_the_rules);
    tcase_add_loop_test(tc, assertions_of_the_store_and_of_tests_abort, 0, 2);
    tcase_add_test(tc, an_assertion_fails_only_its_answer);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
