/* Goal: a node knows which versions wait for approval, for whom and why, from its state alone.
 * Method: the way of versions to production on a ledger in memory; after each step the question
 * is put. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>
#include <tally/eligibility.h>

#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/stage_run.h"
#include "support/ledger/trust_run.h"

enum { PAGE = 64 };

static struct stage_run run;
static struct tally_approvals_result found;

static void setup(void)
{
    stage_run_open(&run);
}

static void teardown(void)
{
    stage_run_close(&run);
}

/* Returns how many there are. */
static size_t ask_at(struct tally_approvals_query query, uint64_t now_ms)
{
    struct tally_diag diag = {""};

    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    const enum tally_err err =
        ledger_approvals(run.run.store, run.run.fixture.arena, &query, now_ms, &found, &diag);
    ck_assert_msg(err == TALLY_OK, "%s: %s", tally_err_text(err), diag.text);
    return found.approvals_count;
}

static size_t ask(const char *person)
{
    return ask_at((struct tally_approvals_query){.person = person}, 0);
}

static struct tally_hash request(void)
{
    struct tally_hash hash;

    ck_assert_uint_eq(
        stage_run_request(&run, (struct stage_step){.who = FIXTURE_AUTHOR}, &hash), 0);
    return hash;
}

static struct tally_hash approve(const struct tally_hash *asked)
{
    struct tally_hash hash;

    ck_assert_uint_eq(
        stage_run_approve(&run, (struct stage_step){.who = FIXTURE_APPROVER, .request = asked},
                          &hash),
        0);
    return hash;
}

/* ---- what waits, and for whom ---- */

START_TEST(until_it_is_approved)
{
    ck_assert_uint_eq(ask("principal/approver"), 0);
    const struct tally_hash asked = request();
    ck_assert_uint_eq(ask("principle/approver"), 1);
    ck_assert(!found.approvals[0].waits);
    ck_assert_uint_eq(ask("principal/approver"), 1);
    const struct tally_approval *row = &found.approvals[0];
    ck_assert_str_eq(row->version, "model/m/version/1");
    ck_assert_str_eq(row->environment, "production");
    ck_assert_str_eq(row->by, "principal/author");
    ck_assert_mem_eq(row->request, asked.bytes, 32);
    auto const manifest_root = fixture_hash(1);
    ck_assert_mem_eq(row->manifest_root, manifest_root.bytes, 32);
    ck_assert(row->waits);
    ck_assert_uint_eq(
        row->votes_needed * 100 + row->votes_missing * 10 + row->votes_missing_then, 110);
    ck_assert_uint_eq(row->demands_count, 3);
    ck_assert_ptr_nonnull(strstr(row->demands[2].text, "no_weight_digests"));
    ck_assert_ptr_nonnull(strstr(row->demands[1].text, "the rules of the risk tier "));
    ck_assert_str_eq(row->demands[0].lacks, "0 of 1 found");
    const struct tally_demand_facts *facts = found.demand_facts[0];

    ck_assert_str_eq(facts[0].kind, "approvals");
    ck_assert_uint_eq(facts[0].needed - facts[0].found, 1);
    ck_assert_str_eq(facts[1].kind, "tier");
    ck_assert_str_eq(facts[2].warning->kind, "no_weight_digests");

    const struct tally_hash vote = approve(&asked);
    ck_assert_uint_eq(ask("principal/approver"), 1);
    row = &found.approvals[0];
    ck_assert(!row->waits);
    ck_assert_uint_eq(row->votes_missing, 0);
    ck_assert_str_eq(row->demands[0].lacks, "");
    ck_assert_uint_eq(row->votes_count, 1);
    ck_assert_str_eq(row->votes[0].by, "principal/approver");
    ck_assert_str_eq(row->votes[0].lost, "");
    ck_assert_mem_eq(row->votes[0].event, vote.bytes, 32);

    const struct stage_step step = {
        .who = FIXTURE_EVERYONE, .request = &asked, .approvals = {&vote}};
    ck_assert_uint_eq(stage_run_promote(&run, step, NULL), 0);
    ck_assert_uint_eq(ask("principal/approver"), 0);
}
END_TEST

START_TEST(not_for_everybody)
{
    static const char *const others[] = {"principal/author", "principal/evaluator",
                                         "principal/nobody", "principal/unheard-of", NULL};

    (void)request();
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        ck_assert_uint_eq(ask(others[i]), 1);
        ck_assert(!found.approvals[0].waits);
        ck_assert_uint_eq(found.approvals[0].votes_missing_then, 1);
    }
}
END_TEST

/* A vote holds for as long as the voter's role does. */
START_TEST(a_vote_is_lost)
{
    const struct tally_hash asked = request();
    const struct fixture_spec revoke = {.type = EVENT_ROLE_REVOKED,
                                        .who = FIXTURE_ADMIN,
                                        .subject = "principal/approver",
                                        .role = "approver",
                                        .scope = ""};
    static const enum fixture_who both[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};

    (void)approve(&asked);
    policy_run_expect(&run.run, revoke, both, NULL);
    ck_assert_uint_eq(ask("principal/everyone"), 1);
    ck_assert_ptr_nonnull(
        strstr(found.approvals[0].votes[0].lost, "does not have the required role"));
    ck_assert_uint_eq(found.approvals[0].votes_missing, 1);
    ck_assert(found.approvals[0].waits);
}
END_TEST

/* A vote by somebody whom a thief made an approver is lost; others can still vote. */
START_TEST(an_attacker_made_the_approver)
{
    const uint64_t key_compromise = ledger_size(run.run.ledger);
    const struct fixture_spec grant = {.type = EVENT_ROLE_GRANTED,
                                       .who = FIXTURE_ADMIN,
                                       .subject = "principal/nobody",
                                       .role = "approver",
                                       .scope = ""};
    static const enum fixture_who both[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};
    const struct tally_hash asked = request();
    const struct stage_step vote = {.who = FIXTURE_NOBODY, .request = &asked};

    policy_run_expect(&run.run, grant, both, NULL);
    ck_assert_uint_eq(stage_run_approve(&run, vote, NULL), 0);
    ck_assert_uint_eq(ask(NULL), 1);
    ck_assert_uint_eq(found.approvals[0].votes_missing, 0);
    trust_run(&run.run, FIXTURE_EVERYONE, FIXTURE_PEOPLE,
              trust_run_compromised(&run.run, FIXTURE_ADMIN, FIXTURE_ADMIN, key_compromise), 0);
    ck_assert_uint_eq(ask("principal/approver"), 1);
    ck_assert_uint_eq(found.approvals[0].votes_missing, 1);
    ck_assert_str_ne(found.approvals[0].votes[0].lost, "");
    ck_assert_str_eq(found.approvals[0].stuck, "");
    ck_assert(found.approvals[0].waits);
}
END_TEST

/* ---- what nothing can complete any more ---- */

static void must_be_stuck(size_t count, const char *why, bool again)
{
    ck_assert_uint_eq(count, 1);
    ck_assert_str_eq(found.approvals[0].stuck, why);
    ck_assert_int_eq(found.approvals[0].again, again);
    ck_assert(!found.approvals[0].waits);
}

START_TEST(it_expired)
{
    const uint64_t end_ms = FIXTURE_TIME_MS + 1000000;
    const struct stage_step step = {.who = FIXTURE_AUTHOR, .expires_ms = end_ms};

    ck_assert_uint_eq(stage_run_request(&run, step, NULL), 0);
    ck_assert_uint_eq(ask_at((struct tally_approvals_query){.version = NULL}, end_ms - 1), 1);
    ck_assert_str_eq(found.approvals[0].stuck, "");
    must_be_stuck(ask_at((struct tally_approvals_query){.version = NULL}, end_ms),
                  "the request expired", true);
    (void)request(); /* anew: the old one is of no interest any more */
    ck_assert_uint_eq(ask_at((struct tally_approvals_query){.version = NULL}, end_ms), 1);
    ck_assert_str_eq(found.approvals[0].stuck, "");
}
END_TEST

START_TEST(another_policy)
{
    const struct bytes next =
        policy_run_compile(&run.run, "name: test\nroles: [admin, approver]\n"
                                     "environments: [production]\nrules:\n"
                                     "  - {id: 1200, permit: anybody}\n");

    (void)request();
    policy_run_publish(&run.run, 2, next, &run.policy);
    must_be_stuck(ask("principal/approver"), "the policy changed after the request was made",
                  true);
}
END_TEST

START_TEST(revoked_bytes)
{
    static const enum fixture_who both[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};
    const struct tally_hash root = fixture_hash(1);
    const struct fixture_spec revoke = {
        .type = EVENT_VERSION_REVOKED,
        .who = FIXTURE_APPROVER,
        .subject = "model/m/version/1",
        .expected_head = &run.version,
        .payload = fixture_payload(&run.run.fixture,
                                   "{\"version_revoked\": {\"manifest_root\": \"%H\", "
                                   "\"cause\": \"END_CAUSE_SAFETY\"}}",
                                   &root)};

    (void)request();
    policy_run_expect(&run.run, revoke, both, NULL);
    must_be_stuck(ask("principal/approver"), "the artifact is revoked", false);
}
END_TEST

START_TEST(a_result_fell)
{
    struct fixture_spec test = {.type = EVENT_EVALUATION_RECORDED, .who = FIXTURE_EVALUATOR};
    struct stage_step step = {.who = FIXTURE_AUTHOR};
    struct tally_hash passed, asked;

    ck_assert(ledger_run_event(&run.run, &test, &passed)->allowed);
    step.evidence = &passed;
    ck_assert_uint_eq(stage_run_request(&run, step, &asked), 0);
    (void)approve(&asked);
    test.failed = true;
    ck_assert(ledger_run_event(&run.run, &test, NULL)->allowed);
    must_be_stuck(ask("principal/everyone"),
                  "a result that the request lists has since failed or been retracted", true);
}
END_TEST

/* ---- one version ---- */

START_TEST(one_version)
{
    struct tally_approvals_query query = {.version = "model/m/version/1",
                                          .environment = "production"};
    struct fixture_spec test = {.type = EVENT_EVALUATION_RECORDED, .who = FIXTURE_EVALUATOR};
    struct tally_hash older, newer, digest;
    const struct event_ref ref = {REL_EVALUATES, run.version};

    test.refs = &ref;
    test.refs_count = 1;
    ck_assert(ledger_run_event(&run.run, &test, &older)->allowed);
    ck_assert(ledger_run_event(&run.run, &test, &newer)->allowed);
    policy_digest(run.policy, &digest);
    ck_assert_uint_eq(ask_at(query, 0), 1);
    ck_assert_uint_eq(found.approvals[0].votes_needed, 1);
    ck_assert_str_eq(found.approvals[0].by, "");
    ck_assert_mem_eq(found.policy_digest, digest.bytes, 32);
    ck_assert_uint_eq(found.results_count, 1);
    ck_assert_mem_eq(found.results[0].data, newer.bytes, 32);

    const struct tally_hash transition = stage_run_reach(&run, (struct stage_step){0});
    ck_assert_uint_eq(ask_at(query, 0), 1);
    ck_assert_mem_eq(found.approvals[0].transition, transition.bytes, 32);
    query.environment = "staging";
    ck_assert_uint_eq(ask_at(query, 0), 1);
    ck_assert_uint_eq(found.approvals[0].votes_needed, 0);
    query.version = "model/m/version/9";
    ck_assert_int_eq(
        ledger_approvals(run.run.store, run.run.fixture.arena, &query, 0, &found, NULL),
        TALLY_E_NOT_FOUND);
}
END_TEST

/* Goal: whatever a client names, the node lives on. */
START_TEST(names_that_cannot_be)
{
    char name[LIMIT_SUBJECT_SIZE + 1];
    const struct tally_approvals_query queries[] = {
        {.version = "model/m/version/1", .environment = name},
        {.version = name},
        {.person = name},
        {.person = "bob"},
        {.after = name},
        {.after = "/"},
        {.environment = name},
    };

    memset(name, 'x', LIMIT_SUBJECT_SIZE);
    name[LIMIT_SUBJECT_SIZE] = '\0';
    (void)request();
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++) {
        const enum tally_err err = ledger_approvals(run.run.store, run.run.fixture.arena,
                                                    &queries[i], 0, &found, NULL);

        ck_assert_int_eq(err, i < 2 ? TALLY_E_NOT_FOUND : TALLY_OK);
    }
}
END_TEST

/* ---- many ---- */

/* Goal: each open request is on exactly one page. */
START_TEST(pages)
{
    enum { VERSIONS = PAGE + 10 };
    struct tally_approvals_query query = {.version = NULL};
    bool seen[VERSIONS] = {false};
    size_t count = 0;

    for (uint64_t i = 0; i < VERSIONS; i++) {
        const struct tally_hash root = fixture_hash(1000 + i);
        char subject[64];

        (void)snprintf(subject, sizeof subject, "model/m/version/v%u", (unsigned)i);
        ck_assert(ledger_run_event(&run.run,
                                   &(struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                                          .who = FIXTURE_AUTHOR,
                                                          .subject = subject,
                                                          .base = &run.base,
                                                          .manifest_root = &root},
                                   NULL)
                      ->allowed);
        ck_assert_uint_eq(
            stage_run_request(
                &run,
                (struct stage_step){.who = FIXTURE_AUTHOR, .version = subject, .root = &root},
                NULL),
            0);
    }
    for (bool more = true; more; query.after = found.next) {
        count += ask_at(query, 0);
        for (size_t i = 0; i < found.approvals_count; i++) {
            const char *name = found.approvals[i].version + strlen("model/m/version/v");

            ck_assert(!seen[strtoul(name, NULL, 10)]);
            seen[strtoul(name, NULL, 10)] = true;
        }
        more = found.next[0] != '\0';
    }
    ck_assert_uint_eq(count, VERSIONS);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger approvals");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, until_it_is_approved);
    tcase_add_test(all, not_for_everybody);
    tcase_add_test(all, a_vote_is_lost);
    tcase_add_test(all, an_attacker_made_the_approver);
    tcase_add_test(all, a_result_fell);
    tcase_add_test(all, it_expired);
    tcase_add_test(all, another_policy);
    tcase_add_test(all, revoked_bytes);
    tcase_add_test(all, one_version);
    tcase_add_test(all, names_that_cannot_be);
    tcase_add_test(all, pages);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
