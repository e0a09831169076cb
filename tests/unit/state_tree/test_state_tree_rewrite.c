/* Goal: a large state tree file is rewritten in steps, and then has exactly the current tree.
 * Method: a tree changes, is saved and is loaded again in turns, beside one that stays in
 * memory. The sizes of the files show how much each save has written. */
#include "ledger/state_tree/state_tree.h"

#include <check.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/folder.h"

enum { LEAVES = 50000, KEYS = 55000, CHANGES = 300, TURNS_MAX = 80 };

static char folder[64], path[96], new_path[128];
static struct state_tree *tree, *reference;
static struct state_tree_leaf leaves[KEYS];
static uint64_t turn, whole;

static uint64_t size_of(const char *name)
{
    struct stat status;

    return stat(name, &status) == 0 ? (uint64_t)status.st_size : 0;
}

/* Give `count` leaves a new value in both trees. */
static void change(uint64_t count)
{
    struct tally_hash root, expected;

    turn++;
    for (uint64_t i = 0; i < count; i++) {
        const uint64_t value[2] = {(turn * 7919 + i) % KEYS, turn};

        hash_sha256(&value[0], sizeof value[0], &leaves[i].key_path);
        hash_sha256(value, sizeof value, &leaves[i].value);
    }
    ck_assert(state_tree_put(tree, leaves, count));
    ck_assert(state_tree_put(reference, leaves, count));
    state_tree_root(tree, &root);
    state_tree_root(reference, &expected);
    ck_assert_mem_eq(&root, &expected, sizeof root);
}

static void save_and_load(void)
{
    uint64_t size = 0;

    ck_assert_int_eq(state_tree_save(tree, path, NULL, NULL, &size, NULL), TALLY_OK);
    ck_assert_uint_eq(size, size_of(path));
    state_tree_close(tree);
    tree = state_tree_open();
    ck_assert(state_tree_load(tree, path, &size));
}

static void next_turn(void)
{
    ck_assert_uint_lt(turn, TURNS_MAX);
    change(CHANGES);
    save_and_load();
}

/* Change the tree until its rewrite has begun. */
static void begin(void)
{
    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/map", folder);
    snprintf(new_path, sizeof new_path, "%s.new", path);
    tree = state_tree_open();
    reference = state_tree_open();
    turn = 0;
    change(LEAVES);
    save_and_load();
    whole = size_of(path);
    while (size_of(new_path) == 0) next_turn();
    ck_assert_uint_lt(size_of(new_path), whole / 2);
}

static void end(void)
{
    state_tree_close(tree);
    state_tree_close(reference);
    folder_remove(folder);
}

/* In the second run, a power failure has cut off the trailer of the first step. */
START_TEST(no_save_writes_half_of_the_tree)
{
    if (_i == 1) ck_assert_int_eq(truncate(new_path, (off_t)size_of(new_path) - 1), 0);
    for (uint64_t copied = size_of(new_path); copied > 0; copied = size_of(new_path)) {
        next_turn();
        ck_assert_uint_lt(size_of(size_of(new_path) > 0 ? new_path : path), copied + whole / 2);
    }
    ck_assert_uint_lt(size_of(path), whole * 3 / 2);
    change(KEYS); /* reads every node of the new file */
}
END_TEST

static bool goes_on(void *context)
{
    return (*(int *)context)-- > 0;
}

/* The save is cancelled before the step's nodes, before its trailer, or after it. */
START_TEST(a_cancelled_save_keeps_the_earlier_steps)
{
    const uint64_t copied = size_of(new_path);
    int calls = _i;

    change(CHANGES);
    ck_assert_int_eq(state_tree_save(tree, path, goes_on, &calls, &(uint64_t){0}, NULL),
                     TALLY_E_BUSY);
    ck_assert_uint_ge(size_of(new_path), copied);
    next_turn();
    ck_assert_uint_gt(size_of(new_path), copied * 3 / 2);
}
END_TEST

START_TEST(the_file_is_bounded_if_every_rewrite_is_cancelled)
{
    for (uint64_t before = 0; size_of(path) > before; next_turn()) {
        before = size_of(path);
        ck_assert_uint_lt(before, whole * 7 / 2);
        state_tree_cancel_rewrite(path);
    }
    change(KEYS);
}
END_TEST

/* A rewrite does not check the leaves that it copies. */
START_TEST(copied_damage_is_found_when_it_is_read)
{
    folder_flip(new_path, 20, 1);
    while (size_of(new_path) > 0) {
        ck_assert_uint_lt(turn++, TURNS_MAX);
        save_and_load();
    }
    for (uint64_t i = 0; i < KEYS; i++) hash_sha256(&i, sizeof i, &leaves[i].key_path);
    ck_assert(!state_tree_put(tree, leaves, KEYS));
    state_tree_remove(path);
    ck_assert_uint_eq(size_of(path), 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("state tree rewrite");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_loop_test(tcase, no_save_writes_half_of_the_tree, 0, 2);
    tcase_add_loop_test(tcase, a_cancelled_save_keeps_the_earlier_steps, 0, 3);
    tcase_add_test(tcase, the_file_is_bounded_if_every_rewrite_is_cancelled);
    tcase_add_test(tcase, copied_damage_is_found_when_it_is_read);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
