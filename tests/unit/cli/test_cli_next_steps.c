/* Goal: every reason and warning has a remedy, and each command that 'tally show' prints for it
 * works. Method: each situation is set up on a ledger in memory, once for every alternative.
 * The test replaces only the capitals of the printed commands, and runs them. */
#include <check.h>
#include <glob.h>
#include <jansson.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/status/next_steps.h"
#include "auditor/status/remedies.h"
#include "base/count.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "governance/eligibility/concerns.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

enum { LINE_SIZE = 2048, STAGES_MAX = 8, FILE_SIZE_MAX = 1024 * 1024 };

/* ---- situations ---- */

/* A script has commands of the form "who: command;". "wait: N" lets N days pass, "policy:
 * CLAUSES" and "rules: RULES" publish a policy, and "compromise: NAME" revokes a key. */
#define APPROVE(version)                                                                       \
    "ann: " REQUEST version ";val: approve " version ";ops: " PROMOTE version ";"
#define REGISTERED "ann: register m/1 --base=b --trained-on=d a;"
#define APPROVED   REGISTERED APPROVE("m/1")
#define DEPLOY(version, endpoint, folder)                                                      \
    "ops: deploy start " version " --endpoint=" endpoint ";"                                   \
    "ops: deploy activate --endpoint=" endpoint " --root=" folder ";"
#define LIVE           APPROVED DEPLOY("m/1", "e", "a")
#define SOURCE         "ann: register copy/1 --base=b b;"
#define MERGED         SOURCE "ann: register m/1 --merges=copy/1 a;" APPROVE("m/1")
#define APPLICATION    "ann: register m/1 --prompts-for=copy/1 prompts;" APPROVE("m/1")
#define COPIED         "oda: register other/1 --base=b a;"
#define QUARANTINE     "ria: quarantine m/1 --cause=safety;"
#define WITHDRAW       "ria: dataset withdraw --dataset=d --scope=all --effective=-1h;"
#define TESTED(how)    "eve: " EVALUATE "m/1 " how ";"
#define PASSED         TESTED("--result=passed")
#define POLICY(clause) "policy: " VOTE ", " clause ";"
#define SHORT_LIVED    POLICY("{valid_for: 20d}")
#define BREACH                                                                                 \
    "ops: monitor --endpoint=e --kind=drift --outcome=breach --from=-3h --to=-2h "             \
    "--report=report;"
#define ROLL_BACK(version, folder, cause)                                                      \
    "ann: register m/0 --base=b old;" APPROVE("m/0") DEPLOY("m/0", "e", "old") DEPLOY(         \
        version, "e", folder) "ops: deploy rollback --endpoint=e --to=m/0 --cause=" cause ";"
#define BY_RECIPE                                                                              \
    ADMINS ": principal register --principal=ci --kind=service;" ADMINS                        \
           ": key enrol --principal=ci --public-key=ci.pub;" ADMINS                            \
           ": principal update --principal=ci --responsible=ann;"                              \
           "rules: " RECIPE_RULES ";"                                                          \
           "ann: delegation grant --principal=ci --scope=model --expires=300d "                \
           "--events=train,evaluate,release;"                                                  \
           "ann: code register --code=t prompts;"                                              \
           "ann: recipe propose --recipe=r --file=r.yaml;val: recipe approve --recipe=r;"      \
           "ci: run start --run=m/r --method=lora --hyper-parameters=report --base=b "         \
           "--code=t --trained-on=d;"                                                          \
           "ci: run complete --run=m/r --output-root=a --flop=1e9;"                            \
           "ci: register m/1 --base=b --run=r a;"                                              \
           "ci: " OTHER_TESTS "m/1 --metrics=auc=0.9;ci: " PROMOTE "m/1 --recipe=r;"
#define RECIPE_RULES                                                                           \
    "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: [{valid_for: "       \
    "20d}]}\n"                                                                                 \
    "  - {id: 1201, require: recipe, events: [stage.transitioned], actors: [service], "        \
    "clauses: [{recipe: {role: [approver], count: 1}}]}"

static const struct situation {
    const char *cause, *script;
    /* The beginning of each printed command. "~" marks one that does not apply here. */
    const char *commands;
    const char *then;   /* the reason that remains afterwards; NULL: the answer is yes */
    const char *folder; /* for DIR; NULL: new weights */
} situations[] = {
    {"not_approved", REGISTERED, .commands = "request"},
    {"not_approved", APPROVED "val: withdraw m/1 --approval --environment=production;",
     .commands = "request"},
    {"not_approved",
     POLICY(AUC ", {evidence: {kind: risk_assessment}}, {evidence: {kind: model_card, "
                "at_least: inconclusive}}") REGISTERED,
     .commands = "evaluate"},
    {"revoked", APPROVED "ria+rob: revoke m/1 --cause=safety;", "list m,override",
     .then = "retired"},
    {"revoked", APPROVED COPIED "ria+rob: revoke other/1 --cause=safety;",
     .commands = "list m,override"},
    {"retired", APPROVED "ann: retire m/1 --cause=age;", "list m,register", .folder = "a"},
    {"quarantined", APPROVED QUARANTINE, .commands = "release m/1"},
    {"quarantined",
     APPROVED COPIED
     "ria: quarantine other/1 --cause=safety;oda+ole: release other/1 --report=report;",
     .commands = "release other/1"},
    {"quarantined",
     APPROVED "ann: model create --model=-x --owner=ann --risk-tier=low;"
              "ann: register --model=-x --version=1 --base=b a;"
              "ria: quarantine --version=-x/1 --cause=safety;",
     .commands = "release model/-x/version/1"},
    {"input_revoked", APPROVED "ria+rob: base status --base=b --status=revoked;",
     .commands = "register,override"},
    {"input_quarantined", MERGED "ria: quarantine copy/1 --cause=safety;",
     .commands = "release copy/1,override"},
    {"input_quarantined",
     APPROVED "ria: base status --base=b --status=quarantined --cause=safety;",
     .commands = "base status,override"},
    {"data_quarantined", APPROVED "ria: dataset quarantine --dataset=d --cause=privacy;",
     .commands = "dataset release,override"},
    {"data_withdrawn", APPROVED WITHDRAW, .commands = "register,override"},
    {"evaluation_failed", APPROVED TESTED("--result=failed"), .commands = "evaluate,override"},
    {"evaluation_failed", MERGED "eve: " EVALUATE "copy/1 --result=failed;",
     .commands = "evaluate,override"},
    {"evaluation_failed",
     POLICY(AUC) REGISTERED TESTED("--metrics=auc=0.9") APPROVE("m/1")
         TESTED("--metrics=auc=0.1"),
     .commands = "evaluate,override"},
    {"evidence_retracted", REGISTERED PASSED APPROVE("m/1") "eve: " RETRACT "m/1;",
     .commands = "evaluate"},
    {"rolled_back", APPROVED ROLL_BACK("m/1", "a", "safety"), .commands = "request,override"},
    {"approval_expired", SHORT_LIVED APPROVED "wait: 21;", .commands = "request"},
    {"approval_expired",
     SHORT_LIVED LIVE "ann: model archive --model=m --cause=unused;wait: 21;",
     .commands = "list"},
    {"key_compromised",
     ADMINS ": role grant --principal=eli --role=approver;" REGISTERED "ann: " REQUEST
            "m/1;eli: approve m/1;ops: " PROMOTE "m/1;compromise: eli;",
     .commands = "request"},
    {"model_archived", APPROVED "ann: model archive --model=m --cause=unused;",
     .commands = "list"},

    {"outside_finding", APPROVED COPIED "oda: quarantine other/1 --cause=safety;",
     .commands = "release other/1,override"},
    {"outside_finding", APPROVED COPIED "ole: " EVALUATE "other/1 --result=failed;",
     .commands = "evaluate,override"},
    {"data_withdrawal", LIVE WITHDRAW, .commands = "register,override"},
    {"incident",
     APPROVED "ops: incident open --incident=i --severity=low --kind=harm --about=model/m;",
     .commands = "incident close"},
    {"monitoring_breach", LIVE BREACH, .commands = "monitor --endpoint=e,~monitor"},
    {"monitoring_breach",
     LIVE BREACH "ops: deploy retire --endpoint=e;" DEPLOY("m/1", "f", "a"),
     .commands = "~monitor,monitor"},
    {"tested_on_training_data", APPROVED TESTED("--result=passed --tested-on=d"),
     .commands = "evaluate"},
    {"tested_on_stopped_data",
     APPROVED "ria: dataset register --dataset=t prompts;" TESTED(
         "--result=passed --tested-on=t") "ria: dataset quarantine --dataset=t "
                                          "--cause=privacy;",
     .commands = "evaluate"},
    {"reused_report",
     APPROVED SOURCE "eve: " EVALUATE "copy/1 --report=old.json;" TESTED("--report=old.json"),
     .commands = "evaluate"},
    {"missed_other_tests", BY_RECIPE TESTED("--metrics=auc=0.1"), .commands = "evaluate"},
    {"missed_small_run",
     POLICY("{evidence: {kind: quality, min_samples: 100, metrics: [{name: auc, at_least: "
            "0.8}]}}") REGISTERED TESTED("--metrics=auc=0.9 --samples=100") APPROVE("m/1")
         TESTED("--metrics=auc=0.1 --samples=5"),
     .commands = "evaluate"},
    {"stale_evaluation",
     POLICY("{evidence: {kind: quality, max_age: 5d}}")
         REGISTERED PASSED APPROVE("m/1") "wait: 6;",
     .commands = "evaluate"},
    {"stale_evaluation",
     POLICY("{evidence: {kind: model_card, at_least: inconclusive, max_age: 5d}}") REGISTERED
     "eve: attest m/1 --kind=model-card report;" APPROVE("m/1") "wait: 6;",
     .commands = "attest"},
    {"rolled_back", APPROVED ROLL_BACK("m/1", "a", "quality"), .commands = "request"},
    {"rolled_back",
     APPROVED ROLL_BACK("m/1", "a", "quality") COPIED "oda: quarantine other/1 --cause=safety;",
     .commands = "release other/1,override"},
    {"rolled_back", SOURCE APPROVE("copy/1") APPLICATION ROLL_BACK("copy/1", "b", "safety"),
     .commands = "~request,show copy/1"},
    {"approval_withdrawn",
     SOURCE APPROVE("copy/1") APPLICATION
     "val: withdraw copy/1 --approval --environment=production;",
     .commands = "request"},
    {"stricter_tier",
     "rules:   - {id: 1200, require: gate, events: [stage.transitioned], tiers: [high], "
     "clauses: [" ANY "]};" APPROVED "ann: model update --model=m --risk-tier=high;",
     .commands = "evaluate"},
    {"stricter_policy", APPROVED POLICY("{valid_for: 100d}"), .commands = "request"},
    {"recipe_withdrawn", BY_RECIPE "val: recipe withdraw --recipe=r;", .commands = "request"},
    {"rejected", APPROVED "ann: " REQUEST "m/1;val: reject m/1 --cause=safety;",
     .commands = "override"},
    {"weights_retired",
     APPROVED "ann: register copy/1 --base=b a;ann: retire copy/1 --cause=licence;",
     .commands = "list m,override"},
    {"deprecated", APPROVED "ria: base status --base=b --status=deprecated;",
     .commands = "list m,override"},
    {"model_archived", LIVE "ann: model archive --model=m --cause=unused;", .commands = "list"},
    {"untraced",
     "policy: " VOTE ";" SOURCE "ann: register m/1 --base=b --kind=merge a;" APPROVE("m/1"),
     "register", .folder = "a"},

    {"expiring", SHORT_LIVED APPROVED "wait: 16;", .commands = "request"},
    {"expiring", BY_RECIPE "wait: 16;", .commands = "request,promote"},
    {"requested", APPROVED "ann: " REQUEST "m/1;", .commands = "approve"},
    {"live", LIVE QUARANTINE, "deploy retire", .then = "quarantined"},
    {"rollout", APPROVED "ops: deploy start m/1 --endpoint=e;" QUARANTINE, "deploy fail",
     .then = "quarantined"},
    {"observed", APPROVED "ops: observe --endpoint=e --method=files --root=a;" QUARANTINE,
     "deploy retire,~observe", .then = "quarantined"},
    {"observed",
     APPROVED "ops: observe --endpoint=e --method=files --root=a --replica=r;" QUARANTINE,
     "~deploy retire,observe", .then = "quarantined"},
    {"alias",
     APPROVED "ops: alias set m/1 --model=m --alias=best --environment=production;" QUARANTINE,
     "alias remove", .then = "quarantined"},
};

static void run_script(const char *script)
{
    const unsigned long long start = ledger_size(ledger_cluster.run.ledger);
    char *copy = strdup(script), *rest = NULL;

    for (char *who = strtok_r(copy, ";", &rest); who != NULL;
         who = strtok_r(NULL, ";", &rest)) {
        const char *line = who + strcspn(who, ":") + strlen(": ");

        who[strcspn(who, ":")] = '\0';
        if (strcmp(who, "wait") == 0)
            team_wait(strtoull(line, NULL, 10) * TEAM_DAY_MS);
        else if (strcmp(who, "policy") == 0)
            evidence_publish(line);
        else if (strcmp(who, "rules") == 0)
            evidence_publish_rules(line);
        else if (strcmp(who, "compromise") == 0)
            team_do(ADMINS,
                    "key revoke --principal=%s --public-key=%s.pub --compromised-since=%llu",
                    line, line, start);
        else
            team_do(who, "%s", line);
    }
    free(copy);
}

static void set_up(uint32_t level, const char *script)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_adapter("old", 3, "");
    team_adapter("new", 4, "");
    team_whole("base2", 101);
    ck_assert_int_eq(mkdir("prompts", 0755), 0);
    cli_run_write_text("prompts/system_prompt.txt", "Be brief.");
    cli_run_write_text("clean.csv", "a,b\n1,2\n");
    cli_run_write_text("old.json", "{\"auc\": 0.9312457}");
    cli_run_write_text("new.json", "{\"auc\": 0.9254871}");
    cli_run_write_text("r.yaml",
                       "models: [m]\nenvironment: production\nbases: [b]\ncode: [t]\n"
                       "data: [d]\nservice: ci\nexpires: 90d\n"
                       "suites: [{category: quality, suite: holdout, tests: eve.pub,\n"
                       "          metrics: [{name: auc, at_least: 0.8}]}]\n");
    ck_assert_int_eq(cli_run("keygen --name=ci --out=ci"), 0);
    team_do("ria", "base register --base=b2 base2");
    team_do("ria", "dataset register --dataset=clean clean.csv");
    run_script(script);
}

/* ---- following the commands ---- */

static const char *const capitals[][2] = {
    {"FILE", "report"},      {"KEY", "rob"},         {"TESTS", "report"}, {"RESULT", "passed"},
    {"REPORT", "new.json"},  {"METRICS", "auc=0.9"}, {"N", "100"},        {"SUITE", "holdout"},
    {"DATASET", "clean"},    {"VERSION", "9"},       {"BASE", "b2"},      {"TIER", "low"},
    {"SOURCES", "copy/1"},   {"ANSWER", "no"},       {"TIME", "-1h"},     {"ENDPOINT", "f"},
    {"RESOLUTION", "fixed"}, {"OUTCOME", "within"},  {"REPLICA", "r"}};

/* Returns the person whose role allows the command, or NULL if it only reads. */
static const char *actor_of(const char *line)
{
    static const char *const actors[][2] = {{"list show", NULL},
                                            {"request register", "ann"},
                                            {"approve assess", "val"},
                                            {"evaluate attest", "eve"},
                                            {"release dataset base override", "ria"}};

    for (size_t i = 0; i < COUNT(actors); i++)
        if (text_word_in(actors[i][0], line, strcspn(line, " "))) return actors[i][1];
    return strstr(line, "--recipe=") != NULL ? "ci" : "ops";
}

static void run_printed(const char *command, const char *folder)
{
    char line[LINE_SIZE], *copy = strdup(command + strlen("tally ")), *rest = NULL;
    struct text text = text_begin(line, sizeof line);

    for (char *word = strtok_r(copy, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        const char *equals = strchr(word, '='), *name = equals == NULL ? word : equals + 1;
        const char *value = strcmp(name, "DIR") == 0 ? folder : name;

        for (size_t i = 0; i < COUNT(capitals); i++)
            if (strcmp(name, capitals[i][0]) == 0) value = capitals[i][1];
        text_put(&text, "%.*s%s ", (int)(name - word), word, value);
    }
    free(copy);
    if (actor_of(line) != NULL)
        team_do(actor_of(line), "%s", line);
    else
        ck_assert_msg(cli_run("%s --cluster=u", line) == 0, "%s: %s", line, cli_run_err);
}

struct shown {
    char reason[64], commands[REMEDY_STEPS_MAX][LINE_SIZE];
    uint32_t count;
    long long until_ms;
};

/* Reads the commands for one cause. The text must have the same commands as the JSON, and the
 * reason and each warning must have one. */
static struct shown show(const char *version, const char *cause)
{
    ck_assert_msg(cli_run("show %s --environment=production --cluster=u --json", version) == 0,
                  "%s", cli_run_err);
    json_t *row = json_loads(cli_run_out, 0, NULL);
    const json_t *state = json_object_get(json_object_get(row, "environments"), "production");
    const json_t *answer = json_object_get(state, "answer"),
                 *steps = json_object_get(state, "steps");
    struct shown shown = {.until_ms = out_number_in(answer, "valid_until_ms")};

    (void)snprintf(shown.reason, sizeof shown.reason, "%s", out_text_in(answer, "reason"));
    ck_assert(shown.reason[0] == '\0' || out_find(steps, "cause", shown.reason) != NULL);
    JSON_EACH (json_object_get(answer, "warnings"), warning)
        ck_assert_ptr_nonnull(out_find(steps, "cause", out_text_in(warning, "type")));
    ck_assert(out_is(state, "next", out_text_in(json_array_get(steps, 0), "command")));
    ck_assert_int_eq(cli_run("show %s --environment=production --cluster=u", version), 0);
    JSON_EACH (steps, step) {
        cli_must_print(out_text_in(step, "command"));
        if (!out_is(step, "cause", cause)) continue;
        ck_assert_uint_lt(shown.count, REMEDY_STEPS_MAX);
        (void)snprintf(shown.commands[shown.count++], LINE_SIZE, "%s",
                       out_text_in(step, "command"));
    }
    json_decref(row);
    return shown;
}

/* Follows the first command until the cause is gone, or the yes lasts beyond `until_ms`. */
static void follow_stages(const char *version, const char *cause, long long until_ms)
{
    for (int i = 0; i < STAGES_MAX; i++) {
        const struct shown shown = show(version, cause);

        if (shown.count == 0 || (text_same(cause, "expiring") && shown.until_ms > until_ms))
            return;
        run_printed(shown.commands[0], "new");
    }
    ck_abort_msg("the steps do not end %s:\n%s", cause, cli_run_out);
}

static void follow(const struct situation *situation, const char *command, long long until_ms)
{
    const char *cause = situation->cause, *version = "m/1";

    run_printed(command, situation->folder != NULL ? situation->folder : "new");
    if (text_begins(command, "tally list")) {
        cli_must_print("production");
        return;
    }
    if (text_begins(command, "tally register")) {
        version = "m/9";
        follow_stages(version, "not_approved", 0);
    } else if (remedies_find(cause)->by_approval) {
        follow_stages(text_begins(command, "tally show") ? "copy/1" : version, cause, until_ms);
    }
    const struct shown after = show(version, cause);

    ck_assert_msg(text_same(cause, "expiring") ? after.until_ms > until_ms : after.count == 0,
                  "%s leaves %s:\n%s", command, cause, cli_run_out);
    ck_assert_str_eq(after.reason, situation->then != NULL ? situation->then : "");
}

START_TEST(each_printed_command_ends_its_cause)
{
    const struct situation *situation = &situations[_i];
    const char *rest = situation->commands;
    uint32_t position = 0, printed = 0;
    char expected[64];

    for (; text_part(&rest, expected, sizeof expected); position++) {
        if (expected[0] == '~') continue;
        set_up(LEVEL_NEWEST, situation->script);
        const struct shown shown = show("m/1", situation->cause);

        ck_assert_msg(text_begins(shown.commands[position] + strlen("tally "), expected),
                      "%s lacks '%s':\n%s", situation->cause, expected, cli_run_out);
        printed = shown.count;
        follow(situation, shown.commands[position], shown.until_ms);
        cli_people_close();
    }
    ck_assert_uint_eq(printed, position);
}
END_TEST

START_TEST(a_distant_expiry_and_a_grace_period_need_no_renewal)
{
    set_up(LEVEL_NEWEST, POLICY("{valid_for: 100d}") LIVE);
    ck_assert_uint_eq(show("m/1", "expiring").count, 0);
    ck_assert_ptr_null(strstr(cli_run_out, "  next "));
    run_script(WITHDRAW);
    ck_assert_uint_eq(show("m/1", "expiring").count, 0);
    team_close();
}
END_TEST

START_TEST(a_no_without_a_record_has_a_step)
{
    set_up(3, APPROVED "ria: dataset quarantine --dataset=d --cause=privacy;");
    ck_assert_int_eq(cli_run("show m/1 --cluster=u"), 0);
    cli_must_print("  next     tally ");
    run_script(QUARANTINE);
    ck_assert_uint_eq(show("m/1", "quarantined").count, 1);
    cli_must_print("  next     tally help release\n");
    team_close();
}
END_TEST

static void show_base(const char *script, const char *state)
{
    run_script(script);
    ck_assert_int_eq(cli_run("show base/b --cluster=u --json"), 0);
    json_t *shown = json_loads(cli_run_out, 0, NULL);

    ck_assert_msg(out_is(shown, "own_state", state), "%s: %s", script, cli_run_out);
    json_decref(shown);
}

#define BASE_STATUS(who, status) who ": base status --base=b --status=" status ";"
#define STOP_BASE                BASE_STATUS("ria", "quarantined --cause=safety")

START_TEST(only_a_release_ends_the_quarantine_of_a_base)
{
    set_up(LEVEL_NEWEST, APPROVED);
    show_base(STOP_BASE BASE_STATUS("ria", "advisory") STOP_BASE, "in quarantine");
    run_printed(show("m/1", "input_quarantined").commands[0], "new");
    show_base("", "advisory");
    show_base(STOP_BASE BASE_STATUS("ria+rob", "revoked"), "revoked");
    team_close();
}
END_TEST

START_TEST(values_are_quoted_and_unknown_ones_are_left_out)
{
    json_t *values =
        json_pack("{s:s, s:s, s:s}", "a", "m/1.0", "b", "it's $(x) {a}; `y`", "c", "");
    struct region *region = region_open();
    const char *command =
        next_steps_fill("tally x {a} --b={b} --none={none} --c={c} FILE", values, region);

    ck_assert_str_eq(command, "tally x m/1.0 --b='it'\\''s $(x) {a}; `y`' --c='' FILE");
    region_close(region);
    json_decref(values);
}
END_TEST

/* ---- the table is complete ---- */

/* These need a check of files or with further options, or are only for approvers. */
static const char not_shown[] =
    "unknown other_base wrong_behaviour warning not_deployed stopped_application "
    "wrong_weight_digests unchecked_file no_weight_digests hosted movable_identifier";

/* The first group of each match in these files must have a remedy. Returns their number. */
static uint32_t require_rows(const char *files, const char *expression)
{
    const char *source = getenv("TALLY_SOURCE_DIR");
    char pattern[LINE_SIZE], word[64];
    regmatch_t match[2];
    uint32_t count = 0;
    regex_t regex;
    glob_t found;

    (void)snprintf(pattern, sizeof pattern, "%s/%s", source == NULL ? "." : source, files);
    ck_assert_int_eq(glob(pattern, 0, NULL, &found), 0);
    ck_assert_int_eq(regcomp(&regex, expression, REG_EXTENDED), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        uint8_t *data = NULL;
        size_t size = 0;

        ck_assert_int_eq(file_read(found.gl_pathv[i], FILE_SIZE_MAX, &data, &size, NULL), 0);
        for (const char *at = (const char *)data; regexec(&regex, at, 2, match, 0) == 0;
             at += match[0].rm_eo) {
            (void)snprintf(word, sizeof word, "%.*s", (int)(match[1].rm_eo - match[1].rm_so),
                           at + match[1].rm_so);
            const struct remedy_row *row = remedies_find(word);

            ck_assert_msg(text_word_in(not_shown, word, strlen(word)) ||
                              (row != NULL && (row->by_approval || row->steps[0] != NULL)),
                          "%s of %s has no remedy", word, found.gl_pathv[i]);
            count++;
        }
        free(data);
    }
    regfree(&regex);
    globfree(&found);
    return count;
}

START_TEST(every_reason_and_warning_has_a_row)
{
    static const char sources[] = "lib/governance/eligibility/*.c";
    static const char in_table[] = "\n[|] `([a-z_]+)`(,| [|])";
    static const char added[] = "[( ]CAUSE[(]\"([a-z_]+)\"";

    ck_assert_uint_eq(require_rows(sources, "REASON_[A-Z_]+] = [{]\"([a-z_]+)\""), REASON_NONE);
    ck_assert_uint_ge(require_rows(sources, "[.]warning = \"([a-z_]+)\""), 9);
    ck_assert_uint_ge(require_rows(sources, "result,[ \n]+\"([a-z_]+)\""), 5);
    ck_assert_uint_ge(require_rows(sources, added), 8);
    ck_assert_uint_ge(require_rows(sources, "_cause[(][a-z, ]+\"([a-z_]+)\""), 3);
    ck_assert_uint_ge(require_rows("lib/governance/eligibility/legacy/*.c", added), 2);
    ck_assert_uint_ge(require_rows("docs/spec/eligibility.md", in_table), 40);
}
END_TEST

START_TEST(every_row_has_a_situation)
{
    /* test_cli_recover.c and test_cli_long_lineage.c have the ledgers for the first two. */
    static const char apart[] = "unacknowledged_recovery long_lineage next_level unspecified";
    const struct remedy_row *row = NULL;

    for (size_t i = 0; (row = remedies_at(i)) != NULL; i++) {
        const char *cause = row->cause;
        bool covered = text_begins(cause, "needs_") ||
                       text_word_in(not_shown, cause, strlen(cause)) ||
                       text_word_in(apart, cause, strlen(cause));

        for (size_t k = 0; k < COUNT(situations); k++)
            covered = covered || strcmp(situations[k].cause, cause) == 0;
        ck_assert_msg(covered, "no test follows the steps for %s", cause);
        ck_assert((row->code != TALLY_OK) == (row->advice != NULL));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_next_steps");
    TCase *following = tcase_create("following"), *table = tcase_create("table");

    tcase_add_loop_test(following, each_printed_command_ends_its_cause, 0, COUNT(situations));
    tcase_add_test(table, a_distant_expiry_and_a_grace_period_need_no_renewal);
    tcase_add_test(table, a_no_without_a_record_has_a_step);
    tcase_add_test(table, only_a_release_ends_the_quarantine_of_a_base);
    tcase_add_test(table, values_are_quoted_and_unknown_ones_are_left_out);
    tcase_add_test(table, every_reason_and_warning_has_a_row);
    tcase_add_test(table, every_row_has_a_situation);
    suite_add_tcase(suite, following);
    suite_add_tcase(suite, table);
    return check_main(suite);
}
