/* Goal: a key that waits for its neighbours is there like any other: at once, with the rest of
 * its put, and after any start; and what waits stays little. Method: the places of events, as
 * apply writes them, in a store on disk. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "ledger/storage/entries.h"
#include "store/index_buffer.h"
#include "support/check_main.h"
#include "support/folder.h"

enum { ROUND = INDEX_BUFFER_BINS * INDEX_BUFFER_STEP };

static char folder[64], path[80];
static struct store *store;
static struct ledger_state *state;
static _Atomic uint64_t count; /* of events */

static void start(void)
{
    state_close(state);
    store_close(store);
    ck_assert_int_eq(store_rocksdb_open(path, &store, NULL), TALLY_OK);
    ck_assert_int_eq(state_open(store, &state), TALLY_OK);
}

static void setup(void)
{
    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/db", folder);
    ck_assert_int_eq(store_rocksdb_create(path, NULL), TALLY_OK);
    store = NULL;
    state = NULL;
    count = 0;
    start();
}

static void teardown(void)
{
    state_close(state);
    store_close(store);
    folder_remove(folder);
}

/* In one put, with a key that names the first of them. */
static void add(uint64_t more)
{
    const struct entries entries = entries_pending(state, NULL);
    const uint64_t first = count;
    struct tally_hash hash;

    for (uint64_t index = first; index < first + more; index++) {
        hash_sha256(&index, sizeof index, &hash);
        ASSERT(event_position_put(&entries, &hash, &(struct event_position){.index = index}) ==
               TALLY_OK);
    }
    ASSERT(state_add(state, STORE_INDEX, bytes_of(&first, sizeof first), bytes_of("", 1)) ==
           TALLY_OK);
    ASSERT(state_flush(state, NULL) == TALLY_OK);
    count += more;
}

static bool has(uint64_t index)
{
    struct tally_hash hash;
    uint64_t found = 0;

    hash_sha256(&index, sizeof index, &hash);
    return ledger_read_event_index(store, &hash, &found, NULL) == TALLY_OK && found == index;
}

static bool add_size(void *context, struct bytes key, struct bytes value)
{
    (void)key;
    *(size_t *)context += value.size;
    return true;
}

static size_t keys_in_heaps(void)
{
    size_t size = 0;

    ck_assert_int_eq(
        store_scan_back(store, STORE_META, (struct bytes){0}, add_size, &size, NULL), TALLY_OK);
    return size / (STORE_INDEX_BUFFER_KEY_SIZE + STORE_INDEX_BUFFER_VALUE_SIZE);
}

/* A start leaves nothing but what is on the disk. */
START_TEST(none_is_lost)
{
    static const uint64_t sizes[] = {300, 1, INDEX_BUFFER_MIN, INDEX_BUFFER_STEP, 2000, 40};

    for (uint64_t put = 1; count < 2 * ROUND + ROUND / 2; put++) {
        store_new_forms(store);
        add(put == 160 ? ROUND + 1 : sizes[put % 6]);
        ck_assert(has(count - 1) && has(count / 2) && !has(count));
        if (put == 5 || put == 158) start();
    }
    ck_assert_uint_gt(keys_in_heaps(), 0);
    ck_assert_uint_lt(keys_in_heaps(), 2 * ROUND);
    start();
    for (uint64_t index = 0; index < count; index++)
        if (!has(index)) ck_abort_msg("event %llu is lost", (unsigned long long)index);
}
END_TEST

START_TEST(none_waits_for_older_programs)
{
    add(100);
    ck_assert_uint_eq(keys_in_heaps(), 0);
}
END_TEST

START_TEST(cleared_with_all_else)
{
    store_new_forms(store);
    add(100);
    ck_assert_int_eq(store_clear(store, NULL), TALLY_OK);
    add(100);
    ck_assert(!has(99) && has(100));
    start();
    ck_assert(!has(99) && has(100));
}
END_TEST

enum { READ_EVENTS = 10000 };

static void *read_on(void *context)
{
    for (uint64_t next; (next = count) < READ_EVENTS;) {
        struct store_value value;

        ASSERT(next == 0 || has(next / 2));
        if (!has(next)) continue;
        ASSERT(store_get(store, STORE_INDEX, bytes_of(&next, sizeof next), &value, NULL) ==
               TALLY_OK);
        store_value_free(&value);
    }
    return context;
}

START_TEST(a_put_is_seen_whole)
{
    pthread_t thread;

    store_new_forms(store);
    ck_assert_int_eq(pthread_create(&thread, NULL, read_on, NULL), 0);
    while (count < READ_EVENTS) add(20);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("scattered");
    TCase *tcase = tcase_create("all");

    tcase_set_timeout(tcase, 240);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, none_is_lost);
    tcase_add_test(tcase, none_waits_for_older_programs);
    tcase_add_test(tcase, cleared_with_all_else);
    tcase_add_test(tcase, a_put_is_seen_whole);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
