/* Goal: histories that diverge give a proof that names the signers, and no file of honest
 * notes is a fork, also across a recovery. Method: seeded trees in memory, signed by chosen
 * members, and files with arbitrary prefixes, proofs and divergences. */
#include <string.h>

#include "crypto/hash.h"
#include "formats/receipt/fork_proof.h"
#include "formats/receipt/receipt.h"
#include "formats/record/record.h"
#include "support/check_main.h"
#include "support/ledger/ledger_fixture.h"
#include "support/ledger/members_signed.h"
#include "support/recovery_fixture.h"

enum { SIZE = 40, N1 = 2, N2 = 4, N3 = 8, N4 = 16, N5 = 32, N6 = 64, FIRST = N1 | N2 | N3 };

struct tree {
    struct bytes records[SIZE], links[4];
    struct tally_hash leaves[SIZE];
    uint32_t links_count;
};

static struct fixture fixture;
static struct ledger_config config;
static struct tree one, two;
static struct bytes trust, proof;
static const struct fork_verdict *verdict;
static struct fork_file file;
static struct tally_diag diag;

static uint32_t random_below(uint32_t limit)
{
    return fixture_hash(++fixture.ids).bytes[0] % limit;
}

static void put(struct tree *tree, uint64_t index, struct bytes record)
{
    tree->records[index] = record;
    hash_leaf(record.data, record.size, &tree->leaves[index]);
}

/* Give the tree new records from this index on. */
static void diverge(struct tree *tree, uint64_t from)
{
    for (uint64_t i = from; i < SIZE; i++) {
        const struct record tick = {.kind = RECORD_TICK, .index = i, .time_ms = ++fixture.ids};

        put(tree, i, record_encode(&tick, fixture.arena));
    }
}

static void setup(void)
{
    fixture_open(&fixture, 3);
    trust = members_trust(&fixture, 1, FIRST, 0);
    one.links_count = 0;
    diverge(&one, 0);
    two = one;
}

static void teardown(void)
{
    fixture_close(&fixture);
}

static struct tally_hash root_of(const struct tree *tree, uint64_t size)
{
    struct tally_hash root;

    merkle_root(tree->leaves, size, &root);
    return root;
}

static enum tally_err read_node(void *context, uint32_t level, uint64_t index,
                                struct tally_hash *ret_hash)
{
    const struct tree *tree = context;

    merkle_root(tree->leaves + (index << level), (size_t)1 << level, ret_hash);
    return TALLY_OK;
}

static enum tally_err read_record(void *context, uint64_t index, struct arena *arena,
                                  struct bytes *ret_record)
{
    *ret_record = arena_copy(arena, ((const struct tree *)context)->records[index]);
    return TALLY_OK;
}

static struct fork_history signed_at(struct tree *tree, uint64_t size, uint32_t signers)
{
    const struct checkpoint checkpoint = {.size = size, .root = root_of(tree, size)};

    return (struct fork_history){.note = members_note(&fixture, checkpoint, signers),
                                 .links = tree->links,
                                 .links_count = tree->links_count,
                                 .tree = {tree, read_node},
                                 .record = read_record};
}

static void change(struct tree *tree, uint64_t index, uint32_t voters)
{
    struct merkle_proof path;

    members_config(&config, 2, voters, 0);
    const struct record record = {.kind = RECORD_CONFIG,
                                  .index = index,
                                  .time_ms = FIXTURE_TIME_MS,
                                  .config = ledger_config_encode(&config, fixture.arena)};
    put(tree, index, record_encode(&record, fixture.arena));
    merkle_path(tree->leaves, NULL, index + 1, index, &path);
    const struct receipt_parts parts = {.index = index,
                                        .extra.record = tree->records[index],
                                        .path = path.hashes,
                                        .path_count = path.count,
                                        .checkpoint = signed_at(tree, index + 1, N2 | N3).note};
    ck_assert_int_eq(receipt_format(&parts, fixture.arena, &tree->links[tree->links_count++]),
                     TALLY_OK);
}

static void recover(struct tree *tree, uint64_t size, uint32_t voters,
                    const struct sign_key *by)
{
    struct proof_extra extra;
    struct tlogproof parsed;

    members_config(&config, 2 + tree->links_count, voters, 0);
    const struct recovery_fixture recovery = {.ledger_id = fixture.ledger_id,
                                              .size = size,
                                              .time_ms = FIXTURE_TIME_MS + tree->links_count,
                                              .root = root_of(tree, size),
                                              .config = &config,
                                              .roots = by,
                                              .roots_count = 1,
                                              .threshold = 1};
    const struct bytes link = recovery_fixture_proof(&recovery, fixture.arena);

    ck_assert_int_eq(tlogproof_parse(link.data, link.size, &parsed, NULL), TALLY_OK);
    ck_assert_int_eq(receipt_read_extra(&parsed, fixture.arena, &extra, NULL), TALLY_OK);
    diverge(tree, size);
    put(tree, size, extra.record);
    tree->links[tree->links_count++] = link;
}

static enum tally_err make(struct fork_history a, struct fork_history b)
{
    const enum tally_err err =
        fork_proof_make(trust, &a, &b, fixture.arena, &proof, &verdict, &diag);

    if (err == TALLY_OK)
        ck_assert_int_eq(fork_file_parse(proof, fixture.arena, &file, NULL), TALLY_OK);
    return err;
}

static enum tally_err verify_file(void)
{
    static struct arena *arena;
    struct bytes text;

    if (arena == NULL) ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    arena_reset(arena);
    ck_assert_int_eq(fork_file_format(&file, arena, &text), TALLY_OK);
    return fork_proof_verify(trust, text, arena, &verdict, &diag);
}

/* Return the set of the members that the verdict names. */
static uint32_t named(void)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < verdict->keys_count; i++) {
        const char *name = verdict->keys[i]->name;

        if (verdict->keys[i]->type == VKEY_COSIGNATURE)
            set |= UINT32_C(1) << (name[strlen(name) - 1] - '0');
    }
    return set;
}

START_TEST(a_proof_exists_exactly_if_both_notes_cover_the_divergence)
{
    fixture.ids = 1000 * (uint64_t)(_i + 1);
    for (int round = 0; round < 12; round++) {
        const uint32_t from = random_below(SIZE / 2), m = 1 + random_below(SIZE);
        const uint32_t n = round % 4 == 0 ? m : 1 + random_below(SIZE);

        two = one;
        diverge(&two, from);
        const enum tally_err err =
            make(signed_at(&one, m, N1 | N2), signed_at(&two, n, N2 | N3));

        ck_assert_int_eq(err, m > from && n > from ? TALLY_OK : TALLY_E_PROOF);
        if (err == TALLY_OK) ck_assert(!verdict->authorised && named() == N2);
    }
}
END_TEST

START_TEST(a_consistency_proof_replaces_the_tiles)
{
    const uint64_t m = (uint64_t)_i, n = m + 1 + m * 7 % (SIZE - m);
    struct merkle_proof consistency;

    for (int forked = 0; forked < 2; forked++) {
        if (forked) diverge(&two, m - 1);
        struct fork_history larger = signed_at(&two, n, FIRST);

        ck_assert_int_eq(merkle_prove_consistency(&larger.tree, m, n, &consistency), TALLY_OK);
        larger.tree.read = NULL;
        larger.consistency = &consistency;
        const enum tally_err expected = forked ? TALLY_OK : TALLY_E_PROOF;
        ck_assert_int_eq(make(larger, signed_at(&one, m, FIRST)),
                         (m & (m - 1)) == 0 ? TALLY_E_NOT_FOUND : expected);
    }
}
END_TEST

/* Pick a node or a root of either tree, since random bytes would never come close. */
static struct tally_hash any_hash(void)
{
    struct tree *tree = random_below(2) == 0 ? &one : &two;
    const uint32_t level = random_below(6);
    struct tally_hash hash = root_of(tree, random_below(SIZE));

    if (random_below(2) == 0) (void)read_node(tree, level, random_below(SIZE >> level), &hash);
    return hash;
}

static void alter(struct merkle_proof *path)
{
    const uint32_t how = random_below(4);

    if (how == 0 && path->count > 0) path->count--;
    if (how == 1) path->hashes[path->count++] = any_hash();
    if (how == 2 && path->count > 0) path->hashes[random_below(path->count)] = any_hash();
}

START_TEST(honest_notes_never_prove_a_fork)
{
    fixture.ids = 1000 * (uint64_t)(_i + 1);
    diverge(&two, random_below(SIZE)); /* nobody signs this tree */
    for (int round = 0; round < 60; round++) {
        const uint32_t n = 1 + random_below(SIZE), m = random_below(n + 1);
        struct tree *tree = random_below(2) == 0 ? &one : &two;
        const uint32_t from = random_below(2) == 0 ? m : random_below(n + 1);
        const int smaller = random_below(8) == 0 ? FORK_SECOND : FORK_FIRST;

        file = (struct fork_file){.prefix = root_of(tree, from)};
        file.sides[smaller].note = signed_at(&one, m, N1 | N2).note;
        file.sides[1 - smaller].note = signed_at(&one, n, N2 | N3).note;
        ck_assert_int_eq(merkle_prove_consistency(&(struct merkle_reader){tree, read_node},
                                                  from, n, &file.consistency),
                         TALLY_OK);
        if (random_below(3) == 0) file.prefix = any_hash();
        if (random_below(2) == 0) alter(&file.consistency);
        ck_assert_int_eq(verify_file(), TALLY_E_PROOF);
    }
}
END_TEST

START_TEST(both_notes_need_the_quorum)
{
    diverge(&two, 5);
    ck_assert_int_eq(make(signed_at(&one, 9, N1), signed_at(&two, 9, FIRST)), TALLY_E_PROOF);
    ck_assert_int_eq(make(signed_at(&one, 9, FIRST), signed_at(&two, 12, N3 | N4 | N5)),
                     TALLY_E_PROOF);
}
END_TEST

START_TEST(the_last_common_members_are_named)
{
    diverge(&two, 5);
    change(&two, 10, N4 | N5);
    if (_i == 1) change(&one, 14, N6);
    const struct fork_history changed = signed_at(&two, 30, N4 | N5);

    ck_assert_int_eq(make(signed_at(&one, 20, _i == 1 ? N6 : N1 | N2), changed), TALLY_OK);
    ck_assert_uint_eq(named(), _i == 1 ? N2 | N3 : N2);
}
END_TEST

START_TEST(a_fork_after_a_change_verifies_with_the_old_trust_file)
{
    change(&one, 10, N4 | N5 | N6);
    two = one;
    diverge(&two, 15);
    ck_assert_int_eq(make(signed_at(&one, 20, N4 | N5), signed_at(&two, 30, N5 | N6)),
                     TALLY_OK);
    ck_assert_uint_eq(named(), N5);
    file.sides[FORK_SECOND].links_count = 0;
    ck_assert_int_eq(verify_file(), TALLY_E_PROOF);
}
END_TEST

/* Show the records at any index as the divergence. */
static void claim_divergence(uint64_t index)
{
    for (int i = 0; i < FORK_SIDES; i++) {
        const struct tree *tree = i == verdict->recovered_side ? &two : &one;

        file.sides[i].leaf = tree->leaves[index];
        merkle_path(tree->leaves, NULL, verdict->sides[i].checkpoint.size, index,
                    &file.sides[i].path);
    }
    file.divergence = index;
    file.record = two.records[index];
}

START_TEST(a_recovery_is_never_a_fork)
{
    fixture.ids = 1000 * (uint64_t)(_i + 1);
    const uint32_t kept = 1 + random_below(16), m = kept + 1 + random_below(20);
    const uint32_t n = kept + 4 + random_below(16);

    recover(&two, kept, N4, &fixture.root);
    recover(&two, kept + 2, N5, &fixture.root);
    ck_assert_int_eq(make(signed_at(&one, m, FIRST), signed_at(&two, n, N5)), TALLY_OK);
    ck_assert(verdict->authorised && verdict->divergence == kept);
    const struct fork_verdict *honest = verdict;
    const struct fork_file whole = file;

    for (uint64_t index = 0; index < m && index < n; index++) {
        verdict = honest;
        claim_divergence(index);
        ck_assert_int_eq(verify_file(), index == kept ? TALLY_OK : TALLY_E_PROOF);
    }
    file = whole;
    file.record.size = 0;
    ck_assert_int_eq(verify_file(), TALLY_E_PROOF);
    file = whole; /* without the recovery that dropped the records */
    file.sides[honest->recovered_side].links++;
    file.sides[honest->recovered_side].links_count--;
    ck_assert_int_eq(verify_file(), TALLY_E_PROOF);
}
END_TEST

START_TEST(a_recovery_excuses_only_its_own_divergence)
{
    /* The root keys did not sign it, or it is genuine but the old members signed after it. */
    recover(&two, 10, N4, &fixture.people[FIXTURE_ADMIN]);
    ck_assert_int_eq(make(signed_at(&one, 20, FIRST), signed_at(&two, 20, N4)), TALLY_E_PROOF);
    ck_assert_int_eq(make(signed_at(&one, 20, FIRST), signed_at(&two, 20, FIRST)), TALLY_OK);
    ck_assert(!verdict->authorised && named() == FIRST);
    recover(&two, 10, N4, &fixture.root);
    ck_assert_int_eq(make(signed_at(&one, 20, FIRST), signed_at(&two, 20, FIRST)), TALLY_OK);
    ck_assert(!verdict->authorised);

    /* It continued from a snapshot that had diverged already. */
    two = one;
    diverge(&two, 7);
    recover(&two, 10, N4, &fixture.root);
    ck_assert_int_eq(make(signed_at(&one, 20, FIRST), signed_at(&two, 15, N4)), TALLY_OK);
    ck_assert(!verdict->authorised && verdict->divergence == 7);

    /* Its new members forked. */
    one = two;
    diverge(&two, 12);
    ck_assert_int_eq(make(signed_at(&one, 20, N4), signed_at(&two, 15, N4)), TALLY_OK);
    ck_assert(!verdict->authorised && named() == N4);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fork_proof");
    TCase *cases = tcase_create("fork_proof");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_proof_exists_exactly_if_both_notes_cover_the_divergence, 0, 8);
    tcase_add_loop_test(cases, a_consistency_proof_replaces_the_tiles, 1, SIZE - 1);
    tcase_add_loop_test(cases, honest_notes_never_prove_a_fork, 0, 8);
    tcase_add_test(cases, both_notes_need_the_quorum);
    tcase_add_loop_test(cases, the_last_common_members_are_named, 0, 2);
    tcase_add_test(cases, a_fork_after_a_change_verifies_with_the_old_trust_file);
    tcase_add_loop_test(cases, a_recovery_is_never_a_fork, 0, 12);
    tcase_add_test(cases, a_recovery_excuses_only_its_own_divergence);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
