/* Goal: results on training data are flagged and can be refused, and licences are restricted,
 * under whatever name the content is registered; thresholds decide about monitoring reports.
 * Method: commands against a ledger in memory; the node, a status proof and 'tally check' must
 * give each answer, and an audit replays it. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"

#define EVALUATE "evaluate --category=quality --suite=auc --result=passed --metrics=auc=0.51 "
#define PROMOTE  "promote --environment=production --version="
#define FLAG     "tested_on_training_data"

static void write_data(const char *folder, const char *file, const char *text)
{
    char path[64];

    ck_assert_int_eq(mkdir(folder, 0755), 0);
    (void)snprintf(path, sizeof path, "%s/%s", folder, file);
    cli_run_write_text(path, text);
}

/* Publish a policy that permits everything and has one require rule with these keys. */
static void publish(const char *match, const char *clause)
{
    char text[1024];

    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [admin]\nrules:\n"
                   "  - {id: 1100, permit: all}\n"
                   "  - {id: 1200, require: gate, %s, clauses: [%s]}\n",
                   match, clause);
    cli_run_write_text("own.yaml", text);
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
}

static void require(const char *clause)
{
    publish("events: [stage.transitioned]", clause);
}

static void must_be_denied(const char *version, const char *reason)
{
    char line[128];

    (void)snprintf(line, sizeof line, PROMOTE "%s", version);
    team_denied("ops", reason, line);
    team_do("ann", "request --version=%s --environment=production", version);
    ck_assert_int_eq(cli_run("pending --cluster=u --all --version=%s", version), 0);
    cli_must_print(reason);
}

/* The data sets train and renamed have the same content, and holdout has other content. */
static void setup(void)
{
    team_open(LEVEL_NEWEST);
    write_data("train", "a.csv", "1,2\n");
    write_data("renamed", "b.csv", "1,2\n");
    write_data("holdout", "a.csv", "3,4\n");
    team_do("ria", "dataset register --dataset=train --licence=cc-by-nc-4.0 train");
    team_do("ria", "dataset register --dataset=renamed --licence=cc-by-4.0 renamed");
    team_do("ria", "dataset register --dataset=holdout --licence=CC-BY-4.0 holdout");
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
}

/* ---- training data ---- */

static const struct {
    const char *options;
    bool flagged;
} evaluations[] = {
    {"--tests=report --tested-on=train", true},
    {"--tests=report --tested-on=holdout,renamed", true},
    {"--tests=train", true},
    {"--tests=renamed/b.csv", true},
    {"--tests=holdout/a.csv --tested-on=holdout", false},
    {"--tests=report", false},
};

START_TEST(every_surface_flags_training_data)
{
    const bool flagged = evaluations[_i].flagged;

    team_register("m/1", "a", "--trained-on=train");
    team_do("eve", EVALUATE "--version=m/1 %s", evaluations[_i].options);
    ck_assert_int_eq(strstr(cli_run_err, "overlap dataset/train") != NULL, flagged);
    team_do("ann", "request --version=m/1 --environment=production");
    ck_assert_int_eq(cli_run("pending --cluster=u"), 0);
    ck_assert_int_eq(strstr(cli_run_out, FLAG) != NULL, flagged);
    team_do("val", "approve --version=m/1");
    team_do("ops", PROMOTE "m/1");
    team_answer("a", flagged ? "yes " FLAG : "yes");
}
END_TEST

START_TEST(the_warning_follows_sources_and_ends)
{
    team_register("m/1", "a", "--trained-on=train");
    team_register("m/2", "b", "--merges=m/1");
    team_approve("m/2");
    team_do("eve", EVALUATE "--version=m/2 --tests=renamed");
    team_answer("b", "yes " FLAG);
    team_do("eve", "evaluate retract --version=m/2 --cause=contamination");
    team_answer("b", "yes");
    team_do("eve", EVALUATE "--version=m/2 --tests=train");
    team_register("other/1", "b", "");
    team_do("oda", EVALUATE "--version=other/1 --tests=holdout");
    team_answer("b", "yes " FLAG);
    team_do("eve", EVALUATE "--version=m/2 --tests=holdout");
    team_answer("b", "yes");
}
END_TEST

START_TEST(the_default_policy_refuses_it)
{
    team_do("ann", "model create --model=risky --owner=ann --risk-tier=medium");
    team_register("risky/1", "a", "--trained-on=train");
    team_do("eve", EVALUATE "--version=risky/1 --tests=report --tested-on=train");
    must_be_denied("risky/1", "counts as measured on the training data (dataset/train)");
}
END_TEST

/* Neither the order of the events nor another name for the weights hides the training data. */
START_TEST(inputs_that_are_declared_elsewhere_count)
{
    require("{evidence: {kind: quality, test_data: not_training}}");
    team_register("m/1", "a", "");
    team_do("eve", EVALUATE "--version=m/1 --tests=train");
    team_register("m/2", "a", "--trained-on=train");
    team_register("copy/1", "a", "");
    must_be_denied("m/1", "training data");
    must_be_denied("copy/1", "training data");
    team_do("eve", EVALUATE "--version=m/1 --tests=report");
    team_do("ops", PROMOTE "m/1");
}
END_TEST

START_TEST(a_policy_can_demand_a_named_data_set)
{
    require("{evidence: {kind: quality, test_data: declared}}");
    team_register("m/1", "a", "--trained-on=train");
    team_do("eve", EVALUATE "--version=m/1 --tests=report");
    must_be_denied("m/1", "names no data set");
    team_do("eve", EVALUATE "--version=m/1 --tests=report --tested-on=holdout");
    team_do("ops", PROMOTE "m/1");
    require("{evidence: {kind: quality, test_data: not_training}}");
    team_answer("a", "yes");
}
END_TEST

START_TEST(it_does_not_replace_a_retracted_pass)
{
    require("{evidence: {kind: quality, test_data: not_training}}");
    team_register("m/1", "a", "--trained-on=train");
    team_do("eve", EVALUATE "--version=m/1 --tests=holdout");
    team_approve("m/1");
    team_do("eve", "evaluate retract --version=m/1 --cause=mistake");
    team_do("eve", EVALUATE "--version=m/1 --tests=train");
    team_answer("a", "evidence_retracted");
    team_do("eve", EVALUATE "--version=m/1 --tests=report");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_new_demand_is_a_stricter_policy)
{
    require("{evidence: {kind: quality}}");
    team_register("m/1", "a", "");
    team_do("eve", EVALUATE "--version=m/1 --tests=report");
    team_do("ops", PROMOTE "m/1");
    require("{evidence: {kind: quality, test_data: not_training}}");
    team_answer("a", "yes");
    require("{evidence: {kind: quality, test_data: declared}}");
    team_answer("a", "yes stricter_policy");
}
END_TEST

/* ---- licences ---- */

START_TEST(another_name_does_not_change_a_licence)
{
    require("{licences: {data: [cc-by-4.0]}}");
    team_register("m/1", "a", "--trained-on=renamed");
    must_be_denied("m/1", "registered as dataset/train with the licence 'cc-by-nc-4.0'");
    team_register("m/2", "b", "--merges=m/1");
    must_be_denied("m/2", "cc-by-nc-4.0");
    cli_must_print("base/b: none is recorded\n");
    cli_must_print("dataset/renamed: cc-by-4.0\n");
    cli_must_print(
        "dataset/renamed: cc-by-nc-4.0, as stated for the same content in dataset/train");
}
END_TEST

START_TEST(a_later_registration_only_fills_a_gap)
{
    require("{licences: {base: [mit], data: [cc-by-4.0]}}");
    team_register("m/1", "a", "--trained-on=holdout");
    must_be_denied("m/1", "no licence is recorded for base/b");
    team_do("ria", "base register --base=licensed --licence=MIT base");
    team_do("ria", "base register --base=closed --licence=proprietary base");
    team_do("ops", PROMOTE "m/1");
}
END_TEST

START_TEST(a_base_keeps_its_licence_as_a_version)
{
    require("{licences: {base: [mit]}}");
    team_whole("closed", 7);
    team_do("ria", "base register --base=licensed --licence=mit base");
    team_do("ria", "base register --base=closed --licence=proprietary closed");
    team_register("m/1", "closed", "");
    must_be_denied("m/1", "base/closed with the licence 'proprietary'");
}
END_TEST

static const char *const later_licences[][2] = {
    {"{licences: {data: [CC-BY-4.0, mit]}}", "yes"},
    {"{licences: {data: [apache-2.0, cc-by-4.0, mit]}}", "yes"},
    {"{licences: {data: [cc-by-4.0, mit-0]}}", "yes"},
    {"{licences: {data: [mit]}}", "yes stricter_policy"},
    {"{licences: {data: [cc-by-4.0, mit], base: [cc-by-4.0, mit]}}", "yes stricter_policy"},
};

START_TEST(fewer_licences_are_a_stricter_policy)
{
    require("{licences: {data: [cc-by-4.0, mit]}}");
    team_register("m/1", "a", "--trained-on=holdout");
    team_do("ops", PROMOTE "m/1");
    require(later_licences[_i][0]);
    team_answer("a", later_licences[_i][1]);
}
END_TEST

/* ---- monitoring ---- */

#define MONITOR "monitor --endpoint=e --from=-1h --report=report "
#define DRIFT   "{monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}}"

static void serve(const char *match)
{
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_deploy("m/1", "a");
    publish(match, DRIFT);
}

START_TEST(thresholds_overrule_the_outcome)
{
    serve("events: [monitoring.reported], tiers: [low]");
    team_do("ops", MONITOR "--kind=drift --outcome=within --metrics=psi=0.21");
    cli_must_say("drift breach: psi is 0.21, but must be at most 0.2");
    team_answer("a", "yes monitoring_breach");
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
    cli_must_print("drift breach: psi is 0.21, but must be at most 0.2");
    team_do("ops", MONITOR "--kind=drift --outcome=measured --metrics=other=0");
    team_answer("a", "yes monitoring_breach");
    team_do("ops", MONITOR "--kind=drift --outcome=measured --metrics=psi=0.2");
    ck_assert_ptr_null(strstr(cli_run_err, "breach"));
    team_answer("a", "yes");
    team_do("ops", MONITOR "--kind=drift --outcome=breach --metrics=psi=0.1");
    team_answer("a", "yes monitoring_breach");
}
END_TEST

START_TEST(a_report_that_nothing_judges_changes_nothing)
{
    serve("events: [monitoring.reported], tiers: [high]");
    team_do("ops", MONITOR "--kind=drift --outcome=measured --metrics=psi=0.9");
    team_answer("a", "yes");
    team_do("ops", MONITOR "--kind=drift --outcome=breach");
    team_do("ops", MONITOR "--kind=drift --outcome=measured --metrics=psi=0");
    team_answer("a", "yes monitoring_breach");
    team_do("ops", MONITOR "--kind=drift --outcome=within");
    team_answer("a", "yes");
}
END_TEST

/* ---- stored texts that are longer than a subject ---- */

#define TEXT_32   "abcdefghijklmnopqrstuvwxyz012345"
#define TEXT_128  TEXT_32 TEXT_32 TEXT_32 TEXT_32
#define TEXT_288  TEXT_128 TEXT_128 TEXT_32
#define LONG_ROW  "metric,group,value\n" TEXT_128 "," TEXT_128 ","
#define LONG_GOAL "metrics: [{name: " TEXT_128 ", group: " TEXT_128 ", at_most: 0.2}]"

START_TEST(a_long_licence_can_be_read_again)
{
    require("{licences: {data: [mit]}}");
    write_data("long", "a.csv", "5,6\n");
    team_do("ria", "dataset register --dataset=long --licence=" TEXT_288 " long");
    team_register("m/1", "a", "--trained-on=long");
    team_denied("ops", TEXT_32, PROMOTE "m/1");
}
END_TEST

START_TEST(a_long_corrected_licence_can_be_read_again)
{
    require("{licences: {data: [cc-by-4.0]}}");
    team_register("m/1", "a", "--trained-on=holdout");
    team_do("admin+everyone",
            "correct --subject=dataset/holdout --file=report --licence=" TEXT_288);
    team_denied("ops", TEXT_32, PROMOTE "m/1");
}
END_TEST

START_TEST(a_long_list_of_licences_can_be_read_again)
{
    require("{licences: {data: [cc-by-4.0, a" TEXT_32 ", b" TEXT_32 ", c" TEXT_32 ", d" TEXT_32
            ", e" TEXT_32 ", f" TEXT_32 ", g" TEXT_32 ", h" TEXT_32 "]}}");
    team_register("m/1", "a", "--trained-on=holdout");
    team_do("ops", PROMOTE "m/1");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_long_breach_can_be_read_again)
{
    cli_run_write_text("high.csv", LONG_ROW "0.3\n");
    serve("events: [monitoring.reported]");
    publish("events: [monitoring.reported]", "{monitor: {kind: drift, " LONG_GOAL "}}");
    team_do("ops", "monitor --endpoint=e --from=-1h --kind=drift --report=high.csv");
    team_answer("a", "yes monitoring_breach");
}
END_TEST

START_TEST(a_long_failure_can_be_read_again)
{
    cli_run_write_text("low.csv", LONG_ROW "0.1\n");
    cli_run_write_text("high.csv", LONG_ROW "0.3\n");
    require("{evidence: {kind: quality, " LONG_GOAL "}}");
    team_register("m/1", "a", "");
    team_do("eve", "evaluate --version=m/1 --category=quality --report=low.csv");
    team_do("ops", PROMOTE "m/1");
    team_do("eve", "evaluate --version=m/1 --category=quality --report=high.csv");
    team_answer("a", "evaluation_failed");
}
END_TEST

/* ---- test cases of a policy ---- */

#define REPORT                                                                                 \
    "event: monitoring.reported, subject: endpoint/e, report_kind: drift, expect: allowed, "
#define HIGH "report_metrics: [{name: psi, value: 0.3}], "
#define RUN  "event: run.started, subject: model/m/run/r, "

static const struct {
    const char *keys, *command;
    int status;
    const char *printed;
} cases[] = {
    {REPORT HIGH "breach: true", "test --every-rule", 0, ""},
    {REPORT HIGH "breach: false", "test", TALLY_E_INVALID, "expected no breach, got one"},
    {REPORT HIGH "breach: true", "explain", 0, "psi is 0.3, but must be at most 0.2"},
    {RUN "licences: [{input: base/b, licence: gpl-3.0 OR MIT}, {input: dataset/d}], expect: "
         "allowed",
     "test", 0, "rule 'gate' is not covered"},
    {RUN "licences: [{input: base/b, licence: M I T}]", "explain", 0,
     "base/b has the licence 'M I T', which is not an SPDX expression"},
};

START_TEST(policy_cases)
{
    char text[512];

    cli_run_write_text("p.yaml",
                       "name: p\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n"
                       "  - {id: 1200, require: gate, clauses: [" DRIFT
                       ", {licences: {base: [mit]}}]}\n");
    (void)snprintf(text, sizeof text,
                   "persons: [{id: ada}]\ncases: [{case: c, actor: ada, %s}]\n",
                   cases[_i].keys);
    cli_run_write_text("c.yaml", text);
    ck_assert_msg(cli_run("policy %s p.yaml c.yaml", cases[_i].command) == cases[_i].status,
                  "%s%s", cli_run_out, cli_run_err);
    cli_must_print(cases[_i].printed);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli inputs");
    TCase *all = tcase_create("all"), *offline = tcase_create("offline");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_loop_test(all, every_surface_flags_training_data, 0,
                        sizeof evaluations / sizeof evaluations[0]);
    tcase_add_test(all, the_warning_follows_sources_and_ends);
    tcase_add_test(all, the_default_policy_refuses_it);
    tcase_add_test(all, inputs_that_are_declared_elsewhere_count);
    tcase_add_test(all, a_policy_can_demand_a_named_data_set);
    tcase_add_test(all, it_does_not_replace_a_retracted_pass);
    tcase_add_test(all, a_new_demand_is_a_stricter_policy);
    tcase_add_test(all, another_name_does_not_change_a_licence);
    tcase_add_test(all, a_later_registration_only_fills_a_gap);
    tcase_add_test(all, a_base_keeps_its_licence_as_a_version);
    tcase_add_loop_test(all, fewer_licences_are_a_stricter_policy, 0,
                        sizeof later_licences / sizeof later_licences[0]);
    tcase_add_test(all, thresholds_overrule_the_outcome);
    tcase_add_test(all, a_report_that_nothing_judges_changes_nothing);
    tcase_add_test(all, a_long_licence_can_be_read_again);
    tcase_add_test(all, a_long_corrected_licence_can_be_read_again);
    tcase_add_test(all, a_long_list_of_licences_can_be_read_again);
    tcase_add_test(all, a_long_breach_can_be_read_again);
    tcase_add_test(all, a_long_failure_can_be_read_again);
    suite_add_tcase(suite, all);
    tcase_add_checked_fixture(offline, cli_run_open, cli_run_close);
    tcase_add_loop_test(offline, policy_cases, 0, sizeof cases / sizeof cases[0]);
    suite_add_tcase(suite, offline);
    return check_main(suite);
}
