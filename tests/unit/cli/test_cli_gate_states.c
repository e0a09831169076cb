/* Goal: the status gives each endpoint the weakest state of its replicas, and renewals do not
 * postpone the deadline of a monitoring report. Method: commands against a ledger in memory. */
#include "base/text/out_values.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define OBSERVE "observe --endpoint=e --method=files --root=one --replica="

static void open_approved(uint32_t level)
{
    team_open(level);
    team_adapter("one", 1, "");
    team_register("m/1", "one", "");
    team_approve("m/1");
}

static void status_prints(const char *text)
{
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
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
    tcase_add_test(all, level_7_knows_no_gate);
    tcase_add_test(all, renewals_do_not_postpone_monitoring);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
