/* Goal: a success takes at most three lines, and its next step runs as printed. Method: from
 * each start, follow the suggestions on a ledger in memory, and replace only their capitals. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

enum { LINE_SIZE = 512, LINES_MAX = 3 };

#define REGISTERED "ann: register m/1 --base=b --trained-on=d a;"
#define REQUESTED  REGISTERED "ann: request m/1 --environment=production;"
#define APPROVED   REQUESTED "val: approve m/1;ops: promote m/1;"
#define INCIDENT   "ops: incident open i --severity=low --kind=harm --about=model/m;"

static const struct {
    const char *script; /* commands of the form "who: command;" */
    const char *steps;  /* the commands that are then suggested, one after another */
} starts[] = {
    {ADMINS ": principal register new --kind=human;", "key enrol,"},
    {ADMINS ": principal suspend eli --cause=investigation;", "principal reinstate,"},
    {ADMINS ": environment register test --kind=staging;", "endpoint register,"},
    {"ria: base register b2 other;", "register,show,"},
    {"ann: model create n --owner=ann --risk-tier=low;", "register,show,"},
    {"ann: run start m/r --method=lora --hyper-parameters=report --base=b;",
     "run complete,register,show,"},
    {REGISTERED "eve: evaluate m/1 --category=safety --suite=s --tests=report --result=passed;",
     "show,"},
    {REGISTERED "eve: evaluate m/1 --category=safety --suite=s --tests=report --result=failed;",
     "show,"},
    {REGISTERED "eve: attest m/1 --kind=model-card report;", "show,"},
    {REQUESTED, "pending,"},
    {REQUESTED "val: ask m/1 --comment=Why?;", "pending,"},
    {REQUESTED "val: reject m/1 --cause=quality;", "request,pending,"},
    {REQUESTED "val: approve m/1;", "promote,deploy start,deploy activate,"},
    {APPROVED "admin: endpoint register g --environment=production --kind=online;",
     "deploy start,deploy activate,"},
    {REGISTERED "ria: quarantine m/1 --cause=safety;", "release,"},
    {"ria: quarantine base/b --cause=safety;", "release,status,"},
    {"ria: dataset quarantine d --cause=privacy;", "dataset release,status,"},
    {REGISTERED "ria+rob: revoke m/1 --cause=safety;", "status,"},
    {REGISTERED "ann: model archive m --cause=unused;", "list,"},
    {INCIDENT, "incident close,"},
    {INCIDENT "ops: breakglass open i --environment=production --actions=quarantine "
              "--expires=1h --uses-max=1 --review-due=1d;",
     "breakglass close,breakglass review,"},
    {ADMINS ": role grant eve --role=auditor;"
            "eve: hold place h --scope=model/m --authority=court --order=report;",
     "hold release,"},
    {ADMINS ": role grant rob --role=auditor;" REGISTERED
            "ria: erase request m/1 --ground=consent-withdrawn --due=9d;",
     "erase execute,"},
};

static const char *const capitals[][2] = {{"MODEL/VERSION", "m/1"},
                                          {"DIR", "a"},
                                          {"BASE", "b"},
                                          {"ENDPOINT", "e"},
                                          {"NAME", "x"},
                                          {"KIND", "online"},
                                          {"NUMBER", "1e9"},
                                          {"FILE", "report"},
                                          {"TEXT", "Done."},
                                          {"KEY", "new.pub"},
                                          {"RESOLUTION", "fixed"},
                                          {"FINDING", "justified"}};

/* Who runs a suggested command, and who stands for its PERSON. Others only read. */
static const char *const people[][3] = {
    {"key enrol", "admin", "everyone"},
    {"principal reinstate", "admin", "everyone"},
    {"endpoint register", "admin"},
    {"register", "ann"},
    {"run complete", "ann"},
    {"request", "ann"},
    {"promote", "ops"},
    {"deploy", "ops"},
    {"release", "ria", "rob"},
    {"dataset release", "ria", "rob"},
    {"incident close", "ops"},
    {"breakglass close", "ops"},
    {"breakglass review", "ria"},
    {"hold release", "eve", "admin"},
    {"erase execute", "ria", "admin,rob"},
};

/* These tests ask for no receipt, so a line says "unverified". The other labels are those of a
 * suspension's effects and warnings, which are never hidden. */
static size_t count_lines(const char *text)
{
    size_t count = 0;

    for (; *text != '\0'; text = strchr(text, '\n') + 1)
        if (*text != ' ' &&
            !text_word_in("unverified access unchecked", text, strcspn(text, " ")))
            count++;
    return count;
}

static void record(const char *who, const char *line)
{
    team_do(who, "%s", line);
    ck_assert_msg(count_lines(cli_run_out) <= LINES_MAX, "%s:\n%s", line, cli_run_out);
    ck_assert_ptr_null(strstr(cli_run_err, "using the only"));
}

static void run_script(const char *script)
{
    char copy[4 * LINE_SIZE], *rest = nullptr;

    (void)snprintf(copy, sizeof copy, "%s", script);
    for (char *who = strtok_r(copy, ";", &rest); who != nullptr;
         who = strtok_r(nullptr, ";", &rest)) {
        char *colon = strchr(who, ':');

        *colon = '\0';
        record(who, colon + strlen(": "));
    }
}

static void fill_capitals(char *command, const char *person, char to[LINE_SIZE])
{
    struct text text = text_begin(to, LINE_SIZE);
    char *rest = nullptr;

    for (char *word = strtok_r(command, " ", &rest); word != nullptr;
         word = strtok_r(nullptr, " ", &rest)) {
        const char *equals = strchr(word, '='), *name = equals == nullptr ? word : equals + 1;
        const char *value = text_begins(name, "PERSON") ? person : name;

        for (size_t i = 0; i < COUNT(capitals); i++)
            if (text_same(name, capitals[i][0])) value = capitals[i][1];
        text_put(&text, "%.*s%s ", (int)(name - word), word, value);
    }
}

/* Runs the command that ends the last output's line "Next:". It must begin with `step`. */
static void follow(const char *step)
{
    const char *next = strstr(cli_run_out, "\nNext: ");
    const char *colon = next == nullptr ? nullptr : strstr(next, ": tally ");
    const char *printed = colon == nullptr ? "" : colon + strlen(": tally ");
    char command[LINE_SIZE], line[LINE_SIZE];

    ck_assert_msg(text_begins(printed, step), "'%s' is not suggested:\n%s", step, cli_run_out);
    (void)snprintf(command, sizeof command, "%.*s", (int)strcspn(printed, "\n"), printed);
    for (size_t i = 0; i < COUNT(people); i++) {
        if (!text_begins(command, people[i][0])) continue;
        fill_capitals(command, people[i][2], line);
        record(people[i][1], line);
        return;
    }
    ck_assert_msg(cli_run("%s --cluster=u", command) == 0, "%s: %s", command, cli_run_err);
}

static void open_ledger(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_whole("other", 101);
    ck_assert_int_eq(cli_run("keygen --name=new --out=new"), 0);
}

START_TEST(each_next_step_runs_as_printed)
{
    char steps[LINE_SIZE], *rest = nullptr;

    open_ledger();
    run_script(starts[_i].script);
    (void)snprintf(steps, sizeof steps, "%s", starts[_i].steps);
    for (char *step = strtok_r(steps, ",", &rest); step != nullptr;
         step = strtok_r(nullptr, ",", &rest))
        follow(step);
    team_close();
}
END_TEST

START_TEST(verbose_has_the_rest)
{
    open_ledger();
    run_script(REQUESTED);
    team_do("val", "approve m/1 --verbose");
    cli_must_say("using the only open request");
    cli_must_print("\nevent      approval.granted of model/m/version/1 by principal/val\n");
    team_do("ops", "promote m/1 --dry-run");
    ck_assert_ptr_null(strstr(cli_run_out, "effects"));
    cli_must_say("using the only open request");
    cli_run_verbose();
    team_do("ops", "promote m/1 --dry-run");
    cli_must_print("\neffects    none");
    team_close();
}
END_TEST

START_TEST(a_vote_suggests_no_promotion_that_would_be_denied)
{
    open_ledger();
    evidence_publish(VOTE ", {evidence: {kind: quality}}");
    run_script(REQUESTED "val: approve m/1;");
    follow("pending m/1");
    team_close();
}
END_TEST

START_TEST(a_stop_says_its_effect_once)
{
    open_ledger();
    run_script(APPROVED);
    team_do("ria", "quarantine m/1 --cause=safety --dry-run");
    cli_must_say("after this event it may not run there");
    team_deploy("m/1", "a");
    team_do("ria", "quarantine m/1 --cause=safety");
    cli_must_print("after:  no: ");
    ck_assert_str_eq(cli_run_err, "");
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_successes");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, each_next_step_runs_as_printed, 0, COUNT(starts));
    tcase_add_test(all, verbose_has_the_rest);
    tcase_add_test(all, a_vote_suggests_no_promotion_that_would_be_denied);
    tcase_add_test(all, a_stop_says_its_effect_once);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
