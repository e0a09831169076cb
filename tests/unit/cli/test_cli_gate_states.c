/* Goal: a gate vouches only for its own artifact and only until it is overdue, and its renewals
 * neither postpone a deadline nor hide a period. Method: commands against a ledger in
 * memory. */
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define NOT_OVERDUE "\"observation_overdue_since\": null"
#define OBSERVE     "observe --endpoint=e --method=files --root=one --replica="

static void open_approved(uint32_t level)
{
    team_open(level);
    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    team_approve("m/1");
}

static void status_prints(const char *text)
{
    ck_assert_int_eq(cli_run("status --verbose --cluster=u"), 0);
    cli_must_print(text);
}

START_TEST(the_weakest_replica_decides)
{
    open_approved(8);
    team_deploy("m/1", "one");
    status_prints("endpoint/e  no gate known\n");
    team_do("ops", OBSERVE "a --gate-mode=enforce");
    status_prints("endpoint/e  enforcing  (replicas: 1 enforcing; last renewal ");
    for (int i = 0; i < 40; i++) team_do("ops", OBSERVE "b --gate-mode=fail-open");
    status_prints("endpoint/e  fail-open  (replicas: 1 fail-open, 1 enforcing;");
    cli_must_print("the weakest is the replica b");
    team_do("ops", OBSERVE "old");
    status_prints("no gate known  (replicas: 1 with no gate known, 1 fail-open, 1 enforcing;");
    team_do("ops", "observe --endpoint=e --replica=old --stopped");
    team_do("ops", OBSERVE "b --gate-mode=enforce");
    status_prints("endpoint/e  enforcing  (replicas: 2 enforcing;");
}
END_TEST

static void prints(const char *command, const char *text)
{
    ck_assert_msg(cli_run("%s --cluster=u", command) == 0, "%s: %s", command, cli_run_err);
    cli_must_print(text);
}

static void must_not_print(const char *text)
{
    ck_assert_msg(strstr(cli_run_out, text) == nullptr, "'%s' is in: %s", text, cli_run_out);
}

static void approve_second(void)
{
    team_adapter("two", 2, "");
    team_register("m/2", "two", "");
    team_approve("m/2");
}

START_TEST(a_gate_vouches_only_for_its_own_artifact)
{
    open_approved(8);
    approve_second();
    team_deploy("m/1", "one");
    team_do("ops", OBSERVE "a --gate-mode=enforce");
    team_do("ops", "deploy start --endpoint=e --version=m/2");
    status_prints("no gate reports model/m/version/2\n");
    team_do("ops", "deploy activate --endpoint=e --root=two --add");
    status_prints("endpoint/e  no gate known  (replicas: 1 enforcing;");
    cli_must_print("no gate reports model/m/version/2\n");
    must_not_print("no gate reports model/m/version/1");
    must_not_print("the weakest is");
    prints("status --json", "\"weakest_replica\": null");
    cli_must_print("\"without_gate\": [\n        \"model/m/version/2\"\n      ]");

    team_do("ops", "observe --endpoint=e --method=files --root=two --replica=a --add");
    status_prints("no gate reports model/m/version/2\n");
    team_do("ops", "observe --endpoint=e --method=files --root=two --replica=a --add "
                   "--gate-mode=enforce");
    status_prints("endpoint/e  enforcing");
    must_not_print("no gate reports");
}
END_TEST

static const char *const views[] = {"status", "list m", "show m/1", "show endpoint/e"};

/* The version has no deployment. */
START_TEST(every_view_dates_an_observation_and_doubts_an_overdue_one)
{
    char line[64], time[OUT_TIME_SIZE];

    open_approved(9);
    team_wait(1000);
    team_do("ops", OBSERVE "a --gate-mode=enforce --renew-within=1h");
    (void)out_time_s(ledger_cluster.run.chain.time_ms / 1000, time);
    time[strlen(time) - 1] = '\0'; /* a view may add milliseconds */
    (void)snprintf(line, sizeof line, "%s --json", views[_i]);

    for (int hours = 0; hours < 2; hours++) {
        prints(views[_i], "last confirmed ");
        cli_must_print(time);
        must_not_print("overdue");
        ck_assert_ptr_null(strstr(cli_run_err, "nothing is live"));
        prints(line, NOT_OVERDUE);
        team_wait(TEAM_DAY_MS / 24 + 1000);
    }
    prints(views[_i], "overdue");
    cli_must_print(time);
    must_not_print("still serving");
    prints(line, "\"observation_overdue_since\": \"2");
    cli_must_print("\"last_confirmed\": \"2");

    team_do("ops", OBSERVE "a --gate-mode=enforce");
    prints(line, NOT_OVERDUE);
}
END_TEST

START_TEST(an_observation_that_promises_no_renewal_is_never_overdue)
{
    open_approved(_i);
    team_do("ops", OBSERVE "a");
    team_wait(30 * TEAM_DAY_MS);
    status_prints("last confirmed ");
    prints("status --json", NOT_OVERDUE);
}
END_TEST

START_TEST(a_revoked_version_with_a_silent_replica_stays_in_view)
{
    open_approved(9);
    team_do("ops", OBSERVE "a --gate-mode=enforce");
    team_wait(3 * TEAM_DAY_MS);
    team_do("ria+rob", "revoke m/1 --cause=safety");
    ck_assert_int_eq(cli_run("status --cluster=u"), TALLY_E_REVOKED);
    cli_must_print("may still be running");
    prints("list", "must stop: version 1");
    prints("show endpoint/e", "warning");
    must_not_print("is still observed");
    team_do("ops", "observe --endpoint=e --replica=a --stopped");
    prints("show m/1", "its stop was reported; overdue by then, last confirmed ");
}
END_TEST

/* The periods of m/1 precede more renewals than `show` once read, at its endpoint and in
 * all. */
START_TEST(renewals_hide_no_period)
{
    open_approved(_i);
    approve_second();
    team_do("ops", OBSERVE "a --gate-mode=enforce --add");
    team_do("ops", "observe --endpoint=e --replica=a --stopped");
    team_do("ops", "observe --endpoint=f --method=files --root=one");
    team_do("ops", "observe --endpoint=f --method=files --root=two");
    for (int i = 0; i < 2100; i++) {
        team_do("ops",
                "observe --endpoint=e --method=files --root=two --replica=r%d --add "
                "--gate-mode=enforce",
                i % 30);
        ledger_cluster_free_results();
    }
    const uint64_t before = ledger_cluster.records_read;

    prints("show m/1", "its stop was reported");
    cli_must_print("another artifact was observed in its place");
    must_not_print("may be omitted");
    if (_i >= 9) ck_assert_uint_lt(ledger_cluster.records_read - before, 200);
    prints("show m/2 --json", "\"replicas\": 30");
    cli_must_print("\"may_omit_undeployed_periods\": false");
    prints("show m/2", "observed at 30 replicas");
    prints("show endpoint/e", "its stop was reported");
    must_not_print("may be omitted");
}
END_TEST

START_TEST(level_7_knows_no_gate)
{
    open_approved(7);
    team_do("ops", OBSERVE "a");
    status_prints("observed at replica a");
    cli_must_say("no gate known");
}
END_TEST

START_TEST(renewals_do_not_postpone_monitoring)
{
    open_approved(8);
    for (int day = 0; day < 5; day++) {
        team_wait(TEAM_DAY_MS);
        team_do("ops", OBSERVE "a --gate-mode=enforce");
    }
    cli_fleet_export();
    (void)cli_run("report overdue --from-log=log --max-age=3d --at=%s",
                  OUT_TIME_MS(ledger_cluster.run.chain.time_ms + 1000));
    cli_must_print("this artifact has no monitoring report");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli gate states");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, team_close);
    tcase_add_test(all, the_weakest_replica_decides);
    tcase_add_test(all, a_gate_vouches_only_for_its_own_artifact);
    tcase_add_loop_test(all, every_view_dates_an_observation_and_doubts_an_overdue_one, 0,
                        COUNT(views));
    tcase_add_loop_test(all, an_observation_that_promises_no_renewal_is_never_overdue, 7, 9);
    tcase_add_test(all, a_revoked_version_with_a_silent_replica_stays_in_view);
    tcase_add_loop_test(all, renewals_hide_no_period, 8, 10);
    tcase_add_test(all, level_7_knows_no_gate);
    tcase_add_test(all, renewals_do_not_postpone_monitoring);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
