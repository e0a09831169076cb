/* Goal: the SQLite store writes little, and continues a file in the layout of release 0.7.0.
 * Method: the kernel counts the written bytes, and the test creates that release's tables.
 * tests/released/test_services.py continues from files that the releases wrote themselves. */
#include <check.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hash.h"
#include "store/store_sqlite.h"
#include "support/check_main.h"
#include "support/folder.h"

enum kind { PLAIN, HISTORY, TEMPORARY };
enum { ROUNDS = 24, NEW_KEYS = 128, CHANGED_KEYS = 32, VALUE_SIZE = 700, CACHE_SIZE = 1 << 20 };

static const char *const released_tables[] = {
    [PLAIN] = "DROP TABLE entries;"
              "CREATE TABLE entries(key BLOB PRIMARY KEY, value BLOB) WITHOUT ROWID",
    [HISTORY] = "DROP TABLE entries; DROP TABLE history;"
                "CREATE TABLE entries(key BLOB PRIMARY KEY, since INTEGER, value BLOB) "
                "WITHOUT ROWID;"
                "CREATE TABLE history(key BLOB, since INTEGER, value BLOB, "
                "PRIMARY KEY(key, since)) WITHOUT ROWID",
};

static char folder[256], path[300];

static void setup(void)
{
    folder_make(folder, sizeof folder);
    (void)snprintf(path, sizeof path, "%s/state", folder);
}

static void teardown(void)
{
    folder_remove(folder);
}

static uint64_t bytes_written(void)
{
    FILE *file = fopen("/proc/self/io", "re");
    char text[512] = "";

    ck_assert_ptr_nonnull(file);
    ck_assert_uint_gt(fread(text, 1, sizeof text - 1, file), 0);
    ck_assert_int_eq(fclose(file), 0);
    const char *count = strstr(text, "wchar:");

    ck_assert_ptr_nonnull(count);
    return strtoull(count + strlen("wchar:"), NULL, 10);
}

static struct store *open_store(enum kind kind)
{
    struct store *store = NULL;
    const enum tally_err err = kind == PLAIN ? store_sqlite_open(path, &store, NULL)
                               : kind == HISTORY
                                   ? store_sqlite_open_history(path, &store, NULL)
                                   : store_sqlite_open_temporary(CACHE_SIZE, &store);

    ck_assert_int_eq(err, TALLY_OK);
    return store;
}

/* The store creates the file, so that its pages have room for their checksums. */
static void create_released_file(enum kind kind)
{
    struct store *store = open_store(kind);
    sqlite3 *db = NULL;

    ck_assert_int_eq(store_sqlite_commit(store, NULL), TALLY_OK);
    store_close(store);
    ck_assert_int_eq(sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, "tally-checksums"), 0);
    ck_assert_int_eq(sqlite3_exec(db, "PRAGMA secure_delete=ON", NULL, NULL, NULL), 0);
    ck_assert_int_eq(sqlite3_exec(db, released_tables[kind], NULL, NULL, NULL), 0);
    ck_assert_int_eq(sqlite3_close(db), 0);
}

/* Like most keys of a ledger's state, these are in no order. */
static struct bytes key_of(uint32_t number, struct tally_hash *hash)
{
    hash_leaf((const uint8_t *)&number, sizeof number, hash);
    return bytes_of(hash, sizeof *hash);
}

/* Each round adds keys, and changes the first ones. A value consists of its round's number. */
static void write_rounds(struct store *store, enum kind kind, uint32_t first, uint32_t last)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t round = first; round <= last && err == TALLY_OK; round++) {
        uint8_t value[VALUE_SIZE];

        memset(value, (int)round, sizeof value);
        for (uint32_t i = 0; i < CHANGED_KEYS + NEW_KEYS && err == TALLY_OK; i++) {
            struct tally_hash hash;
            const struct store_put put = {
                .family = STORE_STATE,
                .key = key_of(i < CHANGED_KEYS ? i : round * NEW_KEYS + i, &hash),
                .value = bytes_of(value, sizeof value)};

            err = store_put(store, &put, 1, NULL);
        }
        if (err == TALLY_OK && kind == HISTORY) err = store_sqlite_mark(store, round, NULL);
        if (err == TALLY_OK && kind != TEMPORARY) err = store_sqlite_commit(store, NULL);
    }
    ck_assert_int_eq(err, TALLY_OK);
}

/* Return the round that wrote this key's value. */
static uint32_t round_of(struct store *store, uint32_t number)
{
    struct tally_hash hash;
    struct store_value value;

    ck_assert_int_eq(store_get(store, STORE_STATE, key_of(number, &hash), &value, NULL),
                     TALLY_OK);
    ck_assert_uint_eq(value.size, VALUE_SIZE);
    const uint32_t round = value.data[0];

    store_value_free(&value);
    return round;
}

START_TEST(a_put_writes_less_than_a_page)
{
    const uint64_t before = bytes_written();
    struct store *store = open_store(_i);

    write_rounds(store, _i, 1, ROUNDS);
    store_close(store);
    const uint64_t each = (bytes_written() - before) / ROUNDS / (CHANGED_KEYS + NEW_KEYS);

    ck_assert_uint_gt(each, VALUE_SIZE / 4);
    ck_assert_uint_lt(each, _i == TEMPORARY ? 1500 : 3500);
}
END_TEST

START_TEST(a_released_file_continues)
{
    create_released_file(_i);
    struct store *store = open_store(_i);

    write_rounds(store, _i, 1, 2);
    store_close(store);
    store = open_store(_i);
    write_rounds(store, _i, 3, 4);
    ck_assert_uint_eq(round_of(store, 0), 4);
    ck_assert_uint_eq(round_of(store, NEW_KEYS + CHANGED_KEYS), 1);
    for (uint32_t mark = 1; _i == HISTORY && mark <= 4; mark++) {
        struct store *reader = NULL;

        ck_assert_int_eq(store_sqlite_open_reader(path, (struct store_alarm){0}, &reader, NULL),
                         TALLY_OK);
        ck_assert_int_eq(store_sqlite_seek(reader, mark, mark, NULL), TALLY_OK);
        ck_assert_uint_eq(round_of(reader, 0), mark);
        store_close(reader);
    }
    store_close(store);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("store_layout");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_put_writes_less_than_a_page, PLAIN, TEMPORARY + 1);
    tcase_add_loop_test(cases, a_released_file_continues, PLAIN, HISTORY + 1);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
