/* The scrub finds a damaged table file in every column family, including an entry that no
 * record refers to any more. A read can still meet such damage, and asks the scrub to repair
 * it. */
#include <check.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/file.h"
#include "ledger/read/scrub.h"
#include "store/store.h"
#include "support/check_main.h"
#include "support/folder.h"

static const char marker[] = "Zq8#kV2!";

/* Change one byte of the marker in the table file that contains it. */
static void damage_marker(const char *database)
{
    char pattern[128];
    unsigned damaged = 0;
    glob_t tables;

    snprintf(pattern, sizeof pattern, "%s/*.sst", database);
    ck_assert_int_eq(glob(pattern, 0, NULL, &tables), 0);
    for (size_t i = 0; i < tables.gl_pathc; i++) {
        uint8_t *data = NULL;
        size_t size = 0;

        ck_assert_int_eq(file_read(tables.gl_pathv[i], 1 << 20, &data, &size, NULL), TALLY_OK);
        const uint8_t *found = memmem(data, size, marker, strlen(marker));
        if (found != NULL) {
            FILE *file = fopen(tables.gl_pathv[i], "r+e");

            ck_assert_ptr_nonnull(file);
            ck_assert_int_eq(fseek(file, found - data, SEEK_SET), 0);
            ck_assert_int_eq(fputc('?', file), '?');
            ck_assert_int_eq(fclose(file), 0);
            damaged++;
        }
        free(data);
    }
    globfree(&tables);
    ck_assert_uint_eq(damaged, 1);
}

START_TEST(finds_damage)
{
    const struct store_put put = {.family = (enum store_family)_i,
                                  .key = bytes_of("unused", 6),
                                  .value = bytes_of(marker, strlen(marker))};
    char folder[64], path[96];
    struct store *store = NULL;
    uint64_t keys = 0;

    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/db", folder);
    ck_assert_int_eq(store_rocksdb_create(path, NULL), TALLY_OK);
    ck_assert_int_eq(store_rocksdb_open(path, &store, NULL), TALLY_OK);
    ck_assert_int_eq(store_put(store, &put, 1, NULL), TALLY_OK);
    store_close(store);
    ck_assert_int_eq(store_rocksdb_open(path, &store, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_scrub_rest(store, NULL, NULL, &keys, NULL), TALLY_OK);
    damage_marker(path);
    store_forget(store);
    ck_assert_int_eq(ledger_scrub_rest(store, NULL, NULL, &keys, NULL), TALLY_E_CORRUPT);
    store_close(store);
    folder_remove(folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("scrub families");
    TCase *cases = tcase_create("all");

    tcase_add_loop_test(cases, finds_damage, 0, STORE_FAMILIES);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
