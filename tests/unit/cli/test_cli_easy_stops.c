/* Goal: a stop is never harder than it must be. A compromise can be declared since any past
 * time, and a stop that lacks signers names one that the user can record alone.
 * Method: commands against a real ledger in memory; suggested commands are run as printed. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define DECLARE "key revoke --principal=eve --public-key=eve.pub --compromised-since="

static void set_up(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
}

/* ---- the time of a compromise ---- */

START_TEST(a_compromise_may_begin_after_the_last_record)
{
    cli_people_open();
    ck_assert_uint_lt(ledger_time_ms(ledger_cluster.run.ledger), clock_wall_ms() - TEAM_DAY_MS);
    cli_as("admin", 0, "key revoke author --public-key=author.pub --compromised-since=-2h");
    cli_as("author", TALLY_E_DENIED, "model create forged --owner=author --risk-tier=low");
    cli_must_say("key_revoked");
    cli_people_close();
}
END_TEST

START_TEST(a_compromise_may_begin_before_the_enrolment)
{
    ck_assert_int_eq(cli_run("keygen --name=new --out=new"), 0);
    team_do("admin+everyone", "principal register --principal=new --kind=human");
    team_do("admin+everyone", "key enrol --principal=new --public-key=new.pub");
    team_do("admin+everyone",
            "key revoke --principal=new --public-key=new.pub --compromised-since=-7d");
    cli_must_say("the key was enrolled later");
}
END_TEST

START_TEST(a_compromise_cannot_begin_in_the_future)
{
    cli_as("admin", TALLY_E_NOT_FOUND, DECLARE "2h --with=everyone");
    cli_must_say("for the past, use -2h");
    cli_as("admin", TALLY_E_NOT_FOUND, DECLARE "2999-01-01 --with=everyone");
    cli_must_say("is in the future");
}
END_TEST

/* The second case has a record between the two attempts. */
START_TEST(a_repeated_declaration_completes_the_signed_event)
{
    static const char declare[] =
        DECLARE "-1s --key=admin --with=everyone.pub --cluster=u --out=d";

    ck_assert_msg(cli_run("%s", declare) == TALLY_E_SIGNERS, "%s", cli_run_err);
    ck_assert_int_eq(cli_run("sign --key=everyone d.pending"), 0);
    ledger_cluster.run.chain.time_ms = clock_wall_ms();
    if (_i == 1) team_do("admin", "principal suspend --principal=eve --cause=compromise");
    ck_assert_msg(cli_run("%s", declare) == 0, "%s", cli_run_err);
}
END_TEST

START_TEST(a_time_after_an_earlier_attempt_is_not_in_the_future)
{
    static const char declare[] = "key revoke author --public-key=author.pub --key=admin "
                                  "--with=author.pub --cluster=u --out=d --compromised-since=";

    cli_people_open();
    ck_assert_int_eq(cli_run("%s-2h", declare), TALLY_E_SIGNERS);
    const uint64_t attempted_ms = clock_wall_ms();

    while (clock_wall_ms() <= attempted_ms) continue;
    cli_run("%s%s", declare, OUT_TIME_MS(attempted_ms + 1));
    ck_assert_msg(strstr(cli_run_err, "future") == NULL, "%s", cli_run_err);
    cli_must_say("tally sign");
    cli_people_close();
}
END_TEST

/* ---- a stop that lacks signers ---- */

/* Runs the command that the last one suggested. */
static void follow_suggestion(void)
{
    static const char lead[] = " alone: tally ";
    const char *at = strstr(cli_run_err, lead);
    char line[512];

    ck_assert_msg(at != NULL, "no suggestion in: %s", cli_run_err);
    at += strlen(lead);
    (void)snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n"), at);
    ck_assert_msg(cli_run("%s --cluster=u --ack=committed", line) == 0, "%s: %s", line,
                  cli_run_err);
}

static const struct {
    const char *options;
    int status;
} attempts[] = {
    {"", TALLY_E_DENIED},
    {"--dry-run", TALLY_E_DENIED},
    {"--record-denial", TALLY_E_DENIED},
    {"--json", TALLY_E_DENIED},
    {"--with=rob.pub", TALLY_E_SIGNERS},
    {"--with=rob.pub --json", TALLY_E_SIGNERS},
};

START_TEST(a_revocation_without_its_second_signer_names_the_quarantine)
{
    ck_assert_int_eq(
        cli_run("revoke m/1 --cause=privacy --key=ria --cluster=u %s", attempts[_i].options),
        attempts[_i].status);
    team_answer("a", "yes");
    cli_run("revoke m/1 --cause=privacy --key=ria --cluster=u %s", attempts[_i].options);
    cli_must_say("tally quarantine m/1 --cause=privacy");
    follow_suggestion();
    team_answer("a", "quarantined");
}
END_TEST

START_TEST(the_quarantine_leaves_the_waiting_revocation_valid)
{
    static const char revoke[] =
        "revoke m/1 --cause=safety --key=ria --with=rob.pub --cluster=u --out=r";

    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    follow_suggestion();
    ck_assert_int_eq(cli_run("sign --key=rob r.pending"), 0);
    ck_assert_msg(cli_run("%s", revoke) == 0, "%s", cli_run_err);
    team_answer("a", "revoked");
}
END_TEST

START_TEST(somebody_who_may_not_quarantine_is_told_whom_to_ask)
{
    cli_as("oda", TALLY_E_DENIED, "revoke m/1 --cause=safety");
    cli_must_say("ask somebody who may quarantine");
    ck_assert_ptr_null(strstr(cli_run_err, " alone: "));
}
END_TEST

START_TEST(a_revocation_that_fails_for_another_reason_suggests_nothing)
{
    team_do("ria+rob", "revoke m/1 --cause=safety");
    ck_assert_ptr_null(strstr(cli_run_err, "stops nothing"));
    cli_run("revoke m/1 --cause=quality --key=ria --with=rob --cluster=u --ack=committed");
    ck_assert_ptr_null(strstr(cli_run_err, "stops nothing"));
}
END_TEST

START_TEST(a_declaration_without_its_second_signer_names_the_suspension)
{
    ck_assert_int_ne(
        cli_run(DECLARE "-2h --key=admin --cluster=u %s", _i == 0 ? "" : "--with=everyone.pub"),
        0);
    cli_must_say("tally principal suspend --principal=eve --cause=compromise");
    follow_suggestion();
}
END_TEST

START_TEST(a_revocation_of_a_base_names_the_quarantine_of_its_versions)
{
    ck_assert_int_ne(
        cli_run("base status b --status=revoked --key=ria --with=rob.pub --cluster=u"), 0);
    cli_must_say("'tally report derived base/b'");
    cli_must_say("'tally quarantine'");
}
END_TEST

START_TEST(the_front_page_of_the_help_lists_the_quarantine)
{
    ck_assert_int_eq(cli_run("help"), 0);
    cli_must_print("  quarantine ");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli easy stops");
    TCase *all = tcase_create("all"), *quiet = tcase_create("quiet");

    tcase_set_timeout(all, 60);
    tcase_add_checked_fixture(all, set_up, team_close);
    tcase_add_test(all, a_compromise_may_begin_before_the_enrolment);
    tcase_add_test(all, a_compromise_cannot_begin_in_the_future);
    tcase_add_loop_test(all, a_revocation_without_its_second_signer_names_the_quarantine, 0,
                        COUNT(attempts));
    tcase_add_test(all, the_quarantine_leaves_the_waiting_revocation_valid);
    tcase_add_test(all, somebody_who_may_not_quarantine_is_told_whom_to_ask);
    tcase_add_test(all, a_revocation_that_fails_for_another_reason_suggests_nothing);
    tcase_add_loop_test(all, a_declaration_without_its_second_signer_names_the_suspension, 0,
                        2);
    tcase_add_test(all, a_revocation_of_a_base_names_the_quarantine_of_its_versions);
    tcase_add_test(all, the_front_page_of_the_help_lists_the_quarantine);
    tcase_add_loop_test(all, a_repeated_declaration_completes_the_signed_event, 0, 2);
    suite_add_tcase(suite, all);
    tcase_add_test(quiet, a_compromise_may_begin_after_the_last_record);
    tcase_add_test(quiet, a_time_after_an_earlier_attempt_is_not_in_the_future);
    suite_add_tcase(suite, quiet);
    return check_main(suite);
}
