/* The caches of apply save reads, stay within their limits, and never give a stale value. */
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/work.h"
#include "formats/event/level.h"
#include "governance/eligibility/provenance.h"
#include "ledger/replay/walk_cache.h"
#include "ledger/storage/entries.h"
#include "ledger/storage/value_cache.h"
#include "store/budget.h"
#include "support/check_main.h"
#include "support/store_mem.h"

static struct store *store;
static struct ledger_state *state;
static struct walk_cache *walks;
static struct entries pending, counted;
static size_t reads;

static enum tally_err count_read(void *context, const struct entry_key *key,
                                 struct arena *arena, struct bytes *ret_value,
                                 struct tally_diag *diag)
{
    reads++;
    return pending.get(context, key, arena, ret_value, diag);
}

static void setup(void)
{
    struct arena *arena = NULL;

    ck_assert_int_eq(unsetenv("TALLY_CHECK_CACHES"), 0);
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(state_open(store, &state), TALLY_OK);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    counted = pending = entries_pending(state, arena);
    counted.get = count_read;
    walks = walk_cache_open(state);
}

static void teardown(void)
{
    walk_cache_close(walks);
    arena_close(pending.arena);
    state_close(state);
    store_close(store);
}

/* ---- raw values ---- */

/* The ring wraps around often, some keys have the same hash, and some values are too large.
 * In the second run, the cache grows. */
START_TEST(a_hit_is_the_newest_value)
{
    enum { KEYS = 60, HASHES = 50, ABSENT = 300, UNKNOWN, TURNS = 100000 };
    struct value_cache *cache = value_cache_open(4096, (size_t)4096 << _i);
    uint8_t values[KEYS][ABSENT];
    size_t sizes[KEYS], hits = 0, wrong = 0;
    unsigned seed = 1;

    for (int turn = 0; turn < TURNS; turn++) {
        const uint8_t key = (uint8_t)(rand_r(&seed) % KEYS);
        struct bytes value;

        if (turn % 1000 == 0) {
            value_cache_clear(cache);
            for (size_t i = 0; i < KEYS; i++) sizes[i] = UNKNOWN;
        }
        if (value_cache_get(cache, key % HASHES, bytes_of(&key, 1), &value)) {
            hits++;
            wrong += value.data == NULL
                         ? sizes[key] != ABSENT
                         : !bytes_equal(value, bytes_of(values[key], sizes[key]));
        }
        sizes[key] = (size_t)rand_r(&seed) % UNKNOWN;
        value = bytes_of(memset(values[key], turn, ABSENT), sizes[key]);
        value_cache_set(cache, key % HASHES, bytes_of(&key, 1),
                        sizes[key] == ABSENT ? NULL : &value);
    }
    ck_assert_uint_eq(wrong, 0);
    ck_assert_uint_gt(hits, TURNS / 10);
    value_cache_close(cache);
}
END_TEST

/* The store loses the entries, so each one that is found comes from the cache. */
START_TEST(a_long_lineage_of_large_entries_stays_cached)
{
    enum { ENTRIES = 5000 };
    static const uint8_t large[1000];
    size_t found = 0;

    for (uint64_t i = 0; i < ENTRIES; i++) {
        const struct entry_key *key = KEY_OF_NUMBER('O', "", i, 8);
        const struct store_put erase = {
            .family = STORE_STATE, .key = codec_bytes(key), .erase = true};
        enum tally_err err = entry_put(&pending, key, bytes_of(large, sizeof large));

        if (err == TALLY_OK) err = state_flush(state, NULL);
        if (err == TALLY_OK) err = store_put(store, &erase, 1, NULL);
        ck_assert_int_eq(err, TALLY_OK);
    }
    for (uint64_t i = 0; i < ENTRIES; i++) {
        struct bytes value;

        found += entry_get(&pending, KEY_OF_NUMBER('O', "", i, 8), &value) == TALLY_OK &&
                 value.size == sizeof large;
    }
    ck_assert_uint_gt(found, ENTRIES / 2);
}
END_TEST

/* The store has only empty values, so each empty result is a read from the store. */
START_TEST(the_budget_decides_whether_a_wide_ledger_stays_cached)
{
    enum { ENTRIES = 6000, NIGHTS = 2 };
    static const uint8_t large[4000];
    struct ledger_state *wide = NULL;
    size_t store_reads = 0;

    budget_set(budget_divide(_i == 0 ? BUDGET_MIB_MIN : BUDGET_MIB_DEFAULT));
    enum tally_err err = state_open(store, &wide);

    budget_set(budget_divide(BUDGET_MIB_DEFAULT));
    for (uint64_t i = 0; i < (uint64_t)NIGHTS * ENTRIES && err == TALLY_OK; i++) {
        const struct entry_key *key = KEY_OF_NUMBER('O', "", i % ENTRIES, 8);
        const struct store_put empty = {
            .family = STORE_STATE, .key = codec_bytes(key), .value = bytes_of("", 0)};

        err = state_set(wide, STORE_STATE, empty.key, bytes_of(large, sizeof large));
        if (err == TALLY_OK) err = state_flush(wide, NULL);
        if (err == TALLY_OK) err = store_put(store, &empty, 1, NULL);
    }
    for (uint64_t i = 0; i < ENTRIES && err == TALLY_OK; i++) {
        struct bytes value = {0};

        err = state_get(wide, STORE_STATE, codec_bytes(KEY_OF_NUMBER('O', "", i, 8)),
                        pending.arena, &value, NULL);
        store_reads += value.size == 0;
    }
    state_close(wide);
    ck_assert_int_eq(err, TALLY_OK);
    if (_i == 0)
        ck_assert_uint_gt(store_reads, ENTRIES / 2);
    else
        ck_assert_uint_lt(store_reads, ENTRIES / 100);
}
END_TEST

static void count_visit(void *count, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    ++*(size_t *)count;
}

START_TEST(an_entry_is_hashed_once_for_each_state_root)
{
    size_t visits = 0;

    for (size_t root = 1; root <= 2; root++) {
        for (uint64_t i = 0; i < 10; i++)
            ck_assert_int_eq(entry_put_number(&pending, KEY_OF_NUMBER('O', "", i % 2, 8), i),
                             TALLY_OK);
        state_written(state, count_visit, &visits);
        ck_assert_uint_eq(visits, 2 * root);
    }
}
END_TEST

/* ---- walks ---- */

static void put_set(const char *path, const char *input)
{
    struct tally_hash key = {{1}};
    const struct registration set = {.index = 1, .keys = {1, &key}, .inputs = {1, &input}};

    ck_assert_int_eq(registration_put(&pending, path, &set), TALLY_OK);
}

/* Walk in an event of its own, and count the reads. */
static struct provenance walk(const char *path, const struct registration *registration)
{
    struct provenance plain, cached;
    const uint64_t start = work_done();

    ck_assert_int_eq(provenance_read_current(&pending, 7, path, registration, NULL, &plain),
                     TALLY_OK);
    const uint64_t work = work_done() - start;

    reads = 0;
    walk_cache_begin(walks);
    ck_assert_int_eq(provenance_read_current(&counted, 7, path, registration, NULL, &cached),
                     TALLY_OK);
    walk_cache_end();
    ck_assert_uint_eq(work_done() - start, 2 * work);
    ck_assert_uint_eq(cached.count, plain.count);
    return cached;
}

START_TEST(a_walk_is_kept_until_one_of_its_entries_is_written)
{
    put_set("dataset/a", "dataset/b");
    ck_assert_uint_eq(walk("dataset/a", NULL).count, 2);
    put_set("dataset/unrelated", "dataset/a");
    ck_assert_uint_eq(walk("dataset/a", NULL).count, 2);
    ck_assert_uint_eq(reads, 0);
    put_set("dataset/b", "dataset/c"); /* it was absent */
    ck_assert_uint_eq(walk("dataset/a", NULL).count, 3);
}
END_TEST

START_TEST(a_walk_is_kept_only_for_the_stored_registration)
{
    struct registration set;

    put_set("dataset/a", "dataset/b");
    ck_assert_int_eq(registration_get(&pending, "dataset/a", &set), TALLY_OK);
    for (uint32_t turn = 0; turn < 4; turn++) {
        set.inputs.count = turn % 2;
        ck_assert_uint_eq(walk("dataset/a", &set).count, 1 + turn % 2);
    }
    ck_assert_uint_eq(reads, 0);
}
END_TEST

START_TEST(a_caller_does_not_change_a_kept_walk)
{
    struct older_findings older = {.newest_index = 1};
    const struct content stored = {.first = "", .older = &older};

    put_set("dataset/a", "dataset/b");
    ck_assert_int_eq(content_put(&pending, &(struct tally_hash){{1}}, &stored), TALLY_OK);
    for (int turn = 0; turn < 2; turn++) {
        struct content *content = walk("dataset/a", NULL).items[0].contents;

        ck_assert(content->findings.count == 0 && !content->older->are_read);
        content->findings.count = 1;
        content->older->are_read = true;
    }
}
END_TEST

START_TEST(the_least_recently_used_walks_are_dropped)
{
    for (int i = 0; i < 200; i++) {
        (void)walk(arena_printf(pending.arena, "dataset/%d", i), NULL);
        (void)walk("dataset/0", NULL);
        ck_assert_uint_eq(reads, 0);
    }
    (void)walk("dataset/1", NULL);
    ck_assert_uint_gt(reads, 0);
}
END_TEST

static void begin_test_mode(void)
{
    walk_cache_close(walks);
    ck_assert_int_eq(setenv("TALLY_CHECK_CACHES", "1", 1), 0);
    walks = walk_cache_open(state);
    put_set("dataset/a", "dataset/b");
    put_set("dataset/b", "dataset/c");
    (void)walk("dataset/a", NULL);
}

START_TEST(the_test_mode_walks_each_hit_again)
{
    begin_test_mode();
    (void)walk("dataset/a", NULL);
    ck_assert_uint_eq(walk_cache_hits(walks), 1);
    ck_assert_uint_gt(reads, 0);
}
END_TEST

/* The cache misses a write that changes neither the number of inputs nor the work. */
START_TEST(the_test_mode_aborts_on_a_stale_walk)
{
    begin_test_mode();
    state_invalidate_with(state, NULL, NULL);
    put_set("dataset/b", "dataset/d");
    const pid_t child = fork();
    int status = 0;

    if (child == 0) {
        (void)signal(SIGABRT, SIG_DFL); /* in place of a sanitizer's handler */
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)walk("dataset/a", NULL);
        _exit(0);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("apply caches");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_hit_is_the_newest_value, 0, 2);
    tcase_add_test(cases, a_long_lineage_of_large_entries_stays_cached);
    tcase_add_loop_test(cases, the_budget_decides_whether_a_wide_ledger_stays_cached, 0, 2);
    tcase_add_test(cases, an_entry_is_hashed_once_for_each_state_root);
    tcase_add_test(cases, a_walk_is_kept_until_one_of_its_entries_is_written);
    tcase_add_test(cases, a_walk_is_kept_only_for_the_stored_registration);
    tcase_add_test(cases, a_caller_does_not_change_a_kept_walk);
    tcase_add_test(cases, the_least_recently_used_walks_are_dropped);
    tcase_add_test(cases, the_test_mode_walks_each_hit_again);
    tcase_add_test(cases, the_test_mode_aborts_on_a_stale_walk);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
