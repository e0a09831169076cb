/* Goal: apply gets from the shelf what it would have decoded, and nothing else; what nobody
 * applies does not pile up. */
#include "ledger/apply/batch_cache.h"
#include "store/budget.h"
#include "support/check_main.h"
#include "support/ledger/ledger_run.h"

static struct ledger_run run;
static struct batch_cache *batch_cache;

static void setup(void)
{
    ledger_run_open(&run);
    ledger_run_version(&run, NULL, NULL);
    batch_cache = ledger_batch_cache(run.ledger);
}

static void teardown(void)
{
    ledger_run_close(&run);
}

static struct bytes batch_of(uint32_t number)
{
    const struct fixture_spec spec = {
        .type = EVENT_ANNOTATION_ADDED, .who = FIXTURE_AUTHOR, .id = 1000 + number};
    const struct bytes event = fixture_event(&run.fixture, &spec);

    return fixture_batch(&run.fixture, FIXTURE_AUTHOR, &event, 1);
}

/* A copy, whose decoded form takes `size` bytes more. */
static void put(struct bytes batch, size_t size)
{
    struct buffer *copy = buffer_copy(batch);
    struct arena *arena = NULL;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    struct body_part *part = arena_zalloc(arena, 1, sizeof *part + size);
    ck_assert_int_eq(
        batch_check(buffer_bytes(copy), &run.fixture.ledger_id, arena, &part->batch, NULL),
        TALLY_OK);
    part->events_count = part->batch.events_count;
    batch_cache_put(batch_cache, part, 1, arena, copy);
    buffer_release(copy);
}

/* The bits of _i say which. The audit decodes and hashes all of them. */
START_TEST(some_of_a_block_are_there)
{
    const struct bytes batches[] = {batch_of(0), batch_of(1), batch_of(2)};
    const struct bytes block = fixture_block_events(&run.fixture, &run.chain, true, batches, 3);

    for (int i = 2; i >= 0; i--)
        if (_i >> i & 1) put(batches[i], 0);
    fixture_store_block(run.store, &run.chain, block);
    ck_assert_int_eq(ledger_apply(run.ledger, block, true, &run.result, NULL), TALLY_OK);
    ck_assert_uint_eq(run.result.events_count, 3);
    for (int i = 0; i < 3; i++) {
        struct batch batch;

        ck_assert_int_eq(
            batch_check(batches[i], &run.fixture.ledger_id, run.fixture.arena, &batch, NULL),
            TALLY_OK);
        ck_assert_mem_eq(&run.result.events[i].event_hash, &batch.events[0].hash, 32);
        ck_assert_ptr_null(batch_cache_find(batch_cache, batches[i])); /* it was taken */
    }
    ledger_run_audit(&run);
}
END_TEST

START_TEST(every_byte_counts)
{
    const struct bytes batch = batch_of(0);
    struct buffer *other = buffer_copy(batch);

    put(batch, 0);
    for (size_t i = 0; i < batch.size; i++) {
        other->data[i] ^= 1;
        ck_assert_ptr_null(batch_cache_find(batch_cache, buffer_bytes(other)));
        other->data[i] ^= 1;
        ck_assert_ptr_null(batch_cache_find(batch_cache, bytes_of(other->data, i)));
    }
    ck_assert_ptr_nonnull(batch_cache_find(batch_cache, buffer_bytes(other)));
    buffer_release(other);
}
END_TEST

/* By their count, and by their size. */
START_TEST(the_oldest_go_but_for_one_in_use)
{
    const struct bytes used = batch_of(0), old = batch_of(1), later = batch_of(2);

    put(used, 0);
    put(old, 0);
    const struct body_part *part = batch_cache_find(batch_cache, used);
    for (int i = 0; i < (_i == 0 ? BATCH_CACHE_SLOTS : 4); i++)
        put(later, _i * budget_get().recent_blocks / 4);
    ck_assert_ptr_null(batch_cache_find(batch_cache, old));
    ck_assert_ptr_nonnull(batch_cache_find(batch_cache, later));
    put(old, budget_get().recent_blocks);
    ck_assert_ptr_null(batch_cache_find(batch_cache, old));
    ck_assert(bytes_equal(part->batch.bytes, used));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("shelf");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, some_of_a_block_are_there, 0, 8);
    tcase_add_test(tcase, every_byte_counts);
    tcase_add_loop_test(tcase, the_oldest_go_but_for_one_in_use, 0, 2);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
