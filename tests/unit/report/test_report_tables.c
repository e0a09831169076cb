/* Goal: each row of the tables of 'report approvals' and 'report changes' names what it is
 * about, and what happened to it.
 * Method: commands against a ledger in memory, and reports from its export. */
#include <check.h>
#include <string.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define ROOT "845e91831319e89c4d656bdb80c278ac09a7230d61e5dfd2e1b1fbb436ac8917"

static void setup(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_deploy("m/1", "a");
    team_do("ops", "observe --endpoint=f --root=" ROOT " --method=files");
    team_do("ria", "quarantine base/b --cause=safety");
    team_do("ria", "dataset withdraw --dataset=d --scope=all");
    team_do("ria+rob", "override --subject=dataset/d --file=report");
    cli_fleet_export();
}

static void report(const char *words)
{
    ck_assert_msg(cli_run("report %s --from-log=log --trust=trust", words) == 0, "%s",
                  cli_run_err);
}

static void row_must_have(const char *key, const char *text)
{
    const char *row = strstr(cli_run_out, key);

    ck_assert_msg(row != nullptr, "no '%s' in:\n%s", key, cli_run_out);
    const char *found = strstr(row, text);

    ck_assert_msg(found != nullptr && found < strchr(row, '\n'), "no '%s' after '%s' in:\n%s",
                  text, key, cli_run_out);
}

START_TEST(exceptions_name_their_subjects)
{
    report("approvals");
    row_must_have(" override ", "dataset/d");
    row_must_have(" service ", "845e91831319 at endpoint/f");
    row_must_have("TIME ", "RECORD");
}
END_TEST

START_TEST(changes_say_what_changed)
{
    report("changes");
    row_must_have("base_model.status", "quarantined, cause safety");
    row_must_have("deployment.started", "m/1");
    row_must_have("deployment.activated", "m/1");
    row_must_have("deployment.observed", "845e91831319");
    row_must_have("correction.recorded", "  override\n");
}
END_TEST

START_TEST(the_footer_has_only_what_qualifies_the_result)
{
    report("approvals --from=2001-01 --to=2001-02");
    cli_must_print("rows       0\n");
    cli_must_print("complete   ");
    ck_assert_ptr_null(strstr(cli_run_out, ": 0 records"));
    ck_assert_ptr_null(strstr(cli_run_out, "covers "));
    report("approvals --verbose");
    cli_must_print("covers ");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("report tables");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, team_close);
    tcase_set_timeout(all, 60);
    tcase_add_test(all, exceptions_name_their_subjects);
    tcase_add_test(all, changes_say_what_changed);
    tcase_add_test(all, the_footer_has_only_what_qualifies_the_result);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
