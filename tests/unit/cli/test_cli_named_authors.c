/* Goal: a run or a version can name authors who do not sign, and a named author only loses
 * permissions. Method: commands against a ledger in memory. Each test of a rule plays the same
 * history with and without the name; a status proof and an audit must agree. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "formats/event/feature.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define START    "run start --run=m/r --method=lora --hyper-parameters=report --base=b "
#define COMPLETE "run complete --run=m/r --output-root=a --flop=1e9"
#define REGISTER "register --model=m --version=1 --base=b a "
#define MEASURE  EVALUATE "--result=measured --version=%s --metrics=auc=%s"
#define INDEPENDENT(limit)                                                                     \
    "{evidence: {kind: quality, exclude_author: true, metrics: [{name: auc, " limit "}]}}"

enum { LEVEL = FEATURE_LEVEL(FEATURE_NAMED_AUTHORS) };

static void open_with(const char *clauses)
{
    team_open(LEVEL);
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    evidence_publish(clauses);
}

/* Register m/1, and name the evaluator eve if `names_eve` is not 0. */
static void register_version(int names_eve)
{
    team_register("m/1", "a", names_eve != 0 ? "--authors=eve" : "");
}

static void val_may_not_vote(const char *version)
{
    char line[64];

    team_do("ann", REQUEST "%s", version);
    (void)snprintf(line, sizeof line, "approve --version=%s", version);
    team_denied("val", "vote_void", line);
    cli_must_say("is an author of");
}

static int run_as_ann(const char *line)
{
    return cli_run("%s --key=ann --cluster=u --ack=committed", line);
}

/* ---- what a named author loses ---- */

START_TEST(a_named_author_cannot_vote)
{
    static const char *const ways[][3] = {
        {"--authors=val", "ann", "--run=r"},
        {"", "ann", "--run=r --authors=principal/val,eve,val"},
        {"", "val", "--run=r"}};

    open_with(VOTE);
    team_do("ann", START "%s", ways[_i][0]);
    team_do(ways[_i][1], COMPLETE);
    team_register("m/1", "a", ways[_i][2]);
    val_may_not_vote("m/1");
    team_do("ria", "register --model=copy --version=1 --merges=m/1 --kind=adapter b");
    val_may_not_vote("copy/1");
    team_close();
}
END_TEST

START_TEST(a_name_on_a_copy_does_not_reach_the_original)
{
    open_with(VOTE);
    team_register("m/1", "a", "");
    team_register("copy/1", "a", "--authors=val");
    team_approve("m/1");
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(a_named_author_is_excluded_after_the_approval)
{
    open_with(VOTE);
    evidence_publish_rules(
        "  - {id: 1300, require: other, events: [attestation.attached], clauses: "
        "[{approvals: {count: 1, role: [approver], meaning: [author], "
        "exclude: [author]}}]}\n");
    team_register("m/1", "a", "--authors=val");
    team_register("m/2", "b", "");
    team_denied("val", "other", "attest --subject=model/m/version/1 --kind=dpia report");
    team_do("val", "attest --subject=model/m/version/2 --kind=dpia report");
    team_close();
}
END_TEST

START_TEST(the_pass_of_a_named_author_is_not_independent)
{
    open_with(INDEPENDENT("at_least: 0.8"));
    register_version(1);
    evidence_measured("m/1", "0.9");
    evidence_must_be_denied("m/1", "not recorded by an author");
    team_do("eli", MEASURE, "m/1", "0.9");
    team_do("ops", PROMOTE "m/1");
    evidence_typed("eli", "m/1", "failed");
    evidence_measured("m/1", "0.9");
    team_answer("a", "evaluation_failed");
    team_close();
}
END_TEST

/* ---- what naming must not permit ---- */

START_TEST(no_author_clears_the_failure_of_a_named_author)
{
    open_with(ANY);
    register_version(_i);
    evidence_typed("eli", "m/1", "passed");
    team_do("ops", PROMOTE "m/1");
    evidence_typed("eve", "m/1", "failed");
    evidence_typed("ann", "m/1", "passed");
    team_answer("a", "evaluation_failed");
    evidence_typed("eve", "m/1", "passed");
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(no_author_undoes_the_retraction_of_a_named_author)
{
    open_with(ANY);
    register_version(_i);
    evidence_typed("eve", "m/1", "passed");
    team_do("ops", PROMOTE "m/1");
    team_do("eve", RETRACT "m/1");
    evidence_typed("ann", "m/1", "passed");
    team_answer("a", "evidence_retracted");
    team_close();
}
END_TEST

/* A miss of a relative limit before any approval is no failure, so only the clause sees it. */
static void open_with_baseline(const char *clause)
{
    open_with(clause);
    team_register("m/0", "b", "");
    team_do("eli", MEASURE, "m/0", "0.7");
    evidence_measured("m/0", "0.9");
    team_do("ops", PROMOTE "m/0");
}

START_TEST(no_author_replaces_the_miss_of_a_named_author)
{
    open_with_baseline("{evidence: {kind: quality, metrics: [{name: auc, max_drop: 0.01}]}}");
    register_version(_i);
    evidence_measured("m/1", "0.5");
    team_do("ann", MEASURE, "m/1", "0.95");
    evidence_must_be_denied("m/1", "gate");
    team_do("eli", MEASURE, "m/1", "0.95");
    team_do("ops", PROMOTE "m/1");
    team_close();
}
END_TEST

START_TEST(an_easier_test_does_not_hide_the_miss_of_a_named_author)
{
    open_with(INDEPENDENT("max_drop: 0.01"));
    team_register("m/0", "b", "");
    team_do("eli", MEASURE, "m/0", "0.9");
    team_do("eli", OTHER_TESTS "--result=measured --version=m/0 --metrics=auc=0.9");
    team_do("ops", PROMOTE "m/0");
    register_version(_i);
    evidence_measured("m/1", "0.5");
    team_do("eli", OTHER_TESTS "--result=measured --version=m/1 --metrics=auc=0.95");
    evidence_must_be_denied("m/1", "gate");
    team_close();
}
END_TEST

START_TEST(the_baseline_of_a_named_author_stays)
{
    open_with_baseline(INDEPENDENT("max_drop: 0.01"));
    register_version(_i);
    team_do("eli", MEASURE, "m/1", "0.8");
    evidence_must_be_denied("m/1", "gate");
    team_close();
}
END_TEST

START_TEST(a_registration_cannot_prevent_its_retraction)
{
    team_open(LEVEL);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--authors=ria,rob");
    team_do("ria+rob", "retract --file=report --subject=model/m/version/1");
    team_close();
}
END_TEST

/* ---- the field ---- */

START_TEST(a_registration_cannot_prevent_a_stop)
{
    open_with(ANY);
    evidence_publish_rules(
        "  - {id: 1300, require: second, events: [version.quarantined], "
        "clauses: [{approvals: {role: [evaluator], count: 1, exclude: [author]}}]}\n");
    team_register("m/1", "a", "--authors=eli,eve");
    team_do("ria+eve", "quarantine m/1 --cause=safety");
    team_answer("a", "quarantined");
    team_close();
}
END_TEST

START_TEST(a_policy_can_require_authors)
{
    open_with(ANY);
    evidence_publish_rules(
        "  - {id: 1300, require: named, events: [run.started, "
        "version.registered], clauses: [{field: {name: authors, at_least: 1}}]}\n");
    ck_assert_int_eq(cli_run("policy check own.yaml"), 0);
    ck_assert_ptr_null(strstr(cli_run_out, "can never hold"));
    ck_assert_ptr_null(strstr(cli_run_err, "can never hold"));
    team_denied("ann", "named", START);
    team_denied("ann", "named", REGISTER);
    team_do("ann", START "--authors=val");
    team_do("ann", REGISTER "--authors=val");
    team_close();
}
END_TEST

START_TEST(wrong_lists_are_refused)
{
    open_with(ANY);
    team_denied("ann", "author_unknown", START "--authors=val,unregistered");
    cli_must_say("principal/unregistered is not registered");
    ck_assert_ptr_null(strstr(cli_run_err, "principal/val is not"));
    ck_assert_int_eq(run_as_ann(START "--authors=val,unregistered --json"), TALLY_E_DENIED);
    cli_must_print("principal/unregistered is not registered");
    team_denied("ann", "author_unknown", REGISTER "--authors=unregistered");
    ck_assert_int_ne(run_as_ann(START "--authors="), 0);
    ck_assert_int_ne(run_as_ann(REGISTER "--authors="), 0);
    ck_assert_int_ne(run_as_ann(START "--authors=ann,val,eve,eli,ria,rob,ops,oda,ole"), 0);
    cli_must_say("at most 8");
    ck_assert_int_ne(run_as_ann(REGISTER "--authors=ann,val,eve,eli,ria,rob,ops,oda,ole"), 0);
    cli_must_say("at most 8");
    team_do("ann", REGISTER "--authors=val,eve,eli,ria,rob,ops,oda,ole");
    team_close();
}
END_TEST

START_TEST(an_older_level_refuses_authors)
{
    team_open(LEVEL - 1);
    team_adapter("a", 1, "");
    ck_assert_int_eq(run_as_ann(START "--authors=val"), TALLY_E_LEVEL);
    cli_must_say("--authors needs feature level 8");
    ck_assert_int_eq(run_as_ann(REGISTER "--authors=val"), TALLY_E_LEVEL);
    cli_must_say("--authors needs feature level 8");
    /* The list is no field of this level, so not even a length of 0 meets a clause. */
    evidence_publish_rules("  - {id: 1300, require: named, events: [run.started], clauses: "
                           "[{field: {name: authors, at_most: 1}}]}\n");
    cli_must_say("never holds below feature level 8");
    team_denied("ann", "named", START);
    team_close();
}
END_TEST

START_TEST(once_drops_no_author)
{
    open_with(ANY);
    team_do("ann", REGISTER "--once --authors=val,eve");
    team_do("ann", REGISTER "--once --authors=eve,val");
    team_do("ann", REGISTER "--once --authors=val");
    team_do("ann", REGISTER "--once");
    ck_assert_int_eq(run_as_ann(REGISTER "--once --authors=val,eli"), TALLY_E_DENIED);
    cli_must_say("another value of 'authors'");
    team_close();
}
END_TEST

START_TEST(a_review_shows_whose_statement_it_is)
{
    static const char *const reads[] = {"pending --version=m/1", "show model/m/version/1"};

    open_with(VOTE);
    team_do("ann", START "--authors=eve,ann");
    team_do("eli", COMPLETE);
    team_register("m/1", "a", "--run=r");
    team_do("ann", REQUEST "m/1");
    ck_assert_int_eq(cli_run("%s --cluster=u", reads[_i]), 0);
    cli_must_print("principal/eve, as principal/ann states (not signed by this author)");
    cli_must_print("principal/eli, for a part in completing a training run");
    ck_assert_ptr_null(strstr(cli_run_out, "principal/ann, as"));
    ck_assert_ptr_null(strstr(cli_run_out, "for a part in making it"));
    ck_assert_int_eq(cli_run("%s --cluster=u --json", reads[_i]), 0);
    cli_must_print("\"named_authors\"");
    cli_must_print("\"named_by\"");
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_named_authors");
    TCase *cases = tcase_create("named_authors");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, a_named_author_cannot_vote, 0, 3);
    tcase_add_test(cases, a_name_on_a_copy_does_not_reach_the_original);
    tcase_add_test(cases, a_named_author_is_excluded_after_the_approval);
    tcase_add_test(cases, the_pass_of_a_named_author_is_not_independent);
    tcase_add_loop_test(cases, no_author_clears_the_failure_of_a_named_author, 0, 2);
    tcase_add_loop_test(cases, no_author_undoes_the_retraction_of_a_named_author, 0, 2);
    tcase_add_loop_test(cases, no_author_replaces_the_miss_of_a_named_author, 0, 2);
    tcase_add_loop_test(cases, an_easier_test_does_not_hide_the_miss_of_a_named_author, 0, 2);
    tcase_add_loop_test(cases, the_baseline_of_a_named_author_stays, 0, 2);
    tcase_add_test(cases, a_registration_cannot_prevent_its_retraction);
    tcase_add_test(cases, a_registration_cannot_prevent_a_stop);
    tcase_add_test(cases, a_policy_can_require_authors);
    tcase_add_test(cases, wrong_lists_are_refused);
    tcase_add_test(cases, an_older_level_refuses_authors);
    tcase_add_test(cases, once_drops_no_author);
    tcase_add_loop_test(cases, a_review_shows_whose_statement_it_is, 0, 2);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
