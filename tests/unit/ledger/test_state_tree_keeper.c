/* Goal: wherever a process ends, the next one has the map without reading all entries; and
 * what it has to read stays little. Method: a map that never ends is the reference for one that
 * changes at random, and starts again beside saves, torn files and failures. */
#include <sched.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "ledger/state_tree/keeper.h"
#include "store/store_internal.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/store_mem.h"

enum { KEY_PATHS = 3000, MANY = KEEPER_DUE / 3 };

static char folder[64], database[80], path[96];
static struct store *store;
static struct ledger_state *state;
static struct state_tree_keeper *keeper;
static struct state_tree *state_tree, *reference;
static uint64_t turn;
static atomic_int lacking; /* bytes of free space */

/* In the place of libc's. */
int statvfs(const char *restrict file, struct statvfs *restrict buf)
{
    ck_assert_str_eq(file, database);
    *buf = (struct statvfs){.f_frsize = 1, .f_bavail = KEEPER_SPACE_LEFT - lacking};
    return 0;
}

static void flush(void)
{
    ck_assert_int_eq(keeper_flush(keeper, state), TALLY_OK);
    ck_assert_int_eq(state_flush(state, NULL), TALLY_OK);
    keeper_flushed(keeper, state_tree);
}

/* Neighbours, so that most of the file stays as it is; many of them several times. */
static void change(size_t count)
{
    static struct state_tree_leaf leaves[KEEPER_DUE], copy[KEEPER_DUE];

    turn++;
    for (size_t i = 0; i < count; i++) {
        const uint64_t key_path = (turn * 97 + i % 300) % KEY_PATHS;

        leaves[i] = (struct state_tree_leaf){
            .key_path = {{(uint8_t)(key_path >> 4), (uint8_t)(key_path << 4)}}};
        hash_sha256(&turn, sizeof turn, &leaves[i].value);
        copy[i] = leaves[i];
    }
    ck_assert_int_eq(keeper_note(keeper, state, leaves, count), TALLY_OK);
    ck_assert(state_tree_put(state_tree, leaves, count) &&
              state_tree_put(reference, copy, count));
    flush();
}

static bool count_key(void *context, struct bytes key, struct bytes value)
{
    (void)key, (void)value;
    return ++*(size_t *)context > 0;
}

static size_t notes(void)
{
    size_t count = 0;

    ck_assert_int_eq(
        store_scan_back(store, STORE_META, bytes_of("note", 4), count_key, &count, NULL),
        TALLY_OK);
    return count;
}

static void until_saved(void)
{
    change(KEEPER_DUE);
    while (notes() > 0) {
        (void)sched_yield();
        flush();
    }
}

static void start_again(void)
{
    struct tally_hash root;

    keeper_close(keeper);
    state_tree_close(state_tree);
    keeper = keeper_open(store);
    state_tree_root(reference, &root);
    ck_assert_int_eq(keeper_restore(keeper, &root, &state_tree, NULL), TALLY_OK);
}

static off_t file_size(void)
{
    struct stat status;

    return stat(path, &status) == 0 ? status.st_size : 0;
}

static void setup(void)
{
    lacking = 0;
    folder_make(folder, sizeof folder);
    snprintf(database, sizeof database, "%s/db", folder);
    snprintf(path, sizeof path, "%s.map", database);
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    store->path = database;
    ck_assert_int_eq(state_open(store, &state), TALLY_OK);
    keeper = keeper_open(store);
    state_tree = state_tree_open();
    reference = state_tree_open();
    for (int i = 0; i < 40; i++) change(300);
    keeper_renew(keeper, state_tree);
    flush();
}

static void teardown(void)
{
    keeper_close(keeper);
    state_tree_close(state_tree);
    state_tree_close(reference);
    state_close(state);
    store_close(store);
    folder_remove(folder);
}

START_TEST(ends_anywhere)
{
    const off_t whole = file_size();

    for (int i = 1; i < 100; i++) {
        change(i % 2 == 0 ? MANY : 1);
        if (i % 9 == 0) until_saved();
        if (i % _i == 0) start_again();
        ck_assert_ptr_nonnull(state_tree);
    }
    until_saved();
    ck_assert_int_lt(file_size(), 4 * whole);
}
END_TEST

START_TEST(half_a_save)
{
    for (int i = 0; i < 3; i++) {
        change(10);
        ck_assert_int_eq(truncate(path, file_size() + 1000), 0);
        start_again();
        ck_assert_ptr_nonnull(state_tree);
        until_saved();
    }
}
END_TEST

/* The store does not know of it yet. */
START_TEST(file_was_written_again)
{
    until_saved();
    change(10);
    change(MANY);
    keeper_renew(keeper, state_tree);
    start_again();
    ck_assert_ptr_nonnull(state_tree);
    flush();
    ck_assert_int_eq(truncate(path, file_size() + 1000), 0); /* now it does */
    start_again();
    ck_assert_ptr_nonnull(state_tree);
}
END_TEST

/* A save that fails after its rename leaves a file that the keeper does not know. */
START_TEST(a_replaced_file_is_appended_to)
{
    uint64_t size = 0;

    until_saved();
    change(10);
    ck_assert_int_eq(state_tree_save(reference, path, NULL, NULL, &size, NULL), TALLY_OK);
    until_saved();
    ck_assert_int_gt(file_size(), (off_t)size);
    ck_assert_int_lt(file_size(), (off_t)(size + size / 4));
    start_again();
    ck_assert_ptr_nonnull(state_tree);
}
END_TEST

START_TEST(older_file_is_not_taken)
{
    const off_t size = file_size();

    until_saved();
    ck_assert_int_eq(truncate(path, size), 0);
    start_again();
    ck_assert_ptr_null(state_tree);
}
END_TEST

START_TEST(little_space)
{
    const off_t size = file_size();
    char begun[128];

    snprintf(begun, sizeof begun, "%s.new", path);
    ck_assert_int_eq(link(path, begun), 0);
    lacking = 1;
    for (int i = 0; i < 8; i++) change(MANY);
    change(KEEPER_DUE);
    ck_assert_int_ne(access(begun, F_OK), 0);
    start_again();
    ck_assert_ptr_nonnull(state_tree);
    ck_assert_int_eq(file_size(), size);
    lacking = 0;
    until_saved();
    ck_assert_int_gt(file_size(), size);
}
END_TEST

/* At a start nobody else looks at the disk. */
START_TEST(space_ends_while_it_is_written)
{
    struct tally_diag why;
    char begun[128];

    lacking = 1;
    keeper_renew(keeper, state_tree);
    ck_assert(keeper_failed(keeper, &why));
    ck_assert_ptr_nonnull(strstr(why.text, "because disk space is low"));
    snprintf(begun, sizeof begun, "%s.new", path);
    ck_assert(access(path, F_OK) != 0 && access(begun, F_OK) != 0);
}
END_TEST

START_TEST(store_in_memory_has_no_file)
{
    store->path = NULL;
    keeper_close(keeper);
    keeper = keeper_open(store);
    change(KEEPER_DUE);
    ck_assert(!keeper_failed(keeper, &(struct tally_diag){""}));
}
END_TEST

/* The one that is there stays good, and grows no more. */
START_TEST(no_second_file)
{
    const off_t whole = file_size();
    struct tally_diag why;
    char in_the_way[128];

    snprintf(in_the_way, sizeof in_the_way, "%s.new", path);
    ck_assert_int_eq(mkdir(in_the_way, 0700), 0);
    while (!keeper_failed(keeper, &why)) {
        (void)sched_yield();
        change(notes() == 0 ? KEEPER_DUE : 0);
    }
    ck_assert_int_lt(file_size(), 3 * whole);
    start_again();
    ck_assert_ptr_nonnull(state_tree);
    ck_assert_int_eq(rmdir(in_the_way), 0);
    until_saved();
    ck_assert_int_eq(file_size(), whole);
}
END_TEST

/* That is told once, no notes pile up, and it comes back. */
START_TEST(file_cannot_be_written)
{
    struct tally_diag why;

    ck_assert(unlink(path) == 0 && mkdir(path, 0700) == 0);
    until_saved();
    ck_assert(keeper_failed(keeper, &why));
    ck_assert_ptr_nonnull(strstr(why.text, path));
    change(KEEPER_DUE);
    ck_assert(!keeper_failed(keeper, &why));
    ck_assert_uint_eq(notes(), 0);
    ck_assert_int_eq(rmdir(path), 0);
    change(KEEPER_DUE);
    change(1);
    start_again();
    ck_assert_ptr_nonnull(state_tree);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("map keeper");
    TCase *tcase = tcase_create("all");

    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, ends_anywhere, 3, 6);
    tcase_add_test(tcase, half_a_save);
    tcase_add_test(tcase, file_was_written_again);
    tcase_add_test(tcase, a_replaced_file_is_appended_to);
    tcase_add_test(tcase, older_file_is_not_taken);
    tcase_add_test(tcase, little_space);
    tcase_add_test(tcase, space_ends_while_it_is_written);
    tcase_add_test(tcase, store_in_memory_has_no_file);
    tcase_add_test(tcase, no_second_file);
    tcase_add_test(tcase, file_cannot_be_written);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
