/* Goal: a promotion needs the attestations of its inputs that the policy asks for, and its
 * denial says which input lacks what. Method: commands against a ledger in memory. Checks and
 * signatures are appended as events, because their commands have tests of their own. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "governance/rule_table/rules.h"
#include "governance/state/subject.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define CHECKED "{input_evidence: {of: data, kind: data_quality, by: [evaluator]}}"
#define CHECK(result)                                                                          \
    "\"kind\": \"ATTESTATION_KIND_DATA_QUALITY\", \"check\": \"dbt\", \"result\": "            \
    "\"RESULT_" result "\", \"verdict\": \"ATTESTATION_VERDICT_UNSIGNED\""
#define SIGNATURE(verdict)                                                                     \
    "\"kind\": \"ATTESTATION_KIND_OMS\", \"verdict\": \"ATTESTATION_VERDICT_" verdict "\", "   \
    "\"trust_digest\": \"5891b5b522d5df086d0ff0b110fbd9d21bb4fc7163af34d08286a2e846f6be03\""
#define OTHER_PASS                                                                             \
    "\"kind\": \"ATTESTATION_KIND_DATA_QUALITY\", \"check\": \"other\", \"result\": "          \
    "\"RESULT_PASSED\", \"verdict\": \"ATTESTATION_VERDICT_UNSIGNED\""
#define DBT(status)                                                                            \
    "{\"metadata\": {\"dbt_version\": \"1.11.0\", \"dbt_schema_version\": "                    \
    "\"https://schemas.getdbt.com/dbt/run-results/v6.json\"}, \"args\": {\"which\": "          \
    "\"test\"}, \"results\": [{\"unique_id\": \"test.a.b\", \"status\": \"" status "\"}]}"
#define RETRACTION                                                                             \
    "{\"subject\": \"dataset/d\", \"refs\": [{\"rel\": \"REL_CORRECTS\", \"event_hash\": "     \
    "\"%s\"}], \"attestation_retracted\": {\"cause\": \"RETRACTION_CAUSE_MISTAKE\"}}"

enum { HEX_SIZE = 65 };

static struct ledger_run *const run = &ledger_cluster.run;
static const char *verifier = "v"; /* of the next attestation */

/* m/1 is trained on dataset/d, and m/2 is a conversion of m/1. */
static void open_with(const char *clauses)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=d");
    team_whole("b", 2);
    team_do("ann", "register m/2 --merges=m/1 b");
    evidence_publish(clauses);
}

static const struct ledger_event_result *attest(enum fixture_who who, const char *subject,
                                                const char *fields, struct tally_hash *ret_hash)
{
    struct fixture_spec spec = {
        .type = EVENT_ATTESTATION_ATTACHED, .who = who, .subject = subject};
    struct subject_state state;

    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_subject(run->store, subject, &state, NULL), TALLY_OK);
    spec.payload = fixture_payload(&run->fixture,
                                   "{\"attestation_attached\": {%s, \"digest\": \"%H\", "
                                   "\"verifier\": \"%s\", \"manifest_root\": \"%H\"}}",
                                   fields, &state.registration, verifier, &state.manifest_root);
    return ledger_run_event(run, &spec, ret_hash);
}

static struct tally_hash must_attest(enum fixture_who who, const char *subject,
                                     const char *fields)
{
    struct tally_hash hash;
    const struct ledger_event_result *result = attest(who, subject, fields, &hash);

    ck_assert_int_eq(result->outcome, LEDGER_RECORDED);
    ck_assert_msg(result->allowed, "%s: %s", fields, rule_name(result->failed_rules[0]));
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    return hash;
}

/* Returns the rule that denies it, or 0. */
static uint16_t retract(enum fixture_who who, struct tally_hash attestation)
{
    const struct event_ref ref = {REL_CORRECTS, attestation};
    const struct fixture_spec spec = {.type = EVENT_ATTESTATION_RETRACTED,
                                      .who = who,
                                      .subject = "dataset/d",
                                      .refs = &ref,
                                      .refs_count = 1};
    const struct ledger_event_result *result = ledger_run_event(run, &spec, NULL);
    const uint16_t rule = result->allowed ? 0 : result->failed_rules[0];

    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    return rule;
}

/* The only requirement of m/1 must have this lack, about dataset/d. */
static void must_lack(const char *lack)
{
    const struct tally_approvals_query query = {.version = "model/m/version/1",
                                                .environment = "production"};
    struct tally_approvals_result result;

    ck_assert_int_eq(ledger_approvals(run->store, run->fixture.arena, &query, 0, &result, NULL),
                     TALLY_OK);
    const struct tally_demand_facts *facts = result.demand_facts[result.approvals_count - 1];

    ck_assert_str_eq(facts->kind, "input_evidence");
    ck_assert_str_eq(facts->lack, lack);
    ck_assert_str_eq(facts->subject, "dataset/d");
}

START_TEST(data_need_a_document)
{
    open_with("{input_evidence: {of: data, kind: data_sheet}}");
    team_do("ann", REQUEST "m/1");
    cli_must_say("the policy still requires data_sheet evidence for every data set");
    team_do("ria", "attest --subject=dataset/d --kind=dpia report");
    evidence_must_be_denied("m/1", "dataset/d has no data_sheet attestation that counts");
    cli_must_say("tally attest --subject=dataset/NAME --kind=data-sheet FILE");
    must_lack("missing");
    team_do("ria", "attest --subject=dataset/d --kind=data-sheet report");
    team_do("ops", PROMOTE "m/1");
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(base_needs_a_verified_signature)
{
    open_with("{input_evidence: {of: base, kind: oms, by: [evaluator]}}");
    (void)must_attest(FIXTURE_EVALUATOR, "base/b", SIGNATURE("TIME_UNPROVEN"));
    evidence_must_be_denied("m/1", "is inconclusive");
    (void)must_attest(FIXTURE_AUTHOR, "base/b", SIGNATURE("VERIFIED"));
    evidence_must_be_denied("m/1", "is by principal/author, who does not have the role");
    (void)must_attest(FIXTURE_EVALUATOR, "base/b", SIGNATURE("VERIFIED"));
    team_do("ops", PROMOTE "m/1");
    team_close();
}
END_TEST

START_TEST(failure_blocks_only_new_promotions)
{
    open_with(CHECKED);
    (void)must_attest(FIXTURE_EVALUATOR, "dataset/d", CHECK("PASSED"));
    team_do("ops", PROMOTE "m/1");
    const struct tally_hash failure = must_attest(FIXTURE_AUTHOR, "dataset/d", CHECK("FAILED"));

    team_answer("a", "yes");
    evidence_must_be_denied("m/1", "the check dbt of dataset/d has failed");
    must_lack("failure");
    ck_assert_uint_eq(retract(FIXTURE_EVALUATOR, failure), RULE_FAILURE_NOT_YOURS);
    ck_assert_uint_eq(retract(FIXTURE_AUTHOR, failure), 0);
    team_do("ops", PROMOTE "m/1");
    team_close();
}
END_TEST

START_TEST(late_pass_clears_no_failure)
{
    static const uint64_t before_ms = FIXTURE_TIME_MS;

    open_with(CHECKED);
    (void)must_attest(FIXTURE_AUTHOR, "dataset/d", CHECK("FAILED"));
    run->fixture.claimed_time_ms = &before_ms;
    const struct ledger_event_result *late =
        attest(FIXTURE_EVALUATOR, "dataset/d", CHECK("PASSED"), NULL);

    ck_assert(!late->allowed);
    ck_assert_uint_eq(late->failed_rules[0], RULE_LATE_EVENT);
    run->fixture.claimed_time_ms = NULL;
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    evidence_must_be_denied("m/1", "the check dbt of dataset/d has failed");
    (void)must_attest(FIXTURE_EVALUATOR, "dataset/d", CHECK("PASSED"));
    team_do("ops", PROMOTE "m/1");
    team_close();
}
END_TEST

START_TEST(conversion_needs_the_evidence_of_an_unapproved_source)
{
    open_with(CHECKED);
    evidence_must_be_denied("m/2", "dataset/d has no data_quality attestation");
    const struct tally_hash pass = must_attest(FIXTURE_EVALUATOR, "dataset/d", CHECK("PASSED"));

    team_do("ops", PROMOTE "m/1");
    ck_assert_uint_eq(retract(FIXTURE_AUTHOR, pass), 0);
    team_do("ops", PROMOTE "m/2");
    team_do("val", "withdraw m/1 --approval --environment=production");
    evidence_must_be_denied("m/2", "dataset/d has no data_quality attestation");
    team_close();
}
END_TEST

START_TEST(approval_ends_with_the_key_of_its_evidence)
{
    open_with("{input_evidence: {of: data, kind: data_sheet}}");
    const unsigned long long since = ledger_size(run->ledger);

    team_do("ria", "attest --subject=dataset/d --kind=data-sheet report");
    team_do("ops", PROMOTE "m/1");
    team_do(ADMINS, "key revoke --principal=ria --public-key=ria.pub --compromised-since=%llu",
            since);
    team_answer("a", "key_compromised");
    evidence_must_be_denied("m/1", "dataset/d has no data_sheet attestation that counts");
    team_close();
}
END_TEST

/* The review, the version and the data set must all list the failure, or all omit it. */
static void must_list_failure(bool is_listed)
{
    static const char *const commands[] = {"show dataset/d", "show m/1", "pending m/1"};

    for (size_t i = 0; i < COUNT(commands); i++) {
        ck_assert_int_eq(cli_run("%s --cluster=u", commands[i]), 0);
        ck_assert_msg((strstr(cli_run_out, "data_quality dbt: failed") != NULL) == is_listed,
                      "%s: %s", commands[i], cli_run_out);
    }
}

/* Set the hash of the newest attestation that the data set lists. */
static void newest_event(char ret_hex[HEX_SIZE])
{
    ck_assert_int_eq(cli_run("show dataset/d --json --cluster=u"), 0);
    json_t *shown = json_loads(cli_run_out, 0, NULL);
    const char *event = NULL;

    ck_assert_int_eq(json_unpack(shown, "{s:[{s:s}]}", "evidence", "event", &event), 0);
    (void)snprintf(ret_hex, HEX_SIZE, "%s", event);
    json_decref(shown);
}

enum { BY_PASS, BY_RETRACTION, BY_OVERRIDE, ENDINGS_COUNT };

START_TEST(list_follows_the_end_of_a_failure)
{
    char failure[HEX_SIZE];

    open_with(CHECKED);
    team_do(ADMINS, "role grant --principal=ria --role=evaluator");
    cli_run_write_text("failed.json", DBT("fail"));
    cli_run_write_text("passed.json", DBT("pass"));
    team_do("ria", "attest --subject=dataset/d --check=dbt failed.json");
    newest_event(failure);
    (void)must_attest(FIXTURE_EVALUATOR, "dataset/d", OTHER_PASS);
    evidence_must_be_denied("m/1", "the check dbt of dataset/d has failed");
    team_do("ann", REQUEST "m/1");
    must_list_failure(true);
    const unsigned long long since = ledger_size(run->ledger);

    if (_i == BY_PASS) {
        team_do("ria", "attest --subject=dataset/d --check=dbt passed.json");
    } else if (_i == BY_RETRACTION) {
        char text[512];

        (void)snprintf(text, sizeof text, RETRACTION, failure);
        cli_run_write_text("retraction.json", text);
        team_do("ria", "append retraction.json");
    } else {
        team_do("ria+rob", "override --subject=dataset/d --event=%s --file=report", failure);
    }
    must_list_failure(false);
    ck_assert_ptr_null(strstr(cli_run_out, "has failed")); /* in the requirement */
    team_do(ADMINS, "key revoke --principal=ria --public-key=ria.pub --compromised-since=%llu",
            since);
    must_list_failure(true);
    must_lack("failure");
    team_close();
}
END_TEST

START_TEST(list_agrees_about_an_uncompared_signature)
{
    open_with("{input_evidence: {of: base, kind: oms}}");
    (void)must_attest(FIXTURE_EVALUATOR, "base/b", SIGNATURE("FAILED"));
    verifier = "v-signature-only";
    (void)must_attest(FIXTURE_EVALUATOR, "base/b", SIGNATURE("VERIFIED"));
    verifier = "v";
    evidence_must_be_denied("m/1", "the oms attestation of base/b has failed");
    ck_assert_int_eq(cli_run("show base/b --cluster=u"), 0);
    cli_must_print("oms: failed");
    team_close();
}
END_TEST

START_TEST(list_omits_what_was_retracted)
{
    open_with(CHECKED);
    (void)must_attest(FIXTURE_AUTHOR, "dataset/d", OTHER_PASS);
    const struct tally_hash failure = must_attest(FIXTURE_AUTHOR, "dataset/d", CHECK("FAILED"));

    team_do("ann", REQUEST "m/1");
    must_list_failure(true);
    ck_assert_uint_eq(retract(FIXTURE_AUTHOR, failure), 0);
    must_list_failure(false);
    team_close();
}
END_TEST

START_TEST(recipe_needs_the_evidence_too)
{
    open_with(CHECKED ", {recipe: {role: [approver], count: 1}}");
    cli_run_write_text("r.yaml",
                       "models: [m]\nenvironment: production\nbases: [b]\ncode: [t]\n"
                       "data: [d]\nservice: ci\nexpires: 90d\n"
                       "suites: [{category: quality, suite: holdout, tests: eve.pub,\n"
                       "          metrics: [{name: auc, at_least: 0.8}]}]\n");
    ck_assert_int_eq(cli_run("keygen --name=ci --out=ci"), 0);
    team_do(ADMINS, "principal register --principal=ci --kind=service");
    team_do(ADMINS, "key enrol --principal=ci --public-key=ci.pub");
    team_do(ADMINS, "principal update --principal=ci --responsible=ann");
    team_do("ann", "delegation grant --principal=ci --scope=model --expires=300d "
                   "--events=train,evaluate,release");
    team_do("ann", "code register --code=t base");
    team_do("ann", "recipe propose --recipe=r --file=r.yaml");
    team_do("val", "recipe approve --recipe=r");
    team_adapter("c", 3, "");
    team_do("ci",
            "run start --run=m/r --method=lora --hyper-parameters=report --base=b --code=t "
            "--trained-on=d");
    team_do("ci", "run complete --run=m/r --output-root=c --flop=1e9");
    team_do("ci", "register m/3 --base=b --run=r c");
    team_do("ci", OTHER_TESTS "m/3 --metrics=auc=0.9");
    team_denied("ci", "dataset/d has no data_quality attestation", PROMOTE "m/3 --recipe=r");
    (void)must_attest(FIXTURE_EVALUATOR, "dataset/d", CHECK("PASSED"));
    team_do("ci", PROMOTE "m/3 --recipe=r");
    team_answer("c", "yes");
    team_close();
}
END_TEST

START_TEST(check_needs_level_8)
{
    team_open(7);
    ck_assert_int_ne(attest(FIXTURE_EVALUATOR, "dataset/d", CHECK("PASSED"), NULL)->outcome,
                     LEDGER_RECORDED);
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_input_evidence");
    TCase *all = tcase_create("all");

    tcase_set_timeout(all, 60);
    tcase_add_test(all, data_need_a_document);
    tcase_add_test(all, base_needs_a_verified_signature);
    tcase_add_test(all, failure_blocks_only_new_promotions);
    tcase_add_test(all, late_pass_clears_no_failure);
    tcase_add_test(all, conversion_needs_the_evidence_of_an_unapproved_source);
    tcase_add_test(all, approval_ends_with_the_key_of_its_evidence);
    tcase_add_loop_test(all, list_follows_the_end_of_a_failure, 0, ENDINGS_COUNT);
    tcase_add_test(all, list_agrees_about_an_uncompared_signature);
    tcase_add_test(all, list_omits_what_was_retracted);
    tcase_add_test(all, recipe_needs_the_evidence_too);
    tcase_add_test(all, check_needs_level_8);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
