/* hash_leaves() gives the hashes that hash_leaf() gives, with and without the node's hasher. */
#include "fastpath/hash_lanes.h"
#include "support/check_main.h"
#include <check.h>

enum { SETS = 200, LEAVES_MAX = 70, SIZE_MAX_HERE = 400 };

static uint8_t data[LEAVES_MAX][SIZE_MAX_HERE];

/* Below `limit`; Knuth's generator for 64 bits. */
static size_t draw(uint64_t *state, size_t limit)
{
    *state = *state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (size_t)(*state >> 33) % limit;
}

static void check_set(uint64_t seed)
{
    uint64_t state = seed;
    struct tally_hash hashes[LEAVES_MAX], one;
    struct bytes all[LEAVES_MAX];
    size_t count;

    count = draw(&state, LEAVES_MAX + 1);
    for (size_t i = 0; i < count; i++) {
        all[i] = bytes_of(data[i], draw(&state, SIZE_MAX_HERE));
        for (size_t at = 0; at < all[i].size; at++) data[i][at] = (uint8_t)draw(&state, 256);
    }
    hash_leaves(all, count, hashes);
    for (size_t i = 0; i < count; i++) {
        hash_leaf(all[i].data, all[i].size, &one);
        ck_assert_msg(hash_equal(&one, &hashes[i]), "seed %llu, leaf %zu of %zu, %zu bytes",
                      (unsigned long long)seed, i, count, all[i].size);
    }
}

START_TEST(as_one_by_one)
{
    for (uint64_t seed = 0; seed < SETS; seed++) check_set(seed);
    hash_use_leaves_hasher(hash_lanes_hasher());
    for (uint64_t seed = 0; seed < SETS; seed++) check_set(seed);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("hashes of many leaves");
    TCase *tcase = tcase_create("all");

    tcase_add_test(tcase, as_one_by_one);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
