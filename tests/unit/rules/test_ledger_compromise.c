/* Stolen keys through apply: what they signed about principals, keys, roles and policies counts
 * no longer, with all that rests on it, until somebody else says it again. */
#include <check.h>
#include <string.h>

#include "formats/record/record.h"
#include "governance/rule_table/rules.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/trust_run.h"

#define ADMIN    FIXTURE_ADMIN
#define AUTHOR   FIXTURE_AUTHOR
#define EVERYONE FIXTURE_EVERYONE
#define NOBODY   FIXTURE_NOBODY
#define STRANGER FIXTURE_STRANGER
#define SECOND   FIXTURE_SECOND
#define ALONE    FIXTURE_PEOPLE

static struct ledger_run run;

static void setup(void)
{
    ledger_run_open(&run);
}

static void teardown(void)
{
    ledger_run_close(&run);
}

static uint64_t now(void)
{
    return ledger_size(run.ledger);
}

static void make_author(enum fixture_who by, enum fixture_who whom)
{
    trust_run(&run, by, ALONE, trust_run_register(whom), 0);
    trust_run(&run, by, ALONE, trust_run_enroll(&run, whom, whom), 0);
    trust_run(&run, by, ALONE, trust_run_grant(whom, "author"), 0);
}

/* A note of this principal is denied by these rules; 0 ends them. */
static void expect_note(enum fixture_who who, uint16_t first, uint16_t second)
{
    const uint16_t rules[] = {first, second, 0};
    struct fixture_spec note = trust_run_note();

    note.who = who;
    policy_run_expect(&run, note, NULL, rules);
}

/* What the thief made waits for a word of somebody else: person, key and role, each by itself.
 * What the owner of the key made before stays. */
START_TEST(made_by_an_attacker)
{
    uint64_t key_compromise;

    make_author(ADMIN, STRANGER);
    key_compromise = now();
    make_author(ADMIN, SECOND);
    expect_note(SECOND, 0, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_compromised(&run, ADMIN, ADMIN, key_compromise),
              0);
    expect_note(STRANGER, 0, 0);
    expect_note(SECOND, RULE_ROLE_MISSING, RULE_UNCONFIRMED);
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    ledger_run_restart(&run);
    trust_run(&run, EVERYONE, ALONE, trust_run_grant(SECOND, "author"), 0);
    expect_note(SECOND, RULE_UNCONFIRMED, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_register(SECOND), 0);
    expect_note(SECOND, RULE_UNCONFIRMED, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_enroll(&run, SECOND, SECOND), 0);
    expect_note(SECOND, 0, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_register(SECOND), RULE_SUBJECT_EXISTS);
    trust_run(&run, EVERYONE, ALONE, trust_run_enroll(&run, SECOND, SECOND), RULE_KEY_EXISTS);
}
END_TEST

/* The thief makes an admin, who makes an author: nobody but the first one was ever near the
 * key. */
START_TEST(what_rests_on_it)
{
    const uint64_t key_compromise = now();

    trust_run(&run, ADMIN, ALONE, trust_run_grant(NOBODY, "admin"), 0);
    make_author(NOBODY, STRANGER);
    make_author(EVERYONE, SECOND);
    trust_run(&run, EVERYONE, ALONE, trust_run_compromised(&run, ADMIN, ADMIN, key_compromise),
              0);
    expect_note(SECOND, 0, 0);
    expect_note(NOBODY, RULE_ROLE_MISSING, 0);
    expect_note(STRANGER, RULE_ROLE_MISSING, RULE_UNCONFIRMED);
    /* That the other one is an admin after all does not make good what he did before. */
    trust_run(&run, EVERYONE, ALONE, trust_run_grant(NOBODY, "admin"), 0);
    expect_note(STRANGER, RULE_ROLE_MISSING, RULE_UNCONFIRMED);
    trust_run(&run, NOBODY, ALONE, trust_run_register(STRANGER), 0);
}
END_TEST

/* The thief enrols a key of his own for the owner of the stolen one, and works with that. */
START_TEST(another_key_of_the_attacker)
{
    struct fixture_spec enroll = trust_run_enroll(&run, STRANGER, STRANGER);
    struct fixture_spec registers = trust_run_register(STRANGER);
    const uint64_t key_compromise = now();

    trust_run(&run, ADMIN, ALONE, trust_run_enroll(&run, ADMIN, SECOND), 0);
    registers.actor = enroll.actor = fixture_actor(ADMIN);
    trust_run(&run, SECOND, ALONE, registers, 0);
    trust_run(&run, SECOND, ALONE, enroll, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_grant(STRANGER, "author"), 0);
    expect_note(STRANGER, 0, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_compromised(&run, ADMIN, ADMIN, key_compromise),
              0);
    expect_note(STRANGER, RULE_UNCONFIRMED, 0);
}
END_TEST

/* A thief rotates the key and goes on with his own. It is found out later. */
START_TEST(rotated_by_an_attacker)
{
    const uint64_t key_compromise = now();
    struct fixture_spec note = trust_run_note();

    trust_run(&run, AUTHOR, ALONE, trust_run_rotate(&run, AUTHOR, AUTHOR, STRANGER), 0);
    note.actor = fixture_actor(AUTHOR);
    trust_run(&run, STRANGER, ALONE, note, 0);
    trust_run(&run, ADMIN, ALONE, trust_run_revoke(&run, AUTHOR, AUTHOR), RULE_KEY_GONE);
    trust_run(&run, ADMIN, ALONE, trust_run_compromised(&run, AUTHOR, AUTHOR, now()),
              RULE_SINCE_RANGE);
    trust_run(&run, ADMIN, ALONE, trust_run_compromised(&run, AUTHOR, AUTHOR, key_compromise),
              0);
    trust_run(&run, STRANGER, ALONE, note, RULE_UNCONFIRMED);
    trust_run(&run, ADMIN, ALONE, trust_run_compromised(&run, AUTHOR, AUTHOR, key_compromise),
              RULE_KEY_GONE);
    trust_run(&run, ADMIN, ALONE, trust_run_enroll(&run, AUTHOR, SECOND), 0);
    trust_run(&run, SECOND, ALONE, note, 0);
}
END_TEST

/* A thief who brings somebody back whom others suspended. */
START_TEST(reinstated_by_an_attacker)
{
    const struct tally_hash suspension =
        trust_run(&run, EVERYONE, ALONE, trust_run_suspend(AUTHOR), 0);
    const uint64_t key_compromise = now();

    trust_run(&run, ADMIN, ALONE, trust_run_reinstate(&run, AUTHOR, &suspension), 0);
    expect_note(AUTHOR, 0, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_compromised(&run, ADMIN, ADMIN, key_compromise),
              0);
    expect_note(AUTHOR, RULE_SUSPENDED, 0);
    trust_run(&run, EVERYONE, ALONE, trust_run_reinstate(&run, AUTHOR, &suspension), 0);
    expect_note(AUTHOR, 0, 0);
}
END_TEST

/* ---- under a policy ---- */

static uint64_t policy_in_force(void)
{
    struct ledger_leaf leaf;
    struct record record;

    trust_run(&run, AUTHOR, ALONE, trust_run_note(), 0);
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_leaf(run.store, now() - 1, run.fixture.arena, &leaf, NULL),
                     TALLY_OK);
    ck_assert_int_eq(record_decode(leaf.record, run.fixture.arena, &record, NULL), TALLY_OK);
    return record.event.decision.policy_version;
}

/* A third admin, and policies 1, 2 and 3; 2 and 3 after the theft. Returns its record. */
static uint64_t three_policies(const struct bytes *policy)
{
    uint64_t key_compromise;

    make_author(ADMIN, STRANGER);
    trust_run(&run, ADMIN, ALONE, trust_run_grant(STRANGER, "admin"), 0);
    policy_run_publish(&run, 1, *policy, NULL);
    key_compromise = now();
    policy_run_publish(&run, 2, *policy, policy);
    policy_run_publish(&run, 3, *policy, policy);
    return key_compromise;
}

/* The newest policy that no thief signed holds; the next one is still number four. */
START_TEST(policies_of_an_attacker)
{
    const struct bytes policy = policy_run_file(&run, "tests/support/trust.yaml");
    const enum fixture_who others[] = {STRANGER, FIXTURE_PEOPLE};
    const uint64_t key_compromise = three_policies(&policy);
    struct fixture_spec next = policy_run_spec(&run, 4, policy, &policy);

    ck_assert_uint_eq(policy_in_force(), 3);
    trust_run(&run, EVERYONE, ALONE, trust_run_compromised(&run, ADMIN, ADMIN, key_compromise),
              RULE_QUORUM);
    trust_run(&run, EVERYONE, STRANGER,
              trust_run_compromised(&run, ADMIN, ADMIN, key_compromise), 0);
    ck_assert_uint_eq(policy_in_force(), 1);
    ledger_run_restart(&run);
    ck_assert_uint_eq(policy_in_force(), 1);
    next.who = EVERYONE;
    policy_run_expect(&run, next, others, NULL);
    ck_assert_uint_eq(policy_in_force(), 4);
}
END_TEST

/* The first policy has none before it, and stays: the table of roles asks for less. */
START_TEST(the_first_policy)
{
    const struct bytes policy = policy_run_file(&run, "tests/support/trust.yaml");
    uint64_t key_compromise;

    make_author(EVERYONE, STRANGER);
    trust_run(&run, EVERYONE, ALONE, trust_run_grant(STRANGER, "admin"), 0);
    key_compromise = now();
    policy_run_publish(&run, 1, policy, NULL);
    trust_run(&run, EVERYONE, STRANGER,
              trust_run_compromised(&run, ADMIN, ADMIN, key_compromise), 0);
    ck_assert_uint_eq(policy_in_force(), 1);
}
END_TEST

/* Who names a theft so early that too few of those are left whom the key made is denied. */
START_TEST(since_the_beginning)
{
    const struct bytes policy = policy_run_file(&run, "tests/support/trust.yaml");

    (void)three_policies(&policy);
    trust_run(&run, EVERYONE, STRANGER, trust_run_compromised(&run, ADMIN, ADMIN, 0),
              RULE_LOCK_OUT);
    trust_run(&run, EVERYONE, ADMIN, trust_run_register(SECOND), 0);
}
END_TEST

/* ---- long rows of keys ---- */

/* Each key is enrolled by the one before it. When the row is too long to be followed, somebody
 * who rests on fewer keys has to sign. */
START_TEST(a_long_row)
{
    enum { ROW = 255 };
    struct sign_key *keys = run.fixture.people;
    struct tally_hash old[ROW];
    struct fixture_spec revoke = trust_run_revoke(&run, ADMIN, ADMIN);

    for (uint32_t i = 0; i < ROW; i++) {
        const struct tally_hash seed = fixture_hash(9000 + i);

        sign_keypair_from_seed(seed.bytes, &keys[SECOND]);
        trust_run(&run, ADMIN, ALONE, trust_run_enroll(&run, ADMIN, SECOND), 0);
        fixture_key_id(&run.fixture, ADMIN, &old[i]);
        keys[ADMIN] = keys[SECOND];
        revoke.key_id = &old[i];
        trust_run(&run, ADMIN, ALONE, revoke, 0);
    }
    sign_keypair_from_seed(fixture_hash(8000).bytes, &keys[SECOND]);
    trust_run(&run, ADMIN, ALONE, trust_run_enroll(&run, ADMIN, SECOND), 0);
    keys[ADMIN] = keys[SECOND];
    sign_keypair_from_seed(fixture_hash(8001).bytes, &keys[SECOND]);
    trust_run(&run, ADMIN, ALONE, trust_run_enroll(&run, ADMIN, SECOND), RULE_BASIS_LIMIT);
    trust_run(&run, EVERYONE, ALONE, trust_run_enroll(&run, ADMIN, SECOND), 0);
    keys[ADMIN] = keys[SECOND];
    sign_keypair_from_seed(fixture_hash(8002).bytes, &keys[SECOND]);
    trust_run(&run, ADMIN, ALONE, trust_run_enroll(&run, ADMIN, SECOND), 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger_theft");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, made_by_an_attacker);
    tcase_add_test(tc, what_rests_on_it);
    tcase_add_test(tc, another_key_of_the_attacker);
    tcase_add_test(tc, rotated_by_an_attacker);
    tcase_add_test(tc, reinstated_by_an_attacker);
    tcase_add_test(tc, policies_of_an_attacker);
    tcase_add_test(tc, the_first_policy);
    tcase_add_test(tc, since_the_beginning);
    tcase_add_test(tc, a_long_row);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
