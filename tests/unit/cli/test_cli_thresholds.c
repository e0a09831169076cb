/* Goal: a policy's thresholds decide about evaluations, whatever verdict was typed, before and
 * after an approval. Method: commands against a ledger in memory; the node, a status proof and
 * 'tally check' must give each answer, and an audit replays it. */
#include <stdio.h>
#include <string.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"

#define EVALUATE "evaluate --category=quality --suite=holdout --tests=report "
#define PROMOTE  "promote --environment=production --version="
#define AUC      "{evidence: {kind: quality, metrics: [{name: auc, at_least: 0.8}]}}"
#define DROP                                                                                   \
    "{evidence: {kind: quality, by: [evaluator], exclude_author: true, metrics: [{name: auc, " \
    "max_drop: 0.01}]}}"

static void write_policy(const char *rules)
{
    char text[1024];

    (void)snprintf(text, sizeof text, "name: own\nroles: [evaluator]\nrules:\n%s", rules);
    cli_run_write_text("own.yaml", text);
}

static void publish(const char *rules)
{
    write_policy(rules);
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
}

/* Rules that permit everything, and have one gate for transitions. */
static const char *gate(const char *clause)
{
    static char text[768];

    (void)snprintf(
        text, sizeof text,
        "  - {id: 1100, permit: all}\n"
        "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: [%s]}\n",
        clause);
    return text;
}

static void evaluate(const char *version, const char *result, const char *metrics)
{
    team_do("eve", EVALUATE "--json --version=%s --result=%s --metrics=%s", version, result,
            metrics);
}

static void must_be_denied(const char *version, const char *reason)
{
    char line[128];

    (void)snprintf(line, sizeof line, PROMOTE "%s", version);
    team_denied("ops", reason, line);
}

/* The hash of the event that the last command recorded and printed as JSON. */
static const char *last_event(void)
{
    static char hash[65];
    const char *member = strstr(cli_run_out, "\"event_hash\": ");

    ck_assert_msg(member != NULL && sscanf(member, "%*s \"%64s", hash) == 1, "%s", cli_run_out);
    return hash;
}

static void open_at(uint32_t level)
{
    static const char *const names[][2] = {{"m/1", "a"}, {"m/2", "b"}, {"m/3", "c"}};

    team_open(level);
    for (unsigned i = 0; i < 3; i++) {
        team_adapter(names[i][1], i + 1, "");
        team_register(names[i][0], names[i][1], "");
    }
}

static void setup(void)
{
    open_at(4);
}

/* ---- before the approval ---- */

START_TEST(a_typed_pass_does_not_override_a_threshold)
{
    publish(gate(AUC));
    evaluate("m/1", "passed", "f1=1");
    must_be_denied("m/1", "lacks the metric auc");
    evaluate("m/1", "passed", "auc=0.9");
    evaluate("m/1", "passed", "auc=0.9,auc=0.51");
    must_be_denied("m/1", "auc is 0.51, but must be at least 0.8");
    must_be_denied("m/1 --json", "\"why\": \"gate: in suite holdout, auc is 0.51");
    evaluate("m/1", "failed", "auc=0.9");
    must_be_denied("m/1", "worse than the required verdict");
    evaluate("m/1", "measured", "auc=8e-1");
    must_be_denied("m/1", "bytes_failed");
    evaluate("m/1", "passed", "auc=8e-1");
    team_approve("m/1");
    team_answer("a", "yes");
}
END_TEST

START_TEST(easier_tests_do_not_remove_a_miss)
{
    publish(gate(AUC));
    evaluate("m/1", "measured", "auc=0.5");
    team_do("eve", "evaluate --category=quality --suite=holdout --tests=eve.pub --version=m/1 "
                   "--result=passed --metrics=auc=0.91");
    must_be_denied("m/1", "auc is 0.5, but must be at least 0.8; only a newer result of the "
                          "same tests");
    evaluate("m/1", "measured", "auc=0.8");
    team_approve("m/1");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_measured_result_needs_thresholds)
{
    publish(gate("{evidence: {kind: quality}}"));
    evaluate("m/1", "measured", "auc=1");
    must_be_denied("m/1", "has no verdict");
}
END_TEST

START_TEST(only_its_recorder_removes_a_miss)
{
    publish(gate(AUC));
    for (int own = 0; own <= 1; own++) {
        const char *version = own ? "m/2" : "m/1";

        team_do("ann", EVALUATE "--version=%s --result=measured --metrics=auc=0.9", version);
        evaluate(version, "measured", "auc=0.5");
        team_do(own ? "eve" : "eli",
                "evaluate retract --version=%s --cause=contamination --event=%s", version,
                last_event());
    }
    must_be_denied("m/1", "auc is 0.5");
    team_do("ops", PROMOTE "m/2");
}
END_TEST

/* ---- the version in use ---- */

START_TEST(serving_precedes_approval)
{
    publish(gate(DROP));
    evaluate("m/1", "measured", "auc=0.81");
    team_approve("m/1");
    evaluate("m/2", "measured", "auc=0.9");
    team_approve("m/2");
    evaluate("m/3", "measured", "auc=0.79");
    must_be_denied("m/3", "auc is 0.79 against 0.9 for the version in use");
    team_deploy("m/1", "a");
    must_be_denied("m/3", "against 0.81 for the version in use, but may drop by at most 0.01");
    team_do("ops", "alias set --model=m --alias=best --version=m/2 --environment=production");
    must_be_denied("m/3", "the version in use is model/m/version/2");
    team_do("ops", "alias remove --model=m --alias=best --environment=production");
    must_be_denied("m/3", "the version in use is model/m/version/1");
    team_do("ops", "deploy retire --endpoint=e");
    must_be_denied("m/3", "the version in use is model/m/version/2");
    team_do("val", "withdraw --version=m/2 --approval --environment=production");
    must_be_denied("m/3", "the version in use is model/m/version/1");
    team_do("ann", "retire --version=m/1 --cause=age");
    team_do("ops", PROMOTE "m/3");
}
END_TEST

START_TEST(the_baseline_is_of_the_same_test_and_an_accepted_recorder)
{
    team_approve("m/1");
    publish(gate(DROP));
    evaluate("m/2", "measured", "auc=0.80");
    team_do("eve", "evaluate --category=quality --suite=holdout --tests=bytes --version=m/1 "
                   "--result=passed --metrics=auc=0.1");
    team_do("ann", EVALUATE "--version=m/1 --result=passed --metrics=auc=0.1");
    must_be_denied("m/2", "evaluate model/m/version/1 with the same suite and tests");
    evaluate("m/1", "measured", "auc=0.81,f1=0.5");
    evaluate("m/2", "measured", "auc=0.80,f1=0.25");
    team_do("ann", "request --version=m/2 --environment=production");
    ck_assert_int_eq(cli_run("pending --cluster=u"), 0);
    cli_must_print("quality holdout  auc     0.80   0.81    max drop 0.01: met\n");
    cli_must_print("quality holdout  f1      0.25   0.5     -\n");
    ck_assert_int_eq(cli_run("pending --cluster=u --json"), 0);
    cli_must_print("\"value_in_use\": \"0.81\"");
    cli_must_print("\"version_in_use\": \"model/m/version/1\"");
    team_do("ops", PROMOTE "m/2");
    evaluate("m/2", "failed", "auc=0.7");
    evaluate("m/2", "measured", "auc=0");
    team_answer("b", "evaluation_failed");
}
END_TEST

/* ---- after the approval ---- */

START_TEST(a_later_miss_is_a_failure)
{
    static const char permit[] =
        "  - {id: 1100, permit: work, events: [evaluation.recorded, evaluation.retracted, "
        "approval.requested, approval.granted, policy.published]}\n"
        "  - {id: 1200, permit: gate, events: [stage.transitioned], clauses: [" AUC "]}\n";

    publish(_i == 0 ? gate(AUC) : permit);
    evaluate("m/1", "passed", "auc=0.51");
    must_be_denied("m/1", "in suite holdout, auc is 0.51, but must be at least 0.8");
    evaluate("m/1", "measured", "auc=0.9");
    team_approve("m/1");
    publish("  - {id: 1100, permit: all}\n");
    team_do("eve",
            EVALUATE "--version=m/1 --result=passed --metrics=auc=0.79 --dry-run --json");
    cli_must_print("\"miss\": \"failure\"");
    cli_must_print("\"miss_of_approval\": true");
    evaluate("m/1", "passed", "auc=0.79");
    cli_must_say("counts it as a failed evaluation: auc is 0.79, but must be at least 0.8");
    team_answer("a", "evaluation_failed");
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production a"), 28);
    cli_must_print("auc is 0.79, but must be at least 0.8");
    evaluate("m/1", "passed", "auc=0.7");
    evaluate("m/1", "passed", "f1=1");
    team_do("eve", EVALUATE "--version=m/1 --result=passed");
    team_answer("a", "evaluation_failed");
    evaluate("m/1", "measured", "auc=0.8");
    ck_assert_ptr_null(strstr(cli_run_err, "failed"));
    team_answer("a", "yes");
    evaluate("m/1", "measured", "auc=0.1");
    const char *failure = last_event();

    team_answer("a", "evaluation_failed");
    team_do("ria+rob", "override --subject=model/m/version/1 --file=report --event=%s",
            failure);
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_approval_depends_on_its_measured_result)
{
    publish(gate(
        "{evidence: {kind: quality, max_age: 30d, metrics: [{name: auc, at_least: 0.8}]}}"));
    evaluate("m/1", "measured", "auc=0.9");
    team_approve("m/1");
    team_do("eve", "evaluate retract --version=m/1 --cause=contamination");
    team_answer("a", "evidence_retracted");
    evaluate("m/1", "passed", "f1=1");
    team_answer("a", "evidence_retracted");
    evaluate("m/1", "measured", "auc=0.85");
    team_answer("a", "yes");
    team_wait(31 * TEAM_DAY_MS);
    evaluate("m/1", "passed", "f1=1");
    team_answer("a", "yes stale_evaluation");
    evaluate("m/1", "measured", "auc=0.85");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_tighter_limit_is_a_stricter_policy)
{
    publish(gate(AUC));
    evaluate("m/1", "measured", "auc=0.9");
    team_approve("m/1");
    publish(gate("{evidence: {kind: quality, metrics: [{name: auc, at_least: 0.7}]}}"));
    team_answer("a", "yes");
    publish(gate("{evidence: {kind: quality, metrics: [{name: auc, at_least: 0.81}]}}"));
    team_answer("a", "yes stricter_policy");
}
END_TEST

/* ---- policy files ---- */

static const char *const faults[][2] = {
    {"quality, metrics: [{name: auc}]", "needs a limit"},
    {"quality, metrics: [{name: auc, at_least: .nan}]", "must be a finite number"},
    {"quality, metrics: [{name: a, at_most: 1}, {name: a, at_most: 2}]", "has at_most twice"},
    {"quality, metrics: [{name: a, at_most: 1, at_least: 1.01}]", "can meet both limits"},
    {"quality, metrics: [{name: a, max_gap: -1}]", "must not be negative"},
    {"quality, metrics: [{name: a, group: g, max_gap: 1}]", "remove 'group'"},
    {"model_card, metrics: [{name: a, at_most: 1}]", "only evaluations have metrics"},
};

START_TEST(faults_are_named)
{
    char clause[256];

    (void)snprintf(clause, sizeof clause, "{evidence: {kind: %s}}", faults[_i][0]);
    write_policy(gate(clause));
    ck_assert_int_ne(cli_run("policy check own.yaml"), 0);
    ck_assert_msg(strstr(cli_run_err, faults[_i][1]) != NULL, "%s", cli_run_err);
}
END_TEST

START_TEST(cases_state_metrics)
{
    write_policy(gate(
        "{evidence: {kind: fairness, metrics: [{name: tpr, max_gap: 0.05, max_drop: 0}]}}"));
    cli_run_write_text(
        "cases.yaml",
        "persons: [{id: ops}]\n"
        "templates:\n"
        "  - {template: t, event: stage.transitioned, subject: model/m/version/1, actor: ops,\n"
        "     evidence: [{kind: fairness, suite: s, verdict: measured, metrics: [{name: tpr, "
        "value: 0.9},\n"
        "       {name: tpr, group: a, value: 0.85}, {name: tpr, group: b, value: 0.90}]}]}\n"
        "cases:\n"
        "  - {case: first, from: t, expect: allowed}\n"
        "  - {case: untested, from: t, evidence_in_use: [], expect: denied, failed: [gate]}\n"
        "  - {case: worse, from: t, expect: denied, failed: [gate],\n"
        "     evidence_in_use: [{kind: fairness, suite: s, metrics: [{name: tpr, value: "
        "0.91}]}]}\n");
    ck_assert_msg(cli_run("policy test own.yaml cases.yaml") == 0, "%s%s", cli_run_out,
                  cli_run_err);
    ck_assert_int_eq(cli_run("policy explain --json --case=worse own.yaml cases.yaml"), 0);
    cli_must_print("tpr is 0.9 against 0.91");
}
END_TEST

START_TEST(older_levels_refuse_thresholds)
{
    team_open(3);
    write_policy(gate(AUC));
    cli_as("admin", TALLY_E_LEVEL, "policy publish --policy=own --file=own.yaml");
    team_close();
}
END_TEST

/* ---- many results ---- */

/* After 127 results, the highest slot has the oldest one, which the next one replaces. */
START_TEST(a_request_lists_the_newest_result)
{
    open_at(6);
    for (int night = 0; night < 127; night++) evaluate("m/1", "passed", "auc=0.9");
    team_do("ann", "request --version=m/1 --environment=production");
    team_do("val", "approve --version=m/1");
    evaluate("m/1", "passed", "auc=0.9");
    team_do("ann", PROMOTE "m/1");
    team_answer("a", "yes");
    team_close();
}
END_TEST

static void evaluate_editions(const char *version)
{
    static const char *const tests[] = {"ann.pub", "eve.pub", "eli.pub", "val.pub"};

    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++)
        team_do("eve",
                "evaluate --category=quality --suite=holdout --tests=%s --version=%s "
                "--result=passed --metrics=auc=0.9",
                tests[i], version);
}

START_TEST(a_review_shows_an_archived_miss)
{
    open_at(7);
    publish(gate(DROP));
    evaluate("m/1", "passed", "auc=0.9");
    evaluate_editions("m/1");
    team_approve("m/1");
    evaluate("m/2", "passed", "auc=0.5");
    evaluate_editions("m/2");
    must_be_denied("m/2", "auc is 0.5 against 0.9");
    team_do("ann", "request --version=m/2 --environment=production");
    ck_assert_int_eq(cli_run("pending --cluster=u"), 0);
    cli_must_print("max drop 0.01: MISSED");
    team_close();
}
END_TEST

START_TEST(a_proof_has_only_the_metrics_of_suites_with_thresholds)
{
    open_at(7);
    publish(gate("{evidence: {kind: quality, max_age: 30d}}"));
    evaluate("m/1", "passed", "unlimited=1");
    team_approve("m/1");
    evaluate("m/1", "passed", "unlimited=2");
    team_answer("a", "yes");
    ck_assert(team_proof_has("a", "holdout") && !team_proof_has("a", "unlimited"));
    team_close();
}
END_TEST

START_TEST(a_relative_limit_is_not_called_met_without_a_version_in_use)
{
    publish(gate(DROP));
    evaluate("m/2", "measured", "auc=0.80");
    team_do("ann", "request --version=m/2 --environment=production");
    ck_assert_int_eq(cli_run("pending --cluster=u"), 0);
    cli_must_print("max drop 0.01: not judged (no version is in use)\n");
}
END_TEST

START_TEST(once_records_a_relative_miss_that_has_become_a_failure)
{
    static const char miss[] = EVALUATE "--once --version=m/2 --metrics=auc=0.5";

    open_at(LEVEL_NEWEST);
    team_approve("m/1");
    publish(gate(DROP));
    evaluate("m/1", "measured", "auc=0.9");
    team_do("eve", "%s", miss);
    team_do("eve", "%s", miss);
    cli_must_print("unchanged");
    evaluate("m/2", "measured", "auc=0.9");
    team_do("ops", PROMOTE "m/2");
    team_do("eve", "%s", miss);
    team_answer("b", "evaluation_failed");
    team_do("eve", "%s", miss);
    cli_must_print("unchanged");
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli thresholds");
    TCase *all = tcase_create("all"), *older = tcase_create("older"),
          *many = tcase_create("many");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_test(all, a_typed_pass_does_not_override_a_threshold);
    tcase_add_test(all, easier_tests_do_not_remove_a_miss);
    tcase_add_test(all, a_measured_result_needs_thresholds);
    tcase_add_test(all, only_its_recorder_removes_a_miss);
    tcase_add_test(all, serving_precedes_approval);
    tcase_add_test(all, the_baseline_is_of_the_same_test_and_an_accepted_recorder);
    tcase_add_loop_test(all, a_later_miss_is_a_failure, 0, 2);
    tcase_add_test(all, an_approval_depends_on_its_measured_result);
    tcase_add_test(all, a_tighter_limit_is_a_stricter_policy);
    tcase_add_loop_test(all, faults_are_named, 0, sizeof faults / sizeof faults[0]);
    tcase_add_test(all, cases_state_metrics);
    tcase_add_test(older, older_levels_refuse_thresholds);
    tcase_add_test(many, a_request_lists_the_newest_result);
    tcase_add_test(many, a_review_shows_an_archived_miss);
    tcase_add_test(many, a_proof_has_only_the_metrics_of_suites_with_thresholds);
    tcase_add_test(all, a_relative_limit_is_not_called_met_without_a_version_in_use);
    tcase_add_test(many, once_records_a_relative_miss_that_has_become_a_failure);
    suite_add_tcase(suite, many);
    suite_add_tcase(suite, all);
    suite_add_tcase(suite, older);
    return check_main(suite);
}
