/* base/scoped: every way out of a function releases what the function holds, exactly once. */
#include <string.h>

#include "base/count.h"
#include "base/scoped.h"
#include "base/trap.h"
#include "support/check_main.h"

/* ---- early returns ---- */

/* The letters of the resources that were released, in that order. */
static char released[4];

static void release(const char *letter)
{
    released[strlen(released)] = *letter;
}

static enum tally_err step(int *steps_count, int failing)
{
    *steps_count += 1;
    return *steps_count == failing ? TALLY_E_BUSY : TALLY_OK;
}

static enum tally_err take_three_steps(int *steps_count, int failing)
{
    SCOPED(release) const char first = 'a';
    TRY(step(steps_count, failing));
    SCOPED(release) const char second = 'b';
    TRY(step(steps_count, failing));
    SCOPED(release) const char third = 'c';
    TRY(step(steps_count, failing));
    return TALLY_OK;
}

static const struct {
    int failing; /* the number of the step, or 0 */
    enum tally_err result;
    int steps_count;
    const char *released;
} exits[] = {
    {1, TALLY_E_BUSY, 1, "a"},
    {2, TALLY_E_BUSY, 2, "ba"},
    {3, TALLY_E_BUSY, 3, "cba"},
    {0, TALLY_OK, 3, "cba"},
};

START_TEST(a_return_releases_what_is_held_in_reverse_order)
{
    int steps_count = 0;

    memset(released, 0, sizeof released);
    ck_assert_int_eq(take_three_steps(&steps_count, exits[_i].failing), exits[_i].result);
    ck_assert_int_eq(steps_count, exits[_i].steps_count);
    ck_assert_str_eq(released, exits[_i].released);
}
END_TEST

/* ---- arenas ---- */

enum ending { RETURNS, FAILS, IS_LEFT };

static const enum tally_err results[] = {
    [RETURNS] = TALLY_OK, [FAILS] = TALLY_E_BUSY, [IS_LEFT] = TALLY_E_FAULT};

static enum tally_err use_arena(void *context)
{
    const enum ending *ending = context;
    SCOPED_ARENA(arena, nullptr);

    ck_assert_ptr_nonnull(arena_alloc(arena, 100));
    if (*ending == IS_LEFT) trap_leave("left");
    TRY(*ending == FAILS ? TALLY_E_BUSY : TALLY_OK);
    return TALLY_OK;
}

/* An arena that stays open when a trap ends passes to the enclosing scope. */
START_TEST(no_arena_stays_open_under_a_trap)
{
    enum ending ending = (enum ending)_i;
    struct tally_diag diag = {""};
    struct arena_scope scope;

    arena_scope_begin(&scope);
    ck_assert_int_eq(trap_run(use_arena, &ending, &diag), results[ending]);
    ck_assert_ptr_null(scope.first);
    arena_scope_end(&scope, true);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("scoped");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, a_return_releases_what_is_held_in_reverse_order, 0, COUNT(exits));
    tcase_add_loop_test(all, no_arena_stays_open_under_a_trap, 0, COUNT(results));
    suite_add_tcase(suite, all);
    return check_main(suite);
}
