/* Goal: the memory budget changes no root and no proof, and the state tree stays within it.
 * Method: seeded random changes, with a budget so small that nearly every save evicts. The
 * reference is a tree or ledger that keeps everything in memory. */
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "ledger/state_tree/keeper.h"
#include "store/budget.h"
#include "store/store_internal.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/ledger/random_history.h"
#include "support/store_mem.h"

enum { TURNS = 120, CHANGES = 60, KEYS = 6000, SHARE = 48 << 10, PROOF_SIZE = 8192 };

static char folder[64], database[80], path[96];
static struct store *store;
static uint64_t draws;

/* These replace the C library's: the disk has space, and the test needs no durability. */
int statvfs(const char *restrict file, struct statvfs *restrict buf)
{
    (void)file;
    *buf = (struct statvfs){.f_frsize = 1, .f_bavail = KEEPER_SPACE_LEFT};
    return 0;
}

int fdatasync(int fildes)
{
    return fildes < 0 ? -1 : 0;
}

int fsync(int fd)
{
    return fdatasync(fd);
}

static uint64_t draw(uint64_t below)
{
    draws = draws * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (draws >> 33) % below;
}

static void use_share(size_t state_tree)
{
    struct budget budget = budget_divide(BUDGET_MIB_MIN);

    budget.state_tree = state_tree;
    budget_set(budget);
}

static void setup(void)
{
    folder_make(folder, sizeof folder);
    snprintf(database, sizeof database, "%s/db", folder);
    snprintf(path, sizeof path, "%s.map", database);
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    store->path = database;
}

static void teardown(void)
{
    store_close(store);
    folder_remove(folder);
    budget_set(budget_divide(BUDGET_MIB_DEFAULT));
}

/* ---- the tree ---- */

static struct state_tree *small, *whole;
static struct state_tree_leaf written[TURNS + 1]; /* one leaf of each version */
static _Atomic uint64_t newest;
static atomic_bool differs;

static enum tally_err prove(struct state_tree *tree, uint64_t version, struct tally_hash *ret)
{
    uint8_t proof[PROOF_SIZE];
    struct bytes_writer writer = bytes_writer(proof, sizeof proof);
    const enum tally_err err = state_tree_prove(tree, version, &written[version], 1, &writer);

    hash_sha256(proof, writer.at, ret);
    return err;
}

/* Return false if one of the trees has dropped the version. */
static bool compare(uint64_t version)
{
    struct tally_hash ours, theirs;
    const enum tally_err our = prove(small, version, &ours);
    const enum tally_err their = prove(whole, version, &theirs);

    if (our == TALLY_E_NOT_FOUND || their == TALLY_E_NOT_FOUND) return false;
    if (our != TALLY_OK || their != TALLY_OK || !hash_equal(&ours, &theirs)) differs = true;
    return true;
}

static void *compare_beside(void *unused)
{
    for (uint64_t i = 0, last = 0; last < TURNS; i++) {
        last = newest;
        if (last > i % 8) (void)compare(last - i % 8);
        (void)sched_yield();
    }
    return unused;
}

static void change(struct state_tree_keeper *keeper, struct ledger_state *state, uint64_t turn)
{
    struct state_tree_leaf leaves[CHANGES];
    const size_t count = 1 + draw(CHANGES);
    const uint64_t value = draw(UINT32_MAX);

    for (size_t i = 0; i < count; i++) {
        const uint64_t key = draw(KEYS);

        hash_sha256(&key, sizeof key, &leaves[i].key_path);
        hash_sha256(&value, sizeof value, &leaves[i].value);
    }
    written[turn] = leaves[0];
    ck_assert_int_eq(keeper_note(keeper, state, leaves, count), TALLY_OK);
    ck_assert(state_tree_put(small, leaves, count));
    ck_assert(state_tree_put(whole, leaves, count));
    ck_assert_int_eq(keeper_flush(keeper, state), TALLY_OK);
    ck_assert_int_eq(state_flush(state, NULL), TALLY_OK);
    keeper_flushed(keeper, small);
}

START_TEST(the_tree_gives_the_same_proofs_in_less_memory)
{
    struct ledger_state *state = NULL;
    struct tally_hash roots[2];
    pthread_t thread;

    draws = (uint64_t)_i;
    newest = 0;
    use_share(SHARE);
    ck_assert_int_eq(state_open(store, &state), TALLY_OK);
    struct state_tree_keeper *keeper = keeper_open(store);

    small = state_tree_open();
    whole = state_tree_open();
    ck_assert_int_eq(pthread_create(&thread, NULL, compare_beside, NULL), 0);
    for (uint64_t turn = 1; turn <= TURNS; turn++) {
        do change(keeper, state, turn);
        while (draw(3) == 0);
        state_tree_keep(small, turn);
        state_tree_keep(whole, turn);
        newest = turn;
        state_tree_root(small, &roots[0]);
        state_tree_root(whole, &roots[1]);
        ck_assert(hash_equal(&roots[0], &roots[1]));
        for (uint64_t back = 0; back < STATE_TREE_KEPT_MIN && back < turn; back++)
            ck_assert(compare(turn - back));
        ck_assert_uint_lt(state_tree_memory(small).current, (size_t)3 * SHARE);
        ck_assert_uint_lt(state_tree_memory(small).retained, (size_t)24 * SHARE);
    }
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert(!differs);
    ck_assert_uint_gt(state_tree_memory(whole).current, (size_t)5 * SHARE);
    keeper_close(keeper);
    state_tree_close(small);
    state_tree_close(whole);
    state_close(state);
}
END_TEST

/* Without checkpoints, nothing may accumulate for the newest retained version. */
START_TEST(changes_after_the_last_version_retain_nothing)
{
    struct state_tree *tree = state_tree_open();
    struct state_tree_leaf leaf = {.value = {{1}}};

    ck_assert(state_tree_put(tree, &leaf, 1));
    state_tree_keep(tree, 1);
    for (int i = 0; i < 100; i++) ck_assert(state_tree_put(tree, &leaf, 1));
    ck_assert_uint_eq(state_tree_memory(tree).retained, state_tree_memory(tree).current);
    state_tree_close(tree);
}
END_TEST

/* ---- a ledger ---- */

static struct ledger *restart(struct ledger *ledger, bool loses_file)
{
    ledger_close(ledger);
    if (loses_file) (void)unlink(path);
    ck_assert_int_eq(ledger_open(store, &ledger, NULL), TALLY_OK);
    return ledger;
}

/* Every StateRoot record contains the tree's root, so the ledger's root covers all of them. */
START_TEST(a_ledger_has_the_same_root)
{
    static struct random_history history;
    struct ledger_run *const source = &history.run.run;
    struct ledger_block_result result;
    struct ledger *ledger = NULL;

    draws = (uint64_t)_i;
    random_history_open(&history, draws, 40);
    use_share(3 << 10);
    for (uint64_t index = 1; index <= store_last(source->store); index++) {
        struct buffer *block = NULL;

        ck_assert_int_eq(store_hold(source->store, index, &block, NULL), TALLY_OK);
        const struct store_block stored = {index, buffer_bytes(block)};
        const struct store_append append = {.blocks = &stored, .blocks_count = 1};

        if (index == 1) {
            ck_assert_int_eq(
                ledger_create_block(store, &source->fixture.ledger_id, stored.data, NULL),
                TALLY_OK);
        } else {
            if (ledger == NULL || draw(8) == 0) ledger = restart(ledger, draw(2) == 0);
            ck_assert_int_eq(store_append(store, &append, NULL), TALLY_OK);
            ck_assert_int_eq(ledger_apply(ledger, stored.data, false, &result, NULL), TALLY_OK);
            ck_assert_int_eq(ledger_flush(ledger, NULL), TALLY_OK);
        }
        buffer_release(block);
    }
    ledger = restart(ledger, true);
    const struct ledger_boundary ours = ledger_boundary(ledger);
    const struct ledger_boundary theirs = ledger_boundary(source->ledger);

    ck_assert(hash_equal(&ours.root, &theirs.root));
    ck_assert_uint_eq(state_tree_memory(ledger_state_tree(ledger)).current, 0);
    ledger_close(ledger);
    random_history_close(&history);
}
END_TEST

START_TEST(the_shares_fit_in_the_budget)
{
    for (size_t mib = BUDGET_MIB_MIN; mib <= 1 << 20; mib += mib < 1024 ? 8 : mib) {
        const struct budget budget = budget_divide(mib);

        ck_assert_uint_ge(budget.state_tree, 32 << 20);
        ck_assert_uint_le(budget.write_buffers, 256 << 20);
        ck_assert_uint_lt(budget.block_cache + 2 * budget.write_buffers + budget.state_tree +
                              2 * budget.recent_blocks + budget.value_cache / 8 * 9,
                          budget.total - (98 << 20));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("memory budget");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, the_tree_gives_the_same_proofs_in_less_memory, 1, 4);
    tcase_add_test(tcase, changes_after_the_last_version_retain_nothing);
    tcase_add_loop_test(tcase, a_ledger_has_the_same_root, 1, 5);
    tcase_add_test(tcase, the_shares_fit_in_the_budget);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
