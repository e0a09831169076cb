/* Goal: from feature level 5 on, a version has one open request for an environment. Method:
 * commands against a real ledger in memory under the default policy. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define REQUEST  "request --version=m/1 --environment=production"
#define PROMOTE  "promote --version=m/1 --environment=production"
#define EVALUATE "evaluate --version=m/1 --category=quality --suite=s --tests=report"

struct name {
    char hex[65];
};

static void open_with_version(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
}

static struct name request(const char *who, const char *options)
{
    struct name name;

    team_do(who, REQUEST " --json %s", options);
    const char *at = strstr(cli_run_out, "\"event_hash\": \"");

    ck_assert_ptr_nonnull(at);
    (void)snprintf(name.hex, sizeof name.hex, "%.64s", at + strlen("\"event_hash\": \""));
    return name;
}

/* The list of all requests and that of the version must both have, or lack, the request. */
static void must_be_pending(struct name name, bool pending)
{
    ck_assert_int_eq(cli_run("pending --cluster=u --all --json"), 0);
    ck_assert_msg((strstr(cli_run_out, name.hex) != NULL) == pending, "%s", cli_run_out);
    ck_assert_int_eq(cli_run("pending --cluster=u --version=m/1 --json"), 0);
    ck_assert_msg((strstr(cli_run_out, name.hex) != NULL) == pending, "%s", cli_run_out);
}

START_TEST(a_repetition_changes_nothing)
{
    open_with_version(5);
    const struct name first = request("ann", "");

    team_do("val", "approve --version=m/1");
    const struct name second = request("ann", "--expires=1h");

    cli_must_print("tally promote");
    for (int i = 0; i < 33; i++) team_do("ann", REQUEST);
    team_wait(TEAM_DAY_MS);
    must_be_pending(first, true);
    must_be_pending(second, false);
    team_do("ops", PROMOTE);
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(a_repetition_names_the_request)
{
    cli_run_verbose();
    open_with_version(5);
    (void)request("ann", "");
    const struct name second = request("ann", "");

    team_do("val", "approve --version=m/1 --request=%s", second.hex);
    team_do("ops", PROMOTE " --request=%s", second.hex);
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production a"), 0);
    cli_must_print("val");
    team_close();
}
END_TEST

START_TEST(a_rejection_ends_both_names)
{
    open_with_version(5);
    const struct name first = request("ann", ""), second = request("ann", "");

    team_do("val", "approve --version=m/1 --request=%s", first.hex);
    team_do("val", "reject --version=m/1 --cause=safety --request=%s", second.hex);
    must_be_pending(first, false);
    cli_as("ops", TALLY_E_DENIED, PROMOTE);
    team_close();
}
END_TEST

/* One of two requests is rejected at level 4. */
START_TEST(a_rejection_from_before_the_upgrade)
{
    open_with_version(4);
    const struct name names[] = {request("ann", ""), request("ann", "")};

    team_do("val", "approve --version=m/1 --request=%s", names[1 - _i].hex);
    team_do("val", "reject --version=m/1 --cause=safety --request=%s", names[_i].hex);
    policy_run_upgrade(&ledger_cluster.run, 5);
    cli_as("ops", TALLY_E_DENIED, PROMOTE);
    team_approve("m/1");
    team_close();
}
END_TEST

START_TEST(a_request_that_cannot_succeed_is_replaced)
{
    open_with_version(5);
    team_do("eve", EVALUATE " --result=passed");
    const struct name first = request("ann", "--expires=1h");

    if (_i == 0) team_wait(TEAM_DAY_MS);
    if (_i == 1) team_do("admin+everyone", "policy publish --policy=pipeline");
    if (_i == 2) team_do("eve", "evaluate retract --version=m/1 --cause=contamination");
    ck_assert_int_eq(cli_run("pending --cluster=u --version=m/1"), 0);
    cli_must_print("request again");
    const struct name second = request("ann", "");

    must_be_pending(first, false);
    must_be_pending(second, true);
    team_do("val", "approve --version=m/1");
    team_close();
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_requests");
    TCase *cases = tcase_create("requests");

    tcase_add_test(cases, a_repetition_changes_nothing);
    tcase_add_test(cases, a_repetition_names_the_request);
    tcase_add_test(cases, a_rejection_ends_both_names);
    tcase_add_loop_test(cases, a_rejection_from_before_the_upgrade, 0, 2);
    tcase_add_loop_test(cases, a_request_that_cannot_succeed_is_replaced, 0, 3);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
