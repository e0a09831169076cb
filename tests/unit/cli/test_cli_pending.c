/* Goal: 'tally pending' lists the tasks of the person who runs it, and advises only commands
 * that the ledger allows for that person.
 * Method: commands against a ledger in memory, with the key in TALLY_KEY. Every advised command
 * is run as printed, with --dry-run. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define ADMINS "admin+everyone"

enum { LINE_SIZE = 256, ADVICE_MAX = 32 };

static void setup(void)
{
    team_open(LEVEL_NEWEST);
    ck_assert_int_eq(setenv("TALLY_CLUSTER", "u", 1), 0);
}

static void teardown(void)
{
    ck_assert_int_eq(unsetenv("TALLY_KEY"), 0);
    ck_assert_int_eq(unsetenv("TALLY_CLUSTER"), 0);
    team_close();
}

static void pending_as(const char *key, const char *options)
{
    ledger_cluster_free_results();
    ck_assert_int_eq(setenv("TALLY_KEY", key, 1), 0);
    ck_assert_msg(cli_run("pending%s", options) == 0, "%s: %s", key, cli_run_err);
}

static void must_not_print(const char *text)
{
    ck_assert_msg(strstr(cli_run_out, text) == nullptr, "'%s' in:\n%s", text, cli_run_out);
}

static void request(const char *version, const char *options)
{
    static unsigned weights;
    char folder[16];

    (void)snprintf(folder, sizeof folder, "a%u", ++weights);
    team_adapter(folder, weights, "");
    team_register(version, folder, options);
    team_do("ann", "request %s --environment=production", version);
}

/* ---- the property ---- */

/* Copies a command up to the end of its line, and replaces its words in capitals. */
static void fill_in(const char *from, char to[LINE_SIZE])
{
    static const char *const values[][2] = {{"CAUSE", "quality"},
                                            {"TEXT", "Yes."},
                                            {"FINDING", "justified"},
                                            {"FILE", "report"},
                                            {"METHOD", "destroyed"}};
    char *at = to;

    while (*from != '\n') {
        size_t i = 0;

        while (i < COUNT(values) && strncmp(from, values[i][0], strlen(values[i][0])) != 0) i++;
        if (i == COUNT(values)) {
            *at++ = *from++;
            continue;
        }
        at = stpcpy(at, values[i][1]);
        from += strlen(values[i][0]);
    }
    *at = '\0';
}

/* Adds the first word of each advised command to `seen`. */
static void advice_must_be_allowed(const char *who, const char *options, char seen[LINE_SIZE])
{
    char commands[ADVICE_MAX][LINE_SIZE];
    size_t count = 0;

    pending_as(who, options);
    for (const char *at = cli_run_out; (at = strstr(at, " tally ")) != nullptr; at++) {
        ck_assert_uint_lt(count, ADVICE_MAX);
        fill_in(at + strlen(" tally "), commands[count++]);
    }
    for (size_t i = 0; i < count; i++) {
        char *command = commands[i];
        const bool reads = strstr(command, "pending ") == command;

        ck_assert_msg(cli_run("%s%s", command, reads ? "" : " --dry-run") == 0,
                      "'pending%s' advises %s to run '%s':\n%s%s", options, who, command,
                      cli_run_out, cli_run_err);
        command[strcspn(command, " ")] = '\0';
        if (strstr(seen, command) == nullptr)
            (void)snprintf(seen + strlen(seen), LINE_SIZE - strlen(seen), " %s", command);
    }
}

/* ria is a co-author and an approver, rob a suspended approver, eve has no role for a vote, and
 * oda only roles over another model. The version copy/1 lacks its evidence. */
static void make_states(void)
{
    static const char *const roles[][2] = {
        {"ria", "approver"}, {"rob", "approver"}, {"ann", "approver"}, {"eli", "approver"}};

    for (size_t i = 0; i < COUNT(roles); i++)
        team_do(ADMINS, "role grant --principal=%s --role=%s", roles[i][0], roles[i][1]);
    team_do(ADMINS, "principal suspend --principal=rob --cause=investigation");
    team_do("ann", "model create --model=medium --owner=ann --risk-tier=medium");
    request("m/open", "--authors=ria");
    team_do("val", "ask m/open --comment=Why?");
    team_do("val", "ask m/open --comment=How?");
    request("m/voted", "");
    team_do("val", "approve m/voted");
    request("medium/1", "");
    team_do("val", "approve medium/1");
    team_do("eli", "approve medium/1");
    request("m/stuck", "");
    team_do("ann", "retire m/stuck --cause=age");
    team_do("ops", "incident open --incident=i --severity=high --kind=harm --about=model/m");
    team_do("ops", "breakglass open --incident=i --environment=production --actions=retire "
                   "--uses-max=1 --expires=1h --review-due=1d");
    team_do("ops", "breakglass close --incident=i");
}

START_TEST(every_advised_command_is_allowed)
{
    static const char *const people[] = {"ann", "ria", "rob", "val",  "eli",
                                         "eve", "oda", "ops", "admin"};
    static const char *const views[] = {"",         " --all",    " m/open",
                                        " m/voted", " medium/1", " m/stuck"};
    static const char *const expected[] = {"approve", "reject",   "promote",
                                           "answer",  "withdraw", "breakglass"};
    char seen[LINE_SIZE] = "";

    if (_i == 1) team_do(ADMINS, "policy publish --policy=small");
    make_states();
    for (size_t i = 0; i < COUNT(people); i++)
        for (size_t k = 0; k < COUNT(views); k++)
            advice_must_be_allowed(people[i], views[k], seen);
    for (size_t i = 0; i < COUNT(expected); i++)
        ck_assert_msg(strstr(seen, expected[i]) != nullptr, "only%s", seen);
}
END_TEST

/* ---- whose task it is ---- */

START_TEST(a_request_passes_from_person_to_person)
{
    request("m/1", "");
    pending_as("ann", "");
    ck_assert_str_eq(cli_run_out,
                     "yours      m/1 --environment=production: needs 1 more approval\n"
                     "  waiting  for principal/approver, principal/everyone or principal/val "
                     "to approve it\n");
    pending_as("ops", "");
    ck_assert_str_eq(cli_run_out, "nothing is pending for principal/ops; 1 other request is "
                                  "not waiting for you; use --all to show it\n");
    ck_assert_str_eq(cli_run_err, "");
    pending_as("ops", " --key=val");
    cli_must_print("  answer   tally approve m/1 --environment=production --key=val\n");
    team_do("val", "approve m/1");
    pending_as("ann", "");
    ck_assert_str_eq(cli_run_out,
                     "ready      m/1 --environment=production: needs no more approvals\n"
                     "  next     tally promote m/1 --environment=production\n");
    pending_as("ops", "");
    cli_must_print("  next     tally promote m/1 --environment=production\n");
    pending_as("val", " m/1");
    cli_must_print("principal/ops to promote it");
    must_not_print("tally promote");
}
END_TEST

START_TEST(json_and_other_keys_lose_nothing)
{
    request("m/1", "");
    pending_as("ann", " --json");
    cli_must_print("\"version\": \"model/m/version/1\"");
    cli_must_print("\"hidden\": 0");
    pending_as("https://signer.invalid/key", " --no-documents");
    cli_must_print("request    model/m/version/1");
    must_not_print("tally approve");
    pending_as("absent", " --no-documents");
    cli_must_print("request    model/m/version/1");
    cli_must_say("warning: cannot read your key");
    for (int i = 0; i < 2; i++) {
        const char *file = i == 0 ? "newcomer" : "namesake";

        ck_assert_msg(cli_run("keygen --name=%s --out=%s", i == 0 ? file : "ops", file) == 0,
                      "%s", cli_run_err);
        pending_as(file, " --no-documents");
        cli_must_print("request    model/m/version/1");
        must_not_print("tally approve");
        cli_must_say("warning: your key is not enrolled for principal/");
    }
}
END_TEST

START_TEST(an_erasure_names_its_second_signer)
{
    char seen[LINE_SIZE] = "";

    team_do(ADMINS, "policy publish --policy=small");
    team_do(ADMINS, "role grant --principal=ann --role=approver");
    team_do("ann", "dataset register --dataset=p base --commit=report");
    team_do("ann", "erase request --subject=dataset/p --ground=no-purpose --due=1d");
    pending_as("ann", "");
    cli_must_print("tally erase execute --subject=dataset/p --method=METHOD --with=");
    advice_must_be_allowed("ann", "", seen);
    pending_as("eve", "");
    cli_must_print("nothing is pending for principal/eve; 1 other item");
}
END_TEST

/* ---- what expires ---- */

/* Approves m/1, m/2 and m/3 for 100 days. */
static void approve_three(void)
{
    cli_run_write_text("p.yaml",
                       "name: p\nroles: [admin, author]\nenvironments: [production]\nrules:\n"
                       "  - {id: 1101, permit: asked, events: [approval.requested],\n"
                       "     clauses: [{actor_role: [author]}]}\n"
                       "  - {id: 1102, permit: rest, events: [policy.published,\n"
                       "     version.registered, stage.transitioned, deployment.started,\n"
                       "     deployment.activated, approval.withdrawn]}\n"
                       "  - {id: 1103, require: ends, events: [stage.transitioned],\n"
                       "     clauses: [{valid_for: 100d}]}\n");
    team_do(ADMINS, "policy publish --policy=p --file=p.yaml");
    for (unsigned i = 1; i <= 3; i++) {
        const char folder[] = {'v', (char)('0' + i), '\0'},
                   version[] = {'m', '/', folder[1], '\0'};

        team_adapter(folder, i, "");
        team_register(version, folder, "");
        team_do("ops", "promote %s --environment=production", version);
    }
}

START_TEST(an_approval_is_listed_before_it_expires)
{
    char seen[LINE_SIZE] = "";

    approve_three();
    team_deploy("m/1", "v1");
    pending_as("ann", "");
    must_not_print("expires");
    team_wait(80 * TEAM_DAY_MS);
    pending_as("ann", "");
    cli_must_print("expires    the approval of model/m/version/1 for production, at ");
    cli_must_print("  renew    tally request m/3 --environment=production\n");
    must_not_print("version/2"); /* it neither serves nor is the newest */
    advice_must_be_allowed("ann", "", seen);
    pending_as("oda", "");
    cli_must_print("nothing is pending for principal/oda; 3 other items");
    pending_as("oda", " --all");
    cli_must_print("expires    the approval of model/m/version/3");
    must_not_print("tally request");
    pending_as("oda", " --json");
    cli_must_print("\"expiring\": [");
    team_do("ann", "request m/1 --environment=production");
    pending_as("ann", "");
    cli_must_print("; its renewal is requested\n");
}
END_TEST

START_TEST(no_expiry_is_lost_behind_another_approval)
{
    static const char *const later[] = {"promote m/1", "withdraw m/3 --approval"};
    static const char *const listed[] = {"request m/3 ", "request m/2 "};

    approve_three();
    team_wait(50 * TEAM_DAY_MS);
    team_do("ops", "%s --environment=production", later[_i]);
    team_wait(30 * TEAM_DAY_MS);
    team_adapter("v4", 4, "");
    team_register("m/4", "v4", "");
    pending_as("ann", "");
    cli_must_print(listed[_i]);
    cli_must_print("1 other item is not waiting for you");
    pending_as("ann", " --all");
    cli_must_print("the approval of model/m/version/2 ");
    cli_must_print("; a newer version is approved\n");
    pending_as("ann", " --json");
    cli_must_print("\"model/m/version/2\"");
}
END_TEST

START_TEST(what_serves_without_an_approval_is_never_all_clear)
{
    approve_three();
    team_deploy("m/1", "v1");
    team_wait(400 * TEAM_DAY_MS);
    team_adapter("v4", 4, "");
    team_register("m/4", "v4", "");
    pending_as("ann", "");
    cli_must_print("expired    the approval of model/m/version/1 ");
    must_not_print("version/3");
    pending_as("oda", " --documents=store");
    cli_must_print("1 serving artifact must stop; see: tally status\n");
    must_not_print("nothing is pending");
}
END_TEST

START_TEST(roles_and_delegations_are_listed_before_they_expire)
{
    char seen[LINE_SIZE] = "";

    ck_assert_int_eq(cli_run("keygen --name=ci --out=ci"), 0);
    team_do(ADMINS, "principal register ci --kind=service");
    team_do(ADMINS, "key enrol --principal=ci --public-key=ci.pub");
    team_do(ADMINS, "principal update ci --responsible=ann");
    team_do("ann", "delegation grant ci --scope=model/m --events=train --expires=7d");
    team_do(ADMINS, "role grant eve --role=author --scope=model/m --expires=10d");
    team_do(ADMINS, "role grant eli --role=author --expires=30d");
    pending_as("ann", "");
    cli_must_print("expires    the delegation to principal/ci for model/m, at ");
    advice_must_be_allowed("ann", "", seen);
    pending_as("eve", "");
    cli_must_print("expires    the role author of principal/eve for model/m, at ");
    must_not_print("tally role");
    pending_as("admin", "");
    must_not_print("principal/eli");
    advice_must_be_allowed("admin", "", seen);
    ck_assert_str_eq(seen, " delegation role");
    pending_as("ops", "");
    cli_must_print("nothing is pending for principal/ops; 2 other items");
    team_do("ann", "delegation grant ci --scope=model/m --events=train --expires=90d");
    pending_as("ann", " --json");
    cli_must_print("\"role\": \"author\"");
    must_not_print("principal/ci");
}
END_TEST

/* ---- a first review ---- */

static void must_precede(const char *first, const char *second)
{
    cli_must_print(first);
    cli_must_print(second);
    ck_assert_msg(strstr(cli_run_out, first) < strstr(cli_run_out, second), "%s", cli_run_out);
}

START_TEST(a_first_review_folds_the_tensors_and_no_prompt)
{
    static const char *const commands[] = {"pending", "diff"};
    char prompt[4096], *at = prompt;

    for (int line = 1; line <= 200; line++) at += sprintf(at, "Rule %d.\n", line);
    team_adapter("a", 1, "");
    cli_run_write_text("a/system_prompt.txt", prompt);
    team_register("m/1", "a", "--documents=store");
    team_do("ann", "request m/1 --environment=production --reason=Ready. --documents=store");
    ck_assert_int_eq(cli_run("%s m/1 --documents=store", commands[_i]), 0);
    if (_i == 0) must_precede("0 of 1 found", "| Ready.");
    must_precede("| Rule 200.", "  tensors  1 added; 1 in all; --verbose lists them\n");
    must_not_print("added tensor");
    ck_assert_int_eq(cli_run("%s m/1 --documents=store --verbose", commands[_i]), 0);
    cli_must_print("added tensor a: F32 [1]");
}
END_TEST

START_TEST(a_later_review_shows_every_change_of_a_prompt)
{
    for (unsigned version = 1; version <= 2; version++) {
        char prompt[8192], *at = prompt;

        for (int line = 1; line <= 200; line++)
            at +=
                sprintf(at, "Rule %d: %s-%d\n", line, version == 1 ? "never" : "always", line);
        team_adapter(version == 1 ? "a" : "b", version, "");
        cli_run_write_text(version == 1 ? "a/system_prompt.txt" : "b/system_prompt.txt",
                           prompt);
    }
    team_register("m/1", "a", "--documents=store");
    team_approve("m/1");
    team_register("m/2", "b", "--documents=store");
    team_do("ann", "request m/2 --environment=production");
    pending_as("val", " --documents=store");
    cli_must_print("always-100");
    cli_must_print("always-200");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli pending");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_set_timeout(all, 60);
    tcase_add_loop_test(all, every_advised_command_is_allowed, 0, 2);
    tcase_add_test(all, a_request_passes_from_person_to_person);
    tcase_add_test(all, json_and_other_keys_lose_nothing);
    tcase_add_test(all, an_erasure_names_its_second_signer);
    tcase_add_test(all, an_approval_is_listed_before_it_expires);
    tcase_add_loop_test(all, no_expiry_is_lost_behind_another_approval, 0, 2);
    tcase_add_test(all, what_serves_without_an_approval_is_never_all_clear);
    tcase_add_test(all, roles_and_delegations_are_listed_before_they_expire);
    tcase_add_loop_test(all, a_first_review_folds_the_tensors_and_no_prompt, 0, 2);
    tcase_add_test(all, a_later_review_shows_every_change_of_a_prompt);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
