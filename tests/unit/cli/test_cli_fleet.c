/* Goal: the commands of feature level 4 find what their options leave open, and approvers see
 * what speaks against a request. Method: commands against a real ledger in memory. */
#include <check.h>
#include <string.h>
#include <tally/err.h>

#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"

#define AS        cli_fleet_as
#define REQUEST   "request --environment=production --version="
#define ROLL_BACK "deploy rollback --endpoint=e --cause=quality "
#define MONITOR                                                                                \
    "monitor --endpoint=e --kind=drift --outcome=breach --from=-1d "                           \
    "--report=report "
#define OVERRIDE "override --file=report --with=approver --subject="

static void expect_check(const char *version, int want)
{
    const int status =
        cli_run("check --environment=production --version=%s --cluster=u", version);

    ck_assert_msg(status == want, "%s: %d instead of %d\n%s", version, status, want,
                  cli_run_out);
}

static void go_live(const char *version, uint32_t seed, const char *options)
{
    cli_fleet_register(version, seed, "--trained-on=d");
    cli_fleet_approve(version);
    cli_fleet_deploy(version, options);
}

/* ---- many versions at an endpoint ---- */

START_TEST(one_of_many_must_be_named)
{
    go_live("a/1", 1, "");
    go_live("c/1", 2, "--add");
    AS("everyone", TALLY_E_INVALID, "deploy retire --endpoint=e");
    cli_must_say("--version=a/1: deployment d-a1");
    cli_must_say("--version=c/1: deployment d-c1");
    AS("everyone", TALLY_E_INVALID, ROLL_BACK);
    cli_must_say("2 versions are live at endpoint/e: choose one with --from=");
    AS("everyone", TALLY_E_INVALID, MONITOR);
    AS("everyone", TALLY_E_INVALID, MONITOR "--version=a/1 --root=c1");
    AS("everyone", 0, MONITOR "--version=c/1");
    expect_check("c/1", 0);
    cli_must_print("breach");
    AS("everyone", 0, "deploy retire --endpoint=e --version=a/1");
    AS("everyone", TALLY_E_NOT_FOUND, "deploy retire --endpoint=e --version=a/1");
    AS("everyone", 0, "deploy retire --endpoint=e");
    AS("everyone", TALLY_E_NOT_FOUND, "deploy retire --endpoint=e --root=c1");
}
END_TEST

START_TEST(rollback_stays_within_the_model)
{
    go_live("a/1", 1, "");
    go_live("a/2", 2, "");
    go_live("c/1", 3, "--add");
    go_live("a/3", 4, "--add");
    AS("everyone", 0, "deploy retire --endpoint=e --version=a/2");
    AS("everyone", TALLY_E_NOT_FOUND, ROLL_BACK "--from=c/1");
    cli_must_say("no suitable version of this model was live");
    AS("everyone", 0, ROLL_BACK "--from=a/3");
    AS("everyone", 0, ROLL_BACK "--from=a/2"); /* to a/1, and not to the rolled back a/3 */
    AS("everyone", TALLY_E_INVALID, "deploy retire --endpoint=e");
    cli_must_say("--version=a/1:");
    cli_must_say("--version=c/1:");
    cli_must_say("2 versions are live");
}
END_TEST

START_TEST(rollback_warns_of_a_second_cause)
{
    go_live("a/1", 1, "");
    go_live("a/2", 2, "");
    AS("everyone", 0, "incident open --incident=i --severity=high --kind=harm");
    AS("everyone", 0, "incident open --incident=j --severity=high --kind=harm");
    AS("everyone", 0,
       "breakglass open --incident=i --environment=production --actions=roll-back --uses-max=2 "
       "--expires=2023-11-15T10:00Z --review-due=2023-11-20");
    AS("everyone", 0, ROLL_BACK "--emergency=i --incident=j");
    cli_must_say("names the emergency of incident/i, and not incident/j");
    AS("everyone", 0, ROLL_BACK "--to=a/2 --emergency=i --incident=I");
    ck_assert_ptr_null(strstr(cli_run_err, "only one cause"));
}
END_TEST

START_TEST(observed_artifact_is_retired)
{
    go_live("a/1", 1, "");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=bytes");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a1 --add");
    ck_assert_int_ne(cli_run("status --cluster=u"), 0);
    AS("everyone", 0, "deploy retire --endpoint=e --root=bytes");
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
    cli_must_print(" a/1 ");
}
END_TEST

/* ---- approvals ---- */

START_TEST(renewed_and_withdrawn)
{
    cli_fleet_register("a/1", 1, "");
    AS("approver", TALLY_E_NOT_FOUND,
       "withdraw --version=a/1 --approval --environment=production");
    cli_fleet_approve("a/1");
    AS("author", 0, REQUEST "a/1");
    cli_as("approver", 0, "pending");
    cli_must_print("  renewal  nothing has changed in its files since it was approved there");
    AS("approver", 0, "approve --version=a/1");
    AS("everyone", 0, "promote --version=a/1 --environment=production");
    cli_as("author", 0, "pending --all");
    ck_assert_ptr_null(strstr(cli_run_out, "model/a"));

    AS("approver", TALLY_E_NOT_FOUND, "withdraw --version=a/1");
    cli_must_say("add --approval --environment=NAME");
    AS("approver", TALLY_E_INVALID, "withdraw --version=a/1 --approval");
    AS("author", 0, REQUEST "a/1");
    AS("approver", 0, "withdraw --version=a/1 --approval --environment=production");
    expect_check("a/1", TALLY_E_NOT_APPROVED);
    AS("approver", TALLY_E_NOT_FOUND,
       "withdraw --version=a/1 --approval --environment=production");
    AS("approver", TALLY_E_NOT_FOUND, "approve --version=a/1");
    cli_must_say("no request is open;");
    AS("author", 0, REQUEST "a/1");
    AS("approver", TALLY_E_NOT_FOUND,
       "approve --version=a/1 "
       "--request=1111111111111111111111111111111111111111111111111111111111111111");
    cli_must_say("no request is open that has this hash");
    cli_fleet_approve("a/1");
    expect_check("a/1", 0);
}
END_TEST

/* ---- overrides ---- */

START_TEST(overrides_of_a_withdrawal)
{
    go_live("a/1", 1, "");
    cli_fleet_register("a/2", 2, "--trained-on=d");
    cli_fleet_register("a/3", 3, "--trained-on=d");
    cli_fleet_approve("a/2");
    cli_fleet_approve("a/3");
    AS("author", 0,
       "dataset withdraw --dataset=d --scope=all --records-count=1 --effective=2023-01-01");
    expect_check("a/1", TALLY_E_WITHDRAWN);
    AS("everyone", TALLY_E_INVALID, OVERRIDE "dataset/d --entirely --for=a/2");
    AS("everyone", 0, OVERRIDE "dataset/d");
    expect_check("a/1", 0);
    expect_check("a/2", TALLY_E_WITHDRAWN);
    AS("everyone", 0, OVERRIDE "dataset/d --for=a/2");
    expect_check("a/2", 0);
    expect_check("a/3", TALLY_E_WITHDRAWN);
    AS("everyone", 0, OVERRIDE "dataset/d --entirely");
    expect_check("a/3", 0);
    AS("everyone", TALLY_E_NOT_FOUND, OVERRIDE "dataset/d");
}
END_TEST

START_TEST(findings_are_overridden_before_rejections)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_approve("a/1");
    AS("author", 0, REQUEST "a/1");
    AS("approver", 0, "reject --version=a/1 --cause=safety");
    AS("evaluator", 0, "quarantine --version=a/1 --cause=safety");
    AS("everyone", 0, OVERRIDE "model/a/version/1");
    expect_check("a/1", 0);
    cli_must_print("rejected");
    AS("everyone", 0, OVERRIDE "model/a/version/1");
    expect_check("a/1", 0);
    ck_assert_ptr_null(strstr(cli_run_out, "rejected"));
}
END_TEST

/* ---- what approvers see ---- */

START_TEST(approvers_see_the_past_of_the_weights)
{
    go_live("a/1", 1, "");
    go_live("a/2", 2, "");
    AS("everyone", 0, MONITOR);
    AS("everyone", 0, ROLL_BACK);
    AS("everyone", 0,
       "incident open --incident=i --severity=high --kind=discrimination "
       "--about=model/a/version/2");
    AS("author", 0, "request --version=a/2 --environment=staging");
    AS("approver", 0, "reject --version=a/2 --cause=safety");
    cli_fleet_register("a/3", 2, "");
    AS("author", 0, REQUEST "a/3");
    cli_as("approver", 0, "pending");
    cli_must_print("  warning  rejected: ");
    cli_must_print("  warning  incident: ");
    cli_must_print("  warning  monitoring_breach: ");
    cli_must_print("  warning  rolled_back: ");
    cli_must_print("  in use   model/a/version/1 at endpoint/e");
    ck_assert_ptr_null(strstr(cli_run_out, "attention to the warning"));
}
END_TEST

START_TEST(approvers_see_sources_and_the_tier)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_register("c/1", 2, "--merges=a/1");
    AS("author", 0, REQUEST "c/1");
    cli_as("approver", 0, "pending");
    cli_must_print("  tier     low: ");
    AS("everyone", 0,
       "assess --version=c/1 --tier=high --substantial-modification=no --report=report");
    AS("evaluator", 0, "quarantine --version=a/1 --cause=safety");
    cli_as("approver", 0, "pending");
    cli_must_print("  tier     high: ");
    cli_must_print("  source   model/a/version/1, in quarantine");
    cli_must_print("  policy   requires no finding");
}
END_TEST

START_TEST(lost_vote_leaves_the_request_open)
{
    cli_fleet_register("a/1", 1, "");
    AS("author", 0, REQUEST "a/1");
    AS("approver", 0, "approve --version=a/1");
    AS("admin", 0, "role revoke --principal=approver --role=approver");
    AS("admin", 0, "role grant --principal=approver --role=approver");
    cli_as("approver", 0, "pending");
    cli_must_print("  lost     ");
    cli_must_print("  answer   tally approve");
    AS("approver", 0, "approve --version=a/1");
    AS("everyone", 0, "promote --version=a/1 --environment=production");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_fleet");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_fleet_open, cli_people_close);
    tcase_add_test(all, one_of_many_must_be_named);
    tcase_add_test(all, rollback_stays_within_the_model);
    tcase_add_test(all, rollback_warns_of_a_second_cause);
    tcase_add_test(all, observed_artifact_is_retired);
    tcase_add_test(all, renewed_and_withdrawn);
    tcase_add_test(all, overrides_of_a_withdrawal);
    tcase_add_test(all, findings_are_overridden_before_rejections);
    tcase_add_test(all, approvers_see_the_past_of_the_weights);
    tcase_add_test(all, approvers_see_sources_and_the_tier);
    tcase_add_test(all, lost_vote_leaves_the_request_open);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
