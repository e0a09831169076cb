/* Goal: an emergency sets the policy aside for a while, and what stays off the
 * ledger is destroyed when it must be and no hold forbids it; people name
 * incidents and files. Method: commands against a real ledger in memory. */
#include <check.h>

#include "cli/cli.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"

static void setup(void)
{
    cli_people_open();
    ledger_run_version(&ledger_cluster.run, NULL, NULL);
    ck_assert_int_eq(ledger_flush(ledger_cluster.run.ledger, NULL), TALLY_OK);
    cli_as("admin", 0, "environment register --environment=production --kind=production");
    cli_as("everyone", 0, "incident open --incident=i --severity=high --kind=harm");
}

/* Ledger time is that of the fixture: spans are counted from the clock of
 * today. */
#define OPEN                                                                                   \
    "breakglass open --incident=i --environment=production "                                   \
    "--actions=quarantine --uses-max=2 "                                                       \
    "--expires=2023-11-15T10:00Z --review-due=2023-11-20"

START_TEST(emergency)
{
    cli_as("everyone", TALLY_E_NOT_FOUND,
           "quarantine --version=m/1 --cause=safety --emergency=i");
    cli_must_say("you have not opened an emergency for incident/i");
    cli_as("everyone", 0, OPEN);
    cli_must_print("give --emergency=i to the permitted commands");
    cli_as("everyone", 0, "quarantine --version=m/1 --cause=safety --emergency=i");
    cli_as("approver", 0, "pending");
    cli_must_print(
        "due        breakglass.opened of incident/i by principal/everyone; respond by "
        "2023-11-20T00:00:00.000Z\n");
    cli_as("everyone", 0, "breakglass close --incident=i");
    cli_as("approver", 0, "pending");
    cli_must_print(
        "  answer   tally breakglass review --incident=incident/i --finding=FINDING");
    cli_as("everyone", TALLY_E_NOT_FOUND, "breakglass close --incident=i");
    cli_must_say("incident/i: there is no open breakglass.opened event");
    cli_as("approver", 0, "breakglass review --incident=i --finding=justified --report=report");
    cli_as("approver", 0, "pending");
    cli_must_print("nothing is pending for principal/approver");
}
END_TEST

START_TEST(erasure)
{
    cli_as("author", TALLY_E_NOT_FOUND,
           "erase request --subject=base/b --ground=unlawful --due=1d");
    cli_must_say("base/b: no matching event has commitments");
    cli_as("author", 0, "dataset register --dataset=d bytes --commit=report,bytes/data");
    cli_as("author", 0,
           "erase request --subject=dataset/d --ground=no-purpose --due=1d "
           "--commitments=report");
    cli_as("admin", 0, "hold place --hold=h --scope=dataset --authority=court --order=report");
    cli_as("author", TALLY_E_DENIED, "erase execute --subject=dataset/d --method=destroyed");
    cli_as("admin", 0, "hold release --hold=h --order=report");
    cli_as("author", 0, "pending");
    cli_must_print(
        "due        erasure.requested of dataset/d by principal/author; respond by ");
    cli_as("author", 0, "erase execute --subject=dataset/d --method=destroyed");
    cli_as("author", 0, "pending"); /* another file of the same event is still there */
    cli_must_print("nothing is pending for principal/author");
    cli_as("author", 0,
           "erase request --subject=dataset/d --ground=no-purpose --due=1d "
           "--commitments=bytes/data");
    cli_as("author", 0, "pending");
    cli_must_print("  answer   tally erase execute --subject=dataset/d --method=METHOD");
    cli_as("admin", 0, "retention set --subject=dataset/d --retention=ten-years");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli emergency");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_test(all, emergency);
    tcase_add_test(all, erasure);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
