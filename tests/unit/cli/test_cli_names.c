/* Goal: an option whose kind of subject is clear accepts the bare name and the full subject.
 * Method: commands on a ledger in memory; the events of two spellings are compared. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/command/report_story.h"

#define REGISTER "register --cluster=u --key=ann --out=r "

/* m/1 is the folder `a` and is approved for production; the folder `b` is not registered. */
static void setup(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
}

/* Return the event that a command would record, without its time and its salted hashes. */
static json_t *draft(const char *line)
{
    team_do("ann", "%s --draft", line);
    json_t *event = json_loads(cli_run_out, 0, NULL);

    ck_assert_int_eq(json_object_del(event, "claimed_time_ms"), 0);
    (void)json_object_del(event, "commitments");
    return event;
}

static const char *const spellings[][2] = {
    {"base register --base=c base", "base register --base=base/c base"},
    {"dataset quarantine --dataset=d --cause=privacy",
     "dataset quarantine --dataset=dataset/d --cause=privacy"},
    {"model update --model=m --owner=val",
     "model update --model=model/m --owner=principal/val"},
    {"policy publish --policy=small", "policy publish --policy=policy/small"},
    {"environment register --environment=x --kind=production",
     "environment register --environment=environment/x --kind=production"},
    {"endpoint register --endpoint=g --environment=staging --kind=online",
     "endpoint register --endpoint=endpoint/g --environment=environment/staging --kind=online"},
    {"run start --run=m/r --base=b --trained-on=d --method=lora --hyper-parameters=report "
     "--seed=1",
     "run start --run=model/m/run/r --base=base/b --trained-on=dataset/d --method=lora "
     "--hyper-parameters=report --seed=1"},
    {"withdraw --approval --version=m/1 --environment=production",
     "withdraw --approval --version=model/m/version/1 --environment=environment/production"},
};

START_TEST(both_spellings_make_the_same_event)
{
    json_t *bare = draft(spellings[_i][0]), *full = draft(spellings[_i][1]);

    ck_assert_msg(json_equal(bare, full), "%s: %s", spellings[_i][1], cli_run_out);
    json_decref(bare);
    json_decref(full);
}
END_TEST

static const char *const registrations[] = {
    "--model=m --version=2 --base=b --run=r",
    "--model=m --version=m/2 --base=base/b --run=m/r",
    "--model=model/m --version=model/m/version/2 --base=b --run=model/m/run/r",
};

START_TEST(register_accepts_every_spelling)
{
    team_do("ann",
            "run start --run=m/r --base=b --method=lora --hyper-parameters=report --seed=1");
    team_do("ann", "run complete --run=m/r --output-root=b --flop=1e9");
    team_do("ann", "register %s b", registrations[_i]);
    team_approve("m/2");
    team_answer("b", "yes");
    team_do("ria+rob", "base status --base=b --status=revoked");
    team_answer("b", "input_revoked");
}
END_TEST

static const struct {
    const char *options;
    enum tally_err err;
    const char *message;
} refusals[] = {
    {"--model=m --version=copy/2 --base=b", TALLY_E_INVALID, "a version of model/m;"},
    {"--model=m --version=model/mm/version/2 --base=b", TALLY_E_INVALID,
     "a version of model/m;"},
    {"--model=m --version=model/m/run/2 --base=b", TALLY_E_INVALID, "a version of model/m;"},
    {"--model=m --version=m/ --base=b", TALLY_E_INVALID, "a version of model/m;"},
    {"--model=m --version=2 --base=b --run=copy/r", TALLY_E_INVALID, "a run of model/m;"},
    {"--model=base/m --version=2 --base=b", TALLY_E_INVALID, "--model=base/m is not a valid"},
    {"--model=m --version=2 --base=dataset/d", TALLY_E_INVALID, "--base=dataset/d is a name"},
    {"--model=m --version=2 --base=./gone", TALLY_E_INVALID, "--base=./gone is a path"},
    {"--model=m --version=2 --base=c", TALLY_E_NOT_FOUND, "'base/c' is not registered"},
};

START_TEST(register_refuses_other_subjects)
{
    ck_assert_int_eq(cli_run(REGISTER "%s b", refusals[_i].options), refusals[_i].err);
    ck_assert_msg(strstr(cli_run_err, refusals[_i].message) != NULL, "%s", cli_run_err);
}
END_TEST

START_TEST(approval_accepts_the_subject_of_an_environment)
{
    team_register("m/2", "b", "");
    team_do("ann", "request --version=m/2 --environment=environment/production");
    team_do("val", "approve --version=m/2 --environment=environment/production");
    team_do("ops", "promote --version=m/2 --environment=environment/production");
    team_answer("b", "yes");
}
END_TEST

START_TEST(an_alias_is_found_under_both_spellings)
{
    team_do("ops", "alias set --model=m --alias=best --version=m/1 --environment=production");
    team_do("ops",
            "alias remove --model=model/m --alias=best --environment=environment/production");
}
END_TEST

START_TEST(help_of_register_shows_both_spellings)
{
    ck_assert_int_eq(cli_run("register --help"), 0);
    cli_must_print("--base=NAME");
    cli_must_print("base/NAME");
}
END_TEST

START_TEST(the_table_of_signatures_lists_commands)
{
    ck_assert_int_eq(
        cli_run("help --signatures=%s/tools/policies/default.yaml", getenv("TALLY_SOURCE_DIR")),
        0);
    cli_must_print("| `override` |");
}
END_TEST

START_TEST(the_table_of_signatures_reads_permit_rules)
{
    cli_run_write_text("own.yaml",
                       "name: own\nroles: [admin, approver]\nrules:\n"
                       "- {id: 1100, permit: policies, events: [policy.published]}\n"
                       "- {id: 1101, permit: promotions, events: [stage.transitioned],\n"
                       "   clauses: [{approvals: {role: [approver], count: 2}}]}\n");
    ck_assert_msg(cli_run("help --signatures=own.yaml") == 0, "%s", cli_run_err);
    cli_must_print("| 1, after approvals |");
}
END_TEST

START_TEST(the_table_of_signatures_has_room_for_all_roles)
{
    char roles[64 * 66] = "admin", policy[4 * sizeof roles];

    for (size_t i = 1, size = strlen(roles); i < 64; i++)
        size += (size_t)snprintf(roles + size, sizeof roles - size, ", r%063zu", i);
    (void)snprintf(policy, sizeof policy,
                   "name: own\nroles: [%s]\nrules:\n"
                   "- {id: 1100, permit: policies, events: [policy.published],\n"
                   "   clauses: [{actor_role: [%s]}, {approvals: {role: [%s], count: 2}}]}\n",
                   roles, roles, roles);
    cli_run_write_text("own.yaml", policy);
    ck_assert_msg(cli_run("help --signatures=own.yaml") == 0, "%s", cli_run_err);
    const char *actors = strstr(cli_run_out, roles);

    ck_assert_ptr_nonnull(actors);
    ck_assert_ptr_nonnull(strstr(actors + 1, roles));
}
END_TEST

#define REPORT "report %s --from-log=log --trust=trust"

static const char *const reports[][2] = {
    {"derived --base=b", "derived --base=base/b"},
    {"derived --dataset=d", "derived --dataset=dataset/d"},
    {"bundle --version=m/1", "bundle --version=model/m/version/1"},
};

START_TEST(both_spellings_make_the_same_report)
{
    ck_assert_msg(cli_run(REPORT, reports[_i][0]) == 0, "%s", cli_run_err);
    cli_must_print("model/m/version/1");
    char *first = strdup(cli_run_out);

    ck_assert_int_eq(cli_run(REPORT, reports[_i][1]), 0);
    ck_assert_str_eq(cli_run_out, first);
    free(first);
}
END_TEST

START_TEST(pack_accepts_the_short_form)
{
    ck_assert_msg(cli_run(REPORT, "pack --version=m/1 --out=pack") == 0, "%s", cli_run_err);
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
}
END_TEST

START_TEST(reports_refuse_other_subjects)
{
    ck_assert_int_eq(cli_run(REPORT, "bundle --version=model/m"), TALLY_E_INVALID);
    cli_must_say("'model/m' is not model/<name>/version/");
    ck_assert_int_eq(cli_run(REPORT, "bundle --version=m"), TALLY_E_INVALID);
    ck_assert_int_eq(cli_run(REPORT, "derived --base=B"), TALLY_E_INVALID);
    cli_must_say("--base=B: the value must be base/<name>");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli names");
    TCase *all = tcase_create("all");
    TCase *report = tcase_create("report");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_loop_test(all, both_spellings_make_the_same_event, 0, (int)COUNT(spellings));
    tcase_add_loop_test(all, register_accepts_every_spelling, 0, (int)COUNT(registrations));
    tcase_add_loop_test(all, register_refuses_other_subjects, 0, (int)COUNT(refusals));
    tcase_add_test(all, approval_accepts_the_subject_of_an_environment);
    tcase_add_test(all, an_alias_is_found_under_both_spellings);
    tcase_add_test(all, help_of_register_shows_both_spellings);
    tcase_add_test(all, the_table_of_signatures_lists_commands);
    tcase_add_test(all, the_table_of_signatures_reads_permit_rules);
    tcase_add_test(all, the_table_of_signatures_has_room_for_all_roles);
    suite_add_tcase(suite, all);
    tcase_add_checked_fixture(report, report_story_open, report_story_close);
    tcase_add_loop_test(report, both_spellings_make_the_same_report, 0, (int)COUNT(reports));
    tcase_add_test(report, pack_accepts_the_short_form);
    tcase_add_test(report, reports_refuse_other_subjects);
    suite_add_tcase(suite, report);
    return check_main(suite);
}
