/* Goal: the observations of a replica change only through its own events, and never make an
 * artifact eligible. Method: commands against a real ledger in memory. */
#include <check.h>
#include <jansson.h>
#include <string.h>
#include <tally/err.h>

#include "base/text/text.h"
#include "cli/cli.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"

#define AS      cli_fleet_as
#define OBSERVE "observe --endpoint=e --method=files "
#define STOPPED "observe --endpoint=e --stopped "

static void approve(const char *version, uint32_t seed)
{
    cli_fleet_register(version, seed, "");
    cli_fleet_approve(version);
}

static const char *text_in(const json_t *row, const char *name)
{
    return json_string_value(json_object_get(row, name));
}

/* `want` lists the entries of `tally status` as "live:1" and "REPLICA:1", with the versions'
 * last character. */
static void expect_serving(const char *want)
{
    char found[256];
    struct text text = text_begin(found, sizeof found);
    json_t *row;
    size_t i;

    (void)cli_run("status --json --cluster=u");
    json_t *status = json_loads(cli_run_out, 0, NULL);
    ck_assert_ptr_nonnull(status);
    json_array_foreach(json_object_get(status, "serving"), i, row)
    {
        const bool observed = strcmp(text_in(row, "how"), "observed") == 0;
        const char *version = text_in(row, "version");

        text_put(&text, "%s%s:%s", i == 0 ? "" : " ",
                 text_in(row, observed ? "replica" : "how"), version + strlen(version) - 1);
    }
    json_decref(status);
    ck_assert_str_eq(found, want);
}

START_TEST(replicas_keep_each_others_observations)
{
    approve("a/1", 1);
    approve("a/2", 2);
    cli_fleet_deploy("a/1", "");
    cli_fleet_deploy("a/2", "--add");
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    AS("everyone", 0, OBSERVE "--replica=y --root=a1");
    AS("everyone", 0, OBSERVE "--replica=y --root=a2 --add");
    AS("everyone", 0, OBSERVE "--root=a2");
    expect_serving("live:1 live:2 x:1 y:1 y:2 :2");
    AS("everyone", 0, STOPPED "--replica=x --root=a1");
    AS("everyone", 0, STOPPED "--root=a2");
    expect_serving("live:1 live:2 y:1 y:2");
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    AS("everyone", 0, OBSERVE "--replica=y --root=a2");
    expect_serving("live:1 live:2 x:1 y:2");
    AS("everyone", 0, OBSERVE "--replica=y --root=a1 --add");
    AS("everyone", 0, STOPPED "--replica=y");
    expect_serving("live:1 live:2 x:1");
}
END_TEST

START_TEST(only_changes_are_recorded)
{
    static const char *const repeated[] = {
        OBSERVE "--replica=x --root=a1", OBSERVE "--replica=x --root=a1 --add",
        STOPPED "--replica=y", STOPPED "--replica=x --root=bytes", STOPPED "--root=a1"};

    approve("a/1", 1);
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    for (size_t i = 0; i < sizeof repeated / sizeof repeated[0]; i++) {
        AS("everyone", 0, "%s", repeated[i]);
        cli_must_print("nothing was recorded");
    }
    AS("everyone", TALLY_E_INVALID, STOPPED);
    AS("everyone", CLI_USAGE, OBSERVE "--replica=x");
    AS("everyone", CLI_USAGE, "observe --endpoint=e --root=a1");
    AS("everyone", TALLY_E_INVALID, STOPPED "--replica=x --root=a1 --add");
    expect_serving("x:1");
}
END_TEST

START_TEST(deployments_do_not_hide_a_replica)
{
    approve("a/1", 1);
    approve("a/2", 2);
    cli_fleet_deploy("a/1", "");
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    AS("everyone", 0, OBSERVE "--root=a1");
    cli_fleet_deploy("a/2", "");
    expect_serving("x:1 live:2");
    AS("everyone", 0, OBSERVE "--replica=x --root=a2");
    AS("everyone", 0, "deploy rollback --endpoint=e --cause=capacity");
    expect_serving("x:2 live:1");
    AS("everyone", 0, "deploy retire --endpoint=e");
    AS("everyone", TALLY_E_NOT_FOUND, "deploy retire --endpoint=e --root=a2");
    cli_must_say("--replica=x");
    expect_serving("x:2");
}
END_TEST

START_TEST(stop_of_a_revoked_artifact_is_recorded)
{
    approve("a/1", 1);
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    AS("everyone", 0, "revoke --version=a/1 --cause=safety --with=approver");
    ck_assert_int_eq(cli_run("status --cluster=u"), TALLY_E_REVOKED);
    AS("everyone", 0, STOPPED "--replica=x --root=a1");
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
}
END_TEST

static void expect_observed_stopped(bool want)
{
    ck_assert_int_eq(cli_run("status --cluster=u"), TALLY_E_REVOKED);
    ck_assert_int_eq(strstr(cli_run_err, "observed stopped since") != NULL, want);
    (void)cli_run("show a/1 --cluster=u");
    ck_assert_int_eq(strstr(cli_run_out, "observed stopped since") != NULL, want);
    (void)cli_run("show endpoint/e --cluster=u");
    ck_assert_int_eq(strstr(cli_run_out, "observed stopped since") != NULL, want);
}

/* The claim of a gate annotates a deployment, and does not change the exit status. */
START_TEST(a_live_deployment_says_that_it_is_observed_stopped)
{
    approve("a/1", 1);
    cli_fleet_deploy("a/1", "");
    AS("everyone", 0, "revoke --version=a/1 --cause=safety --with=approver");
    expect_observed_stopped(false);
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    AS("everyone", 0, OBSERVE "--replica=y --root=a1");
    AS("everyone", 0, STOPPED "--replica=x");
    expect_observed_stopped(false);
    AS("everyone", 0, STOPPED "--replica=y");
    expect_observed_stopped(true);
    AS("everyone", 0, OBSERVE "--replica=y --root=a1");
    expect_observed_stopped(false);
}
END_TEST

/* An archived model may run only if it has served. */
START_TEST(replica_does_not_turn_a_no_into_a_yes)
{
    approve("a/1", 1);
    approve("a/2", 2);
    AS("everyone", 0, OBSERVE "--replica=x --root=a1");
    AS("everyone", 0, STOPPED "--replica=x");
    AS("everyone", 0, "model archive --model=a --cause=unused");
    AS("everyone", 0, OBSERVE "--replica=x --root=a2");
    ck_assert_int_eq(cli_run("check --environment=production --version=a/1 --cluster=u"), 0);
    ck_assert_int_eq(cli_run("check --environment=production --version=a/2 --cluster=u"),
                     TALLY_E_NOT_APPROVED);
}
END_TEST

/* Renewals neither extend the grace period of a/1, nor give one to a/2. */
START_TEST(renewals_change_no_grace_period)
{
    static const char check[] = "check --environment=production --cluster=u --version=";

    cli_fleet_register("a/1", 1, "--trained-on=d");
    cli_fleet_register("a/2", 2, "--trained-on=d");
    cli_fleet_approve("a/1");
    cli_fleet_approve("a/2");
    AS("everyone", 0, OBSERVE "--replica=x --root=a1 --add --gate-mode=enforce");
    cli_fleet_wait(2);
    AS("everyone", 0,
       "dataset withdraw --dataset=d --scope=all --records-count=1 --effective=2023-11-16");
    for (int days = 12; days <= 36; days += 12) {
        cli_fleet_wait(12);
        AS("everyone", 0, OBSERVE "--replica=x --root=a1 --add --gate-mode=report");
        AS("everyone", 0, OBSERVE "--replica=x --root=a2 --add --gate-mode=report");
        ck_assert_int_eq(cli_run("%sa/1", check) == 0, days < 30);
        ck_assert_int_ne(cli_run("%sa/2", check), 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_replicas");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_fleet_open, cli_people_close);
    tcase_add_test(all, replicas_keep_each_others_observations);
    tcase_add_test(all, only_changes_are_recorded);
    tcase_add_test(all, deployments_do_not_hide_a_replica);
    tcase_add_test(all, stop_of_a_revoked_artifact_is_recorded);
    tcase_add_test(all, a_live_deployment_says_that_it_is_observed_stopped);
    tcase_add_test(all, replica_does_not_turn_a_no_into_a_yes);
    tcase_add_test(all, renewals_change_no_grace_period);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
