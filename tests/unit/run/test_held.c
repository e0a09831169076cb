/* Goal: a held check is released exactly once, as soon as its answer may be a no, and many
 * equal checks cost one evaluation. Method: the test is the table's owner and its clock. */
#include <check.h>
#include <string.h>

#include "run/serve/holder.h"
#include "support/check_main.h"

enum { NEVER = 1000000 };

/* A request is the address of its number of releases. Its question is its index modulo 2. */
static int releases[HELD_MAX + 1];
static struct held held;
static bool answers[2];
static uint64_t clock_ms, cost_ms, changes_ms;
static int evaluations;

static bool is_yes(void *context, void *request, uint64_t *ret_changes_ms)
{
    (void)context;
    evaluations++;
    clock_ms += cost_ms;
    *ret_changes_ms = changes_ms;
    return answers[((int *)request - releases) % 2];
}

static void release(void *context, void *request)
{
    (void)context;
    ck_assert_int_eq(++*(int *)request, 1);
}

static uint64_t now_ms(void *context)
{
    (void)context;
    return clock_ms;
}

static void setup(void)
{
    held = (struct held){.owner = {is_yes, release, now_ms, NULL}};
    answers[0] = answers[1] = true;
    clock_ms = cost_ms = changes_ms = 0;
    evaluations = 0;
    memset(releases, 0, sizeof releases);
}

static void teardown(void)
{
    held_clear(&held, release);
    ck_assert_uint_eq(held.count, 0);
    ck_assert_ptr_null(held.groups);
}

static bool add(int number, struct held_yes yes, uint64_t deadline_ms)
{
    return held_add(&held, &releases[number], bytes_of(number % 2 == 0 ? "a" : "b", 1), yes,
                    deadline_ms);
}

START_TEST(equal_questions_share_an_evaluation_and_its_no)
{
    for (int i = 0; i < HELD_MAX; i++) ck_assert(add(i, (struct held_yes){7, 0}, NEVER));
    ck_assert(!add(HELD_MAX, (struct held_yes){7, 0}, NEVER));
    held_step(&held, 7, 0);
    ck_assert_int_eq(evaluations, 0);
    answers[1] = false;
    held_step(&held, 8, 0);
    ck_assert_int_eq(evaluations, 2);
    for (int i = 0; i < HELD_MAX; i++) ck_assert_int_eq(releases[i], i % 2);
    ck_assert(add(HELD_MAX, (struct held_yes){8, 0}, NEVER));
}
END_TEST

START_TEST(a_block_between_the_evaluation_and_the_arrival_is_not_missed)
{
    held_step(&held, 8, 0);
    answers[0] = false;
    ck_assert(add(0, (struct held_yes){7, 0}, NEVER));
    held_step(&held, 8, 0);
    ck_assert_int_eq(releases[0], 1);
}
END_TEST

START_TEST(time_alone_changes_an_answer)
{
    ck_assert(add(0, (struct held_yes){7, 100}, NEVER));
    held_step(&held, 7, 99);
    ck_assert_int_eq(evaluations, 0);
    changes_ms = 200;
    held_step(&held, 7, 100);
    clock_ms += HELD_PAUSE_MS_MIN;
    held_step(&held, 7, 199);
    ck_assert_int_eq(evaluations, 1);
    answers[0] = false;
    held_step(&held, 7, 200);
    ck_assert_int_eq(releases[0], 1);
}
END_TEST

START_TEST(a_pause_delays_a_sweep_but_no_deadline)
{
    static const uint64_t costs[] = {0, 20, 5000};
    static const uint64_t pauses[] = {HELD_PAUSE_MS_MIN, 20 * HELD_PAUSE_SWEEPS,
                                      HELD_PAUSE_MS_MAX};

    cost_ms = costs[_i];
    ck_assert(add(0, (struct held_yes){7, 0}, NEVER));
    ck_assert(add(2, (struct held_yes){7, 0}, cost_ms + 1));
    held_step(&held, 8, 0);
    answers[0] = false;
    clock_ms += pauses[_i] - 1;
    held_step(&held, 9, 0);
    ck_assert(evaluations == 1 && releases[0] == 0 && releases[2] == 1);
    clock_ms++;
    held_step(&held, 9, 0);
    ck_assert_int_eq(releases[0], 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("held");
    TCase *tc = tcase_create("held");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, equal_questions_share_an_evaluation_and_its_no);
    tcase_add_test(tc, a_block_between_the_evaluation_and_the_arrival_is_not_missed);
    tcase_add_test(tc, time_alone_changes_an_answer);
    tcase_add_loop_test(tc, a_pause_delays_a_sweep_but_no_deadline, 0, 3);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
