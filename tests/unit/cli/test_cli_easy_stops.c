/* Goal: a stop is never harder than it must be. A compromise can be declared since any past
 * time, a stop that lacks signers records or names one that the user can record alone, and a
 * retirement for a harmful cause includes the conversions.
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

static void open_at(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
}

static void set_up(void)
{
    open_at(LEVEL_NEWEST);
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
    cli_must_print(" runs: tally sign");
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

static uint64_t records(void)
{
    return ledger_size(ledger_cluster.run.ledger);
}

static const struct {
    const char *options;
    int status;
    bool stops;
} attempts[] = {
    {"", TALLY_E_DENIED, true},
    {"--record-denial", TALLY_E_DENIED, true},
    {"--json", TALLY_E_DENIED, true},
    {"--with=oda", TALLY_E_DENIED, true},
    {"--with=rob.pub", TALLY_E_SIGNERS, true},
    {"--with=rob.pub --json", TALLY_E_SIGNERS, true},
    {"--dry-run", TALLY_E_DENIED, false},
    {"--with=rob.pub --dry-run", 0, false},
    {"--with=rob.pub --draft", 0, false},
};

START_TEST(a_revocation_without_its_second_signer_records_the_quarantine)
{
    static const char revoke[] = "revoke m/1 --cause=privacy --key=ria --cluster=u";

    ck_assert_int_eq(cli_run("%s %s", revoke, attempts[_i].options), attempts[_i].status);
    if (attempts[_i].stops) cli_must_say("m/1 is in quarantine now");
    if (attempts[_i].stops) cli_must_say("tally release m/1");
    if (strstr(attempts[_i].options, "json") != NULL) cli_must_print("\"companions\"");
    team_answer("a", attempts[_i].stops ? "quarantined" : "yes");
    if (attempts[_i].status != TALLY_E_SIGNERS) return; /* only a waiting one keeps its time */
    const uint64_t before = records();

    ck_assert_int_eq(cli_run("%s %s", revoke, attempts[_i].options), attempts[_i].status);
    cli_must_say("m/1 is already in quarantine");
    ck_assert_uint_eq(records(), before);
}
END_TEST

START_TEST(the_quarantine_leaves_the_waiting_revocation_valid)
{
    static const char revoke[] =
        "revoke m/1 --cause=age --key=ria --with=rob.pub --cluster=u --out=r";

    open_at(_i == 0 ? 7 : LEVEL_NEWEST);
    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    team_answer("a", "quarantined");
    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    ck_assert_int_eq(cli_run("sign --key=rob r.pending"), 0);
    ck_assert_msg(cli_run("%s", revoke) == 0, "%s", cli_run_err);
    team_answer("a", "revoked");
    team_close();
}
END_TEST

START_TEST(a_repeated_revocation_replaces_a_released_quarantine)
{
    static const char revoke[] =
        "revoke m/1 --cause=safety --key=ria --with=rob.pub --cluster=u";

    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    cli_run_write_text("report", "It is harmless.");
    team_do("ria+rob", "release m/1 --report=report");
    team_answer("a", "yes");
    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    team_answer("a", "quarantined");
}
END_TEST

START_TEST(a_release_that_was_drafted_before_a_revocation_leaves_its_quarantine)
{
    static const char release[] =
        "release m/1 --report=report --key=ria --with=rob.pub --cluster=u --out=release";

    cli_run_write_text("report", "It is harmless.");
    team_do("ria", "quarantine m/1 --cause=safety");
    ck_assert_int_eq(cli_run("%s", release), TALLY_E_SIGNERS);
    ck_assert_int_eq(cli_run("revoke m/1 --cause=safety --key=ria --cluster=u %s",
                             _i == 0 ? "--with=rob.pub" : ""),
                     _i == 0 ? TALLY_E_SIGNERS : TALLY_E_DENIED);
    ck_assert_int_eq(cli_run("sign --key=rob release.pending"), 0);
    cli_run("append release.pending --cluster=u");
    team_answer("a", "quarantined");
}
END_TEST

START_TEST(a_signed_revocation_is_not_made_stale_below_level_8)
{
    open_at(7);
    ck_assert_int_eq(
        cli_run("revoke m/1 --cause=safety --key=ria --with=rob.pub --cluster=u --draft"), 0);
    cli_run_write_text("revocation.json", cli_run_out);
    ck_assert_int_eq(cli_run("append revocation.json --key=ria --cluster=u --out=r"),
                     TALLY_E_SIGNERS);
    cli_must_say("has stopped nothing yet");
    ck_assert_int_eq(cli_run("sign --key=rob r.pending"), 0);
    ck_assert_msg(cli_run("append r.pending --cluster=u") == 0, "%s", cli_run_err);
    team_close();
}
END_TEST

START_TEST(somebody_who_may_not_quarantine_is_told_whom_to_ask)
{
    cli_as("oda", TALLY_E_DENIED, "revoke m/1 --cause=safety");
    cli_must_say("has stopped nothing yet");
    cli_must_say("ask somebody who may quarantine");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_revocation_that_fails_for_another_reason_suggests_nothing)
{
    team_do("ria+rob", "revoke m/1 --cause=safety");
    ck_assert_ptr_null(strstr(cli_run_err, "quarantine"));
    cli_run("revoke m/1 --cause=quality --key=ria --with=rob --cluster=u --ack=committed");
    ck_assert_ptr_null(strstr(cli_run_err, "quarantine"));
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

START_TEST(a_revocation_of_a_base_quarantines_it_from_level_9_on)
{
    static const char revoke[] =
        "base status b --status=revoked --key=ria --with=rob.pub --cluster=u";

    open_at(_i == 0 ? 8 : LEVEL_NEWEST);
    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    if (_i == 0) cli_must_say("has stopped nothing yet");
    cli_must_say(_i == 0 ? "'tally report derived base/b'" : "base/b is in quarantine now");
    team_answer("a", _i == 0 ? "yes" : "input_quarantined");
    const uint64_t before = records();

    ck_assert_int_eq(cli_run("%s", revoke), TALLY_E_SIGNERS);
    ck_assert_uint_eq(records(), before);
    ck_assert_int_eq(cli_run("sign --key=rob base-b.base_model.status.tlog-proof.pending"), 0);
    ck_assert_msg(cli_run("%s", revoke) == 0, "%s", cli_run_err);
    team_answer("a", "input_revoked");
    team_close();
}
END_TEST

START_TEST(the_weights_of_a_retired_version_are_quarantined_too)
{
    team_do("ann", "retire m/1 --cause=age");
    cli_as("ria", TALLY_E_DENIED, "revoke m/1 --cause=safety");
    cli_must_say("m/1 is in quarantine now");
}
END_TEST

/* ---- the conversions of a retired version ---- */

/* m/2 has weights of its own, and m/tiny is a conversion of a conversion. */
static void add_conversions(void)
{
    team_adapter("small", 2, "");
    team_register("m/small", "small", "--quantises=m/1");
    team_adapter("tiny", 3, "");
    team_register("m/tiny", "tiny", "--quantises=m/small");
    team_adapter("other", 4, "");
    team_register("m/2", "other", "");
    team_approve("m/small");
    team_approve("m/tiny");
    team_approve("m/2");
}

START_TEST(a_retirement_for_a_harmful_cause_includes_the_conversions)
{
    add_conversions();
    cli_as("ann", 0, "retire m/1 --cause=safety --dry-run");
    cli_must_say("includes m/tiny");
    ck_assert_ptr_null(strstr(cli_run_err, "allowed to run"));
    team_answer("tiny", "yes");
    ck_assert_msg(cli_run("retire m/1 --cause=safety --key=ann --cluster=u") == 0, "%s",
                  cli_run_err);
    cli_must_say("m/tiny is retired too");
    team_answer("small", "retired");
    team_answer("tiny", "retired");
    team_answer("other", "yes");
    const uint64_t before = records();

    cli_as("ann", TALLY_E_DENIED, "retire m/1 --cause=safety");
    ck_assert_uint_eq(records(), before);
}
END_TEST

START_TEST(a_retirement_reaches_only_the_models_of_its_signer)
{
    team_adapter("theirs", 2, "");
    team_register("other/1", "theirs", "--quantises=m/1");
    team_adapter("ours", 3, "");
    team_register("copy/1", "ours", "--quantises=m/1");
    team_approve("other/1");
    team_approve("copy/1");
    team_do("admin+everyone", "role grant eve --role=owner --scope=model/m");
    team_do("admin+everyone", "role grant eve --role=owner --scope=model/copy");
    cli_as("eve", 0, "retire m/1 --cause=licence");
    cli_must_say("other/1 is a conversion of m/1, but is not retired");
    team_answer("ours", "retired");
    team_answer("theirs", "yes");
}
END_TEST

START_TEST(a_retirement_reaches_past_a_version_that_has_ended)
{
    add_conversions();
    team_do("ann", "retire m/small --cause=age");
    team_do("ann", "retire m/1 --cause=replaced");
    team_answer("tiny", "yes");
    cli_as("oda", TALLY_E_DENIED, "retire m/1 --cause=safety");
    team_answer("tiny", "yes");
    cli_as("ann", TALLY_E_DENIED, "retire m/1 --cause=safety");
    team_answer("tiny", "retired");
}
END_TEST

START_TEST(an_overtaken_retirement_includes_the_conversions_below_level_8)
{
    open_at(7);
    add_conversions();
    ck_assert_int_eq(cli_run("retire m/1 --cause=safety --key=ann --cluster=u --draft"), 0);
    cli_run_write_text("retirement.json", cli_run_out);
    team_do("ann", "retire m/1 --cause=age");
    ck_assert_msg(cli_run("append retirement.json --key=ann --cluster=u --out=r") ==
                      TALLY_E_DENIED,
                  "%s", cli_run_err);
    team_answer("tiny", "retired");
    team_close();
}
END_TEST

START_TEST(a_waiting_retirement_says_that_it_leaves_the_conversions)
{
    static const char retire[] =
        "retire m/1 --cause=safety --key=ann --with=rob.pub --cluster=u --out=r";
    static const char warning[] = "does not include its conversion model/m/version/tiny";

    add_conversions();
    ck_assert_int_eq(cli_run("%s --dry-run", retire), 0);
    cli_must_say(warning);
    ck_assert_int_eq(cli_run("%s", retire), TALLY_E_SIGNERS);
    cli_must_say(warning);
    team_answer("tiny", "yes");
    ck_assert_int_eq(cli_run("sign --key=rob r.pending"), 0);
    if (_i == 1) {
        ck_assert_int_eq(cli_run("append r.pending --key=rob --cluster=u --out=sent"), 0);
        cli_must_say("tally retire m/tiny");
    }
    cli_run("%s", retire);
    team_answer("a", "retired");
    team_answer("tiny", "retired");
}
END_TEST

START_TEST(the_front_page_of_the_help_leads_to_the_quarantine)
{
    ck_assert_int_eq(cli_run("help"), 0);
    cli_must_print("  blocking       Quarantine");
    ck_assert_int_eq(cli_run("help blocking"), 0);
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
    tcase_add_loop_test(all, a_revocation_without_its_second_signer_records_the_quarantine, 0,
                        COUNT(attempts));
    tcase_add_test(all, a_repeated_revocation_replaces_a_released_quarantine);
    tcase_add_test(all, a_retirement_for_a_harmful_cause_includes_the_conversions);
    tcase_add_test(all, a_retirement_reaches_only_the_models_of_its_signer);
    tcase_add_test(all, a_retirement_reaches_past_a_version_that_has_ended);
    tcase_add_loop_test(all, a_waiting_retirement_says_that_it_leaves_the_conversions, 0, 2);
    tcase_add_loop_test(
        all, a_release_that_was_drafted_before_a_revocation_leaves_its_quarantine, 0, 2);
    tcase_add_test(all, somebody_who_may_not_quarantine_is_told_whom_to_ask);
    tcase_add_test(all, a_revocation_that_fails_for_another_reason_suggests_nothing);
    tcase_add_loop_test(all, a_declaration_without_its_second_signer_names_the_suspension, 0,
                        2);
    tcase_add_test(all, the_weights_of_a_retired_version_are_quarantined_too);
    tcase_add_test(all, the_front_page_of_the_help_leads_to_the_quarantine);
    tcase_add_loop_test(all, a_repeated_declaration_completes_the_signed_event, 0, 2);
    suite_add_tcase(suite, all);
    tcase_add_test(quiet, a_compromise_may_begin_after_the_last_record);
    tcase_add_test(quiet, a_time_after_an_earlier_attempt_is_not_in_the_future);
    tcase_add_loop_test(quiet, the_quarantine_leaves_the_waiting_revocation_valid, 0, 2);
    tcase_add_test(quiet, a_signed_revocation_is_not_made_stale_below_level_8);
    tcase_add_loop_test(quiet, a_revocation_of_a_base_quarantines_it_from_level_9_on, 0, 2);
    tcase_add_test(quiet, an_overtaken_retirement_includes_the_conversions_below_level_8);
    tcase_set_timeout(quiet, 60);
    suite_add_tcase(suite, quiet);
    return check_main(suite);
}
