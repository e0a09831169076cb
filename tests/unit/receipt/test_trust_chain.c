/* Goal: a trust file follows exactly the changes that its members or root keys signed, and
 * former members' keys prove nothing about later records. Method: proofs for hand-made records,
 * signed by chosen members, over seeded histories of membership changes. */
#include "support/ledger/ledger_fixture.h"
#include "unit/receipt/chain_fixture.h"

static struct tally_diag diag;

static struct receipt_judge *judge_of(struct bytes file)
{
    struct receipt_judge *judge = NULL;

    ck_assert_msg(receipt_judge_open(file, &judge, &diag) == TALLY_OK, "%s", diag.text);
    return judge;
}

static enum tally_err ask(struct receipt_judge *judge, struct bytes proof)
{
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict;
    const enum tally_err err = receipt_judge(judge, proof, NULL, &verdict, &receipt, &diag);

    tally_receipt_free(receipt);
    return err;
}

static enum tally_err verify(struct bytes file, struct bytes proof)
{
    struct receipt_judge *judge = judge_of(file);
    const enum tally_err err = ask(judge, proof);

    receipt_judge_close(judge);
    return err;
}

/* ---- seeded histories ---- */

static bool is_majority(uint32_t signers, uint32_t voters)
{
    return 2 * count_of(signers & voters) > count_of(voters);
}

START_TEST(keys_count_only_while_they_are_members)
{
    enum { LAST = 10 };
    uint32_t voters[LAST + 1] = {0, N1 | N2 | N3}, next_id = 4;

    fixture.ids = 1000000 * (uint64_t)_i;
    for (uint64_t v = 2; v <= LAST; v++) {
        const int count = count_of(voters[v - 1]);
        const bool grows = count == 2 || (count < 5 && random_below(2) == 0);

        voters[v] = grows ? voters[v - 1] | UINT32_C(1) << next_id++
                          : some_of(voters[v - 1], count - 1);
        change(v, voters[v], some_of(voters[v - 1], count / 2 + 1));
    }
    const struct bytes newest = chained(tick(LAST * SPAN + 1, voters[LAST]));
    for (uint64_t v = 1; v <= LAST; v++)
        ck_assert_msg(verify(members_trust(&fixture, v, voters[v], 0), newest) == TALLY_OK,
                      "%s", diag.text);

    struct receipt_judge *judge = judge_of(members_trust(&fixture, 1, voters[1], 0));
    ck_assert_int_eq(ask(judge, newest), TALLY_OK);
    for (int i = 0; i < 60; i++) {
        /* The last record of Config `made`, and the first one. */
        const uint64_t made = 1 + random_below(LAST);
        const uint64_t index = i % 2 == 0 ? (made + 1) * SPAN : made * SPAN + 1;
        const uint32_t signers = some_of(voters[1 + random_below(LAST)], 2 + i % 3);
        bool valid = false;

        for (uint64_t v = made; v <= LAST; v++) valid |= is_majority(signers, voters[v]);
        ck_assert_int_eq(ask(judge, tick(index, signers)), valid ? TALLY_OK : TALLY_E_QUORUM);
    }
    receipt_judge_close(judge);
}
END_TEST

/* ---- links ---- */

START_TEST(former_members_cannot_date_a_record_later)
{
    struct receipt_judge *judge = judge_of(members_trust(&fixture, 1, N1 | N2 | N3, 0));

    change(2, N4 | N5 | N6, N1 | N2);
    ck_assert_int_eq(ask(judge, chained(tick(201, N4 | N5))), TALLY_OK);
    ck_assert_int_eq(ask(judge, tick_at(7, 200, N1 | N2)), TALLY_OK);
    ck_assert_int_eq(ask(judge, tick_at(7, 201, N1 | N2)), TALLY_E_QUORUM);
    change(3, N1 | N2 | N3, N1 | N2); /* nor can they appoint themselves again */
    ck_assert_int_eq(ask(judge, chained(tick(301, N1 | N2))), TALLY_E_QUORUM);
    receipt_judge_close(judge);
}
END_TEST

START_TEST(a_link_needs_the_quorum_of_the_file)
{
    change(2, N4 | N5 | N6, N1 | N4 | N5 | N6);
    ck_assert_int_ne(
        verify(members_trust(&fixture, 1, N1 | N2 | N3, 0), chained(tick(201, N4 | N5))),
        TALLY_OK);
    ck_assert_ptr_nonnull(strstr(diag.text, "cannot follow the change after configuration 1"));
}
END_TEST

START_TEST(an_old_link_does_not_lead_back)
{
    struct bytes file = members_trust(&fixture, 3, N1 | N2 | N4, 0);
    char *version = strstr((char *)(uintptr_t)file.data, "# tally config 3");

    change(2, N1 | N3 | N5, N1 | N2);
    ck_assert_int_ne(verify(file, chained(tick(400, N3 | N5))), TALLY_OK);
    version[2] = 'T'; /* a file without a version follows nothing */
    ck_assert_int_ne(verify(file, chained(tick(400, N3 | N5))), TALLY_OK);
}
END_TEST

START_TEST(a_strict_file_stays_strict)
{
    const uint32_t five = N1 | N2 | N3 | N4 | N5, later = (five | N6) & ~(uint32_t)N1;
    const struct bytes file = members_trust(&fixture, 1, five, 1);

    change(2, five | N6, N2 | N3 | N4 | N5);
    change(3, later, N2 | N3 | N4 | N5);
    ck_assert_int_eq(verify(file, chained(tick(301, N3 | N4 | N5 | N6))), TALLY_OK);
    ck_assert_int_eq(verify(file, chained(tick(301, N4 | N5 | N6))), TALLY_E_QUORUM);
}
END_TEST

START_TEST(external_witnesses_sign_checkpoints_but_not_links)
{
    const struct bytes plain = members_trust(&fixture, 1, N1 | N2 | N3, 0);
    struct receipt_judge *both =
        judge_of(with_external(plain, "group both all members w\nquorum both\n"));
    struct receipt_judge *alone = judge_of(with_external(plain, "quorum w\n"));

    change(2, N4 | N5 | N6, N1 | N2);
    ck_assert_int_eq(ask(both, chained(tick(201, N4 | N5))), TALLY_E_QUORUM);
    ck_assert_uint_eq(receipt_judge_trust(both)->config_version, 2);
    ck_assert_int_ne(ask(alone, chained(tick(201, N4 | N5))), TALLY_OK);
    ck_assert_uint_eq(receipt_judge_trust(alone)->config_version, 1);
    receipt_judge_close(both);
    receipt_judge_close(alone);
}
END_TEST

START_TEST(a_long_chain_keeps_its_newest_links)
{
    static struct bytes many[PROOF_EXTRA_CHAIN_MAX + 10];
    const size_t count = sizeof many / sizeof many[0];
    struct bytes proof = tick(201, N4 | N5);

    change(2, N4 | N5 | N6, N1 | N2);
    for (size_t i = 0; i < count; i++)
        many[i] = bytes_of(arena_zalloc(fixture.arena, 1, 20000), _i == 0 ? 1 : 20000);
    many[count - 1] = links[0];
    ck_assert_int_eq(receipt_add_chain(proof, many, count, fixture.arena, &proof), TALLY_OK);
    ck_assert_int_eq(verify(members_trust(&fixture, 1, N1 | N2 | N3, 0), proof), TALLY_OK);
}
END_TEST

/* ---- recoveries ---- */

START_TEST(a_recovery_ends_the_lost_members)
{
    /* The file is from before the snapshot, or from a Config that was lost. */
    struct receipt_judge *judge =
        judge_of(members_trust(&fixture, _i == 0 ? 1 : 9, N1 | N2 | N3, 0));

    recover(2, N4 | N5, 150, 1000, &fixture.root);
    change(3, N4 | N5 | N6, N4 | N5);
    ck_assert_int_eq(ask(judge, chained(tick_at(301, 1001, N5 | N6))), TALLY_OK);
    ck_assert_int_eq(ask(judge, tick(149, N1 | N2)), TALLY_OK);
    ck_assert_int_eq(ask(judge, tick(150, N1 | N2)), TALLY_E_LOST);
    ck_assert_int_eq(ask(judge, tick(150, N1)), TALLY_E_QUORUM); /* a forgery was not lost */
    receipt_judge_close(judge);
}
END_TEST

START_TEST(a_recovery_drops_a_change_that_was_followed)
{
    struct receipt_judge *judge = judge_of(members_trust(&fixture, 1, N1 | N2 | N3, 0));

    change(2, N1 | N4, N1 | N2);
    recover(2, N5 | N6, 150, 1000, &fixture.root);
    ck_assert_int_eq(ask(judge, chained(tick_at(151, 1001, N5 | N6))), TALLY_OK);
    ck_assert_int_eq(ask(judge, tick(160, N2 | N3)), TALLY_E_LOST);
    ck_assert_int_eq(ask(judge, tick(260, N1 | N4)), TALLY_E_LOST);
    receipt_judge_close(judge);
}
END_TEST

START_TEST(only_a_newer_recovery_by_the_root_keys_counts)
{
    struct receipt_judge *judge = judge_of(members_trust(&fixture, 1, N1 | N2 | N3, 0));

    recover(2, N4, 150, 3000, &fixture.people[FIXTURE_ADMIN]);
    ck_assert_int_ne(ask(judge, chained(tick_at(151, 3001, N4))), TALLY_OK);
    recover(2, N5, 150, 2000, &fixture.root);
    recover(2, N6, 150, 1000, &fixture.root);
    ck_assert_int_eq(ask(judge, chained(tick_at(151, 3001, N5))), TALLY_OK);
    ck_assert_int_ne(ask(judge, chained(tick_at(151, 3001, N6))), TALLY_OK);
    receipt_judge_close(judge);
}
END_TEST

/* Seeded sequences of changes and recoveries, on a file that has the line in either place. */
START_TEST(no_link_removes_the_requirement)
{
    static const char line[] = TRUST_REQUIRE_LINE "\n";
    const struct bytes plain = members_trust(&fixture, 1, N1 | N2 | N3, 0);
    struct bytes_writer file = bytes_writer(
        arena_alloc(fixture.arena, plain.size + sizeof line), plain.size + sizeof line);
    struct trust_chain *chain = NULL;
    uint32_t voters = N1 | N2 | N3;

    if (_i % 2 == 0) bytes_put_text(&file, line);
    bytes_put(&file, plain.data, plain.size);
    if (_i % 2 == 1) bytes_put_text(&file, line);
    ck_assert_int_eq(trust_chain_open(bytes_of(file.data, file.at), &chain, &diag), TALLY_OK);
    for (uint64_t version = 2; version < CONFIGS_MAX; version++) {
        const struct tally_hash random = fixture_hash((uint64_t)_i * CONFIGS_MAX + version);
        const uint32_t next = (random.bytes[0] & (N2 | N3 | N4 | N5 | N6)) | N1;

        if (random.bytes[1] % 3 == 0)
            recover(version, next, version * SPAN, version * SPAN, &fixture.root);
        else
            change(version, next, voters);
        voters = next;
        ck_assert(trust_chain_follow(chain, links[links_count - 1]));
        ck_assert(trust_chain_now(chain)->needs_proofs);
    }
    trust_chain_close(chain);
}
END_TEST

/* After each link of a history, and on a branch that the recovery lost. */
START_TEST(only_the_links_that_a_file_ignores_are_known)
{
    struct trust_position positions[CONFIGS_MAX];
    struct trust_chain *chain = NULL;

    change(2, N1 | N4, N1 | N2);
    recover(3, N4 | N5, 250, 260, &fixture.root);
    change(4, N4 | N5 | N6, N4 | N5);
    for (uint32_t i = 0; i < links_count; i++) positions[i] = trust_link_position(links[i]);
    positions[links_count] = trust_link_position(bytes_of("damaged", 7));
    ck_assert_int_eq(
        trust_chain_open(members_trust(&fixture, 1, N1 | N2 | N3, 0), &chain, &diag), TALLY_OK);
    for (uint32_t i = 0; i <= links_count; i++) {
        const struct trust_position known = {trust_chain_now(chain)->config_version,
                                             trust_chain_recovered_ms(chain)};

        ck_assert_uint_eq(trust_links_known(positions, links_count + 1, known), i);
        for (uint32_t k = 0; k < i; k++) ck_assert(!trust_chain_follow(chain, links[k]));
        ck_assert(i == links_count || trust_chain_follow(chain, links[i]));
    }
    ck_assert_uint_eq(trust_links_known(positions, links_count, (struct trust_position){9, 0}),
                      1);
    trust_chain_close(chain);
}
END_TEST

START_TEST(a_damaged_history_is_refused)
{
    static const char *const lines[] = {"quorum members\n# tally-recovery until 5\n",
                                        "quorum members\n# tally-recovery 5 5\n",
                                        "quorum members\n# tally-former until x 5\n"};

    ck_assert_int_eq(
        receipt_judge_open(with_external(members_trust(&fixture, 1, N1, 0), lines[_i]),
                           &(struct receipt_judge *){NULL}, &diag),
        TALLY_E_MALFORMED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("trust_chain");
    TCase *tests = tcase_create("trust_chain");

    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_loop_test(tests, keys_count_only_while_they_are_members, 0, 6);
    tcase_add_test(tests, former_members_cannot_date_a_record_later);
    tcase_add_test(tests, a_link_needs_the_quorum_of_the_file);
    tcase_add_test(tests, an_old_link_does_not_lead_back);
    tcase_add_test(tests, a_strict_file_stays_strict);
    tcase_add_test(tests, external_witnesses_sign_checkpoints_but_not_links);
    tcase_add_loop_test(tests, a_long_chain_keeps_its_newest_links, 0, 2);
    tcase_add_loop_test(tests, a_recovery_ends_the_lost_members, 0, 2);
    tcase_add_test(tests, a_recovery_drops_a_change_that_was_followed);
    tcase_add_test(tests, only_a_newer_recovery_by_the_root_keys_counts);
    tcase_add_loop_test(tests, no_link_removes_the_requirement, 0, 6);
    tcase_add_test(tests, only_the_links_that_a_file_ignores_are_known);
    tcase_add_loop_test(tests, a_damaged_history_is_refused, 0, 3);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
