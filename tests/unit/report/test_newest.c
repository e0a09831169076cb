/* Goal: newest_read() visits exactly the matching records, newest first, with few queries.
 * Method: seeded logs with dense and sparse regions, served by a simulated node that also ends
 * its responses early, are read in pages of random sizes. */
#include <check.h>
#include <stdlib.h>

#include "client/read/newest.h"
#include "formats/record/record.h"
#include "support/check_main.h"
#include "support/ledger/policy_random.h"

enum { MATCHES_MAX = 3000, LIMIT_MAX = 1000 };

/* The simulated log. Only the matching records exist, and each has the type 1 or 2. */
static struct {
    uint64_t size, indexes[MATCHES_MAX];
    uint32_t count, response_max, queries;
    struct arena *arena;
} node;

static uint32_t type_of(uint64_t index)
{
    return 1 + (index % 3 == 0);
}

static enum tally_err list(struct tally_client *client, const struct tally_log_query *query,
                           const struct log_filter *filter,
                           const struct tally_log_result **ret_result, struct tally_diag *diag)
{
    static struct tally_bytes records[LIMIT_MAX];
    static struct tally_log_result result;

    (void)client, (void)diag;
    ck_assert(query->limit >= 1 && query->limit <= LIMIT_MAX && query->from < query->to);
    ck_assert(filter->newest_first);
    arena_reset(node.arena);
    node.queries++;
    result =
        (struct tally_log_result){.records = records, .next = query->from, .size = node.size};
    for (uint32_t i = node.count; i-- > 0 && node.indexes[i] >= result.next;) {
        const struct record record = {
            .index = node.indexes[i], .time_ms = 1, .kind = RECORD_TERM, .term = {1, 1}};

        if (record.index >= query->to ||
            (query->type != 0 && query->type != type_of(record.index)))
            continue;
        const struct bytes bytes = record_encode(&record, node.arena);
        records[result.records_count++] = (struct tally_bytes){bytes.data, bytes.size};
        if (result.records_count == query->limit || result.records_count == node.response_max)
            result.next = record.index;
    }
    *ret_result = &result;
    return TALLY_OK;
}

static void free_result(const void *result)
{
    (void)result;
}

static const struct cluster_calls calls = {.search = list, .free_result = free_result};

struct reader {
    uint32_t left, page; /* the numbers of records to come, in all and on this page */
};

static enum tally_err visit(void *context, struct bytes bytes, bool *ret_stop)
{
    struct reader *reader = context;
    struct record record;

    if (reader->left == 0 || record_decode(bytes, node.arena, &record, NULL) != TALLY_OK ||
        record.index != node.indexes[--reader->left])
        return TALLY_E_MISMATCH;
    *ret_stop = --reader->page == 0;
    return TALLY_OK;
}

static void make_log(uint64_t *seed)
{
    const uint64_t count = policy_random_draw(seed, MATCHES_MAX);

    node.size = 1;
    for (node.count = 0; node.count < count; node.count++) {
        if (policy_random_draw(seed, 400) == 0) node.size += policy_random_draw(seed, 1000000);
        node.indexes[node.count] = node.size++;
    }
    node.size += policy_random_draw(seed, 2) * policy_random_draw(seed, 100000000);
    node.response_max = 100 + (uint32_t)policy_random_draw(seed, 400);
}

START_TEST(every_record_once)
{
    uint64_t seed = (uint64_t)_i + 1;
    struct reader reader;
    /* The third filter overlaps the first. */
    struct newest_query query = {.filters = {{.type = 1}, {.type = 2}, {.type = 1}},
                                 .filters_count = 2 + (uint32_t)_i % 2,
                                 .visit = visit,
                                 .context = &reader};

    ck_assert_int_eq(arena_open(0, &node.arena), TALLY_OK);
    make_log(&seed);
    reader.left = node.count;
    do {
        reader.page = 1 + (uint32_t)policy_random_draw(&seed, 800);
        node.queries = 0;
        ck_assert_int_eq(newest_read((struct cluster){&calls, NULL}, &query, &query.to, NULL),
                         TALLY_OK);
        ck_assert_uint_lt(node.queries, 600);
    } while (query.to != 0);
    ck_assert_uint_eq(reader.left, 0);
    arena_close(node.arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("newest");
    TCase *tc = tcase_create("newest");

    tcase_add_loop_test(tc, every_record_once, 0, 16);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
