/* Goal: 'tally list' and 'tally show' give the state of a version, and the steps of an approval
 * run as they are printed. Method: commands against a real ledger in memory. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

static void must_show(const char *line, const char *text)
{
    ck_assert_msg(cli_run("%s --cluster=u", line) == 0, "%s", cli_run_err);
    cli_must_print(text);
}

/* The next step in production must begin with `command`, and must succeed for this person. */
static void follow(const char *who, const char *command)
{
    char line[256];

    must_show("show m/1 --environment=production", "  next     tally ");
    const char *next = strstr(cli_run_out, "  next     tally ") + strlen("  next     tally ");

    (void)snprintf(line, sizeof line, "%.*s", (int)strcspn(next, "\n"), next);
    ck_assert_msg(strncmp(line, command, strlen(command)) == 0, "%s", cli_run_out);
    if (who == NULL)
        ck_assert_int_eq(cli_run("%s%s", line, command[0] == 'h' ? "" : " --cluster=u"), 0);
    else
        team_do(who, "%s", line);
}

static void open_with_version(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
}

START_TEST(the_next_steps_lead_to_a_yes_and_out_of_service)
{
    open_with_version((uint32_t)_i);
    follow("ann", "request");
    must_show("list m", "requested");
    follow("val", "approve");
    follow("ops", "promote");
    must_show("show m/1", "yes        production: approved as model/m/version/1 (unverified)");
    cli_must_print("no         staging: ");
    team_deploy("m/1", "a");
    must_show("list m", "approved, live");
    team_do("ria+rob", "revoke --version=m/1 --cause=safety");
    must_show("list", "  must stop: version 1");
    must_show("list m", "revoked, live");
    follow("ops", "deploy retire");
    follow(NULL, "list m");
    team_close();
}
END_TEST

START_TEST(evidence_comes_before_a_request)
{
    open_with_version(LEVEL_NEWEST);
    team_do("ann+val", "model update --model=m --risk-tier=high");
    must_show("show m/1", "high risk");
    cli_must_print("  needs    ");
    cli_must_print("  next     tally evaluate m/1 --category=fairness ");
    team_close();
}
END_TEST

START_TEST(a_policy_comes_before_a_request)
{
    cli_people_open();
    cli_as("admin", 0, "environment register --environment=production --kind=production");
    cli_as("author", 0, "base register --base=b bytes");
    cli_as("author", 0, "model create --model=m --owner=author --risk-tier=low");
    cli_serving_write("a", 8);
    cli_as("author", 0, "register --model=m --version=1 --base=base/b a");
    follow(NULL, "help policy publish");
    cli_people_close();
}
END_TEST

START_TEST(a_base_is_never_shown_as_free_of_findings)
{
    open_with_version(LEVEL_NEWEST);
    must_show("get --fresh --subject=base/b", "findings under other names are not included");
    must_show("get --fresh --subject=dataset/d --json",
              "findings under other names are not included");
    team_close();
}
END_TEST

START_TEST(a_rejection_is_shown_until_the_next_request)
{
    open_with_version(LEVEL_NEWEST);
    follow("ann", "request");
    team_do("val", "reject --version=m/1 --cause=quality");
    must_show("list m", "rejected");
    must_show("show m/1", "  rejected by principal/val: quality");
    follow("ann", "request");
    must_show("list m", "requested");
    team_close();
}
END_TEST

START_TEST(what_is_not_registered_is_an_error)
{
    open_with_version(LEVEL_NEWEST);
    ck_assert_int_eq(cli_run("show m/2 --cluster=u"), TALLY_E_NOT_FOUND);
    cli_must_say("'tally list m'");
    ck_assert_int_eq(cli_run("list n --cluster=u"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(cli_run("list --environment=prod --cluster=u"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(cli_run("list m/1 --cluster=u"), TALLY_E_INVALID);
    team_close();
}
END_TEST

static const struct cluster_calls *real;
static unsigned questions;

static enum tally_err count_answer(struct tally_client *client,
                                   const struct tally_question *question,
                                   const struct tally_answer **ret_answer,
                                   struct tally_diag *diag)
{
    questions++;
    return real->answer(client, question, ret_answer, diag);
}

/* The versions fill more than one page. */
START_TEST(a_list_takes_pages)
{
    char version[16];

    open_with_version(LEVEL_NEWEST);
    team_approve("m/1");
    for (unsigned i = 2; i <= 260; i++) {
        (void)snprintf(version, sizeof version, "m/%u", i);
        team_adapter(version + 2, i, "");
        team_register(version, version + 2, "");
    }
    team_do("ria+rob", "revoke --version=m/99 --cause=safety");
    real = cluster_calls;
    struct cluster_calls calls = *real;

    calls.answer = count_answer;
    cluster_calls = &calls;
    for (int of_model = 0; of_model < 2; of_model++) {
        const char *line = of_model ? "list m --json" : "list --json";

        questions = 0;
        must_show(line, of_model ? "\"revoked\"" : "\"model/m/version/1\"");
        ck_assert_uint_eq(questions, 0);
    }
    cluster_calls = real;
    team_close();
}
END_TEST

#define QUARANTINE "dataset quarantine --dataset=d --cause=privacy"
#define WITHDRAW   "dataset withdraw --dataset=d --scope=all --effective=-1h"

static const struct {
    const char *finding, *subject, *options, *before, *after;
} overrides[] = {
    {QUARANTINE, "dataset/d", "", "in quarantine", "fine"},
    {QUARANTINE, "dataset/d", "--for=m/1", "in quarantine", "in quarantine"},
    {WITHDRAW, "dataset/d", "", "consent withdrawn", "consent withdrawn"},
    {WITHDRAW, "dataset/d", "--entirely", "consent withdrawn", "fine"},
    {"base status --base=b --status=revoked", "base/b", "", "revoked", "fine"},
    {"base status --base=b --status=deprecated", "base/b", "", "deprecated",
     "deprecated unless its override is valid"},
    {"quarantine m/1 --cause=safety", "model/m/version/1", "", "in quarantine", "fine"},
    {"revoke m/1 --cause=safety", "model/m/version/1", "", "revoked", "retired"},
};

static void open_with_inputs(uint32_t level)
{
    open_with_version(level);
    team_adapter("b", 2, "");
    team_register("m/2", "b", "--merges=m/1 --trained-on=dataset/d");
    cli_run_write_text("why", "It was a mistake.");
}

static void must_show_input(const char *subject, const char *state)
{
    char text[128];

    (void)snprintf(text, sizeof text, "%s, %s", subject, state);
    must_show("show m/2", text);
}

START_TEST(an_input_shows_only_findings_that_have_not_ended)
{
    open_with_inputs(LEVEL_NEWEST);
    team_do("ria+rob", "%s", overrides[_i].finding);
    must_show_input(overrides[_i].subject, overrides[_i].before);
    team_do("ria+rob", "override --subject=%s --file=why %s", overrides[_i].subject,
            overrides[_i].options);
    must_show_input(overrides[_i].subject, overrides[_i].after);
    team_close();
}
END_TEST

enum { OVERRIDES = sizeof overrides / sizeof overrides[0] };

static void must_keep(const char *subject, const char *state)
{
    char line[128];

    must_show_input(subject, state);
    (void)snprintf(line, sizeof line, "get --fresh --subject=%s", subject);
    must_show(line, state);
}

START_TEST(an_override_with_a_compromised_key_ends_nothing)
{
    const int row = _i % OVERRIDES, level = _i / OVERRIDES;

    open_with_inputs((uint32_t)level);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("ria+rob", "%s", overrides[row].finding);
    team_do("ria+rob", "override --subject=%s --file=why %s", overrides[row].subject,
            level < 4 ? "" : overrides[row].options);
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu",
            since + 1);
    must_keep(overrides[row].subject, overrides[row].before);
    team_close();
}
END_TEST

START_TEST(another_kind_of_subject_is_not_called_a_model)
{
    const char *const subjects[] = {"code/none", "principal/none", "model/n"};

    open_with_version(LEVEL_NEWEST);
    for (size_t i = 0; i < sizeof subjects / sizeof subjects[0]; i++) {
        char remedy[64];

        (void)snprintf(remedy, sizeof remedy, ": %s is not registered", subjects[i]);
        ck_assert_int_eq(cli_run("show %s --cluster=u", subjects[i]), TALLY_E_NOT_FOUND);
        ck_assert_msg(strstr(cli_run_err, remedy) != NULL, "%s", cli_run_err);
    }
    team_close();
}
END_TEST

/* `tally get` follows the ledger, which undoes a release only from feature level 4 on. */
START_TEST(a_release_with_a_compromised_key_is_shown_as_the_ledger_judges_it)
{
    open_with_version((uint32_t)_i);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("ria", "quarantine --version=m/1 --cause=security");
    team_do("rob+ria", "release --version=m/1 --report=report");
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu", since);
    must_show("get --fresh --subject=model/m/version/1", " in production");
    const bool applies = _i >= 4;

    ck_assert((strstr(cli_run_out, "quarantined in production") != NULL) == applies);
    ck_assert((strstr(cli_run_out, "in quarantine") != NULL) == applies);
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_show");
    TCase *cases = tcase_create("show");

    tcase_add_loop_test(cases, the_next_steps_lead_to_a_yes_and_out_of_service, 4,
                        LEVEL_NEWEST + 1);
    tcase_add_test(cases, evidence_comes_before_a_request);
    tcase_add_test(cases, a_policy_comes_before_a_request);
    tcase_add_test(cases, a_base_is_never_shown_as_free_of_findings);
    tcase_add_test(cases, a_rejection_is_shown_until_the_next_request);
    tcase_add_test(cases, what_is_not_registered_is_an_error);
    tcase_add_test(cases, a_list_takes_pages);
    tcase_add_loop_test(cases, an_input_shows_only_findings_that_have_not_ended, 0, OVERRIDES);
    tcase_add_loop_test(cases, an_override_with_a_compromised_key_ends_nothing, 3 * OVERRIDES,
                        (LEVEL_NEWEST + 1) * OVERRIDES);
    tcase_add_test(cases, another_kind_of_subject_is_not_called_a_model);
    tcase_add_loop_test(cases,
                        a_release_with_a_compromised_key_is_shown_as_the_ledger_judges_it, 3,
                        LEVEL_NEWEST + 1);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
