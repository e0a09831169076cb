/* The overlay, with and without a base, against the in-memory store that got the same puts. */
#include <stdio.h>
#include <string.h>

#include "store/store_overlay.h"
#include "store/store_sqlite.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/store_mem.h"

enum { KEYS = 2000, VISITED_SIZE = 4 * KEYS };

struct visited {
    size_t size, limit;
    uint8_t bytes[VISITED_SIZE]; /* the keys and values */
};

static bool note(void *context, struct bytes key, struct bytes value)
{
    struct visited *visited = context;

    memcpy(visited->bytes + visited->size, key.data, key.size);
    memcpy(visited->bytes + visited->size + key.size, value.data, value.size);
    visited->size += key.size + value.size;
    return visited->size < visited->limit;
}

/* Put every key whose number is a multiple of `step`, with that step as its value. */
static void put_every(uint8_t step, struct store *store, struct store *model)
{
    for (unsigned i = 0; i < KEYS; i += step) {
        const uint8_t key[] = {(uint8_t)(i % 3), (uint8_t)(i % 256), (uint8_t)(i / 256)};
        const struct store_put put = {STORE_STATE, bytes_of(key, 3), bytes_of(&step, 1), false};

        ck_assert_int_eq(store_put(store, &put, 1, NULL), TALLY_OK);
        ck_assert_int_eq(store_put(model, &put, 1, NULL), TALLY_OK);
    }
}

static void compare_scans(struct store *stores[2], struct bytes prefix, size_t limit)
{
    struct visited forward[2] = {{.limit = limit}, {.limit = limit}};
    struct visited back[2] = {{.limit = limit}, {.limit = limit}};

    for (size_t i = 0; i < 2; i++) {
        ck_assert_int_eq(store_scan(stores[i], STORE_STATE, prefix, bytes_of("\1\x80", 2), note,
                                    &forward[i], NULL),
                         TALLY_OK);
        ck_assert_int_eq(store_scan_back(stores[i], STORE_STATE, prefix, note, &back[i], NULL),
                         TALLY_OK);
    }
    ck_assert_mem_eq(forward[0].bytes, forward[1].bytes, VISITED_SIZE);
    ck_assert_mem_eq(back[0].bytes, back[1].bytes, VISITED_SIZE);
}

START_TEST(scans_merge_the_base_and_both_ages)
{
    struct store *base = NULL, *stores[2] = {NULL, NULL};
    char folder[256], path[300];

    folder_make(folder, sizeof folder);
    (void)snprintf(path, sizeof path, "%s/base", folder);
    ck_assert_int_eq(store_mem_open(&stores[1]), TALLY_OK);
    ck_assert_int_eq(store_sqlite_open(path, &base, NULL), TALLY_OK);
    if (_i == 1) put_every(5, base, stores[1]);
    ck_assert_int_eq(store_overlay_open(base, &stores[0]), TALLY_OK);
    put_every(2, stores[0], stores[1]);
    store_overlay_age(stores[0]);
    put_every(7, stores[0], stores[1]);
    for (uint8_t first = 0; first < 4; first++) {
        compare_scans(stores, bytes_of(&first, 1), VISITED_SIZE);
        compare_scans(stores, bytes_of(&first, 1), 40);
    }
    compare_scans(stores, bytes_of("", 0), VISITED_SIZE);
    store_close(stores[0]);
    store_close(stores[1]);
    folder_remove(folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("store_overlay");
    TCase *cases = tcase_create("scans");

    tcase_add_loop_test(cases, scans_merge_the_base_and_both_ages, 0, 2);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
