/* Goal: the status suggests withdrawing an approval only if a newer version serves in its place
 * and nothing has recorded it as serving for 14 days. Method: commands against a ledger in
 * memory. The versions m/1, m/2 and m/3 are in the folders v1, v2 and v3. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define AT_F "observe --endpoint=f --method=files "
#define GATE "--add --gate-mode=enforce "

static void open_versions(uint32_t level)
{
    team_open(level);
    for (unsigned i = 1; i <= 3; i++) {
        char folder[8], version[8];

        (void)snprintf(folder, sizeof folder, "v%u", i);
        (void)snprintf(version, sizeof version, "m/%u", i);
        team_adapter(folder, i, "");
        team_register(version, folder, "");
    }
    team_approve("m/1");
    team_approve("m/2");
}

static void wait_days(uint64_t days)
{
    team_wait(days * TEAM_DAY_MS + 1000);
}

/* `expected` has the numbers of the listed versions, each followed by a space. */
static void lists(const char *expected)
{
    char found[64] = "";
    struct text text = text_begin(found, sizeof found);

    (void)cli_run("status --json --cluster=u");
    json_t *status = json_loads(cli_run_out, 0, nullptr);
    json_t *list = json_object_get(status, "replaced_approvals");

    ck_assert_msg(json_is_array(list), "%s%s", cli_run_out, cli_run_err);
    JSON_EACH (list, each)
        text_put(&text, "%s ", text_last_segment(out_text_in(each, "version")));
    json_decref(status);
    ck_assert_str_eq(found, expected);
}

START_TEST(the_printed_command_withdraws_a_replaced_approval)
{
    open_versions(9);
    team_deploy("m/1", "v1");
    wait_days(20);
    team_deploy("m/2", "v2");
    wait_days(13);
    lists("");
    wait_days(1);
    lists("1 ");
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
    cli_must_say("a gate that records nothing");
    const char *printed = strstr(cli_run_err, "tally withdraw ");

    ck_assert_ptr_nonnull(printed);
    printed += strlen("tally ");
    team_do("ops", "%.*s", (int)strcspn(printed, "\n"), printed);
    team_answer("v1", "not_approved");
    lists("");
}
END_TEST

/* Each way in which m/1 serves, and the command that ends it. */
static const struct {
    const char *start, *end;
} ways[] = {
    {AT_F GATE "--root=v1 --replica=a", "observe --endpoint=f --root=v1 --replica=a --stopped"},
    {AT_F GATE "--root=v1 --replica=a", "observe --endpoint=f --replica=a --stopped"},
    {AT_F "--root=v1 --replica=a", AT_F "--root=v2 --replica=a"},
    {AT_F "--root=v1", AT_F "--root=v2"},
    {AT_F "--root=v1", "deploy retire --endpoint=f --root=v1"},
    {"deploy start --endpoint=f --version=m/1", "deploy fail --endpoint=f --cause=cancelled"},
    {"alias set --model=m --alias=a --version=m/1 --environment=production",
     "alias set --model=m --alias=a --version=m/2 --environment=production"},
    {"alias set --model=m --alias=a --version=m/1", "alias remove --model=m --alias=a"},
};

/* Odd runs have the level at which a node cannot select observations. */
START_TEST(the_days_count_from_the_end_of_any_service)
{
    open_versions(9 - (uint32_t)_i % 2);
    team_deploy("m/2", "v2");
    team_do("ops", "%s", ways[_i / 2].start);
    wait_days(20);
    lists("");
    team_do("ops", "%s", ways[_i / 2].end);
    wait_days(13);
    lists("");
    wait_days(1);
    lists("1 ");
}
END_TEST

START_TEST(an_activation_ends_an_observation_only_once)
{
    open_versions(9);
    team_do("ops", "observe --endpoint=e --method=files --root=v1");
    wait_days(20);
    team_deploy("m/2", "v2");
    wait_days(13);
    lists("");
    team_deploy("m/2", "v2");
    wait_days(1);
    lists("1 ");
}
END_TEST

START_TEST(a_version_needs_a_successor_that_serves_and_may_run)
{
    open_versions(9);
    wait_days(20);
    lists(""); /* gates that record nothing may serve either */
    team_do("ops", AT_F GATE "--root=v2 --replica=a");
    lists("1 ");
    wait_days(3);
    lists(""); /* that gate is overdue */
    team_deploy("m/2", "v2");
    team_do("ria+rob", "revoke m/2 --cause=safety");
    lists(""); /* m/1 is the way back */
}
END_TEST

START_TEST(a_successor_must_have_been_approved_for_14_days)
{
    open_versions(9);
    wait_days(20);
    team_approve("m/3");
    team_deploy("m/3", "v3");
    lists("1 ");
    wait_days(14);
    lists("2 1 ");
}
END_TEST

START_TEST(a_renewal_replaces_no_newer_version)
{
    open_versions(9);
    team_deploy("m/1", "v1");
    team_approve("m/1");
    wait_days(20);
    lists("");
}
END_TEST

START_TEST(the_renewals_of_other_artifacts_are_not_read)
{
    open_versions(9);
    wait_days(20);
    for (int i = 0; i < 200; i++) team_do("ops", AT_F GATE "--root=v2 --replica=a");
    const uint64_t before = ledger_cluster.records_read;

    lists("1 ");
    ck_assert_uint_lt(ledger_cluster.records_read - before, 100);
}
END_TEST

START_TEST(the_history_is_read_once_for_all_ended_replicas)
{
    enum { RENEWALS = 100, PODS = 10 };

    open_versions(8);
    team_deploy("m/2", "v2");
    for (int i = 0; i < RENEWALS; i++) team_do("ops", AT_F GATE "--root=v2 --replica=a");
    team_do("ops", AT_F GATE "--root=v1 --replica=old");
    wait_days(20);
    team_do("ops", "observe --endpoint=f --replica=old --stopped");
    for (int i = 0; i < PODS; i++) team_do("ops", AT_F "--root=v2 --replica=pod%d", i);
    const uint64_t before = ledger_cluster.records_read;

    lists("");
    ck_assert_uint_lt(ledger_cluster.records_read - before, PODS * RENEWALS / 2);
}
END_TEST

START_TEST(the_list_names_a_serving_version_first)
{
    open_versions(9);
    ck_assert_int_eq(cli_run("list --cluster=u"), 0);
    cli_must_print("version 2 (+1)");
    team_do("ops", AT_F GATE "--root=v1 --replica=a");
    ck_assert_int_eq(cli_run("list --cluster=u"), 0);
    cli_must_print("version 1 (+1)");
}
END_TEST

START_TEST(a_dry_run_says_when_an_observation_was_last_confirmed)
{
    open_versions(9);
    team_do("ops", AT_F GATE "--root=v1 --replica=a");
    wait_days(1);
    team_do("ops", AT_F GATE "--root=v1 --replica=a");
    const uint64_t renewed_ms = ledger_cluster.run.chain.time_ms;

    wait_days(3);
    team_do("ria", "quarantine m/1 --cause=safety --dry-run");
    cli_must_print("observed at replica a\n           last confirmed ");
    cli_must_print(OUT_TIME_MS(renewed_ms));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli replaced");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, nullptr, team_close);
    tcase_add_test(all, the_printed_command_withdraws_a_replaced_approval);
    tcase_add_loop_test(all, the_days_count_from_the_end_of_any_service, 0, 2 * COUNT(ways));
    tcase_add_test(all, an_activation_ends_an_observation_only_once);
    tcase_add_test(all, a_version_needs_a_successor_that_serves_and_may_run);
    tcase_add_test(all, a_successor_must_have_been_approved_for_14_days);
    tcase_add_test(all, a_renewal_replaces_no_newer_version);
    tcase_add_test(all, the_renewals_of_other_artifacts_are_not_read);
    tcase_add_test(all, the_history_is_read_once_for_all_ended_replicas);
    tcase_add_test(all, the_list_names_a_serving_version_first);
    tcase_add_test(all, a_dry_run_says_when_an_observation_was_last_confirmed);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
