/* Goal: the read cache returns exactly what its source would. Method: seeded reads and writes
 * of an array, where a write may begin or end in the middle of a read. */
#include <stdlib.h>
#include <string.h>

#include "store/read_cache.h"
#include "support/check_main.h"

enum { KEYS = 1200, VALUE_SIZE_MAX = 20000 };

static struct read_cache *cache;
static uint32_t versions[2][KEYS]; /* by family and key; a multiple of 3 means absent */
static uint32_t reads, overlaps;   /* one read in `overlaps` has a step of a write; 0: none */
static uint64_t state;
static bool writing;

static uint32_t random_below(uint32_t limit)
{
    state = state * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(state >> 33) % limit;
}

static size_t size_of(uint32_t key)
{
    return (size_t)key * 7919 % VALUE_SIZE_MAX;
}

/* Begins a write, changes its key, or ends the write. */
static void write_step(uint32_t family, uint32_t key)
{
    static uint32_t *written;
    const struct store_put put = {.family = (enum store_family)family,
                                  .key = bytes_of(&key, sizeof key)};

    if (!writing) {
        written = &versions[family][key];
        read_cache_begin_write(cache, random_below(8) == 0 ? NULL : &put, 1);
    }
    if (random_below(2) == 0) (*written)++;
    writing = random_below(2) == 0;
    if (!writing) read_cache_end_write(cache);
}

static enum tally_err source(struct store *store, enum store_family family, struct bytes key,
                             struct store_value *ret_value, struct tally_diag *diag)
{
    uint32_t number;

    (void)store;
    (void)diag;
    memcpy(&number, key.data, sizeof number);
    const uint32_t version = versions[family][number];

    reads++;
    if (overlaps != 0 && random_below(overlaps) == 0) write_step(family, number);
    if (version % 3 == 0) return TALLY_E_NOT_FOUND;
    uint8_t *value = malloc(size_of(number) + 1);

    ck_assert_ptr_nonnull(value);
    memset(value, (uint8_t)version, size_of(number));
    *ret_value = (struct store_value){.data = value, .size = size_of(number), .handle = value};
    return TALLY_OK;
}

static bool reads_well(uint32_t family, uint32_t key)
{
    const uint32_t version = versions[family][key];
    struct store_value value = {0};
    const enum tally_err err = read_cache_get(cache, source, NULL, (enum store_family)family,
                                              bytes_of(&key, sizeof key), &value, NULL);
    const bool good = version % 3 == 0 ? err == TALLY_E_NOT_FOUND
                                       : err == TALLY_OK && value.size == size_of(key) &&
                                             (value.size == 0 ||
                                              (value.data[0] == (uint8_t)version &&
                                               value.data[value.size - 1] == (uint8_t)version));

    store_value_free(&value);
    return good;
}

static void setup(void)
{
    cache = read_cache_open();
    reads = overlaps = 0;
    writing = false;
    for (uint32_t i = 0; i < 2 * KEYS; i++) versions[i % 2][i / 2] = i;
}

static void teardown(void)
{
    read_cache_close(cache);
}

/* The first run has no writes, and more data than the cache can keep. */
START_TEST(returns_what_the_source_has)
{
    state = (uint64_t)_i;
    overlaps = 2 * (uint32_t)_i;
    for (int step = 0; step < 10000; step++) {
        const uint32_t family = random_below(2), key = random_below(_i == 0 ? KEYS : 3);

        if (_i > 0 && random_below(8) == 0) write_step(family, key);
        if (!reads_well(family, key)) ck_abort_msg("step %d", step);
    }
    ck_assert_uint_lt(reads, 9500);
}
END_TEST

/* Returns true if the cache had to read the key, which has no value. */
static bool misses(uint32_t number)
{
    const uint32_t key[] = {0, number}, before = reads;
    struct store_value value;

    (void)!read_cache_get(cache, source, NULL, (enum store_family)0, bytes_of(key, sizeof key),
                          &value, NULL);
    return reads > before;
}

/* With this many keys, neighbours displace each other. */
START_TEST(a_write_removes_its_key_and_keeps_others)
{
    enum { CROWD = 60000, STEPS = 10 * CROWD };
    static bool written[CROWD];

    for (int step = 0; step < STEPS; step++) {
        const uint32_t key[] = {0, random_below(CROWD)}, read = random_below(CROWD);

        if (!misses(read) && written[read]) ck_abort_msg("step %d", step);
        written[read] = false;
        read_cache_begin_write(cache, &(struct store_put){.key = bytes_of(key, sizeof key)}, 1);
        read_cache_end_write(cache);
        written[key[1]] = true;
    }
    ck_assert_uint_lt(reads, STEPS * 2 / 3);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("read_cache");
    TCase *tests = tcase_create("read_cache");

    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, returns_what_the_source_has, 0, 4);
    tcase_add_test(tests, a_write_removes_its_key_and_keeps_others);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
