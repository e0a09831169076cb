/* Goal: the class of data reaches every version that is built on them, only a correction lowers
 * it, and votes and approvals follow its changes.
 * Method: commands against a ledger in memory, under a policy that forbids the promotion of
 * versions with confidential or personal data. A status proof must give each answer too. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define PROMOTE  "promote --environment=production --version=m/1"
#define STRICTER "yes stricter_policy"
#define PUBLIC   "--data-class=public "
#define PERSONAL "--data-class=personal "
#define GUARDED  "data_classes: [confidential, personal]"
#define FORBID   "forbid: gate, events: [stage.transitioned, approval.withdrawn], " GUARDED
#define ONE_VOTE                                                                               \
    "require: gate, events: [stage.transitioned], clauses: [{approvals: {role: [approver], "   \
    "count: 1}}]"
#define THRESHOLD                                                                              \
    "require: gate, events: [stage.transitioned], " GUARDED                                    \
    ", clauses: [{evidence: {kind: quality, metrics: [{name: auc, at_least: 0.8}]}}]"
#define RECIPE                                                                                 \
    "events: [stage.transitioned], "                                                           \
    "clauses: [{recipe: {role: [approver], count: 1}}]"
#define FOR_PUBLIC "require: by_recipe, data_classes: [public], " RECIPE
#define MEASURE                                                                                \
    "evaluate m/1 --category=quality --suite=auc --tests=report --result=measured "            \
    "--metrics=auc="

static void begin(uint32_t level, const char *rule)
{
    char text[1024];

    team_open(level);
    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [admin, approver]\n"
                   "rules: [{id: 1100, permit: others, events: [policy.published, "
                   "ledger.upgraded, key.revoked, version.registered, version.revoked, "
                   "approval.requested, approval.granted, approval.withdrawn, "
                   "stage.transitioned, correction.recorded, dataset.registered, "
                   "base_model.registered, evaluation.recorded, principal.registered, "
                   "principal.updated, key.enrolled, run.started, run.completed, "
                   "deployment.observed, "
                   "delegation.granted, code.registered, recipe.proposed, recipe.approved]}, "
                   "{id: 1200, %s}]\n",
                   rule);
    cli_run_write_text("own.yaml", text);
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    team_adapter("a", 1, "");
}

/* Each letter of `files` stands for the content of one file. */
static void data_set(const char *name, const char *files, const char *options)
{
    ck_assert_int_eq(mkdir(name, 0755), 0);
    for (const char *file = files; *file != '\0'; file++) {
        char path[64], rows[8192] = "";

        memset(rows, *file, sizeof rows - 1);
        (void)snprintf(path, sizeof path, "%s/%c.csv", name, *file);
        cli_run_write_text(path, rows);
    }
    team_do("ann", "dataset register --dataset=%s %s %s", name, options, name);
}

static void correct(const char *name, const char *option)
{
    team_do("ria+rob", "correct --file=report --subject=dataset/%s %s", name, option);
}

static void retract(const char *name)
{
    team_do("ria+rob", "retract --file=report --subject=dataset/%s", name);
}

static void compromise_rob(uint64_t since)
{
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu",
            (unsigned long long)since);
}

static void promote_on_x(void)
{
    team_register("m/1", "a", "--trained-on=x");
    team_do("ops", PROMOTE);
    team_answer("a", "yes");
}

/* The version is trained on x. A step without files is a correction, or else a retraction. */
static const struct {
    bool is_allowed;
    struct step {
        const char *name, *files, *options;
    } steps[5];
} stories[] = {
    {true, {{"x", "ab", PUBLIC}}},
    {false, {{"x", "ab", ""}}},
    {true, {{"x", "ab", ""}, {"x", NULL, PUBLIC}}},
    /* Editions */
    {false, {{"p", "ab", PERSONAL}, {"x", "cd", PUBLIC "--derived-from=p"}}},
    {false, {{"p", "ab", ""}, {"x", "cd", PUBLIC "--derived-from=p"}}},
    {false, {{"p", "ab", PUBLIC}, {"x", "cd", "--derived-from=p"}}},
    {true,
     {{"p", "ab", PERSONAL},
      {"q", "ac", "--derived-from=p"},
      {"q", NULL, PUBLIC},
      {"x", "acd", PUBLIC "--derived-from=q"}}},
    {false,
     {{"p", "ab", PERSONAL},
      {"q", "ac", "--derived-from=p"},
      {"q", NULL, PUBLIC},
      {"x", "abc", PUBLIC "--derived-from=q"}}},
    {true,
     {{"p", "ab", PERSONAL},
      {"q", "ac", "--derived-from=p"},
      {"q", NULL, PUBLIC},
      {"x", "ac", ""}}},
    {false,
     {{"p", "ab", ""},
      {"x", "cd", "--derived-from=p"},
      {"x", NULL, PUBLIC},
      {"p", NULL, PERSONAL}}},
    /* Copies */
    {false, {{"p", "ab", PERSONAL}, {"x", "ab", PUBLIC}}},
    {false, {{"x", "ab", PUBLIC}, {"p", "ab", PERSONAL}}},
    {false, {{"x", "ab", PERSONAL}, {"p", "ab", PERSONAL}, {"x", NULL, PUBLIC}}},
    {true, {{"p", "ab", PERSONAL}, {"x", "ab", ""}, {"p", NULL, PUBLIC}}},
    {true, {{"p", "ab", PERSONAL}, {"x", "ab", PUBLIC}, {"p", NULL, NULL}}},
    {false,
     {{"p", "ab", PERSONAL},
      {"q", "ab", "--data-class=confidential"},
      {"x", "ab", PUBLIC},
      {"p", NULL, NULL}}},
    /* Common files */
    {false, {{"p", "ab", PERSONAL}, {"x", "bc", PUBLIC}}},
    {false, {{"p", "ab", ""}, {"x", "bc", PUBLIC}, {"p", NULL, PERSONAL}}},
    {false, {{"x", "ab", PUBLIC}, {"p", "a", PERSONAL}}},
    {true, {{"x", "ab", PUBLIC}, {"p", "abc", PERSONAL}}},
    {true, {{"p", "ab", PERSONAL}, {"x", "bc", PUBLIC}, {"p", NULL, NULL}}},
    {false, {{"p", "ab", PERSONAL}, {"x", "cd", PUBLIC "--shares-files-with=p"}}},
};

START_TEST(a_class_follows_content_and_sources)
{
    begin(LEVEL_NEWEST, FORBID);
    for (const struct step *step = stories[_i].steps; step->name != NULL; step++) {
        if (step->files != NULL)
            data_set(step->name, step->files, step->options);
        else if (step->options != NULL)
            correct(step->name, step->options);
        else
            retract(step->name);
    }
    if (stories[_i].is_allowed) {
        promote_on_x();
    } else {
        team_register("m/1", "a", "--trained-on=x");
        team_denied("ops", "gate", PROMOTE);
    }
}
END_TEST

START_TEST(a_class_follows_weights_and_generated_data)
{
    begin(LEVEL_NEWEST, FORBID);
    data_set("p", "ab", PERSONAL);
    team_adapter("teacher", _i == 0 ? 1 : 2, "");
    team_register("copy/1", "teacher", "--trained-on=p");
    data_set("x", "cd", _i == 0 ? PUBLIC : PUBLIC "--derived-from=model/copy/version/1");
    team_register("m/1", "a", "--trained-on=x");
    team_denied("ops", "gate", PROMOTE);
    correct("x", PUBLIC);
    if (_i == 0)
        team_denied("ops", "gate", PROMOTE);
    else
        team_do("ops", PROMOTE);
}
END_TEST

START_TEST(public_data_of_a_base_do_not_stand_for_undeclared_data)
{
    begin(LEVEL_NEWEST, FORBID);
    data_set("x", "ab", PUBLIC);
    team_whole("tuned", 7);
    team_register("copy/1", "tuned", "--trained-on=x");
    team_do("ann", "base register --base=tuned tuned");
    team_do("ann", "register m/1 --base=tuned a");
    team_denied("ops", "gate", PROMOTE);
    team_adapter("a2", 2, "");
    team_do("ann", "register m/2 --base=tuned --trained-on=x a2");
    team_do("ops", "promote m/2 --environment=production");
}
END_TEST

/* m/1 has public data, and is made from copy/1, which declares none: directly, or through a
 * version with public data. */
static void register_on_undeclared_source(bool is_direct)
{
    data_set("x", "ab", PUBLIC);
    team_adapter("blank", 2, "");
    team_adapter("between", 3, "");
    team_register("copy/1", "blank", "");
    team_register("copy/2", "between", "--merges=copy/1 --trained-on=x");
    team_register("m/1", "a", is_direct ? "--merges=copy/1 --trained-on=x" : "--merges=copy/2");
}

START_TEST(a_source_without_data_makes_the_class_unknown)
{
    begin(8, FORBID);
    register_on_undeclared_source(_i == 0);
    cli_must_say("its source model/copy/version/1 is unknown");
    team_denied("ops", "gate", PROMOTE);
    cli_must_say("the source model/copy/version/1 declares no data");
    team_register("copy/3", "blank", "--trained-on=x");
    team_do("ops", PROMOTE);
    team_answer("a", "yes");
}
END_TEST

START_TEST(the_upgrade_warns_of_a_source_without_data)
{
    begin(7, FORBID);
    register_on_undeclared_source(_i == 0);
    team_do("ops", PROMOTE);
    team_do("ops", "observe --endpoint=e --method=files --root=a");
    team_answer("a", "yes");
    ck_assert_int_eq(cli_run("cluster upgrade --dry-run --cluster=u"), 0);
    cli_must_print("the data class of model/copy/version/1 is unknown");
    ck_assert_ptr_null(strstr(cli_run_out, "begins to apply"));
    policy_run_upgrade(&ledger_cluster.run, 8);
    team_answer("a", STRICTER);
}
END_TEST

/* Only a known class makes a missed threshold a failure, which outlasts a correction. */
START_TEST(a_threshold_applies_to_its_classes)
{
    begin(LEVEL_NEWEST, THRESHOLD);
    data_set("x", "ab", _i == 0 ? "" : PERSONAL);
    team_register("m/1", "a", "--trained-on=x");
    team_do("eve", MEASURE "0.7");
    team_denied("ops", _i == 0 ? "gate" : "failed", PROMOTE);
    correct("x", PUBLIC);
    if (_i == 0)
        team_do("ops", PROMOTE);
    else
        team_denied("ops", "failed", PROMOTE);
}
END_TEST

START_TEST(a_raised_class_warns_only_of_a_missed_threshold)
{
    begin(LEVEL_NEWEST, THRESHOLD);
    data_set("x", "ab", PUBLIC);
    team_register("m/1", "a", "--trained-on=x");
    team_do("eve", MEASURE "%s", _i == 0 ? "0.7" : "0.9");
    team_do("ops", PROMOTE);
    correct("x", PERSONAL);
    team_answer("a", _i == 0 ? STRICTER : "yes");
}
END_TEST

START_TEST(an_approval_keeps_the_threshold_of_its_class)
{
    begin(LEVEL_NEWEST, THRESHOLD);
    data_set("x", "ab", _i == 0 ? "" : PERSONAL);
    team_register("m/1", "a", "--trained-on=x");
    team_do("eve", MEASURE "0.9");
    team_do("ops", PROMOTE);
    team_answer("a", "yes");
    team_do("eve", MEASURE "0.7");
    team_answer("a", "evaluation_failed");
}
END_TEST

/* The service ci trains m/1 on x, as the approved recipe r prescribes. */
static void train_by_recipe(void)
{
    ck_assert_int_eq(cli_run("keygen --name=ci --out=ci"), 0);
    team_do("admin+everyone", "principal register --principal=ci --kind=service");
    team_do("admin+everyone", "key enrol --principal=ci --public-key=ci.pub");
    team_do("admin+everyone", "principal update --principal=ci --responsible=ann");
    team_do("ann", "delegation grant --principal=ci --scope=model --expires=300d "
                   "--events=train,evaluate,release");
    ck_assert_int_eq(mkdir("code", 0755), 0);
    cli_run_write_text("code/train.py", "train()");
    team_do("ann", "code register --code=t code");
    cli_run_write_text("r.yaml", "models: [m]\nenvironment: production\nservice: ci\n"
                                 "expires: 90d\nbases: [b]\ncode: [t]\ndata: [x]\n"
                                 "suites: [{category: quality, suite: auc, tests: report, "
                                 "metrics: [{name: auc, at_least: 0.8}]}]\n");
    team_do("ann", "recipe propose --recipe=r --file=r.yaml");
    team_do("val", "recipe approve --recipe=r");
    team_do("ci", "run start --run=m/r --method=lora --hyper-parameters=report --base=b "
                  "--code=t --trained-on=x");
    team_do("ci", "run complete --run=m/r --output-root=a --flop=1e9");
    team_do("ci", "register m/1 --base=b --run=r a");
    team_do("ci", MEASURE "0.9");
}

static const char *const recipe_rules[] = {
    "require: by_recipe, " RECIPE "}, {id: 1201, " FORBID,
    "require: by_recipe, " RECIPE "}, {id: 1201, " ONE_VOTE ", " GUARDED,
    FOR_PUBLIC,
};

START_TEST(a_recipe_does_not_bypass_a_class)
{
    begin(LEVEL_NEWEST, recipe_rules[_i]);
    data_set("x", "ab", PERSONAL);
    train_by_recipe();
    team_denied("ci", _i < 2 ? "gate" : "recipe_", PROMOTE " --recipe=r");
    correct("x", PUBLIC);
    team_do("ci", PROMOTE " --recipe=r");
    team_answer("a", "yes");
    correct("x", PERSONAL);
    team_answer("a", STRICTER);
}
END_TEST

START_TEST(a_recipe_approval_depends_on_what_lowered_its_class)
{
    begin(LEVEL_NEWEST, FOR_PUBLIC);
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    data_set("x", "ab", PUBLIC);
    data_set("p", "ab", PERSONAL);
    if (_i == 0)
        correct("p", PUBLIC);
    else
        retract("p");
    train_by_recipe();
    team_do("ci", PROMOTE " --recipe=r");
    compromise_rob(since);
    team_answer("a", "key_compromised");
}
END_TEST

START_TEST(an_older_approval_is_warned_only_of_a_known_class)
{
    const uint32_t level = 5 + (uint32_t)_i / 2;

    begin(level, _i % 2 == 0 ? FORBID : ONE_VOTE ", " GUARDED);
    data_set("x", "ab", "--derived-from=d");
    promote_on_x();
    for (uint32_t next = level + 1; next <= 7; next++)
        policy_run_upgrade(&ledger_cluster.run, next);
    team_answer("a", "yes");
    correct("d", "--data-class=confidential");
    team_answer("a", STRICTER);
    correct("d", PUBLIC);
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_raised_class_warns_and_blocks_no_withdrawal)
{
    begin(LEVEL_NEWEST, FORBID);
    data_set("x", "ab", PUBLIC);
    promote_on_x();
    data_set("p", "ab", PERSONAL);
    team_answer("a", STRICTER);
    team_do("val", "withdraw m/1 --approval --environment=production");
}
END_TEST

START_TEST(a_raised_class_makes_a_vote_lapse)
{
    begin(LEVEL_NEWEST, ONE_VOTE);
    team_register("m/1", "a", "--trained-on=d");
    team_do("ann", "request --version=m/1 --environment=production");
    team_do("val", "approve --version=m/1");
    correct("d", PERSONAL);
    team_denied("ops", "a vote has lapsed: principal/val", PROMOTE);
    team_do("val", "approve --version=m/1");
    correct("d", "--data-class=internal");
    team_do("ops", PROMOTE);
}
END_TEST

static const char *const lowered[][2] = {
    {PERSONAL, "key_compromised"},
    {"", "key_compromised"},
    {PUBLIC "--derived-from=p", "key_compromised"},
    {"--data-class=internal", "yes"},
};

START_TEST(an_approval_depends_on_the_correction_that_it_needed)
{
    begin(LEVEL_NEWEST, FORBID);
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    data_set("p", "cd", PERSONAL);
    data_set("x", "ab", lowered[_i][0]);
    correct("x", PUBLIC);
    promote_on_x();
    compromise_rob(since);
    team_answer("a", lowered[_i][1]);
}
END_TEST

START_TEST(an_approval_depends_on_the_retraction_of_a_newer_copy)
{
    begin(LEVEL_NEWEST, FORBID);
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    data_set("x", "ab", PUBLIC);
    data_set("p", "ab", PERSONAL);
    retract("p");
    promote_on_x();
    compromise_rob(since);
    team_answer("a", "key_compromised");
    team_denied("ops", "gate", PROMOTE);
}
END_TEST

START_TEST(later_copies_and_editions_do_not_enlarge_a_proof)
{
    struct team_reads first = {0};

    begin(LEVEL_NEWEST, FORBID);
    data_set("x", "ab", PUBLIC);
    promote_on_x();
    for (char letter = 'e'; letter < 'k'; letter++) {
        const char copy[] = {'c', letter, '\0'}, edition[] = {'a', 'b', letter, '\0'};

        data_set(copy, "ab", "--data-class=internal");
        data_set(edition, edition, PERSONAL "--derived-from=x");
        const struct team_reads reads = team_reads_of("a");

        if (first.count == 0) first = reads;
        ck_assert_uint_eq(reads.count, first.count);
        ck_assert_uint_eq(reads.size, first.size);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli class rules");
    TCase *all = tcase_create("all");
    TCase *bases = tcase_create("bases");
    TCase *thresholds = tcase_create("thresholds");
    TCase *recipes = tcase_create("recipes");
    TCase *const cases[] = {all, bases, thresholds, recipes};

    tcase_add_loop_test(all, a_class_follows_content_and_sources, 0, COUNT(stories));
    tcase_add_loop_test(all, a_class_follows_weights_and_generated_data, 0, 2);
    tcase_add_test(bases, public_data_of_a_base_do_not_stand_for_undeclared_data);
    tcase_add_loop_test(bases, a_source_without_data_makes_the_class_unknown, 0, 2);
    tcase_add_loop_test(bases, the_upgrade_warns_of_a_source_without_data, 0, 2);
    tcase_add_loop_test(thresholds, a_threshold_applies_to_its_classes, 0, 2);
    tcase_add_loop_test(thresholds, a_raised_class_warns_only_of_a_missed_threshold, 0, 2);
    tcase_add_loop_test(thresholds, an_approval_keeps_the_threshold_of_its_class, 0, 2);
    tcase_add_loop_test(recipes, a_recipe_does_not_bypass_a_class, 0, COUNT(recipe_rules));
    tcase_add_loop_test(recipes, a_recipe_approval_depends_on_what_lowered_its_class, 0, 2);
    tcase_add_loop_test(all, an_older_approval_is_warned_only_of_a_known_class, 0, 4);
    tcase_add_test(all, a_raised_class_warns_and_blocks_no_withdrawal);
    tcase_add_test(all, a_raised_class_makes_a_vote_lapse);
    tcase_add_loop_test(all, an_approval_depends_on_the_correction_that_it_needed, 0,
                        COUNT(lowered));
    tcase_add_test(all, an_approval_depends_on_the_retraction_of_a_newer_copy);
    tcase_add_test(all, later_copies_and_editions_do_not_enlarge_a_proof);
    for (size_t i = 0; i < COUNT(cases); i++) {
        tcase_add_checked_fixture(cases[i], NULL, team_close);
        suite_add_tcase(suite, cases[i]);
    }
    return check_main(suite);
}
