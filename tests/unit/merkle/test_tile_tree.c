/* Goal: proofs from tiles verify, and only a tile's true hashes pass its check. Method: the
 * tiles of a tree with three tile levels are computed from their definition. */
#include <check.h>
#include <string.h>

#include "formats/merkle/tile_tree.h"
#include "support/check_main.h"

enum { LEAVES = TILES_WIDTH * TILES_WIDTH + 2 * TILES_WIDTH + 3, LEVELS = 3 };

static const uint64_t sizes[] = {1, 255, 256, 257, 512, 65536, 65537, LEAVES};
static struct tally_hash rows[LEVELS][LEAVES];

static void make_rows(void)
{
    for (uint32_t i = 0; i < LEAVES; i++) tally_leaf_hash(&i, sizeof i, &rows[0][i]);
    for (uint32_t level = 1; level < LEVELS; level++)
        for (size_t i = 0; i < (size_t)LEAVES >> level * TILES_HEIGHT; i++)
            merkle_root(&rows[level - 1][i * TILES_WIDTH], TILES_WIDTH, &rows[level][i]);
}

/* `context` points to the size of the tree. */
static enum tally_err read_rows(void *context, uint32_t level, uint64_t index, uint32_t width,
                                struct tally_hash *ret_hashes, struct tally_diag *diag)
{
    (void)diag;
    ck_assert_uint_le(index * TILES_WIDTH + width,
                      *(uint64_t *)context >> level * TILES_HEIGHT);
    memcpy(ret_hashes, &rows[level][index * TILES_WIDTH], width * sizeof *ret_hashes);
    return TALLY_OK;
}

START_TEST(proofs_verify)
{
    uint64_t size = sizes[_i];
    struct tile_tree tree = {.read = read_rows, .context = &size, .size = size};
    const struct merkle_reader reader = tile_tree_reader(&tree);
    struct tally_hash root, old_root;
    struct merkle_proof proof;

    merkle_root(rows[0], size, &root);
    for (int i = 0; i <= _i; i++) {
        const uint64_t old = sizes[i];

        ck_assert_int_eq(merkle_prove_inclusion(&reader, old - 1, size, &proof), TALLY_OK);
        ck_assert_int_eq(tally_verify_inclusion(&rows[0][old - 1], old - 1, size, proof.hashes,
                                                proof.count, &root),
                         TALLY_OK);
        ck_assert_int_eq(merkle_root_at(&reader, old, &old_root), TALLY_OK);
        ck_assert_int_eq(merkle_prove_consistency(&reader, old, size, &proof), TALLY_OK);
        ck_assert_int_eq(
            tally_verify_consistency(old, &old_root, size, &root, proof.hashes, proof.count),
            TALLY_OK);
    }
    ck_assert_int_eq(merkle_root_at(&reader, size + 1, &root), TALLY_E_INVALID);
}
END_TEST

START_TEST(check_covers_each_hash)
{
    uint64_t size = sizes[_i];
    struct tile_tree tree = {.read = read_rows, .context = &size, .size = size};
    const uint64_t last = (size - 1) / TILES_WIDTH, tiles[] = {0, last / 2, last};
    struct tally_hash root, hashes[TILES_WIDTH];

    merkle_root(rows[0], size, &root);
    for (size_t t = 0; t < sizeof tiles / sizeof tiles[0]; t++) {
        const uint32_t width = tiles_width(0, tiles[t], size);

        memcpy(hashes, &rows[0][tiles[t] * TILES_WIDTH], width * sizeof *hashes);
        for (uint32_t i = 0; i < width; i += 51) {
            hashes[i].bytes[0] ^= 1;
            ck_assert_int_eq(tile_tree_check(&tree, &root, tiles[t], hashes), TALLY_E_PROOF);
            hashes[i].bytes[0] ^= 1;
            ck_assert_int_eq(tile_tree_check(&tree, &root, tiles[t], hashes), TALLY_OK);
        }
    }
    ck_assert_int_eq(tile_tree_check(&tree, &root, last + 1, hashes), TALLY_E_INVALID);
}
END_TEST

/* Damage to the cached tile shows which of its hashes the second proof uses. */
START_TEST(a_further_proof_hashes_only_neighbouring_leaves)
{
    enum { NEIGHBOURS = 16 };
    uint64_t size = TILES_WIDTH;
    struct tile_tree tree = {.read = read_rows, .context = &size, .size = size};
    const struct merkle_reader reader = tile_tree_reader(&tree);
    struct merkle_proof proof;
    struct tally_hash root;

    merkle_root(rows[0], size, &root);
    ck_assert_int_eq(merkle_prove_inclusion(&reader, 0, size, &proof), TALLY_OK);
    for (size_t i = NEIGHBOURS; i < TILES_WIDTH; i++) tree.cache[0][0].hashes[i].bytes[0] ^= 1;
    ck_assert_int_eq(merkle_prove_inclusion(&reader, 9, size, &proof), TALLY_OK);
    ck_assert_int_eq(
        tally_verify_inclusion(&rows[0][9], 9, size, proof.hashes, proof.count, &root),
        TALLY_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tile_tree");
    TCase *tc = tcase_create("tile_tree");
    const int count = sizeof sizes / sizeof sizes[0];

    tcase_add_unchecked_fixture(tc, make_rows, NULL);
    tcase_add_loop_test(tc, proofs_verify, 0, count);
    tcase_add_loop_test(tc, check_covers_each_hash, 0, count);
    tcase_add_test(tc, a_further_proof_hashes_only_neighbouring_leaves);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
