/* Goal: the policy commands say what scripts and people rely on, with the exit status of each
 * failure. Method: command lines in a folder of their own. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <tally/err.h>

#include "cli/cli.h"
#include "governance/policy/policy.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"

static const char policy_yaml[] =
    "name: acme\n"
    "roles: [admin, approver, author]\n"
    "environments: [production]\n"
    "rules:\n"
    "  - {id: 1100, permit: go, events: [stage.transitioned], clauses: [{actor_role: "
    "[author]}]}\n"
    "  - id: 1101\n"
    "    require: two\n"
    "    events: [stage.transitioned]\n"
    "    clauses:\n"
    "      - approvals: {role: [approver], count: 2, distinct: org_unit, exclude: [author]}\n"
    "  - {id: 1102, require: safe, tiers: [high], clauses: [{evidence: {kind: safety, max_age: "
    "30d}}, {delay: 1d}]}\n"
    "  - {id: 1103, forbid: held, subjects: [model], clauses: [{state: [held]}]}\n"
    "  - {id: 1104, permit: vital, events: [policy.published], clauses: "
    "[{actor_role: [admin]}]}\n";

static const char cases_yaml[] =
    "persons:\n"
    "  - {id: ada, unit: u0, roles: [author, approver]}\n"
    "  - {id: bo, unit: u1, roles: [approver]}\n"
    "  - {id: cem, unit: u1, roles: [approver]}\n"
    "templates:\n"
    "  - {template: t, event: stage.transitioned, subject: model/m/version/1, actor: ada, "
    "author: "
    "[ada],\n     tier: low, environment: production}\n"
    "cases:\n"
    "  - {case: same unit, from: t, approvals: [{by: bo}, {by: cem}], expect: denied, failed: "
    "[two]}\n"
    "  - {case: wrong, from: t, tier: high, requested: 2h, states: [held],\n"
    "     approvals: [{by: ada}, {by: bo}],\n"
    "     evidence: [{kind: safety, suite: s, verdict: failed, age: 2d, by: bo}],\n"
    "     expect: denied, failed: [two, go]}\n"
    "  - {case: nobody may, from: t, event: model.archived, subject: model/m, expect: denied,\n"
    "     failed: [no_permit]}\n";

static const char persons_yaml[] = "persons:\n"
                                   "  - {id: ada, unit: u0, roles: [author, admin]}\n"
                                   "  - {id: bo, unit: u1, roles: [approver]}\n"
                                   "  - {id: cem, unit: u1, roles: [approver]}\n";

static void begin(void)
{
    cli_run_open();
    cli_run_write_text("p.yaml", policy_yaml);
    cli_run_write_text("c.yaml", cases_yaml);
    cli_run_write_text("persons.yaml", persons_yaml);
}

static bool said(const char *text)
{
    return strstr(cli_run_err, text) != NULL;
}

static bool printed(const char *text)
{
    return strstr(cli_run_out, text) != NULL;
}

START_TEST(compile)
{
    struct arena *arena = NULL;
    struct policy policy;

    ck_assert_int_eq(cli_run("policy compile --out=p p.yaml"), 0);
    ck_assert(printed("Compiled the policy acme into p.\n"));
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(policy_decode(cli_run_read("p"), arena, &policy, NULL), TALLY_OK);
    ck_assert_uint_eq(policy.rules_count, 5);
    arena_close(arena);
    ck_assert_int_eq(cli_run("policy compile --out=p p.yaml"), TALLY_E_CONFLICT);
    ck_assert_int_eq(cli_run("policy compile --out=q none.yaml"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(cli_run("policy compile --json --out=q p.yaml"), 0);
    ck_assert(printed("\"digest\": \""));
    cli_run_write_text("bad.yaml", "name: a\nroles: []\nrules:\n  - {id: 7, permit: x, event: "
                                   "[]}\n");
    ck_assert_int_eq(cli_run("policy compile --out=r bad.yaml"), TALLY_E_MALFORMED);
    ck_assert(said("bad.yaml:4:10: 'id' must be between 1024 and 65535, not 7\n"));
    ck_assert(said("bad.yaml:4:24: unknown key 'event'"));
    ck_assert(!cli_run_exists("r"));
}
END_TEST

START_TEST(test)
{
    ck_assert_int_eq(cli_run("policy test p.yaml c.yaml"), TALLY_E_INVALID);
    ck_assert(printed("FAIL  c.yaml:10:5: wrong\n"
                      "      - go\n"
                      "      + safe\n"
                      "      + held\n"));
    ck_assert(!printed("same unit"));
    ck_assert(printed("p.yaml:5:5: rule 'go' is not covered: there is no case in which it "
                      "permits the event\n") == false);
    ck_assert(printed("p.yaml:13:5: rule 'vital' is not covered: there is no case in which it "
                      "permits the event\n"));
    ck_assert(printed("3 cases, 1 failed; 1 of 5 rules not covered\n"));
    ck_assert(said("1 of 3 cases did not give the expected result"));
    ck_assert_int_eq(cli_run("policy test --json p.yaml c.yaml"), TALLY_E_INVALID);
    ck_assert(printed("\"failures\": 1") && printed("\"unseen_rules\": [\n    \"vital\"\n  ]"));
    ck_assert_int_eq(cli_run("policy test p.yaml persons.yaml"), TALLY_E_MALFORMED);
    ck_assert(said("persons.yaml:1:1: key 'cases' is missing\n"));
}
END_TEST

/* A case that expects nothing fails; so does one that is allowed and should not be. */
START_TEST(test_differences)
{
    cli_run_write_text(
        "d.yaml", "persons: [{id: ada, roles: [admin]}]\n"
                  "cases:\n"
                  "  - {case: open, event: policy.published, subject: policy/l, actor: ada}\n"
                  "  - {case: never, event: policy.published, subject: policy/l, actor: ada, "
                  "expect: denied, failed: [two]}\n"
                  "  - {case: fine, event: policy.published, subject: policy/l, actor: ada, "
                  "expect: allowed}\n");
    ck_assert_int_eq(cli_run("policy test p.yaml d.yaml"), TALLY_E_INVALID);
    ck_assert(printed("FAIL  d.yaml:3:5: open\n      the case has no 'expect' key; the "
                      "decision is: allowed\n"));
    ck_assert(printed("FAIL  d.yaml:4:5: never\n      expected denied, got allowed\n"
                      "      permitted by vital\n      - two\n"));
    ck_assert(!printed(": fine\n"));
    cli_run_write_text(
        "d.yaml", "persons: [{id: ada, roles: [admin]}]\n"
                  "cases:\n"
                  "  - {case: fine, event: policy.published, subject: policy/l, actor: ada, "
                  "expect: allowed}\n");
    ck_assert_int_eq(cli_run("policy test p.yaml d.yaml"), 0);
    ck_assert_int_eq(cli_run("policy test --every-rule p.yaml d.yaml"), TALLY_E_INVALID);
    ck_assert(said("4 rules are not covered by any case"));
}
END_TEST

START_TEST(explain)
{
    ck_assert_int_eq(cli_run("policy explain --case=wrong p.yaml c.yaml"), 0);
    ck_assert(printed("decision   denied\n"));
    ck_assert(printed("permits    permit 1100 go (p.yaml:5)\n"));
    ck_assert(printed("failed     require 1101 two (p.yaml:6)\n"));
    ck_assert(printed("  missing  1 of 2 found\n"));
    ck_assert(printed(
        "ada (approve, u0): the approver is excluded for having taken part in the change\n"));
    ck_assert(printed("bo (approve, u1): the approval counts\n"));
    ck_assert(printed(
        "  needs    safety evidence whose newest result is passed, at most 30d old (line "
        "11)\n"));
    ck_assert(printed("safety, suite s: failed, 2d old, by bo\n"));
    ck_assert(printed("  needs    a wait of 1d after the request (line 11)\n  missing  the "
                      "wait ends in 22h\n"));
    ck_assert(printed("failed     forbid 1103 held (p.yaml:12)\n"
                      "  because  there is a subject that is held (line 12)\n"));
    ck_assert_int_eq(cli_run("policy explain p.yaml c.yaml"), 0);
    ck_assert(printed("no rule of the policy permits this kind of event for anybody\n"));
    ck_assert_int_eq(cli_run("policy explain --case=none p.yaml c.yaml"), TALLY_E_NOT_FOUND);
    ck_assert(said("c.yaml has no case 'none'"));
    ck_assert_int_eq(cli_run("policy explain --json --case=wrong p.yaml c.yaml"), 0);
    ck_assert(printed("\"permitted_by\": \"go\"") &&
              printed("\"missing\": \"the wait ends in 22h\""));
    ck_assert(printed("\"bo (approve, u1): the approval counts\"") &&
              printed("\"safety, suite s: failed, 2d old, by bo\""));
}
END_TEST

START_TEST(check)
{
    ck_assert_int_eq(cli_run("policy check p.yaml"), 0);
    ck_assert(printed("acme: 5 rules, checked without --persons, 0 problems, 0 notes\n"));
    ck_assert_int_eq(cli_run("policy check --persons=persons.yaml p.yaml"), TALLY_E_INVALID);
    ck_assert(printed("p.yaml:10:9: nobody can satisfy rule 'two' (stage.transitioned, "));
    ck_assert(printed("too few active people qualify"));
    ck_assert_int_eq(cli_run("policy check --json --persons=persons.yaml p.yaml"),
                     TALLY_E_INVALID);
    ck_assert(printed("\"rule\": \"two\""));
    ck_assert_int_eq(cli_run("policy check --one-away p.yaml"), TALLY_E_INVALID);
    ck_assert(said("--one-away requires --persons=FILE"));
    cli_run_write_text("l.yaml", "name: l\nroles: [admin]\nrules:\n"
                                 "  - {id: 1100, permit: x, events: [policy.published], "
                                 "tiers: [low]}\n");
    ck_assert_int_eq(cli_run("policy check l.yaml"), TALLY_E_INVALID);
    ck_assert(printed("l.yaml:4:5: rule 'x' can never match: "));
    ck_assert(printed(
        "l.yaml:1:1: lock-out: under this policy nobody could append policy.published"));
    ck_assert(said("found 2 problems in l.yaml"));
    cli_run_write_text("l.yaml",
                       "name: l\nroles: [admin]\nrules:\n  - id: 1100\n    permit: x\n"
                       "    clauses:\n      - field: {name: delay, at_least: 1}\n");
    ck_assert_int_eq(cli_run("policy check l.yaml"), TALLY_E_INVALID);
    ck_assert(printed("l.yaml:7:9: lock-out: this clause of rule 'x'") && printed("delay_ms"));
}
END_TEST

/* Two admins are enough for a policy, until one of them is away; what a person alone can do
 * takes two such persons. */
START_TEST(one_away)
{
    cli_run_write_text("l.yaml",
                       "name: l\nroles: [admin, author]\nrules:\n"
                       "  - {id: 1100, permit: x, clauses: [{actor_role: [admin, author]}]}\n"
                       "  - id: 1101\n    require: two\n    events: [policy.published]\n"
                       "    clauses:\n      - approvals: {role: [admin], count: 2}\n");
    cli_run_write_text(
        "two.yaml",
        "persons: [{id: ada, roles: [admin]}, {id: bo, roles: [admin]},\n"
        "  {id: cem, roles: [author]}, {id: left, active: false, roles: [admin]}]\n");
    ck_assert_int_eq(cli_run("policy check --persons=two.yaml l.yaml"), 0);
    ck_assert_int_eq(cli_run("policy check --persons=two.yaml --one-away l.yaml"),
                     TALLY_E_INVALID);
    ck_assert(printed("l.yaml:9:9: while ada is absent: nobody can satisfy rule 'two'"));
    ck_assert(printed("l.yaml:1:1: while bo is absent: lock-out: "));
    /* An admin who acts in place of cem signs as author, and so fills no seat. */
    ck_assert(printed("while cem is absent: lock-out: ") && !printed("left"));
    ck_assert_int_eq(cli_run("policy check --persons=two.yaml --one-away --json l.yaml"),
                     TALLY_E_INVALID);
    ck_assert(printed("\"away\": \"ada\"") && printed("\"wrong\": 5"));
    cli_run_write_text("three.yaml",
                       "persons: [{id: ada, roles: [admin]}, {id: bo, roles: [admin]},\n"
                       "  {id: cem, roles: [admin]}, {id: dan, roles: [author]}]\n");
    ck_assert_int_eq(cli_run("policy check --persons=three.yaml --one-away l.yaml"), 0);
}
END_TEST

/* ---- feature level 4 ---- */

static void write_level_4(const char *expectation)
{
    char cases[512];

    cli_run_write_text(
        "l.yaml",
        "name: l\nroles: [admin]\nenvironments: [production]\nrules:\n"
        "  - {id: 1100, permit: all}\n"
        "  - {id: 1101, require: year, clauses: [{valid_for: 365d}]}\n"
        "  - {id: 1102, require: month, environments: [production], clauses: [{valid_for: "
        "30d}]}\n"
        "  - {id: 1103, require: traced, clauses: [{not_state: [held, untraced]}]}\n");
    (void)snprintf(cases, sizeof cases,
                   "persons: [{id: ada}]\ncases:\n"
                   "  - {case: c, event: stage.transitioned, subject: model/m/version/1, "
                   "actor: ada, environment: eu, %s}\n",
                   expectation);
    cli_run_write_text("l.cases.yaml", cases);
}

static const struct {
    const char *expectation, *command;
    int status;
    const char *text; /* printed, or said if the file is malformed */
} level_4_cases[] = {
    {"expect: allowed, valid_for: 365d", "test", 0, "rule 'month' is not covered"},
    {"environment_kind: production, expect: allowed, valid_for: 30d", "test", 0,
     "rule 'year' is not covered"},
    {"environment_kind: staging, expect: allowed, valid_for: unlimited", "test",
     TALLY_E_INVALID, "expected valid_for unlimited, got 365d"},
    {"environment_kind: live, expect: allowed", "test", TALLY_E_MALFORMED, "environment_kind"},
    {"expect: denied, valid_for: 30d", "test", TALLY_E_MALFORMED,
     "only an allowed stage.transitioned"},
    {"expect: allowed", "explain", 0, "the approval to expire after 365d"},
    {"states: [untraced]", "explain", 0,
     "the subject is untraced; register the artifact as a new version with --merges"},
    {"states: [held]", "explain", 0, "the subject is held\n"},
};

START_TEST(level_4_case)
{
    write_level_4(level_4_cases[_i].expectation);
    const int status = cli_run("policy %s l.yaml l.cases.yaml", level_4_cases[_i].command);

    ck_assert_int_eq(status, level_4_cases[_i].status);
    ck_assert_msg((status == TALLY_E_MALFORMED ? said : printed)(level_4_cases[_i].text),
                  "%s%s", cli_run_out, cli_run_err);
}
END_TEST

#define DRIFT(limit) "{monitor: {kind: drift, metrics: [{name: psi, " limit ": 0.2}]}}"
static const struct {
    const char *rule;
    int status;
    const char *text;
} checked_rules[] = {
    {"permit: x, clauses: [{valid_for: 1d}]", TALLY_E_MALFORMED,
     "only a require rule may have valid_for"},
    {"forbid: x, clauses: [{valid_for: 1d}]", TALLY_E_MALFORMED,
     "only a require rule may have valid_for"},
    {"require: x, clauses: [{valid_for: 0d}]", TALLY_E_MALFORMED, "valid_for must not be zero"},
    {"require: x, clauses: [{valid_for: a year}]", TALLY_E_MALFORMED, "is not a duration"},
    {"require: x, events: [approval.granted], clauses: [{valid_for: 1d}]", TALLY_E_INVALID,
     "valid_for has no effect in rule 'x'"},
    {"require: x, subjects: [endpoint], clauses: [{valid_for: 1d}]", TALLY_E_INVALID,
     "valid_for has no effect in rule 'x'"},
    {"require: x, subjects: [model/m], clauses: [{valid_for: 1d}]", 0, "0 problems"},
    {"permit: x, clauses: [" DRIFT("at_most") "]", TALLY_E_MALFORMED, "only a require rule"},
    {"require: x, clauses: [" DRIFT("max_rise") "]", TALLY_E_MALFORMED, "max_rise"},
    {"require: x, subjects: [model], clauses: [" DRIFT("at_most") "]", TALLY_E_INVALID,
     "monitor has no effect in rule 'x'"},
    {"require: x, clauses: [{licences: {}}]", TALLY_E_MALFORMED,
     "needs 'base', 'data' or both"},
    {"require: x, clauses: [{licences: {base: []}}]", TALLY_E_MALFORMED, "must not be empty"},
    {"forbid: x, clauses: [{licences: {base: [mit]}}]", TALLY_E_MALFORMED, "a forbid rule may"},
    {"require: x, events: [dataset.registered], clauses: [{licences: {data: [mit]}}]",
     TALLY_E_INVALID, "licences has no effect in rule 'x'"},
    {"require: x, clauses: [{evidence: {kind: oms, test_data: declared}}]", TALLY_E_MALFORMED,
     "only evaluations have test data"},
    {"forbid: x, data_classes: [personal]", 0, "0 problems, 0 notes"},
    {"forbid: x, events: [approval.requested], data_classes: [personal]", 0, "0 notes"},
    {"forbid: x, events: [stage.transitioned, run.started], data_classes: [personal]", 0,
     "l.yaml:5:5: warning: rule 'x' can never match run.started: no command"},
    {"forbid: x, events: [dataset.registered], data_classes: [personal]", 0,
     "a 'field' clause"},
    {"forbid: x, events: [approval.withdrawn], data_classes: [personal]", 0, "never blocks"},
    {"forbid: x, subjects: [endpoint], data_classes: [personal]", 0,
     "can never match the events"},
    {"forbid: x, events: [stage.transitioned], subjects: [model/m/run]", 0, "no subject of"},
    {"forbid: x, events: [model.updated], subjects: [model/m/version/1]", 0, "no subject of"},
    {"forbid: x, events: [run.started, model.updated], subjects: [model]", 0, "0 notes"},
    {"forbid: x, events: [organisation.registered], subjects: [organisation/o/unit]", 0,
     "0 notes"},
    {"permit: x, events: [incident.opened], tiers: [low]", 0, "is always unknown"},
    {"forbid: x, events: [root.rotated, run.started]", 0, "root.rotated: no policy applies"},
    {"forbid: x, clauses: [{field: {name: license, one_of: [mit]}}]", 0,
     "a text field 'license'"},
    {"forbid: x, clauses: [{field: {name: licence, is: 1}}]", 0, "a numeric field 'licence'"},
    {"forbid: x, clauses: [{field: {name: data_class, one_of: [Personal]}}]", 0,
     "the value 'Personal'"},
    {"forbid: x, clauses: [{field: {name: data_class, one_of: [personal]}}]", 0, "0 notes"},
};

START_TEST(cases_with_classes)
{
    cli_run_write_text("l.yaml",
                       "name: l\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n"
                       "  - {id: 1101, forbid: x, data_classes: [personal]}\n");
    cli_run_write_text(
        "l.cases.yaml",
        "persons: [{id: ada, roles: [admin]}]\ntemplates:\n"
        "  - {template: t, event: stage.transitioned, subject: model/m/version/1, actor: ada}\n"
        "cases:\n"
        "  - {case: a, from: t, data_class: public, expect: allowed}\n"
        "  - {case: b, from: t, data_class: personal, expect: denied, failed: [x]}\n"
        "  - {case: c, from: t, unknown: [data_class], expect: denied, failed: [x]}\n"
        "  - {case: d, from: t, expect: allowed}\n");
    ck_assert_int_eq(cli_run("policy test l.yaml l.cases.yaml"), 0);
    ck_assert(said("the case 'd' has no data_class") && said("(such cases: 1)"));
    ck_assert_int_eq(cli_run("policy explain l.yaml l.cases.yaml"), 0);
    ck_assert(printed("has the data class personal") && printed("the data class is unknown"));
}
END_TEST

START_TEST(check_one_rule)
{
    char yaml[256];

    (void)snprintf(
        yaml, sizeof yaml,
        "name: l\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n  - {id: 1101, %s}\n",
        checked_rules[_i].rule);
    cli_run_write_text("l.yaml", yaml);
    ck_assert_int_eq(cli_run("policy check l.yaml"), checked_rules[_i].status);
    ck_assert_msg(said(checked_rules[_i].text) || printed(checked_rules[_i].text), "%s%s",
                  cli_run_out, cli_run_err);
}
END_TEST

static const struct {
    const char *line, *level;
} levels[] = {
    {"rules: [{id: 1100, permit: x, events: [root.rotated]}]", "1"},
    {"rules: [{id: 1100, permit: x, clauses: [{state: [held]}]}]", "1"},
    {"rules: []\nkeep_withdrawn: 1d", "3"},
    {"rules: [{id: 1100, forbid: x, clauses: [{state: [held, untraced]}]}]", "4"},
    {"rules: [{id: 1100, require: x, clauses: [{valid_for: 1d}]}]\nkeep_withdrawn: 1d", "4"},
    {"rules: [{id: 1100, require: x, clauses: [{licences: {base: [mit]}}]}]", "4"},
    {"rules: [{id: 1100, require: x, clauses: [" DRIFT("at_most") "]}]", "4"},
    {"rules: [{id: 1100, require: x, clauses: [{evidence: {kind: safety, test_data: "
     "declared}}]}]",
     "4"},
};

START_TEST(compile_states_the_level)
{
    char text[256];

    (void)snprintf(text, sizeof text, "name: l\nroles: [admin]\n%s\n", levels[_i].line);
    cli_run_write_text("l.yaml", text);
    ck_assert_int_eq(cli_run("policy compile --json --out=l.policy l.yaml"), 0);
    (void)snprintf(text, sizeof text, "\"feature_level\": %s,", levels[_i].level);
    ck_assert_msg(printed(text), "%s", cli_run_out);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_policy");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, cli_run_close);
    tcase_add_test(all, compile);
    tcase_add_test(all, test);
    tcase_add_test(all, test_differences);
    tcase_add_test(all, explain);
    tcase_add_test(all, check);
    tcase_add_test(all, one_away);
    tcase_add_test(all, cases_with_classes);
    tcase_add_loop_test(all, level_4_case, 0, (int)COUNT(level_4_cases));
    tcase_add_loop_test(all, check_one_rule, 0, (int)COUNT(checked_rules));
    tcase_add_loop_test(all, compile_states_the_level, 0, (int)COUNT(levels));
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
