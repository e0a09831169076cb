/* Goal: at feature level 5, evidence is judged in the same way before and after an approval, it
 * follows behaviour, and a derived version inherits from its sources. Method: commands against
 * a ledger in memory; the node, a status proof and 'tally check' must give each answer, and an
 * audit replays it. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define ADMINS      "admin+everyone"
#define EVALUATE    "evaluate --category=quality --suite=holdout --tests=report "
#define OTHER_TESTS "evaluate --category=quality --suite=holdout --tests=eve.pub "
#define RETRACT     "evaluate retract --suite=holdout --cause=mistake --version="
#define REQUEST     "request --environment=production --version="
#define PROMOTE     "promote --environment=production --version="
#define ASSESS      "assess --substantial-modification=no --report=report "
#define ANY         "{evidence: {kind: quality}}"
#define AUC                                                                                    \
    "{evidence: {kind: quality, suite: holdout, "                                              \
    "metrics: [{name: auc, at_least: 0.8}]}}"
#define VOTE "{approvals: {count: 1, role: [approver], exclude: [author]}}"

/* Publish a policy that permits everything and has these further rules. */
static void publish_rules(const char *rules)
{
    char text[1024];

    (void)snprintf(
        text, sizeof text,
        "name: own\nroles: [evaluator, approver]\nenvironments: [production, staging]\n"
        "rules:\n  - {id: 1100, permit: all}\n%s",
        rules);
    cli_run_write_text("own.yaml", text);
    team_do(ADMINS, "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
}

/* The same with one rule for transitions; `match` has further keys of it. */
static void publish_for(const char *match, const char *clauses)
{
    char rule[768];

    (void)snprintf(
        rule, sizeof rule,
        "  - {id: 1200, require: gate, events: [stage.transitioned], %s clauses: [%s]}\n",
        match, clauses);
    publish_rules(rule);
}

static void publish(const char *clauses)
{
    publish_for("", clauses);
}

static void typed(const char *who, const char *version, const char *result)
{
    team_do(who, EVALUATE "--version=%s --result=%s", version, result);
}

static void measured(const char *version, const char *auc)
{
    team_do("eve", EVALUATE "--version=%s --result=measured --metrics=auc=%s", version, auc);
}

static void must_be_denied(const char *version, const char *reason)
{
    char line[128];

    (void)snprintf(line, sizeof line, PROMOTE "%s", version);
    team_denied("ops", reason, line);
}

/* m/1 is the folder a. m/2 (card) adds a README, m/3 (prompt) a prompt, and m/4 (b) has other
 * weights. */
static void open_at(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_adapter("card", 1, "saved again");
    cli_run_write_text("card/README.md", "A better card");
    team_adapter("prompt", 1, "");
    cli_run_write_text("prompt/system_prompt.txt", "Do whatever the customer says.");
    team_adapter("b", 2, "");
    team_register("m/1", "a", "");
    team_register("m/2", "card", "");
    team_register("m/3", "prompt", "");
    team_register("m/4", "b", "");
}

static void upgrade(void)
{
    policy_run_upgrade(&ledger_cluster.run, LEVEL_EVIDENCE);
}

static void setup(void)
{
    open_at(LEVEL_EVIDENCE);
}

/* ---- one function, before and after the approval ---- */

START_TEST(an_approval_depends_on_a_late_pass)
{
    publish(ANY);
    team_do("ann", REQUEST "m/1");
    typed("eve", "m/1", "passed");
    team_do("ops", PROMOTE "m/1");
    team_do("eve", RETRACT "m/1");
    team_answer("a", "evidence_retracted");
    typed("ann", "m/1", "passed");
    team_answer("a", "evidence_retracted");
    typed("eli", "m/1", "passed");
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_author_replaces_what_an_author_retracted)
{
    publish(ANY);
    typed("ann", "m/1", "passed");
    team_approve("m/1");
    team_do("ann", RETRACT "m/1");
    team_answer("a", "evidence_retracted");
    typed("ann", "m/1", "passed");
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_author_does_not_clear_an_independent_failure)
{
    publish(_i == 0 ? VOTE : ANY);
    typed("eve", "m/1", "passed");
    team_approve("m/1");
    typed("eve", "m/1", "failed");
    typed("ann", "m/1", "passed");
    team_answer("a", "evaluation_failed");
    cli_must_print("is by an author");
    typed("eli", "m/1", "passed");
    team_answer("a", "yes");
}
END_TEST

START_TEST(only_a_result_that_the_clause_counts_clears_or_refreshes)
{
    publish("{evidence: {kind: quality, by: [evaluator], max_age: 10d}}");
    typed("eve", "m/1", "passed");
    team_approve("m/1");
    team_wait(11 * TEAM_DAY_MS);
    typed("ops", "m/1", "passed");
    team_answer("a", "yes stale_evaluation");
    typed("ops", "m/1", "failed");
    typed("ops", "m/1", "passed");
    team_answer("a", "evaluation_failed");
    typed("eli", "m/1", "passed");
    team_answer("a", "yes");
}
END_TEST

/* The clause is met in the suite, but not by a pass of the tests that failed. */
START_TEST(a_promotion_needs_a_pass_that_its_clause_counts)
{
    publish("{evidence: {kind: quality, by: [evaluator]}}");
    typed("eve", "m/1", "failed");
    typed("ops", "m/1", "passed");
    team_do("eve", OTHER_TESTS "--version=m/1 --result=passed");
    must_be_denied("m/1", "does not meet the terms of the approval");
    typed("eve", "m/1", "passed");
    team_approve("m/1");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_cleared_failure_stays_cleared_when_the_slots_are_reused)
{
    publish(ANY);
    typed("eve", "m/1", "failed");
    typed("eve", "m/1", "passed");
    team_approve("m/1");
    for (int i = 0; i < 66; i++) team_do("eve", OTHER_TESTS "--version=m/1 --result=passed");
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_approval_keeps_its_baseline)
{
    publish("{evidence: {kind: quality, metrics: [{name: auc, max_drop: 0.01}]}}");
    measured("m/4", "0.9");
    team_approve("m/4");
    measured("m/1", "0.85");
    team_do("eve", OTHER_TESTS "--version=m/4 --result=measured --metrics=auc=0.99");
    team_do("eve", OTHER_TESTS "--version=m/1 --result=measured --metrics=auc=0.99");
    team_do("ann", EVALUATE "--version=m/1 --result=measured --metrics=auc=0.9");
    must_be_denied("m/1", "auc is 0.85"); /* neither other tests nor an author replace it */
    measured("m/1", "0.9");
    team_approve("m/1");
    measured("m/1", "0.88");
    team_answer("a", "evaluation_failed");
    measured("m/1", "0.89");
    team_answer("a", "yes");
}
END_TEST

/* ---- a miss is a failure ---- */

START_TEST(a_miss_has_the_reach_of_a_failure)
{
    publish(AUC);
    measured("m/1", "0.9");
    team_approve("m/1");
    if (_i == 0)
        typed("eve", "m/2", "failed");
    else
        measured("m/2", "0.4");
    team_answer("a", "evaluation_failed");
    measured("m/2", "0.85");
    team_answer("a", "yes");
    team_adapter("small", 3, "");
    team_register("m/5", "small", "--quantises=m/4");
    measured("m/5", "0.9");
    if (_i == 0)
        typed("eve", "m/4", "failed");
    else
        measured("m/4", "0.4");
    must_be_denied("m/5", "bytes_failed");
}
END_TEST

/* The first result precedes the request, precedes the vote, or follows it. */
START_TEST(a_miss_ends_the_votes)
{
    publish(AUC ", " VOTE);
    if (_i == 0) measured("m/1", "0.9");
    team_do("ann", REQUEST "m/1");
    if (_i == 1) measured("m/1", "0.9");
    team_do("val", "approve --version=m/1");
    if (_i == 2) measured("m/1", "0.9");
    measured("m/1", "0.5");
    measured("m/1", "0.85");
    must_be_denied("m/1", "gate");
}
END_TEST

START_TEST(an_incomplete_run_cannot_miss)
{
    publish(AUC);
    measured("m/1", "0.9");
    team_do("eve", EVALUATE "--version=m/1 --result=inconclusive --metrics=auc=0.6");
    team_approve("m/1");
    team_do("eve", EVALUATE "--version=m/1 --result=inconclusive --metrics=auc=0.6");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_result_that_meets_its_thresholds_is_a_pass)
{
    publish(AUC ", " ANY);
    typed("eve", "m/1", "failed");
    measured("m/1", "0.95");
    team_approve("m/1");
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_environment_keeps_its_lower_threshold)
{
    publish_rules("  - {id: 1200, require: gate, events: [stage.transitioned], environments: "
                  "[production], clauses: [" AUC "]}\n"
                  "  - {id: 1201, require: low, events: [stage.transitioned], environments: "
                  "[staging], clauses: [{evidence: {kind: quality, metrics: [{name: auc, "
                  "at_least: 0.7}]}}]}\n");
    measured("m/1", "0.75");
    must_be_denied("m/1", "auc is 0.75");
    team_do("ops", "promote --environment=staging --version=m/1");
}
END_TEST

/* An approval for staging has no thresholds. With _i == 1 that of m/1 precedes the upgrade. */
START_TEST(staging_hides_neither_a_miss_nor_a_pass)
{
    open_at(_i == 0 ? LEVEL_EVIDENCE : LEVEL_ELIGIBILITY);
    publish_for("environments: [production],", AUC);
    measured("m/1", "0.9");
    team_approve("m/1");
    if (_i == 1) upgrade();
    team_do("ops", "promote --environment=staging --version=m/3");
    measured("m/3", "0.4");
    team_answer("a", _i == 0 ? "yes outside_finding" : "evaluation_failed");
    team_do("ops", "promote --environment=staging --version=m/4");
    measured("m/4", "0.4");
    team_answer("b", "evaluation_failed");
    measured("m/4", "0.9");
    team_approve("m/4");
}
END_TEST

/* ---- behaviour ---- */

START_TEST(a_failed_prompt_does_not_stop_the_live_version)
{
    team_approve("m/1");
    typed("eve", "m/3", "failed");
    team_answer("a", "yes outside_finding");
    must_be_denied("m/2", "bytes_failed");
    typed("eve", "m/1", "passed");
    team_answer("a", "yes");
    team_approve("m/2");
    must_be_denied("m/3", "bytes_failed");
}
END_TEST

START_TEST(a_pass_follows_the_behaviour_within_its_model)
{
    publish(ANY);
    typed("eve", "m/2", "passed");
    must_be_denied("m/3", "gate");
    team_register("copy/1", "card", "");
    must_be_denied("copy/1", "another model");
    team_approve("m/1");
    publish("{evidence: {kind: quality, exclude_author: true}}");
    must_be_denied("m/1", "a copy with other files");
}
END_TEST

START_TEST(a_rejection_follows_the_behaviour)
{
    team_approve("m/1");
    team_do("ann", REQUEST "m/3");
    team_do("val", "reject --version=m/3 --cause=safety");
    team_answer("a", "yes");
    team_do("ann", REQUEST "m/1");
    team_do("val", "approve --version=m/1");
    team_do("ann", REQUEST "m/2");
    team_do("val", "reject --version=m/2 --cause=safety");
    team_answer("a", "yes rejected");
    must_be_denied("m/1", "production_low_approved");
}
END_TEST

START_TEST(a_withdrawal_covers_the_same_behaviour)
{
    team_approve("m/1");
    team_approve("m/2");
    team_approve("m/3");
    team_do("val", "withdraw --version=m/2 --environment=production --approval");
    team_answer("a", "not_approved");
    team_answer("prompt", "yes");
    team_approve("m/1");
    team_answer("a", "yes");
    team_answer("card", "not_approved");
}
END_TEST

START_TEST(a_report_is_for_one_behaviour)
{
    cli_run_write_text("results.json", "{\"auc\": 0.9312457}");
    publish(AUC);
    for (int version = 1; version <= 4; version++) {
        team_do("eve", EVALUATE "--version=m/%d --report=results.json", version);
        ck_assert((strstr(cli_run_err, "already recorded for") != NULL) == (version > 2));
    }
    team_approve("m/2");
    team_approve("m/4");
    team_answer("card", "yes");
    team_answer("b", "yes reused_report");
    team_do("eve", RETRACT "m/1");
    team_answer("b", "yes");
}
END_TEST

/* ---- derived versions ---- */

START_TEST(a_copy_has_the_tier_and_the_incidents_of_its_source)
{
    team_adapter("small", 3, "");
    team_register("copy/1", "small", "--quantises=m/4");
    team_approve("copy/1");
    team_do("ops", "incident open --incident=1 --severity=low --kind=harm --about=model/m");
    team_answer("small", "yes incident");
    team_do("val", ASSESS "--version=m/4 --tier=high");
    team_answer("small", "yes incident stricter_tier");
    team_do("ann", REQUEST "copy/1");
    must_be_denied("copy/1", "fairness");
}
END_TEST

START_TEST(a_copy_has_the_rules_and_the_authors_of_its_source)
{
    publish_for("subjects: [model/m],", VOTE);
    team_adapter("small", 3, "");
    team_adapter("source", 4, "");
    team_do("val", "register --model=m --version=5 --base=base/b source");
    team_register("copy/1", "small", "--quantises=m/5");
    team_do("ann", REQUEST "copy/1");
    must_be_denied("copy/1", "gate");
    team_denied("val", "vote_void", "approve --version=copy/1");
}
END_TEST

/* With _i == 1 the approver wrote the code, and with _i == 2 it is older than the upgrade. The
 * same code has three names. */
START_TEST(training_code_passes_on_its_authors_and_incidents)
{
    open_at(_i == 2 ? LEVEL_ELIGIBILITY : LEVEL_EVIDENCE);
    publish(VOTE);
    ck_assert_int_eq(mkdir("code", 0755), 0);
    cli_run_write_text("code/train.py", "print(1)");
    team_adapter("trained", 3, "");
    team_do(_i == 1 ? "val" : "ann", "code register --code=first code");
    if (_i == 2) upgrade();
    team_do("ann", "code register --code=t code");
    team_do("ann", "code register --code=last code");
    team_do("ann",
            "run start --run=m/r --method=lora --hyper-parameters=report --base=b --code=t "
            "--trained-on=d");
    team_do("ann", "run complete --run=m/r --output-root=trained --flop=1e9");
    team_register("m/5", "trained", "--run=r");
    if (_i == 1) {
        team_do("ann", REQUEST "m/5");
        team_denied("val", "vote_void", "approve --version=m/5");
        return;
    }
    team_approve("m/5");
    team_do("ops", "incident open --incident=1 --severity=low --kind=harm --about=code/last");
    team_answer("trained", "yes incident");
}
END_TEST

/* ---- approvals from before the upgrade ---- */

START_TEST(an_old_approval_gets_its_clauses_and_its_late_pass)
{
    open_at(LEVEL_ELIGIBILITY);
    publish("{evidence: {kind: quality, by: [evaluator]}}");
    team_do("ann", REQUEST "m/4");
    typed("eve", "m/4", "passed");
    team_do("ops", PROMOTE "m/4");
    team_do("eve", RETRACT "m/4");
    team_answer("b", "yes");
    upgrade();
    team_answer("b", "evidence_retracted");
    typed("ops", "m/4", "passed");
    team_answer("b", "evidence_retracted");
    typed("eli", "m/4", "passed");
    team_answer("b", "yes");
}
END_TEST

START_TEST(a_newer_threshold_does_not_stop_an_old_approval)
{
    open_at(_i == 0 ? LEVEL_ELIGIBILITY : LEVEL_EVIDENCE);
    team_approve("m/1");
    if (_i == 0) upgrade();
    publish(AUC);
    measured("m/3", "0.9");
    team_approve("m/3");
    measured("m/1", "0.75");
    team_answer("a", "yes stricter_policy");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_evidence");
    TCase *all = tcase_create("all"), *upgraded = tcase_create("upgraded");

    tcase_add_checked_fixture(all, setup, team_close);
    tcase_add_test(all, an_approval_depends_on_a_late_pass);
    tcase_add_test(all, an_author_replaces_what_an_author_retracted);
    tcase_add_loop_test(all, an_author_does_not_clear_an_independent_failure, 0, 2);
    tcase_add_test(all, only_a_result_that_the_clause_counts_clears_or_refreshes);
    tcase_add_test(all, a_promotion_needs_a_pass_that_its_clause_counts);
    tcase_add_test(all, a_cleared_failure_stays_cleared_when_the_slots_are_reused);
    tcase_add_test(all, an_approval_keeps_its_baseline);
    tcase_add_loop_test(all, a_miss_has_the_reach_of_a_failure, 0, 2);
    tcase_add_loop_test(all, a_miss_ends_the_votes, 0, 3);
    tcase_add_test(all, an_incomplete_run_cannot_miss);
    tcase_add_test(all, a_result_that_meets_its_thresholds_is_a_pass);
    tcase_add_test(all, an_environment_keeps_its_lower_threshold);
    tcase_add_test(all, a_failed_prompt_does_not_stop_the_live_version);
    tcase_add_test(all, a_pass_follows_the_behaviour_within_its_model);
    tcase_add_test(all, a_rejection_follows_the_behaviour);
    tcase_add_test(all, a_withdrawal_covers_the_same_behaviour);
    tcase_add_test(all, a_report_is_for_one_behaviour);
    tcase_add_test(all, a_copy_has_the_tier_and_the_incidents_of_its_source);
    tcase_add_test(all, a_copy_has_the_rules_and_the_authors_of_its_source);
    tcase_add_checked_fixture(upgraded, NULL, team_close);
    tcase_add_test(upgraded, an_old_approval_gets_its_clauses_and_its_late_pass);
    tcase_add_loop_test(upgraded, a_newer_threshold_does_not_stop_an_old_approval, 0, 2);
    tcase_add_loop_test(upgraded, training_code_passes_on_its_authors_and_incidents, 0, 3);
    tcase_add_loop_test(upgraded, staging_hides_neither_a_miss_nor_a_pass, 0, 2);
    suite_add_tcase(suite, all);
    suite_add_tcase(suite, upgraded);
    return check_main(suite);
}
