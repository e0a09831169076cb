/* Goal: whatever one client floods a node with, another client's check is served next. Method:
 * the test fills the queues and pops them itself, so no result depends on timing. */
#include <check.h>
#include <pthread.h>

#include "run/fair_queue.h"
#include "run/schedule.h"
#include "support/check_main.h"

enum { FLOODER = 1, GATE, THIRD };

static struct fair_queue *queue;
static struct fair_item items[FAIR_QUEUE_ITEMS + 1];

static void setup(void)
{
    ck_assert_int_eq(fair_queue_open(UINT64_C(0x9e3779b97f4a7c15), &queue), TALLY_OK);
}

static void teardown(void)
{
    fair_queue_close(queue);
    while (fair_queue_count(queue) > 0) (void)fair_queue_pop(queue);
    ck_assert(!fair_queue_push(queue, GATE, &items[0]));
    ck_assert_ptr_null(fair_queue_pop(queue));
    fair_queue_free(queue);
}

/* Push items[from] and the following ones, and return how many of the `count` were taken. */
static size_t push(uint64_t source, size_t from, size_t count)
{
    size_t taken = 0;

    while (taken < count && fair_queue_push(queue, source, &items[from + taken])) taken++;
    return taken;
}

START_TEST(sources_take_turns_and_keep_their_order)
{
    static const size_t expected[] = {0, 1000, 2000, 1, 1001, 2, 3};

    ck_assert_uint_eq(push(FLOODER, 0, 1000) + push(GATE, 1000, 2) + push(THIRD, 2000, 1),
                      1003);
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++)
        ck_assert_ptr_eq(fair_queue_pop(queue), &items[expected[i]]);
    ck_assert_uint_eq(push(GATE, 1000, 1), 1);
    ck_assert_ptr_eq(fair_queue_pop(queue), &items[4]);
    ck_assert_ptr_eq(fair_queue_pop(queue), &items[1000]);
}
END_TEST

START_TEST(one_source_cannot_fill_the_queue)
{
    size_t count = push(FLOODER, 0, FAIR_QUEUE_ITEMS);

    ck_assert_uint_eq(count, FAIR_QUEUE_SOURCE_ITEMS);
    for (uint64_t source = GATE; source < 100; source++)
        count += push(source, count, FAIR_QUEUE_ITEMS + 1 - count);
    ck_assert_uint_eq(count, FAIR_QUEUE_ITEMS);
}
END_TEST

static void *pop(void *context)
{
    return fair_queue_pop(context);
}

START_TEST(a_push_and_a_close_wake_a_thread)
{
    pthread_t thread;
    void *popped = NULL;

    ck_assert_int_eq(pthread_create(&thread, NULL, pop, queue), 0);
    if (_i == 0) fair_queue_close(queue);
    ck_assert_uint_eq(push(GATE, 0, 1), _i);
    ck_assert_int_eq(pthread_join(thread, &popped), 0);
    ck_assert_ptr_eq(popped, _i == 0 ? NULL : &items[0]);
}
END_TEST

START_TEST(expensive_requests_never_share_threads_with_checks)
{
    static const enum rpc_kind expensive[] = {
        RPC_APPEND,    RPC_ASK,  RPC_TRANSFER, RPC_NONE,    RPC_LOG,     RPC_PROVE,
        RPC_APPROVALS, RPC_LIVE, RPC_SERVING,  RPC_CONFIGS, RPC_EFFECTS, RPC_VALIDITY};

    for (size_t i = 0; i < sizeof expensive / sizeof expensive[0]; i++)
        ck_assert_int_ne(schedule_class_of(expensive[i], 10), SCHEDULE_QUERIES);
    ck_assert_int_eq(schedule_class_of(RPC_CHECK, 10), SCHEDULE_QUERIES);
    ck_assert_int_ne(schedule_class_of(RPC_CHECK, SCHEDULE_QUERY_SIZE_MAX + 1),
                     SCHEDULE_QUERIES);
}
END_TEST

static enum schedule_arrival arrival(const struct rpc_request *request, size_t held_size)
{
    struct buffer *bytes = NULL;

    ck_assert_int_eq(rpc_request_encode(request, &bytes, NULL), TALLY_OK);
    const enum schedule_arrival result = schedule_arrival(buffer_bytes(bytes), held_size);
    buffer_release(bytes);
    return result;
}

START_TEST(large_requests_cannot_use_the_memory_for_checks)
{
    static const uint8_t root[32] = {1};
    static const struct tally_hash weights[TALLY_QUESTION_WEIGHTS_MAX] = {{{1}}};
    const struct rpc_request log = {.kind = RPC_LOG, .fresh = true, .log.limit = 1};
    struct rpc_request check = {
        .kind = RPC_CHECK,
        .question = {.check = {.manifest_root = root, .environment = "production"},
                     .weights = weights,
                     .weights_count = TALLY_QUESTION_WEIGHTS_MAX}};
    const size_t full = SCHEDULE_HELD_SIZE_MAX + 1;

    ck_assert_int_eq(arrival(&log, full - 1), SCHEDULE_ENQUEUE);
    ck_assert_int_eq(arrival(&log, full), SCHEDULE_REFUSE);
    ck_assert_int_eq(arrival(&check, full), SCHEDULE_ENQUEUE);
    check.fresh = true;
    ck_assert_int_eq(arrival(&check, full), SCHEDULE_BEGIN_READ);
    ck_assert_int_eq(arrival(&check, full + SCHEDULE_HELD_SIZE_RESERVE), SCHEDULE_REFUSE);
    ck_assert_int_eq(schedule_arrival(bytes_of("\x48\x01", 2), 0), SCHEDULE_ENQUEUE);
    ck_assert_int_eq(schedule_arrival((struct bytes){0}, 0), SCHEDULE_ENQUEUE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("schedule");
    TCase *tc = tcase_create("schedule");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, sources_take_turns_and_keep_their_order);
    tcase_add_test(tc, one_source_cannot_fill_the_queue);
    tcase_add_loop_test(tc, a_push_and_a_close_wake_a_thread, 0, 2);
    tcase_add_test(tc, expensive_requests_never_share_threads_with_checks);
    tcase_add_test(tc, large_requests_cannot_use_the_memory_for_checks);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
