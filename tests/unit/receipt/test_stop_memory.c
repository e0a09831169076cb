/* The memory of stops forgets none until a recovery, and keeps ledgers apart. */
#include "formats/stops/stop_memory.h"
#include "support/check_main.h"

START_TEST(a_full_memory_forgets_no_stop_before_a_recovery)
{
    enum { STOPS = 200000 };
    const uint64_t spread = UINT64_C(0x9e3779b97f4a7c15);
    struct stop_position at = {.ledger_id = {{7}}};

    for (at.size = 1; at.size <= STOPS; at.size++)
        if (stop_memory_add(&at, at.size * spread) != TALLY_OK) ck_abort();
    ck_assert(!stop_memory_is_ahead(&at) && !stop_memory_refuses(&at, spread));
    for (at.size = 0; at.size < STOPS; at.size++)
        if (!stop_memory_refuses(&at, (at.size + 1) * spread)) ck_abort();
    const struct stop_position other = {.ledger_id = {{8}}};
    const struct stop_position recovered = {at.ledger_id, .recovered_ms = 1, .size = 1};

    ck_assert(!stop_memory_refuses(&other, spread) && !stop_memory_refuses(&recovered, spread));
    ck_assert_int_eq(stop_memory_add(&recovered, 1), TALLY_OK);
    ck_assert(!stop_memory_refuses(&recovered, spread) && stop_memory_refuses(&at, spread));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stop_memory");
    TCase *tc = tcase_create("stop_memory");

    tcase_add_test(tc, a_full_memory_forgets_no_stop_before_a_recovery);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
