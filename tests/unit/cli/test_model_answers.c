/* Goal: no order of checks and of nodes' answers lets a stopped model of a store run. Method:
 * the test supplies the answers. */
#include <check.h>
#include <stdlib.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "gate/enforcement/assessment.h"
#include "gate/models/answer_state.h"
#include "gate/models/models_internal.h"
#include "support/check_main.h"

enum reply { YES, UNKNOWN, QUARANTINED, WRONG_FILES };

static const struct pace pace = {.max_age_ms = 3600000, .questions = 1, .may_fail_open = true};

static struct tally_answer answer_of(enum reply reply, uint64_t size)
{
    static const enum tally_err codes[] = {TALLY_OK, TALLY_E_ABSENT, TALLY_E_BLOCKED,
                                           TALLY_E_WARNING};
    static const char *const reasons[] = {"", "unknown", "quarantined", "warning"};

    return (struct tally_answer){
        .check = {.answer = codes[reply], .why = "", .version = "v", .size = size},
        .reason = reasons[reply],
        .cause = {reasons[reply], size, "", 0, "", "", ""}};
}

static void check_gives(struct answer_state *state, enum reply reply, uint64_t size,
                        bool proven)
{
    const struct tally_answer answer = answer_of(reply, size);
    const struct tally_gate_result result = {
        .answer = &answer, .unverified = "", .lacks_required_proof = !proven};

    (void)answer_state_take(state, pace, assessment_of_result(&result), &result,
                            clock_boot_ms());
}

static void node_says(struct answer_state *state, enum reply reply, uint64_t size)
{
    const struct tally_answer answer = answer_of(reply, size);

    (void)answer_state_hear(state, &answer);
}

static struct known known_of(struct answer_state *state)
{
    return (struct known){.checked = state->checked,
                          .assessment = *answer_state_read(state, pace)};
}

static bool runs_beside_a_yes(struct answer_state *state)
{
    const struct known answers[] = {{.checked = true, .assessment.outcome = TALLY_OUTCOME_YES},
                                    known_of(state)};

    return tally_enforcement_decide(
               TALLY_FAIL_OPEN,
               &identities_decide(answers, COUNT(answers), false)->assessment) !=
           TALLY_ACTION_BLOCK;
}

START_TEST(only_a_later_proof_ends_a_stop)
{
    struct answer_state state = {.has_twin = true};
    unsigned seed = (unsigned)_i;

    check_gives(&state, _i % 2 == 0 ? YES : UNKNOWN, 10, true);
    ck_assert(runs_beside_a_yes(&state));
    node_says(&state, QUARANTINED, 20);
    for (int step = 0; step < 200; step++) {
        const enum reply reply = (enum reply)(rand_r(&seed) % WRONG_FILES);
        const uint64_t size = (uint64_t)(rand_r(&seed) % 40);
        const int event = rand_r(&seed) % 3;

        if (event == 0)
            node_says(&state, reply, size);
        else if (event == 1 && (size < 20 || reply != YES))
            check_gives(&state, reply, size, size < 20);
        else
            (void)answer_state_take(&state, pace, assessment_of_outage("", true), NULL,
                                    clock_boot_ms());
        ck_assert(!runs_beside_a_yes(&state));
    }
    check_gives(&state, YES, 40, true);
    ck_assert(runs_beside_a_yes(&state));
}
END_TEST

START_TEST(a_twin_needs_a_proof_and_is_checked_again)
{
    struct answer_state state = {.has_twin = true};

    ck_assert(!runs_beside_a_yes(&state));
    check_gives(&state, UNKNOWN, 10, false);
    node_says(&state, UNKNOWN, 11);
    ck_assert(!runs_beside_a_yes(&state));
    check_gives(&state, UNKNOWN, 11, true);
    node_says(&state, UNKNOWN, 1000);
    ck_assert(runs_beside_a_yes(&state));
    const uint64_t planned_ms = state.due_ms;

    ck_assert_uint_ne(planned_ms, UINT64_MAX);
    node_says(&state, QUARANTINED, 12);
    ck_assert_uint_lt(state.due_ms, planned_ms);
    check_gives(&state, QUARANTINED, 12, true);
    ck_assert(!runs_beside_a_yes(&state));
}
END_TEST

START_TEST(a_node_that_lags_ends_no_yes)
{
    struct answer_state state = {0};

    check_gives(&state, YES, 10, true);
    node_says(&state, UNKNOWN, 9);
    ck_assert_int_eq(known_of(&state).assessment.outcome, TALLY_OUTCOME_YES);
}
END_TEST

/* The test's answers name their size as the record of their cause. */
START_TEST(the_cause_is_that_of_the_no_that_counts)
{
    struct answer_state state = {0};

    check_gives(&state, QUARANTINED, 20, true);
    check_gives(&state, UNKNOWN, 19, true);
    ck_assert_str_eq(state.cause.kind, "quarantined");
    node_says(&state, QUARANTINED, 21);
    ck_assert_uint_eq(state.cause.record, 21);
    check_gives(&state, YES, 22, true);
    ck_assert_str_eq(state.cause.kind, "");
}
END_TEST

START_TEST(files_that_overrule_a_yes_are_not_read_for_each_record)
{
    struct answer_state state = {.has_twin = true};

    check_gives(&state, UNKNOWN, 10, true);
    node_says(&state, YES, 11);
    check_gives(&state, WRONG_FILES, 11, true);
    node_says(&state, YES, 12);
    ck_assert_uint_eq(state.due_ms, UINT64_MAX);
}
END_TEST

/* Only an outage that a check has found excuses a busy node afterwards. */
START_TEST(a_lapse_excuses_no_busy_node)
{
    const bool finds_outage = _i == 1;
    struct answer_state state = {0};

    check_gives(&state, YES, 10, true);
    state.lease.until_ms = 0;
    ck_assert_int_eq(tally_enforcement_decide(TALLY_FAIL_OPEN, answer_state_read(&state, pace)),
                     TALLY_ACTION_TOLERATE);
    if (finds_outage)
        (void)answer_state_take(&state, pace, assessment_of_outage("", true), NULL,
                                clock_boot_ms());
    (void)answer_state_take(&state, pace, assessment_of_error(TALLY_E_BUSY, ""), NULL,
                            clock_boot_ms());
    ck_assert_int_eq(tally_enforcement_decide(TALLY_FAIL_OPEN, answer_state_read(&state, pace)),
                     finds_outage ? TALLY_ACTION_TOLERATE : TALLY_ACTION_BLOCK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("model_answers");
    TCase *tc = tcase_create("model_answers");

    tcase_add_loop_test(tc, only_a_later_proof_ends_a_stop, 0, 10);
    tcase_add_test(tc, a_twin_needs_a_proof_and_is_checked_again);
    tcase_add_test(tc, a_node_that_lags_ends_no_yes);
    tcase_add_test(tc, the_cause_is_that_of_the_no_that_counts);
    tcase_add_test(tc, files_that_overrule_a_yes_are_not_read_for_each_record);
    tcase_add_loop_test(tc, a_lapse_excuses_no_busy_node, 0, 2);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
