/* chain_vectors FILE SEEDS - Writes receipts with good and damaged chains, and libtally's
 * verdicts on them, for process/test_verifier to compare with the console's.
 *
 * Each seed is a history of membership changes, rotations of the root key and recoveries. A
 * line has a trust file and a receipt in hex, the error code, and what the file has become: its
 * Config version, the time of its last recovery and the id of its root key. */
#include <stdlib.h>

#include "support/ledger/ledger_fixture.h"
#include "unit/receipt/chain_fixture.h"

enum { STEPS = 6, MUTANTS = 14, FIRST_VOTERS = N1 | N2 | N3 };

static FILE *out;

static struct history {
    uint32_t voters[STEPS + 1], eras, next_id; /* the voters of each era, oldest first */
    uint64_t version;
    struct sign_key roots[STEPS + 1];
    struct bytes rotations[STEPS + 1];
    struct tally_hash rotated_by;
    uint32_t roots_count;
} history;

/* ---- histories ---- */

static uint32_t current_voters(void)
{
    return history.voters[history.eras - 1];
}

/* Add a voter, remove one, or replace all. A flawed change lacks a quorum. */
static void add_change(bool flawed)
{
    const uint32_t old = current_voters(), way = random_below(3);
    const int count = count_of(old);
    uint32_t voters = old | UINT32_C(1) << history.next_id;

    if (way == 0 && count > 2) voters = some_of(old, count - 1);
    if (way == 1) voters = UINT32_C(7) << history.next_id;
    history.next_id += 3;
    change(++history.version, voters, flawed ? some_of(old, count / 2) : old);
    history.voters[history.eras++] = voters;
}

/* A flawed rotation is signed by a stranger. */
static void add_rotation(bool flawed)
{
    const uint32_t at = history.roots_count++;

    sign_keypair_from_seed(fixture_hash(++fixture.ids).bytes, &history.roots[at]);
    history.rotations[at] = recovery_fixture_rotation(
        &fixture, flawed ? &fixture.people[FIXTURE_ADMIN] : &history.roots[at - 1],
        &history.roots[at], &history.rotated_by);
}

/* A recovery may drop the last Config. A flawed one is signed by a stranger or by the first
 * root key, omits the start of the rotations, or is dated too early. */
static void add_recovery(bool flawed)
{
    const uint32_t flaw = flawed ? 1 + random_below(4) : 0;
    const uint32_t voters = UINT32_C(7) << history.next_id;
    const uint32_t skipped = flaw == 3 || history.roots_count == 1 ? 1 : 0;
    const struct sign_key *key = flaw == 1   ? &fixture.people[FIXTURE_ADMIN]
                                 : flaw == 2 ? &history.roots[0]
                                             : &history.roots[history.roots_count - 1];
    const uint64_t time = flaw == 4 ? 1 : (history.version + 1) * SPAN + history.eras;

    if (history.version == 1 || random_below(2) == 0) history.version++;
    history.next_id += 3;
    members_config(&config, history.version, voters, 0);
    links[links_count++] = recovery_fixture_proof(
        &(struct recovery_fixture){.ledger_id = fixture.ledger_id,
                                   .size = history.version * SPAN - SPAN / 2,
                                   .time_ms = FIXTURE_TIME_MS + time,
                                   .root = fixture_hash(time),
                                   .config = &config,
                                   .roots = key,
                                   .roots_count = 1,
                                   .threshold = 1,
                                   .history = history.rotations + skipped,
                                   .history_count = history.roots_count - skipped},
        fixture.arena);
    history.voters[history.eras++] = voters;
}

static void make_history(bool with_flaws)
{
    history = (struct history){.voters = {FIRST_VOTERS},
                               .eras = 1,
                               .next_id = 4,
                               .version = 1,
                               .roots = {fixture.root},
                               .roots_count = 1};
    history.rotations[0] = recovery_fixture_genesis(&fixture, &history.rotated_by);
    add_change(false);
    for (int step = 1; step < STEPS; step++) {
        static void (*const add[])(bool) = {add_change, add_rotation, add_recovery};
        const bool flawed = with_flaws && random_below(3) == 0;

        add[random_below(3)](flawed);
    }
}

/* ---- vectors ---- */

static void put_hex(struct bytes bytes, char end)
{
    char *text = malloc(2 * bytes.size + 1);

    ck_assert_ptr_nonnull(text);
    bytes_hex(bytes.data, bytes.size, text);
    (void)fprintf(out, "%s%c", text, end);
    free(text);
}

static enum tally_err put_vector(struct bytes file, struct bytes proof)
{
    struct receipt_judge *judge = NULL;
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict;

    ck_assert_int_eq(receipt_judge_open(file, &judge, NULL), TALLY_OK);
    const enum tally_err err = receipt_judge(judge, proof, NULL, &verdict, &receipt, NULL);
    const struct trust *trust = receipt_judge_trust(judge);

    put_hex(file, ' ');
    put_hex(proof, ' ');
    (void)fprintf(out, "%d %llu %llu ", (int)err, (unsigned long long)trust->config_version,
                  (unsigned long long)receipt_judge_recovered_ms(judge));
    put_hex(bytes_of(trust->roots[0].bytes, TALLY_HASH_BYTES), '\n');
    tally_receipt_free(receipt);
    receipt_judge_close(judge);
    return err;
}

/* Return a receipt for a record, which the outside witness of with_external() may cosign. */
static struct bytes probe(uint64_t index, uint32_t signers, bool witnessed)
{
    const struct bytes proof = chained(tick(index, signers));
    const size_t size = proof.size + 256;
    struct bytes_writer writer = bytes_writer(arena_zalloc(fixture.arena, 1, size), size);
    uint8_t cosignature[COSIGNATURE_BYTES];
    struct vkey vkey;

    if (!witnessed) return proof;
    bytes_put(&writer, proof.data, proof.size);
    const char *text = strstr((const char *)writer.data, "\n\n") + 2;

    cosignature_sign(&fixture.root, bytes_of(text, (size_t)(strstr(text, "\n\n") + 1 - text)),
                     1, cosignature);
    ck_assert_int_eq(vkey_make("w.example", VKEY_COSIGNATURE, fixture.root.public_key, &vkey),
                     TALLY_OK);
    note_put_line(&writer, &vkey, cosignature, sizeof cosignature);
    return bytes_of(writer.data, writer.at);
}

/* Drop a link, swap two, repeat one, or change one bit. */
static void mutate(void)
{
    const uint32_t a = random_below(links_count), b = random_below(links_count);
    const struct bytes link = links[a];
    const uint32_t way = random_below(8);

    if (way == 0) {
        memmove(&links[a], &links[a + 1], (--links_count - a) * sizeof *links);
    } else if (way == 1) {
        links[a] = links[b];
        links[b] = link;
    } else if (way == 2) {
        links[links_count++] = link;
    } else {
        uint8_t *copy = arena_alloc(fixture.arena, link.size);
        const size_t place = (256 * random_below(256) + random_below(256)) % link.size;

        memcpy(copy, link.data, link.size);
        copy[place] ^= (uint8_t)(1 << random_below(3));
        links[a] = bytes_of(copy, link.size);
    }
}

START_TEST(write_vectors)
{
    const bool outside = _i % 4 == 3;
    struct bytes file = members_trust(&fixture, 1, FIRST_VOTERS, _i % 5 == 4 ? 1 : 0);
    struct bytes whole[CONFIGS_MAX];

    fixture.ids = 1000000 * (uint64_t)_i;
    if (outside) file = with_external(file, "group both all members w\nquorum both\n");
    make_history(_i % 3 == 2);
    const uint64_t present = (history.version + 1) * SPAN;
    const uint32_t count = links_count;

    for (uint32_t era = 0; era < history.eras; era++) {
        const uint64_t past = 1 + (uint64_t)random_below((uint32_t)present / 50) * 50;

        put_vector(file, probe(present, history.voters[era], outside));
        put_vector(file, probe(past, history.voters[era], outside && era % 2 == 0));
    }
    memcpy(whole, links, sizeof whole);
    for (int i = 0; i < MUTANTS; i++) {
        mutate();
        put_vector(file, probe(present, current_voters(), outside));
        memcpy(links, whole, sizeof whole);
        links_count = count;
    }
}
END_TEST

/* Recovery number `step` installs three root keys, and the first `threshold` of them sign. */
static void add_shared_recovery(uint32_t step, const struct sign_key *keys, uint32_t threshold)
{
    members_config(&config, 1 + step, UINT32_C(7) << (1 + 3 * step), 0);
    links[links_count++] = recovery_fixture_proof(
        &(struct recovery_fixture){.ledger_id = fixture.ledger_id,
                                   .size = (uint64_t)step * SPAN,
                                   .time_ms = FIXTURE_TIME_MS + (uint64_t)step * SPAN,
                                   .root = fixture_hash(step),
                                   .config = &config,
                                   .roots = keys,
                                   .roots_count = 3,
                                   .threshold = threshold},
        fixture.arena);
}

/* Two of three root keys must sign the second recovery. The first one, two or three keys of a
 * list do, and a stranger may take one place in it. */
START_TEST(write_threshold_vectors)
{
    const struct bytes file = members_trust(&fixture, 1, FIRST_VOTERS, 0);
    const uint32_t signers = 1 + (uint32_t)_i % 3, stranger = (uint32_t)_i / 3;
    struct sign_key keys[4] = {fixture.root};

    for (uint32_t i = 1; i < 4; i++) sign_keypair_from_seed(fixture_hash(i).bytes, &keys[i]);
    add_shared_recovery(1, keys, 2);
    keys[stranger] = keys[3];
    add_shared_recovery(2, keys, signers);
    const bool enough = signers - (stranger < signers ? 1 : 0) >= 2;
    const enum tally_err err =
        put_vector(file, probe((uint64_t)3 * SPAN, UINT32_C(7) << 7, false));

    ck_assert_int_eq(err == TALLY_OK, enough);
}
END_TEST

/* An outside witness cosigns before and after a recovery, so it identifies no membership. With
 * a second recovery, the first one's members are former members too. */
START_TEST(write_outside_quorum_vectors)
{
    const struct bytes file =
        with_external(members_trust(&fixture, 1, FIRST_VOTERS, 0),
                      _i % 2 == 0 ? "quorum w\n" : "group one any members w\nquorum one\n");

    recover(2, N4 | N5, 150, 1000, &fixture.root);
    if (_i >= 2) recover(3, N6, 300, 2000, &fixture.root);
    ck_assert_int_eq(put_vector(file, probe(149, N1 | N2, true)), TALLY_OK);
    ck_assert_int_eq(put_vector(file, probe(150, N1 | N2, true)), TALLY_E_LOST);
    ck_assert_int_eq(put_vector(file, probe(150, N4 | N5, true)), TALLY_OK);
}
END_TEST

int main(int argc, char **argv)
{
    if (argc != 3 || (out = fopen(argv[1], "we")) == NULL) return EXIT_FAILURE;
    Suite *suite = suite_create("chain_vectors");
    TCase *tests = tcase_create("chain_vectors");

    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, write_vectors, 0, (int)strtol(argv[2], NULL, 10));
    tcase_add_loop_test(tests, write_threshold_vectors, 0, 12);
    tcase_add_loop_test(tests, write_outside_quorum_vectors, 0, 4);
    suite_add_tcase(suite, tests);
    const int status = check_main(suite);

    return fclose(out) == 0 ? status : EXIT_FAILURE;
}
