/* base/map: every key keeps its own value, in the order of insertion. */
#include <stdio.h>

#include "base/map.h"
#include "support/check_main.h"

enum { KEYS = 3000 };

START_TEST(values_stay_with_their_keys_in_order)
{
    MAP_OF(int) numbers = {0};
    struct arena *arena = NULL;
    char key[32];
    int seen = 0;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_ptr_null(MAP_GET(&numbers, ""));
    for (int i = 0; i < 2 * KEYS; i++) {
        (void)snprintf(key, sizeof key, "model/%d", i % KEYS);
        ck_assert((MAP_GET(&numbers, key) == NULL) == (i < KEYS));
        *MAP_PUT(arena, &numbers, key) += i;
    }
    MAP_EACH (&numbers, number) {
        (void)snprintf(key, sizeof key, "model/%d", seen);
        ck_assert_str_eq(map_key(number), key);
        ck_assert_int_eq(*number, 2 * seen++ + KEYS);
    }
    ck_assert_int_eq(seen, KEYS);
    ck_assert_uint_eq(numbers.map.count, KEYS);
    arena_close(arena);
}
END_TEST

START_TEST(a_full_arena_leaves_the_map_unchanged)
{
    MAP_OF(int) numbers = {0};
    struct arena *arena = NULL;

    ck_assert_int_eq(arena_open(8, &arena), TALLY_OK);
    ck_assert_ptr_null(MAP_PUT(arena, &numbers, "a"));
    ck_assert_ptr_null(MAP_GET(&numbers, "a"));
    ck_assert_uint_eq(numbers.map.count, 0);
    arena_close(arena);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("map");
    TCase *all = tcase_create("all");

    tcase_add_test(all, values_stay_with_their_keys_in_order);
    tcase_add_test(all, a_full_arena_leaves_the_map_unchanged);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
