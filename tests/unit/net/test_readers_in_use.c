/* Goal: an expiry is announced in time but not all the time, and only while the certificate is
 * in use. Method: lifetimes and sequences of uses, on a simulated clock. */
#include <stdio.h>

#include "net/readers.h"
#include "support/check_main.h"

static const uint64_t now_s = 1800000000, hour_s = 3600, day_s = EXPIRY_DAY_S;
static struct readers_in_use table;

static void setup(void)
{
    table = (struct readers_in_use){.lock = PTHREAD_MUTEX_INITIALIZER};
}

static uint64_t notice_of(uint64_t life_s)
{
    return now_s + life_s - expiry_of(now_s, now_s + life_s).notice_s;
}

static struct expiry ending_in(uint64_t days)
{
    return expiry_of(0, now_s + days * day_s);
}

static uint64_t first_end(uint64_t at_s)
{
    return readers_in_use_first(&table, at_s).expiry.end_s;
}

START_TEST(the_notice_depends_on_the_life)
{
    ck_assert_uint_eq(notice_of(365 * day_s), 30 * day_s);
    ck_assert_uint_eq(notice_of(30 * day_s), 10 * day_s);
    ck_assert_uint_eq(notice_of(2 * day_s), 3 * day_s);
    ck_assert_uint_eq(notice_of(day_s), 2 * hour_s);
    ck_assert_uint_eq(notice_of(hour_s), hour_s / 4);
    ck_assert(expiry_due(ending_in(30), now_s) && !expiry_due(ending_in(31), now_s));
    ck_assert(!expiry_due(expiry_of(0, 0), now_s));
}
END_TEST

START_TEST(a_certificate_is_announced_daily_until_it_is_unused)
{
    ck_assert(!readers_in_use_note(&table, "later", ending_in(100), now_s));
    ck_assert(readers_in_use_note(&table, "gate", ending_in(9), now_s));
    ck_assert(!readers_in_use_note(&table, "gate", ending_in(9), now_s + hour_s));
    ck_assert(readers_in_use_note(&table, "gate", ending_in(9), now_s + day_s));
    ck_assert_uint_eq(first_end(now_s + 2 * day_s - 1), ending_in(9).end_s);
    ck_assert_uint_eq(first_end(now_s + 2 * day_s), 0);
}
END_TEST

START_TEST(a_renewal_does_not_hide_a_replica_that_missed_it)
{
    (void)readers_in_use_note(&table, "gate", ending_in(9), now_s);
    (void)readers_in_use_note(&table, "gate", ending_in(365), now_s + 1);
    ck_assert_uint_eq(first_end(now_s + 1), ending_in(365).end_s);
    (void)readers_in_use_note(&table, "gate", ending_in(9), now_s + 2);
    (void)readers_in_use_note(&table, "gate", ending_in(365), now_s + 3);
    ck_assert_uint_eq(first_end(now_s + 3), ending_in(9).end_s);
    ck_assert_uint_eq(first_end(now_s + 2 + hour_s), ending_in(365).end_s);
}
END_TEST

START_TEST(a_full_table_keeps_the_most_urgent)
{
    for (unsigned i = 0; i < 4 * READERS_IN_USE_MAX; i++) {
        char name[16];

        (void)snprintf(name, sizeof name, "r%u", i);
        (void)readers_in_use_note(&table, name,
                                  ending_in(i == 2 * READERS_IN_USE_MAX ? 9 : 100), now_s);
    }
    auto const first_reader = readers_in_use_first(&table, now_s);
    ck_assert_str_eq(first_reader.name, "r512");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("readers_in_use");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, NULL);
    tcase_add_test(tc, the_notice_depends_on_the_life);
    tcase_add_test(tc, a_certificate_is_announced_daily_until_it_is_unused);
    tcase_add_test(tc, a_renewal_does_not_hide_a_replica_that_missed_it);
    tcase_add_test(tc, a_full_table_keeps_the_most_urgent);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
