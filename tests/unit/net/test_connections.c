/* Which connections of clients a node closes, by tables of what they did. */
#include "net/client_net.h"
#include "support/check_main.h"

enum { MIB = 1024 * 1024 };

static struct connections *table;

static void setup(void)
{
    ck_assert_int_eq(connections_open(&table), TALLY_OK);
}

static void teardown(void)
{
    connections_free(table);
}

/* The table looks into none: any pointers do. */
static char names[CONNECTIONS_MAX + 8];

static struct link *name(size_t number)
{
    return (struct link *)(void *)&names[number];
}

static void add(size_t number)
{
    ck_assert_ptr_null(connections_add(table, name(number), number));
}

static void ask(size_t number)
{
    ck_assert(connections_request(table, name(number)));
}

/* A request and its answer, which leaves at once. */
static void exchange(size_t number, size_t size)
{
    ask(number);
    connections_answer(table, name(number), size);
    connections_sent(table, name(number));
    ck_assert_ptr_null(connections_crowded(table));
}

/* Goal: a full table makes room by the connection that was silent for longest. */
START_TEST(full_table_closes_the_oldest)
{
    for (size_t i = 0; i < CONNECTIONS_MAX; i++) add(i);
    exchange(0, 10);
    ck_assert_ptr_eq(connections_add(table, name(CONNECTIONS_MAX), 0), name(1));
    ck_assert(!connections_request(table, name(1)));
    ck_assert(!connections_remove(table, name(1)));
    ask(0);
    ck_assert(connections_remove(table, name(2)));
    add(CONNECTIONS_MAX + 1);
    ck_assert_ptr_eq(connections_add(table, name(CONNECTIONS_MAX + 2), 0), name(3));
    ck_assert_ptr_eq(connections_oldest(table), name(4));
}
END_TEST

/* Goal: an address that keeps opening connections does not close another's idle one. */
START_TEST(a_flood_of_connections_replaces_its_own)
{
    add(0);
    for (size_t i = 1; i < CONNECTIONS_MAX; i++)
        ck_assert_ptr_null(connections_add(table, name(i), 7));
    ck_assert_ptr_eq(connections_add(table, name(CONNECTIONS_MAX), 7), name(1));
    ask(0);
}
END_TEST

/* Goal: an answer that does not leave keeps its place. */
START_TEST(too_many_requests_at_once)
{
    add(7);
    for (int i = 0; i < CONNECTIONS_REQUESTS_MAX; i++) ask(7);
    ck_assert(!connections_request(table, name(7)));
    connections_answer(table, name(7), 5);
    ck_assert(!connections_request(table, name(7)));
    connections_sent(table, name(7));
    ask(7);
    ck_assert(!connections_request(table, name(7)));
}
END_TEST

/* Goal: one connection cannot exceed the limit with pipelined requests whose responses it does
 * not read, and small readers do not pay for it. */
START_TEST(a_pipeline_of_unread_answers_closes_its_connection)
{
    const size_t fit = CONNECTIONS_UNREAD_SIZE_MAX / MIB;

    add(1);
    exchange(1, 100);
    add(7);
    for (int i = 0; i < CONNECTIONS_REQUESTS_MAX; i++) ask(7);
    for (size_t i = 1; i <= fit; i++) {
        ck_assert_ptr_null(connections_crowded(table));
        connections_answer(table, name(7), MIB);
    }
    ck_assert_ptr_eq(connections_crowded(table), name(7));
    connections_answer(table, name(7), MIB); /* its other requests are still in progress */
    ck_assert_ptr_null(connections_crowded(table));
    exchange(1, 100);
}
END_TEST

START_TEST(one_at_a_time_goes_on_for_ever)
{
    add(7);
    for (int i = 0; i < 1000; i++) exchange(7, 4 * MIB);
}
END_TEST

/* Goal: large answers that may be unread close the oldest of those who got one. */
START_TEST(unread_answers_close_the_oldest_reader)
{
    const size_t fit = CONNECTIONS_UNREAD_SIZE_MAX / (4 * MIB);

    add(1);
    exchange(1, 100);
    for (size_t i = 2; i < 2 + fit; i++) {
        add(i);
        if (i < 1 + fit) exchange(i, 4 * MIB);
    }
    ask(1 + fit);
    connections_answer(table, name(1 + fit), 4 * MIB);
    ck_assert_ptr_eq(connections_crowded(table), name(2)); /* 100 bytes over */
    ck_assert_ptr_null(connections_crowded(table));
    ask(1);
}
END_TEST

/* Goal: an answer that waits behind an unread one counts as well. */
START_TEST(waiting_answers_count)
{
    const size_t fit = CONNECTIONS_UNREAD_SIZE_MAX / (8 * MIB);

    for (size_t i = 1; i <= fit + 1; i++) {
        add(i);
        ask(i);
        connections_answer(table, name(i), 4 * MIB);
        connections_sent(table, name(i));
        ask(i);
        connections_answer(table, name(i), 4 * MIB);
        ck_assert_ptr_eq(connections_crowded(table), i == fit + 1 ? name(1) : NULL);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("connections");
    TCase *tc = tcase_create("table");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, full_table_closes_the_oldest);
    tcase_add_test(tc, a_flood_of_connections_replaces_its_own);
    tcase_add_test(tc, too_many_requests_at_once);
    tcase_add_test(tc, a_pipeline_of_unread_answers_closes_its_connection);
    tcase_add_test(tc, one_at_a_time_goes_on_for_ever);
    tcase_add_test(tc, unread_answers_close_the_oldest_reader);
    tcase_add_test(tc, waiting_answers_count);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
