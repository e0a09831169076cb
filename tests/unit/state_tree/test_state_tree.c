/* Goal: a map has the root that its rules give, and a proof says what is so and nothing else.
 * Method: the rules as recursive definitions are the reference for random histories; every byte
 * of proofs, and what they are said to prove, is changed; a known answer of another program. */
#include "ledger/state_tree/state_tree.h"

#include <check.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/folder.h"

enum { LEAVES_MAX = 900, ASKED_MAX = 12, PROOF_MAX = 32 * 1024 };

static uint64_t seed;

static uint64_t draw(uint64_t below)
{
    seed += UINT64_C(0x9e3779b97f4a7c15);
    uint64_t z = seed;

    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return (z ^ z >> 31) % below;
}

/* Leaf `number` with a value of its own for each turn; many places begin alike. */
static struct state_tree_leaf leaf_of(uint64_t number, uint64_t turn)
{
    const uint64_t value[2] = {number, turn}, group = number / 5;
    struct state_tree_leaf leaf;
    struct tally_hash head;

    hash_sha256(&number, sizeof number, &leaf.key_path);
    hash_sha256(&group, sizeof group, &head);
    memcpy(leaf.key_path.bytes, head.bytes, 3);
    hash_sha256(value, sizeof value, &leaf.value);
    return leaf;
}

/* ---- the reference: all leaves in a list, and the rules as written ---- */

struct list {
    size_t count;
    struct state_tree_leaf leaves[LEAVES_MAX]; /* ascending */
};

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct tally_hash));
}

static void list_put(struct list *list, const struct state_tree_leaf *leaf)
{
    size_t at = 0;

    while (at < list->count && compare(&list->leaves[at], leaf) < 0) at++;
    if (at == list->count || compare(&list->leaves[at], leaf) != 0) {
        ck_assert_uint_lt(list->count, LEAVES_MAX);
        memmove(&list->leaves[at + 1], &list->leaves[at], (list->count++ - at) * sizeof *leaf);
    }
    list->leaves[at] = *leaf;
}

static void list_root(const struct state_tree_leaf *leaves, size_t count, uint32_t depth,
                      struct tally_hash *ret_hash)
{
    uint8_t input[65] = {0x02};
    struct tally_hash sides[2];
    size_t left = 0;

    memset(ret_hash, 0, sizeof *ret_hash);
    if (count == 0) return;
    memcpy(input + 1, leaves, 64);
    if (count > 1) {
        while (left < count && (leaves[left].key_path.bytes[depth / 8] & 128 >> depth % 8) == 0)
            left++;
        list_root(leaves, left, depth + 1, &sides[0]);
        list_root(leaves + left, count - left, depth + 1, &sides[1]);
        input[0] = 0x03;
        memcpy(input + 1, sides, 64);
    }
    hash_sha256(input, sizeof input, ret_hash);
}

static void check_root(const struct state_tree *state_tree, const struct list *list)
{
    struct tally_hash root, expected;

    state_tree_root(state_tree, &root);
    list_root(list->leaves, list->count, 0, &expected);
    ck_assert_mem_eq(&root, &expected, sizeof root);
}

/* Some places, some of them empty, as the list has them. */
static size_t ask(const struct list *list, uint64_t range, struct state_tree_leaf *ret_leaves)
{
    size_t count = 1 + (size_t)draw(ASKED_MAX), kept = 0;

    for (size_t i = 0; i < count; i++) {
        struct state_tree_leaf *leaf = &ret_leaves[i];
        const struct state_tree_leaf *found;

        *leaf = leaf_of(draw(range), 0);
        if (draw(4) == 0) leaf->key_path.bytes[draw(32)] ^= (uint8_t)(1u << draw(8));
        found = bsearch(leaf, list->leaves, list->count, sizeof *leaf, compare);
        leaf->value = found == NULL ? (struct tally_hash){{0}} : found->value;
    }
    qsort(ret_leaves, count, sizeof *ret_leaves, compare);
    for (size_t i = 1; i < count; i++) {
        if (compare(&ret_leaves[kept], &ret_leaves[i]) != 0) ret_leaves[++kept] = ret_leaves[i];
    }
    return kept + 1;
}

static void check_proof(struct state_tree *state_tree, uint64_t number, const struct list *list,
                        uint64_t range)
{
    struct state_tree_leaf leaves[ASKED_MAX];
    const size_t count = ask(list, range, leaves), one = (size_t)draw(count);
    uint8_t room[PROOF_MAX];
    struct bytes_writer writer = bytes_writer(room, sizeof room);
    struct tally_hash root;

    list_root(list->leaves, list->count, 0, &root);
    ck_assert_int_eq(state_tree_prove(state_tree, number, leaves, count, &writer), TALLY_OK);
    const struct bytes proof = bytes_of(room, writer.at);

    ck_assert(state_tree_verify(&root, leaves, count, proof));
    /* With one thing changed. */
    room[draw(proof.size)] ^= (uint8_t)(1u << draw(8));
    ck_assert(!state_tree_verify(&root, leaves, count, proof));
    writer = bytes_writer(room, sizeof room);
    ck_assert_int_eq(state_tree_prove(state_tree, number, leaves, count, &writer), TALLY_OK);
    ck_assert(!state_tree_verify(&root, leaves, count, bytes_of(room, proof.size - 1)));
    room[proof.size] = 0;
    ck_assert(!state_tree_verify(&root, leaves, count, bytes_of(room, proof.size + 1)));
    if (count > 1 && !hash_is_zero(&leaves[count - 1].value))
        ck_assert(!state_tree_verify(&root, leaves, count - 1, proof));
    if (hash_is_zero(&leaves[one].value))
        leaves[one].value = leaves[one].key_path;
    else if (draw(2) == 0)
        leaves[one].value = (struct tally_hash){{0}};
    else
        leaves[one].value.bytes[draw(32)] ^= 1;
    ck_assert(!state_tree_verify(&root, leaves, count, proof));
    writer = bytes_writer(room, sizeof room);
    ck_assert_int_eq(state_tree_prove(state_tree, number, leaves, count, &writer),
                     TALLY_E_MISMATCH);
}

/* One of 40, by its number. */
START_TEST(histories)
{
    static struct list list, old;
    static struct state_tree_leaf changes[300];
    struct state_tree *state_tree = state_tree_open();

    seed = (uint64_t)_i * 1000003;
    const uint64_t range = 1 + draw(draw(2) == 0 ? 12 : LEAVES_MAX - 1);

    list.count = 0;
    for (uint64_t turn = 1; turn < 12; turn++) {
        const size_t count = (size_t)draw(draw(3) == 0 ? 300 : 8);

        for (size_t i = 0; i < count; i++) changes[i] = leaf_of(draw(range), turn);
        for (size_t i = 0; i < count; i++) list_put(&list, &changes[i]);
        ck_assert(state_tree_put(state_tree, changes, count));
        check_root(state_tree, &list);
        state_tree_keep(state_tree, turn);
        check_proof(state_tree, turn, &list, range);
        if (turn > 1) check_proof(state_tree, turn - 1, &old, range);
        old = list;
    }
    state_tree_close(state_tree);
}
END_TEST

/* ---- in a file ---- */

static char folder[64], path[96];

static void folder_open(void)
{
    folder_make(folder, sizeof folder);
    snprintf(path, sizeof path, "%s/map", folder);
}

static void folder_close(void)
{
    folder_remove(folder);
}

static enum tally_err save(struct state_tree *state_tree)
{
    return state_tree_save(state_tree, path, NULL, NULL, &(uint64_t){0}, NULL);
}

/* The map of another process. */
static struct state_tree *saved(struct state_tree *state_tree)
{
    struct state_tree *loaded = state_tree_open();

    ck_assert_int_eq(save(state_tree), TALLY_OK);
    state_tree_close(state_tree);
    ck_assert(state_tree_load(loaded, path, &(uint64_t){STATE_TREE_FILE_END}));
    return loaded;
}

static struct state_tree *state_tree_open_with(uint64_t number)
{
    struct state_tree_leaf leaf = leaf_of(number, 1);
    struct state_tree *state_tree = state_tree_open();

    ck_assert(state_tree_put(state_tree, &leaf, 1));
    return state_tree;
}

static uint64_t file_size(void)
{
    struct stat status;

    return stat(path, &status) == 0 ? (uint64_t)status.st_size : 0;
}

/* One of 20, by its number: it ends and goes on again and again. */
START_TEST(goes_on)
{
    static struct list list, old;
    static struct state_tree_leaf changes[300];
    struct state_tree *state_tree = state_tree_open();
    uint64_t size = 0, grew = 0, shrank = 0;

    seed = (uint64_t)_i * 1000003;
    list.count = 0;
    for (uint64_t turn = 1; turn < 60; turn++) {
        const size_t count = turn == 1 ? 300 : (size_t)draw(8);

        for (size_t i = 0; i < count; i++) changes[i] = leaf_of(draw(LEAVES_MAX), turn);
        for (size_t i = 0; i < count; i++) list_put(&list, &changes[i]);
        ck_assert(state_tree_put(state_tree, changes, count));
        check_root(state_tree, &list);
        state_tree_keep(state_tree, turn);
        if (turn % 3 == 1) {
            state_tree = saved(state_tree);
            grew += file_size() > size;
            shrank += file_size() < size;
            size = file_size();
            state_tree_keep(state_tree, turn);
        } else {
            ck_assert_int_eq(save(state_tree), TALLY_OK); /* and it goes on */
            check_proof(state_tree, turn - 1, &old, LEAVES_MAX);
        }
        check_proof(state_tree, turn, &list, LEAVES_MAX);
        old = list;
    }
    ck_assert_uint_gt(grew, 5); /* what is new was added */
    ck_assert_uint_gt(shrank, 0);
    state_tree_close(state_tree);
}
END_TEST

/* It has the tree, or says that it has not: never another one. */
START_TEST(damaged_file)
{
    enum { LEAVES = 400, FLIPS = 100 };
    static struct state_tree_leaf leaves[LEAVES];
    struct state_tree *state_tree = state_tree_open();
    struct tally_hash root, next_root, other;
    uint32_t refused = 0, noticed = 0;
    uint8_t room[PROOF_MAX];

    for (uint64_t i = 0; i < LEAVES; i++) leaves[i] = leaf_of(i, 1);
    ck_assert(state_tree_put(state_tree, leaves, LEAVES));
    state_tree_root(state_tree, &root);
    ck_assert_int_eq(save(state_tree), TALLY_OK);
    for (uint64_t i = 0; i < LEAVES; i++) leaves[i] = leaf_of(i, 2);
    ck_assert(state_tree_put(state_tree, leaves, LEAVES));
    state_tree_root(state_tree, &next_root);
    state_tree_close(state_tree);
    for (uint32_t flip = 0; flip < FLIPS; flip++) {
        const uint64_t size = file_size(), from_end = draw(draw(2) == 0 ? 100 : size);
        const long at = (long)(size - 1 - from_end);
        const int bit = 1 << draw(8);
        struct state_tree_leaf leaf = leaf_of(draw(LEAVES), 1);
        struct bytes_writer writer = bytes_writer(room, sizeof room);

        folder_flip(path, at, bit);
        state_tree = state_tree_open();
        if (state_tree_load(state_tree, path, &(uint64_t){STATE_TREE_FILE_END})) {
            state_tree_keep(state_tree, 1);
            const enum tally_err err = state_tree_prove(state_tree, 1, &leaf, 1, &writer);

            ck_assert(err == TALLY_E_NOT_FOUND ||
                      (err == TALLY_OK &&
                       state_tree_verify(&root, &leaf, 1, bytes_of(room, writer.at))));
            ck_assert(state_tree_put(state_tree, NULL, 0) == (err == TALLY_OK));
            for (uint64_t i = 0; i < LEAVES; i++) leaves[i] = leaf_of(i, 2);
            if (state_tree_put(state_tree, leaves, LEAVES)) {
                state_tree_root(state_tree, &other);
                ck_assert_mem_eq(&other, &next_root, sizeof other);
            } else {
                noticed++;
            }
        } else {
            refused++;
        }
        state_tree_close(state_tree);
        folder_flip(path, at, bit);
    }
    ck_assert_uint_gt(refused, 0);
    ck_assert_uint_gt(noticed, FLIPS / 4);
}
END_TEST

/* A part of the file has one byte all over, as after a lost write. */
START_TEST(file_with_a_hole)
{
    enum { LEAVES = 400, HOLE = 1024 };
    static struct state_tree_leaf leaves[LEAVES];
    struct state_tree *state_tree = state_tree_open();
    uint32_t noticed = 0;
    uint8_t *whole = NULL;
    size_t size = 0;

    for (uint64_t i = 0; i < LEAVES; i++) leaves[i] = leaf_of(i, 1);
    ck_assert(state_tree_put(state_tree, leaves, LEAVES));
    ck_assert_int_eq(save(state_tree), TALLY_OK);
    state_tree_close(state_tree);
    ck_assert_int_eq(file_read(path, SIZE_MAX, &whole, &size, NULL), TALLY_OK);
    for (size_t at = 0; at + 2 * HOLE < size; at += HOLE / 2) {
        uint8_t *holed = malloc(size);

        memcpy(holed, whole, size);
        memset(holed + at, at % HOLE == 0 ? 0 : 0xff, HOLE);
        ck_assert_int_eq(file_write(path, bytes_of(holed, size), 0600, NULL), TALLY_OK);
        free(holed);
        state_tree = state_tree_open();
        ck_assert(state_tree_load(state_tree, path, &(uint64_t){STATE_TREE_FILE_END}));
        for (uint64_t i = 0; i < LEAVES; i++) leaves[i] = leaf_of(i, 2);
        noticed += !state_tree_put(state_tree, leaves, LEAVES);
        state_tree_close(state_tree);
    }
    ck_assert_uint_gt(noticed, 10);
    free(whole);
}
END_TEST

/* The older one stays. */
START_TEST(no_place_to_save)
{
    struct state_tree *state_tree = saved(state_tree_open_with(1)),
                      *next = state_tree_open_with(2);
    char in_the_way[128];

    snprintf(in_the_way, sizeof in_the_way, "%s.new", path);
    ck_assert_int_eq(mkdir(in_the_way, 0700), 0);
    ck_assert_int_eq(save(next), TALLY_E_IO);
    ck_assert_uint_gt(file_size(), 0);
    ck_assert_int_eq(rmdir(in_the_way), 0);
    state_tree_close(state_tree);
    state_tree_close(next);
}
END_TEST

START_TEST(known_answer)
{
    static const char names[] = "abc", values[] = "123";
    struct state_tree *state_tree = state_tree_open();
    struct state_tree_leaf leaves[3];
    char hex[2 * TALLY_HASH_BYTES + 1];
    struct tally_hash root;

    for (size_t i = 0; i < 3; i++) {
        hash_sha256(&names[i], 1, &leaves[i].key_path);
        hash_sha256(&values[i], 1, &leaves[i].value);
    }
    ck_assert(state_tree_put(state_tree, leaves, 3));
    state_tree_root(state_tree, &root);
    bytes_hex(root.bytes, sizeof root.bytes, hex);
    ck_assert_str_eq(hex, "911b9f48e2cf2848076fedf8d7fab4fdbf01f877e80e797f1674e89a2433b946");
    state_tree_close(state_tree);
}
END_TEST

START_TEST(versions_end)
{
    struct state_tree *state_tree = state_tree_open();
    struct state_tree_leaf leaf = leaf_of(1, 1);
    uint8_t room[256];

    for (uint64_t number = 1; number <= STATE_TREE_KEPT + 1; number++)
        state_tree_keep(state_tree, number);
    for (uint64_t number = 1; number <= STATE_TREE_KEPT + 2; number++) {
        struct bytes_writer writer = bytes_writer(room, sizeof room);
        const bool kept = number > 1 && number <= STATE_TREE_KEPT + 1;

        leaf.value = (struct tally_hash){{0}};
        ck_assert_int_eq(state_tree_prove(state_tree, number, &leaf, 1, &writer),
                         kept ? TALLY_OK : TALLY_E_NOT_FOUND);
    }
    struct bytes_writer none = bytes_writer(room, 0);

    ck_assert_int_eq(state_tree_prove(state_tree, 2, &leaf, 1, &none), TALLY_E_TOO_LARGE);
    state_tree_close(state_tree);
}
END_TEST

/* ---- threads ---- */

enum { ENTRIES = 500, TURNS = 100 };

struct reading {
    struct state_tree *state_tree;
    struct tally_hash roots[TURNS + 1];
    atomic_uint_least64_t newest;
    size_t count; /* of the leaves in each proof */
    uint64_t proofs;
};

static void *read_on(void *context)
{
    struct reading *reading = context;
    static struct state_tree_leaf leaves[ENTRIES];
    static uint8_t room[PROOF_MAX + 16 * ENTRIES];
    const size_t count = reading->count;

    for (uint64_t i = 0; atomic_load(&reading->newest) < TURNS || reading->proofs == 0; i++) {
        const uint64_t turn = atomic_load(&reading->newest);
        struct bytes_writer writer = bytes_writer(room, sizeof room);

        for (size_t k = 0; k < count; k++) leaves[k] = leaf_of((i + k) % ENTRIES, turn);
        qsort(leaves, count, sizeof *leaves, compare);
        const enum tally_err err =
            state_tree_prove(reading->state_tree, turn, leaves, count, &writer);

        if (err == TALLY_E_NOT_FOUND) continue; /* it took too long */
        ck_assert_int_eq(err, TALLY_OK);
        ck_assert(
            state_tree_verify(&reading->roots[turn], leaves, count, bytes_of(room, writer.at)));
        reading->proofs++;
    }
    return NULL;
}

/* A proof of all entries releases the lock on its way, while versions are dropped. */
START_TEST(threads)
{
    static struct reading reading;
    static struct state_tree_leaf leaves[ENTRIES];
    pthread_t thread;

    reading = (struct reading){state_tree_open(), .count = _i == 0 ? 1 : ENTRIES};
    for (uint64_t turn = 1; turn <= TURNS; turn++) {
        for (uint64_t i = 0; i < ENTRIES; i++) leaves[i] = leaf_of(i, turn);
        ck_assert(state_tree_put(reading.state_tree, leaves, ENTRIES));
        state_tree_root(reading.state_tree, &reading.roots[turn]);
        state_tree_keep(reading.state_tree, turn);
        if (_i == 1) state_tree_trim(reading.state_tree, 0);
        atomic_store(&reading.newest, turn);
        if (turn == 1) ck_assert_int_eq(pthread_create(&thread, NULL, read_on, &reading), 0);
    }
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_uint_gt(reading.proofs, 0);
    state_tree_close(reading.state_tree);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("map");
    TCase *tcase = tcase_create("map");

    tcase_add_test(tcase, known_answer);
    tcase_add_loop_test(tcase, histories, 0, 40);
    tcase_add_test(tcase, versions_end);
    tcase_add_loop_test(tcase, threads, 0, 2);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("file");
    tcase_add_checked_fixture(tcase, folder_open, folder_close);
    tcase_add_loop_test(tcase, goes_on, 0, 20);
    tcase_add_test(tcase, damaged_file);
    tcase_add_test(tcase, file_with_a_hole);
    tcase_add_test(tcase, no_place_to_save);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
