/* Goal: a recipe approves exactly the versions that match it (docs/guides/pipelines.md).
 * Method: commands under the policy pipeline. Each case changes one step of a pipeline that
 * otherwise ends with an automatic approval, and the ledger is replayed afterwards. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/manifest.h"
#include "auditor/log/cluster.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "client/workflow/remote.h"
#include "formats/event/hosted.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define ADMINS   "admin+everyone"
#define START    "run start --run=c-1/r --method=lora --hyper-parameters=report "
#define INPUTS   "--base=b --code=t --trained-on=d,c-1"
#define MEASURE  "evaluate --version=c-1/1 " SUITE
#define AUC      MEASURE "--tests=report --metrics=auc="
#define SUITE    "--category=quality --suite=holdout --result=measured "
#define PROMOTE  "promote --version=c-1/1 --environment=production --recipe=r"
#define REGISTER "register --model=c-1 --version=1 --base=base/b "
#define TERMS                                                                                  \
    "models: [c-*]\nenvironment: production\nbases: [b]\ncode: [t]\ndata: [d]\n"               \
    "named_data: {names: ['{model}', '{model}.*'], registered_by: [ann]}\n"                    \
    "suites: [{category: quality, suite: holdout, tests: report,\n"                            \
    "          metrics: [{name: auc, at_least: 0.8, max_drop: 0.05}]}]\n"

static uint64_t keys_enrolled; /* the size of the ledger at that time */

static void add_principal(const char *name, const char *kind, const char *const *roles)
{
    ck_assert_int_eq(cli_run("keygen --name=%s --out=%s", name, name), 0);
    team_do(ADMINS, "principal register --principal=%s --kind=%s", name, kind);
    team_do(ADMINS, "key enrol --principal=%s --public-key=%s.pub", name, name);
    for (; *roles != NULL; roles++)
        team_do(ADMINS, "role grant --principal=%s --role=%s", name, *roles);
}

static void write_folder(const char *name)
{
    char path[64];

    ck_assert_int_eq(mkdir(name, 0755), 0);
    (void)snprintf(path, sizeof path, "%s/content.txt", name);
    cli_run_write_text(path, name);
}

/* The service ci, for which ann is responsible, may use recipe/r, which bo and cem approved. */
static void open_level(uint32_t level)
{
    static const char *const person[] = {"author", "approver", "evaluator", "deployer", NULL};
    static const char *const service[] = {"author", "evaluator", "deployer", NULL};
    static const char *const folders[] = {"own", "more", "secret", "code", "evil"};

    cli_people_open_level(level);
    ledger_cluster.run.chain.time_ms = clock_wall_ms();
    team_do("admin", "environment register --environment=production --kind=production");
    team_do("admin", "environment register --environment=asia --kind=production");
    /* This variant suits every level, and lets the service name no author. */
    team_do(ADMINS,
            "policy publish --policy=pipeline --file=%s/tools/policies/level7/pipeline.yaml",
            getenv("TALLY_SOURCE_DIR"));
    add_principal("ann", "human", person);
    add_principal("bo", "human", person);
    add_principal("cem", "human", person);
    add_principal("ci", "service", service);
    team_do(ADMINS, "principal update --principal=ci --responsible=ann");
    team_do("ann", "delegation grant --principal=ci --scope=model,dataset,base,code,endpoint "
                   "--events=train,evaluate,release,deploy --expires=300d");
    keys_enrolled = ledger_size(ledger_cluster.run.ledger);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++) write_folder(folders[i]);
    ck_assert_int_eq(mkdir("pickled", 0755), 0);
    cli_run_write_text("pickled/model.pkl", "\x80\x02K\x01.");
    cli_run_write_text("auc.json", "{\"auc\": 0.90125}");
    team_whole("base", 100);
    team_whole("base2", 101);
    team_adapter("a", 1, "");
    team_adapter("repacked", 1, "other metadata");
    team_adapter("a2", 2, "");
    team_do("ann", "base register --base=b base");
    team_do("ann", "code register --code=t code");
    team_do("ann", "dataset register --dataset=d bytes");
    team_do("ann", "dataset register --dataset=c-1 own");
    team_do("ann", "dataset register --dataset=secret secret");
    team_do("ci", "model create --model=c-1 --owner=ann --risk-tier=low");
    cli_run_write_text("r.yaml", TERMS "service: ci\nexpires: 90d\n");
    team_do("ann", "recipe propose --recipe=r --file=r.yaml");
    team_do("bo", "recipe approve --recipe=r");
    team_do("cem", "recipe approve --recipe=r");
}

static void setup(void)
{
    open_level(LEVEL_NEWEST);
}

/* Run commands of the form "who: command", separated by ';'. */
static void run_script(const char *script)
{
    char copy[1024], *rest = NULL;

    (void)snprintf(copy, sizeof copy, "%s", script);
    for (char *who = strtok_r(copy, ";", &rest); who != NULL;
         who = strtok_r(NULL, ";", &rest)) {
        char *line = strchr(who, ':');

        *line = '\0';
        team_do(who, "%s", line + 2);
    }
}

/* The steps of the pipeline. NULL selects the step that matches the recipe. */
struct pipeline {
    const char *before, *start, *complete, *name, *measure, *after;
    const char *rule, *cause; /* of the denial */
};

static void run_pipeline(const struct pipeline *steps)
{
    const char *const scripts[][2] = {
        {steps->before, ""},
        {steps->start, "ci: " START INPUTS},
        {steps->complete, "ci: run complete --run=c-1/r --output-root=a --flop=1e9"},
        {steps->name, "ci: " REGISTER "--run=r a"},
        {steps->measure, "ci: " AUC "0.9"},
        {steps->after, ""}};

    for (size_t i = 0; i < sizeof scripts / sizeof scripts[0]; i++)
        run_script(scripts[i][0] != NULL ? scripts[i][0] : scripts[i][1]);
}

static void approve_automatically(void)
{
    run_pipeline(&(struct pipeline){0});
    team_do("ci", PROMOTE);
    team_answer("a", "yes");
}

static void must_be_denied(const char *who, const char *line, const char *rule,
                           const char *cause)
{
    team_denied(who, rule, line);
    ck_assert_msg(strstr(cli_run_err, cause) != NULL, "no '%s' in:\n%s", cause, cli_run_err);
}

/* ---- versions that do not match ---- */

#define ORIGIN  "recipe_origin"
#define RESULTS "recipe_results"
#define HISTORY "recipe_history"
#define TOO_FEW "recipe_unapproved", "1 of 2"
#define REQUEST "ann: request --version=c-1/1 --environment=production;"
static const struct pipeline mismatches[] = {
    {.name = "ci: " REGISTER "--trained-on=d a", .rule = ORIGIN, "no training run"},
    {.start = "bo: " START INPUTS, .rule = ORIGIN, "started by principal/bo"},
    {.complete = "bo: run complete --run=c-1/r --output-root=a --flop=1e9",
     .rule = ORIGIN,
     "completed by principal/bo"},
    {.name = "ann: " REGISTER "--run=r a", .rule = ORIGIN, "registered by principal/ann"},
    {.start = "ci: " START "--base=b --trained-on=d", .rule = ORIGIN, "no training code"},
    {.start = "ci: " START "--base=b --code=t", .rule = ORIGIN, "no data set"},
    {"ci: code register --code=t2 evil", "ci: " START "--base=b --code=t2 --trained-on=d",
     .rule = ORIGIN, "ran code"},
    {"ci: base register --base=b2 base2", "ci: " START "--base=b2 --code=t --trained-on=d",
     .rule = ORIGIN, "base"},
    {"ci: base register --base=b2 base2", "ci: " START "--base=b2 --code=t --trained-on=d",
     .name = "ci: register --model=c-1 --version=1 --base=base/b2 --run=r a", .rule = ORIGIN,
     "base/b2 does not have the manifest root"},
    {.start = "ci: " START INPUTS ",secret", .rule = ORIGIN, "not permit dataset/secret"},
    {"ann: dataset register --dataset=c-1.more more",
     .name = "ci: " REGISTER "--run=r --trained-on=c-1.more a", .rule = ORIGIN,
     "its run does not"},
    {"ann: dataset register --dataset=c-10 more", "ci: " START INPUTS ",c-10", .rule = ORIGIN,
     "not permit dataset/c-10"},
    {"ci: dataset register --dataset=c-1.more more", "ci: " START INPUTS ",c-1.more",
     .rule = ORIGIN, "registered by principal/ci"},
    {"ann: dataset register --dataset=c-1.copy secret", "ci: " START INPUTS ",c-1.copy",
     .rule = ORIGIN, "has the content of dataset/secret"},
    {"ci: register --model=c-1 --version=0 --base=base/b a2",
     "ci: " START "--base=model/c-1/version/0 --code=t --trained-on=d", .rule = ORIGIN,
     "c-1/version/0"},
    {"ci: register --model=c-1 --version=0 --base=base/b repacked", .rule = ORIGIN,
     "first registered as model/c-1/version/0"},
    {"ci: run start --run=c-1/s --method=lora --hyper-parameters=report --base=b "
     "--trained-on=secret;ci: run complete --run=c-1/s --output-root=a --flop=1e9",
     .rule = ORIGIN, "names dataset/secret as an input"},

    {.name = "ci: " REGISTER "--run=r --kind=distilled a", .rule = ORIGIN, "kinds"},
    {.complete = "ci: run complete --run=c-1/r --output-root=pickled --flop=1e9",
     "ci: " REGISTER "--run=r --kind=full pickled",
     .rule = ORIGIN,
     "can run code"},

    {.measure = "", .rule = RESULTS, "no result"},
    {.measure = "ci: " AUC "0.79", .rule = RESULTS, "auc is 0.79"},
    {.measure = "ci: " MEASURE "--tests=report --metrics=f1=0.9", .rule = RESULTS, "auc"},
    {.measure = "ci: " MEASURE "--tests=r.yaml --metrics=auc=0.9",
     .rule = RESULTS,
     "no result"},
    {.measure = "ann: " AUC "0.9", .rule = RESULTS, "no result"},
    {.measure = "ci: " AUC "0.9 --tested-on=c-1", .rule = RESULTS, "dataset/c-1"},
    {.after = "ann: evaluate retract --version=c-1/1 --cause=contamination",
     .rule = RESULTS,
     "no result"},
    {.measure = "ci: " AUC "0.5", "ci: " AUC "0.9", RESULTS, "auc is 0.5"},
    {.after = "bo: " AUC "0.5", RESULTS, "auc is 0.5"},
    {.measure = "ci: register --model=c-1 --version=2 --base=base/b a2;"
                "ci: evaluate --version=c-1/2 " SUITE "--tests=report --report=auc.json;"
                "ci: " MEASURE "--tests=report --report=auc.json",
     .rule = RESULTS,
     .cause = "already recorded"},
    {.after = "bo: evaluate --version=c-1/1 --category=safety --suite=s --tests=report "
              "--result=failed;bo: evaluate --version=c-1/1 --category=safety --suite=s "
              "--tests=report --result=passed",
     RESULTS,
     "failed"},

    {.after = "ann+bo: model update --model=c-1 --risk-tier=medium", "recipe_scope", "medium"},
    {.after = "bo: assess --version=c-1/1 --tier=high --substantial-modification=no "
              "--report=report",
     "recipe_scope",
     "high"},
    {.after = REQUEST "bo: reject --version=c-1/1 --cause=quality", HISTORY, "a rejection"},
    {.after =
         "ci: " PROMOTE ";bo: withdraw --approval --version=c-1/1 --environment=production",
     HISTORY,
     "withdrawn"},
    {.after = "bo: recipe withdraw --recipe=r", "recipe_over", "was withdrawn"},
    {.after = ADMINS ": role revoke --principal=bo --role=approver;" ADMINS
                     ": role grant --principal=bo --role=approver",
     TOO_FEW},
    {.after = ADMINS ": principal suspend --principal=bo --cause=investigation", TOO_FEW},
    {.after = ADMINS ": key revoke --principal=bo --public-key=bo.pub", TOO_FEW},
    {.after = ADMINS ": principal update --principal=ci --responsible=bo;bo: delegation grant "
                     "--principal=ci --scope=model --events=release --expires=9d",
     TOO_FEW},
    {.after = ADMINS ": policy publish --policy=small", "recipe_unapproved", "no rule"},
};

START_TEST(a_mismatch_is_denied_with_its_cause)
{
    run_pipeline(&mismatches[_i]);
    must_be_denied("ci", PROMOTE, mismatches[_i].rule, mismatches[_i].cause);
    if (strstr(mismatches[_i].cause, "can run code") == NULL) team_answer("a", "not_approved");
}
END_TEST

START_TEST(only_the_service_uses_a_recipe_within_its_scope)
{
    run_pipeline(&(struct pipeline){0});
    must_be_denied("bo", PROMOTE, "recipe_scope", "only principal/ci");
    must_be_denied("ci", "promote --version=c-1/1 --environment=asia --recipe=r",
                   "recipe_scope", "environment/production");
    must_be_denied("ci", PROMOTE "2", "recipe_absent", "recipe/r2");
    team_denied("ci", "low_tier_by_recipe", "promote --version=c-1/1 --environment=production");
    run_script("ci: model create --model=d-1 --owner=ann --risk-tier=low;"
               "ci: register --model=d-1 --version=1 --base=base/b a2");
    must_be_denied("ci", "promote --version=d-1/1 --environment=production --recipe=r",
                   "recipe_scope", "model/d-1");
    team_wait(91 * TEAM_DAY_MS);
    must_be_denied("ci", PROMOTE, "recipe_over", "expired");
}
END_TEST

START_TEST(a_regression_against_the_version_in_use_is_denied)
{
    approve_automatically();
    run_script("ci: run start --run=c-1/s --method=lora --hyper-parameters=report " INPUTS ";"
               "ci: run complete --run=c-1/s --output-root=a2 --flop=1e9;"
               "ci: register --model=c-1 --version=2 --base=base/b --run=s a2;"
               "ci: evaluate --version=c-1/2 --category=quality --suite=holdout --tests=report "
               "--result=measured --metrics=auc=0.84");
    must_be_denied("ci", "promote --version=c-1/2 --environment=production --recipe=r", RESULTS,
                   "auc is 0.84");
}
END_TEST

START_TEST(ending_the_predecessor_does_not_hide_a_regression)
{
    static const char *const endings[] = {
        "bo: withdraw --approval --version=c-1/1 --environment=production",
        "ann: retire --version=c-1/1 --cause=replaced"};
    const char *const promote = "promote --version=c-1/2 --environment=production --recipe=r";

    open_level(_i < 2 ? 5 : 6);
    approve_automatically();
    run_script("ci: run start --run=c-1/s --method=lora --hyper-parameters=report " INPUTS ";"
               "ci: run complete --run=c-1/s --output-root=a2 --flop=1e9;"
               "ci: register --model=c-1 --version=2 --base=base/b --run=s a2");
    team_do("ci", "evaluate --version=c-1/2 " SUITE "--tests=report --metrics=auc=0.8%d",
            _i < 4 ? 4 : 5);
    run_script(endings[_i % 2]);
    if (_i / 2 == 1) {
        must_be_denied("ci", promote, RESULTS, "auc is 0.84");
        /* A baseline that was too high can still be replaced. */
        team_do("ci", AUC "0.86");
    }
    team_do("ci", "%s", promote);
    team_close();
}
END_TEST

START_TEST(a_promotion_without_a_request_shows_the_warnings)
{
    run_pipeline(&(struct pipeline){0});
    run_script("bo: incident open --incident=i --severity=low --kind=harm --about=model/c-1;"
               "ci: " PROMOTE);
    ck_assert_msg(strstr(cli_run_err, "incident/i") != NULL, "%s", cli_run_err);
    ck_assert_ptr_null(strstr(cli_run_err, "earlier release"));
}
END_TEST

START_TEST(further_results_cannot_replace_a_miss)
{
    run_pipeline(&(struct pipeline){.measure = "ci: " AUC "0.1"});
    for (int i = 0; i < 64; i++) team_do("ci", AUC "0.9%d", i);
    must_be_denied("ci", PROMOTE, RESULTS,
                   "in an earlier result of the suite holdout, auc is 0.1");
    run_script("ann: request --version=c-1/1 --environment=production");
    ck_assert_int_eq(cli_run("pending --version=c-1/1 --cluster=u"), 0);
    cli_must_print("did not pass it in 1 run, in which auc is 0.1, but must be at least");
    cli_must_print("holdout: 65 runs, 1 miss\n           33 older runs are not shown");
}
END_TEST

START_TEST(a_recipe_can_name_another_evaluator)
{
    const char *const promote = "promote --version=c-1/1 --environment=production --recipe=s";

    cli_run_write_text("s.yaml", "models: [c-1]\nenvironment: production\nservice: ci\n"
                                 "expires: 9d\nbases: [b]\ncode: [t]\ndata: [d, c-1]\n"
                                 "suites: [{category: quality, suite: holdout, tests: report,\n"
                                 "  evaluator: ann, metrics: [{name: auc, at_least: 0}]}]\n");
    run_script("ann: recipe propose --recipe=s --file=s.yaml;bo: recipe approve --recipe=s;"
               "cem: recipe approve --recipe=s");
    run_pipeline(&(struct pipeline){0});
    must_be_denied("ci", promote, RESULTS, "principal/ann has recorded no result");
    team_do("ann", AUC "0.9");
    team_do("ci", "%s", promote);
    team_answer("a", "yes");
}
END_TEST

/* ---- after the approval ---- */

START_TEST(the_answer_names_the_recipe_and_its_approvers)
{
    approve_automatically();
    cli_must_print("approved automatically");
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production --json a"), 0);
    cli_must_print("\"automatic\": true");
    cli_must_print("\"recipe\": \"recipe/r\"");
    cli_must_print("principal/bo");
    cli_must_print("principal/cem");
    team_do("ci", PROMOTE); /* a renewal */
    run_script(REQUEST "bo: approve --version=c-1/1;"
                       "ann: promote --version=c-1/1 --environment=production");
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production --json a"), 0);
    cli_must_print("\"automatic\": false");
    must_be_denied("ci", PROMOTE, HISTORY, "without a recipe");
}
END_TEST

static const struct {
    const char *script, *answer;
} later[] = {
    {"cem: recipe withdraw --recipe=r", "yes recipe_withdrawn"},
    {ADMINS ": policy publish --policy=small", "yes stricter_policy"},
    {"ann+bo: model update --model=c-1 --risk-tier=high", "yes stricter_tier"},
    {"bo: " AUC "0.7", "evaluation_failed"},
    {"ci: " MEASURE "--tests=bo.pub --metrics=auc=0.7", "yes missed_other_tests"},
    {"ann: evaluate retract --version=c-1/1 --cause=contamination", "evidence_retracted"},
    {"bo: " AUC "0.7;bo: " MEASURE "--tests=report --metrics=auc=0.9",
     "evaluation_failed"}, /* the recipe counts only ci, which is an author */
};

START_TEST(later_events_reach_an_automatic_approval)
{
    approve_automatically();
    run_script(later[_i].script);
    team_answer("a", later[_i].answer);
    if (strchr(later[_i].script, ';') != NULL) cli_must_print("cannot clear it");
}
END_TEST

/* The key of dan signs one of bo's grants. In case 2 it is for another model, and in case 3 bo
 * does not need it. In case 4 others renew it after bo has approved the recipe. */
START_TEST(an_approval_depends_on_the_grant_for_its_model)
{
    open_level(_i == 0 ? 5 : 6);
    add_principal("dan", "human", (const char *const[]){"admin", NULL});
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    if (_i != 3) team_do(ADMINS, "role revoke --principal=bo --role=approver");
    team_do(ADMINS, "role grant --principal=bo --role=approver --scope=recipe");
    for (int model = 1; model <= 2; model++)
        team_do((model == 2) == (_i == 2) ? "admin+dan" : ADMINS,
                "role grant --principal=bo --role=approver --scope=model/c-%d", model);
    team_do("bo", "recipe approve --recipe=r");
    if (_i == 4) team_do(ADMINS, "role grant --principal=bo --role=approver --scope=model/c-1");
    approve_automatically();
    team_do(ADMINS, "key revoke --principal=dan --public-key=dan.pub --compromised-since=%llu",
            since);
    team_answer("a", _i == 1 || _i == 4 ? "key_compromised" : "yes");
    team_close();
}
END_TEST

/* The approval depends on the recipe's approvers and on the registrar of its data. */
START_TEST(a_compromised_key_ends_the_approval)
{
    static const char *const keys[] = {"bo", "cem", "ci", "ann"};

    approve_automatically();
    team_do(ADMINS, "key revoke --principal=%s --public-key=%s.pub --compromised-since=%llu",
            keys[_i], keys[_i], (unsigned long long)keys_enrolled);
    team_answer("a", "key_compromised");
}
END_TEST

/* ---- recipes ---- */

START_TEST(a_recipe_waits_for_other_people)
{
    team_do("ann", "recipe propose --recipe=s --file=r.yaml");
    must_be_denied("ann", "recipe approve --recipe=s", "recipe_approver", "responsible");
    team_denied("ci+ann", "recipe_approver", "recipe approve --recipe=s");
    team_denied("ann", "subject_exists", "recipe propose --recipe=s --file=r.yaml");
    team_denied("bo", "recipe_other",
                "recipe approve --recipe=s --proposal="
                "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef");
    ck_assert_int_eq(cli_run("pending --cluster=u --key=ann"), 0);
    ck_assert_ptr_null(strstr(cli_run_out, "recipe/s"));
    ck_assert_int_eq(cli_run("pending --cluster=u --key=bo"), 0);
    cli_must_print("tally recipe approve --recipe=recipe/s");
    ck_assert_ptr_null(strstr(cli_run_out, "recipe/r"));
    run_script("bo: recipe approve --recipe=s;bo: recipe approve --recipe=s");
    run_pipeline(&(struct pipeline){0});
    must_be_denied("ci", "promote --version=c-1/1 --environment=production --recipe=s",
                   TOO_FEW);
    ck_assert_int_eq(cli_run("recipe show --cluster=u --recipe=s"), 0);
    cli_must_print("  base/b\n");
    cli_must_print("  code/t\n");
    cli_must_print("  dataset/d\n");
    cli_must_print("auc at least 0.8");
    cli_must_print("by principal/bo");
    team_do("cem", "recipe withdraw --recipe=s");
    team_denied("cem", "subject_ended", "recipe approve --recipe=s");
    ck_assert_int_eq(cli_run("recipe list --cluster=u"), 0);
    cli_must_print("withdrawn");
    cli_must_print("2 approvals");
}
END_TEST

START_TEST(a_faulty_recipe_is_refused)
{
    const char *const propose = "recipe propose --recipe=s --file=s.yaml";

    cli_run_write_text("s.yaml", TERMS "service: ci\nexpires: 400d\n");
    must_be_denied("ann", propose, "recipe_invalid", "366 days");
    cli_run_write_text("s.yaml", TERMS "service: bo\nexpires: 9d\n");
    must_be_denied("ann", propose, "recipe_invalid", "principal/bo is not");
    cli_run_write_text("s.yaml", "models: ['*', 'c*d']\n");
    cli_as("ann", TALLY_E_MALFORMED, propose);
    cli_must_say("s.yaml:1:10: '*' must be a name");
    cli_must_say("'c*d' must be a name");
}
END_TEST

/* Released nodes know neither the subject nor the scope, and must decide alike. */
START_TEST(a_pack_shows_the_recipe_and_the_delegation)
{
    static const char *const texts[] = {
        "It was approved automatically on",
        "the recipe was approved by <bdi>bo</bdi> and <bdi>cem</bdi>",
        "<bdi>bo</bdi> approved <b><bdi>recipe/r",
        "has since been withdrawn",
        "within a delegation by <bdi>ann</bdi>",
        "at least 0.8: met"};

    approve_automatically();
    team_do("cem", "recipe withdraw --recipe=r");
    cli_fleet_export();
    ck_assert_msg(cli_run("report pack --from-log=log --trust=trust --out=pack %s",
                          _i == 0 ? "--version=c-1/1" : "--environment=production") == 0,
                  "%s", cli_run_err);
    const char *page = (const char *)cli_run_read("pack/evidence.html").data;
    /* Only a version's pack has the table of thresholds. */
    for (size_t i = 0; i < sizeof texts / sizeof texts[0] - (size_t)_i; i++)
        ck_assert_msg(strstr(page, texts[i]) != NULL, "the page lacks '%s'", texts[i]);
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "approved automatically by recipe/r"));
    if (_i == 0)
        cli_must_print("which was approved by bo and cem; rule: a recipe with two approvers");
}
END_TEST

START_TEST(the_register_names_the_recipe_and_its_approvers)
{
    run_pipeline(&(struct pipeline){
        .start = _i == 0 ? NULL : "ci: " START INPUTS " --authors=everyone"});
    team_do("ci", PROMOTE);
    cli_fleet_export();
    ck_assert_int_eq(cli_run("report approvals --from-log=log --trust=trust --verbose"), 0);
    cli_must_print(_i == 0 ? "separation    not known\n" : "separation    yes\n");
    cli_must_print("authors       principal/ann principal/ci");
    cli_must_print("requesters    principal/ann\n");
    cli_must_print("approvers     principal/bo principal/cem\n");
    cli_must_print("recipe        recipe/r\n");
    cli_must_print(":quality:holdout\n");
    cli_must_print("promoted_by   principal/ci principal/ann\n");
}
END_TEST

/* An export of the folder `more`, with a copy of the file of another folder. */
static const struct {
    const char *copied, *options, *cause;
} exports[] = {
    {"own", "--derived-from=c-1,d", NULL},
    {"secret", "", "has a file of dataset/secret"},
    {"own", "--derived-from=secret", "does not permit dataset/secret"},
};

START_TEST(an_export_has_only_permitted_data)
{
    open_level(5);
    cli_run_write_text("more/copy.txt", exports[_i].copied);
    team_do("ann", "dataset register --dataset=c-1.b %s more", exports[_i].options);
    cli_run_write_text("evil/copy.txt", "more");
    run_pipeline(&(struct pipeline){.before = "bo: dataset register --dataset=later evil",
                                    .start = "ci: " START INPUTS ",c-1.b"});
    if (exports[_i].cause == NULL)
        team_do("ci", PROMOTE);
    else
        must_be_denied("ci", PROMOTE, ORIGIN, exports[_i].cause);
    team_close();
}
END_TEST

/* ---- hosted versions ---- */

#define GPT            "openai:gpt-4o-2024-08-06"
#define PROMOTE_HOSTED "promote --version=c-1/1 --environment=production --recipe=hosted"

/* The service makes c-1/1 with this identifier and no files, as recipe/hosted prescribes. */
static void run_hosted_pipeline(const char *identifier)
{
    struct tally_hash digest, files, root;
    char hex[2 * TALLY_HASH_BYTES + 1];

    team_do("ann", "base register --base=gpt --hosted=" GPT);
    cli_run_write_text("hosted.yaml",
                       "models: [c-1]\nenvironment: production\nbases: [gpt]\ncode: [t]\n"
                       "data: [d]\nservice: ci\nexpires: 90d\n"
                       "suites: [{category: quality, suite: holdout, tests: report,\n"
                       "          metrics: [{name: auc, at_least: 0.8}]}]\n");
    run_script("ann: recipe propose --recipe=hosted --file=hosted.yaml;"
               "bo: recipe approve --recipe=hosted;cem: recipe approve --recipe=hosted;"
               "ci: " START "--base=gpt --code=t --trained-on=d");
    hosted_digest(identifier, &digest);
    hosted_no_files(&files);
    hosted_root(&digest, &files, &root);
    bytes_hex(root.bytes, sizeof root.bytes, hex);
    team_do("ci", "run complete --run=c-1/r --output-root=%s --flop=1e9", hex);
    team_do("ci", "register --model=c-1 --version=1 --base=gpt --run=r --hosted=%s",
            identifier);
    team_do("ci", AUC "0.9");
}

START_TEST(an_identifier_must_show_the_base)
{
    static const char *const identifiers[] = {"openai:ft:gpt-4o-2024-08-06:acme::a",
                                              "openai:ft:gpt-4o-mini:acme::a",
                                              "deepseek:deepseek-chat", "azure:acme/chat"};

    run_hosted_pipeline(identifiers[_i]);
    if (_i == 0)
        team_do("ci", PROMOTE_HOSTED);
    else
        must_be_denied("ci", PROMOTE_HOSTED, ORIGIN, "does not show");
}
END_TEST

START_TEST(a_finding_against_another_application_needs_people)
{
#define RESULT "evaluate --version=c-1/0 --category=safety --suite=s --tests=report --result="
    run_hosted_pipeline(GPT);
    team_do("ci", "register --model=c-1 --version=0 --base=gpt --hosted=" GPT " evil");
    team_do("bo", RESULT "failed");
    must_be_denied("ci", PROMOTE_HOSTED, "recipe_history", "model/c-1/version/0");
    team_do("bo", RESULT "passed");
    team_do("ci", PROMOTE_HOSTED);
}
END_TEST

START_TEST(an_inspected_version_gets_no_warning)
{
    run_pipeline(&(struct pipeline){0});
    team_do("ci", PROMOTE " --json");
    ck_assert_ptr_null(strstr(cli_run_out, "inspected"));
}
END_TEST

static void fail_on_error(void *context, enum tally_err err, const char *text)
{
    (void)context;
    ck_assert_msg(err == TALLY_OK, "%s", text);
}

/* Register the version as a server does for a caller that has sent no inspection. */
static void register_uninspected(const struct tally_manifest *manifest, unsigned refused)
{
    static const struct tally_option options[] = {
        {"model", "c-1"}, {"version", "1"}, {"base", "base/b"}, {"run", "r"}};
    const struct remote_artifact artifact = {.manifest = *manifest};
    const struct command_remote remote = {.artifact = &artifact, .refused = refused};
    const struct command_context context = {.options = options,
                                            .options_count = COUNT(options),
                                            .say = fail_on_error,
                                            .remote = &remote};
    const struct tally_signer signer = {.name = "ci", .public_key = (uint8_t[32]){1}};
    struct workflow_run run = {.context = &context,
                               .row = &workflow_register,
                               .cluster = cluster_of(NULL),
                               .signer = &signer};

    ck_assert_int_eq(arena_open(0, &run.arena), TALLY_OK);
    ck_assert_int_eq(workflow_begin(&run), TALLY_OK);
    ck_assert_int_eq(workflow_make(&run), TALLY_OK);
    ck_assert_int_eq(json_dump_file(run.event, "event.json", 0), 0);
    workflow_end(&run);
    arena_close(run.arena);
    team_do("ci", "append event.json");
}

/* The caller sends a root or a list of files. The last one does not accept the mark. */
START_TEST(an_uninspected_version_is_not_promoted)
{
    struct tally_manifest_file files[] = {{"adapter_model.safetensors", 2, {{1}}}};
    struct tally_manifest manifest;

    ck_assert_int_eq(manifest_of_list(files, COUNT(files), &manifest, NULL), TALLY_OK);
    if (_i == 0) manifest = (struct tally_manifest){.root = manifest.root};
    team_do("ci", START INPUTS);
    team_do("ci", "run complete --run=c-1/r --output-root=%s --flop=1e9",
            OUT_HEX(manifest.root.bytes));
    register_uninspected(&manifest, _i == 2 ? REMOTE_ADDS_UNINSPECTED : 0);
    team_do("ci", AUC "0.9");
    must_be_denied("ci", PROMOTE, ORIGIN, "were not inspected");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_recipes");
    TCase *tests = tcase_create("recipes"), *newest = tcase_create("level 5");

    cli_shared_fixture(tests, setup, team_close);
    tcase_add_loop_test(tests, an_identifier_must_show_the_base, 0, 4);
    tcase_add_test(tests, a_finding_against_another_application_needs_people);
    tcase_add_loop_test(tests, a_mismatch_is_denied_with_its_cause, 0,
                        sizeof mismatches / sizeof mismatches[0]);
    tcase_add_test(tests, only_the_service_uses_a_recipe_within_its_scope);
    tcase_add_test(tests, a_regression_against_the_version_in_use_is_denied);
    tcase_add_test(tests, a_promotion_without_a_request_shows_the_warnings);
    tcase_add_test(tests, further_results_cannot_replace_a_miss);
    tcase_add_test(tests, a_recipe_can_name_another_evaluator);
    tcase_add_test(tests, the_answer_names_the_recipe_and_its_approvers);
    tcase_add_loop_test(tests, later_events_reach_an_automatic_approval, 0,
                        sizeof later / sizeof later[0]);
    tcase_add_loop_test(tests, a_compromised_key_ends_the_approval, 0, 4);
    tcase_add_test(tests, a_recipe_waits_for_other_people);
    tcase_add_test(tests, a_faulty_recipe_is_refused);
    tcase_add_test(tests, an_inspected_version_gets_no_warning);
    tcase_add_loop_test(tests, an_uninspected_version_is_not_promoted, 0, 3);
    tcase_add_loop_test(tests, a_pack_shows_the_recipe_and_the_delegation, 0, 2);
    tcase_add_loop_test(tests, the_register_names_the_recipe_and_its_approvers, 0, 2);
    suite_add_tcase(suite, tests);
    tcase_add_loop_test(newest, an_export_has_only_permitted_data, 0,
                        sizeof exports / sizeof exports[0]);
    tcase_add_loop_test(newest, ending_the_predecessor_does_not_hide_a_regression, 0, 6);
    tcase_add_loop_test(newest, an_approval_depends_on_the_grant_for_its_model, 0, 5);
    suite_add_tcase(suite, newest);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
