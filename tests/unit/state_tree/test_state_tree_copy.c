/* Goal: an attached copy equals its source, and holds only what the file lacks.
 * Method: seeded sequences of changes, saves and evictions, beside a tree that stays in memory.
 * The root is copied, so only proofs of all leaves show that the nodes below it are right. */
#include "ledger/state_tree/state_tree.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/folder.h"

enum { KEYS = 400, STEPS = 30, SEEDS = 12, PROOF_MAX = 16384 };

static char folder[64], path[96];
static struct state_tree *tree, *reference;
static struct state_tree_leaf leaves[KEYS]; /* the value of an absent key is zeros */
static uint64_t size, version;
static uint32_t unsaved; /* the first generation that the file lacks */

static void set(uint64_t key, uint64_t value)
{
    hash_sha256(&value, sizeof value, &leaves[key].value);
    ck_assert(state_tree_put(tree, &leaves[key], 1));
    ck_assert(state_tree_put(reference, &leaves[key], 1));
}

static void save(struct state_tree *source)
{
    ck_assert_int_eq(state_tree_save(source, path, NULL, NULL, &size, NULL), TALLY_OK);
}

static void evict(void)
{
    struct state_tree *copy = state_tree_copy_changes(tree, unsaved);

    ck_assert(state_tree_attach(copy, path, size));
    state_tree_replace(tree, copy);
}

static void assert_refused(uint64_t saved_size)
{
    struct state_tree *copy = state_tree_copy_changes(tree, unsaved);

    ck_assert(!state_tree_attach(copy, path, saved_size));
    state_tree_close(copy);
}

static void keep(void)
{
    state_tree_keep(tree, ++version);
    state_tree_keep(reference, version);
}

static void compare_proofs(void)
{
    static uint8_t found[PROOF_MAX], expected[PROOF_MAX];

    for (size_t key = 0; key < KEYS; key++) {
        struct bytes_writer one = bytes_writer(found, sizeof found);
        struct bytes_writer other = bytes_writer(expected, sizeof expected);

        ck_assert(state_tree_prove(tree, version, &leaves[key], 1, &one) == TALLY_OK &&
                  state_tree_prove(reference, version, &leaves[key], 1, &other) == TALLY_OK &&
                  memcmp(found, expected, sizeof found) == 0);
    }
}

static void begin(void)
{
    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/map", folder);
    memset(leaves, 0, sizeof leaves);
    for (uint64_t key = 0; key < KEYS; key++) {
        hash_sha256(&key, sizeof key, &leaves[key].key_path);
        if (key % 4 == 0) leaves[key].key_path.bytes[0] = 0; /* for forks with an empty side */
    }
    tree = state_tree_open();
    reference = state_tree_open();
    set(0, 0);
    save(tree);
    unsaved = 0;
}

static void end(void)
{
    state_tree_close(tree);
    state_tree_close(reference);
    folder_remove(folder);
}

/* There are two values, so a subtree often returns to an earlier state. */
static void change(unsigned *seed, int step)
{
    for (int count = rand_r(seed) % step; count > 0; count--) {
        const int key = rand_r(seed) % (step * KEYS / STEPS);

        set((uint64_t)key, (uint64_t)rand_r(seed) % 2);
    }
    keep();
}

START_TEST(changes_during_saves_survive_eviction)
{
    unsigned seed = (unsigned)_i;

    for (int step = 1; step <= STEPS; step++) {
        change(&seed, step);
        const uint32_t next = state_tree_begin_generation(tree);
        struct state_tree *copy = state_tree_copy_changes(tree, unsaved);

        change(&seed, step);
        if (rand_r(&seed) % 4 == 0) evict();
        if (rand_r(&seed) % 4 != 0) { /* otherwise the save fails */
            ck_assert(state_tree_attach(copy, path, size));
            save(copy);
            if (rand_r(&seed) % 4 != 0) unsaved = next; /* or it fails after it has written */
        }
        state_tree_close(copy);
        if (rand_r(&seed) % 3 != 0) continue;
        evict();
        if (rand_r(&seed) % 2 == 0) keep(); /* otherwise the version has the previous nodes */
        compare_proofs();
    }
}
END_TEST

static void fill_and_save(void)
{
    evict(); /* so that the save appends */
    for (uint64_t key = 0; key < KEYS; key++) set(key, 0);
    save(tree);
    unsaved = state_tree_begin_generation(tree);
}

START_TEST(saved_nodes_are_not_copied)
{
    fill_and_save();
    set(1, 1);
    struct state_tree *copy = state_tree_copy_changes(tree, unsaved);

    ck_assert_uint_lt(state_tree_memory(copy).current, state_tree_memory(tree).current / 10);
    state_tree_close(copy);
}
END_TEST

START_TEST(an_older_snapshot_is_refused)
{
    const uint64_t older = size;

    fill_and_save();
    assert_refused(older);
    set(1, 1);
    struct state_tree *copy = state_tree_copy_changes(tree, unsaved);

    ck_assert(!state_tree_attach(copy, path, older) && state_tree_attach(copy, path, size));
    state_tree_replace(tree, copy);
    keep();
    compare_proofs();
}
END_TEST

/* The file ends with the root's right child, the root and the trailer. */
START_TEST(a_damaged_fork_is_refused)
{
    enum { FORK = 80, TRAILER = 64 };

    fill_and_save();
    for (uint64_t key = 0; key < KEYS; key++) set(key, 1);
    folder_flip(path, (long)(size - TRAILER - FORK - FORK), 1);
    assert_refused(size);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("state tree copy");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_loop_test(tcase, changes_during_saves_survive_eviction, 0, SEEDS);
    tcase_add_test(tcase, saved_nodes_are_not_copied);
    tcase_add_test(tcase, an_older_snapshot_is_refused);
    tcase_add_test(tcase, a_damaged_fork_is_refused);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
