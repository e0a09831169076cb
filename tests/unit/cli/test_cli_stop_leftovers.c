/* Goal: a stop that succeeds has stopped what it names, and no leftover file refuses it.
 * Method: commands against a real ledger in memory, which loses requests and replies. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define ADMINS     " --key=admin --with=everyone"
#define REQUEST    "request m/1 --environment=production --key=ann"
#define APPROVE    "approve m/1 --key=val"
#define PROMOTE    "promote m/1 --environment=production --key=ops"
#define START      "deploy start m/1 --endpoint=e --key=ops"
#define ACTIVATE   "deploy activate --endpoint=e --root=a --key=ops"
#define UNVOTE     "withdraw m/1 --key=val"
#define REJECT     "reject m/1 --cause=quality --key=val"
#define FAIL       "deploy fail --endpoint=e --cause=health --key=ops"
#define WITHDRAW   "withdraw m/1 --approval --key=val --environment="
#define QUARANTINE "quarantine m/1 --cause=safety --key=ria"
#define REVOKE     "revoke m/1 --cause=safety --key=ria --with=rob"
#define ALIAS      "alias set m/1 --key=ann --alias="
#define UNALIAS    "alias remove m --alias=best --key=ann"
#define DELEGATE                                                                               \
    "delegation grant --principal=ci --scope=model/m --expires=9d --events=train --key=ann"
#define SERVICE                                                                                \
    ("principal register --principal=ci --kind=service" ADMINS),                               \
        ("principal update --principal=ci --responsible=ann" ADMINS)
#define GRANT(role) ("role grant --principal=eve --role=" role ADMINS)

enum loss { LOST_REQUEST, LOST_REPLY };

static void expect(int status, const char *line)
{
    ck_assert_msg(cli_run("%s --cluster=u", line) == status, "%s: %s", line, cli_run_err);
}

static void records(const char *line)
{
    expect(0, line);
    ck_assert_msg(strstr(cli_run_out, "already recorded") == NULL, "%s", line);
}

static void fetches_receipt(const char *line)
{
    expect(0, line);
    ck_assert_msg(strstr(cli_run_out, "already recorded") != NULL, "%s", line);
}

static void record_all(const char *const *lines)
{
    for (; *lines != NULL; lines++) records(*lines);
}

static void interrupt(enum loss loss, const char *line)
{
    ledger_cluster.lose_answer = loss == LOST_REPLY;
    ledger_cluster.refuse = loss == LOST_REQUEST ? TALLY_E_TIMEOUT : TALLY_OK;
    expect(TALLY_E_TIMEOUT, line);
}

static void set_up(void)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    cli_run_write_text("paper", "A report.");
}

/* `permit` gives the stop something to end. It runs first, unless the permission is `given`. */
static const struct {
    const char *stop, *permit[4], *prepare[4];
    bool given;
} stops[] = {
    {UNVOTE, .permit = {APPROVE}, .prepare = {REQUEST}},
    {"withdraw m/1 --key=ann", .permit = {REQUEST}},
    {WITHDRAW "production", .permit = {REQUEST, APPROVE, PROMOTE}},
    {REJECT, .permit = {REQUEST}},
    {FAIL, .permit = {START}, .prepare = {REQUEST, APPROVE, PROMOTE}},
    {"deploy retire --endpoint=e --key=ops", .permit = {START, ACTIVATE},
     .prepare = {REQUEST, APPROVE, PROMOTE}},
    {"evaluate retract m/1 --suite=s --cause=mistake --key=eve",
     .permit =
         {"evaluate m/1 --suite=s --category=safety --tests=paper --result=passed --key=eve"}},
    {"delegation revoke --principal=ci --key=ann", .permit = {DELEGATE}, .prepare = {SERVICE}},
    {UNALIAS, .permit = {ALIAS "best"}},
    {"role revoke --principal=eve --role=author" ADMINS,
     .permit = {"role grant --principal=eve --role=author" ADMINS}},
    {"principal suspend --principal=eve --cause=investigation" ADMINS,
     .permit = {"principal reinstate --principal=eve" ADMINS}, .given = true},
    {QUARANTINE, .permit = {"release m/1 --report=paper --key=rob --with=ria"}, .given = true},
    {"dataset quarantine --dataset=d --cause=quality --key=ria",
     .permit = {"dataset release --dataset=d --report=paper --key=rob --with=ria"},
     .given = true},
    {REVOKE,
     .permit = {"override --subject=model/m/version/1 --file=paper --key=rob --with=ria"},
     .given = true},
};

/* The files of all rounds stay in the folder. */
START_TEST(a_stop_ends_the_present_permission_and_its_retry_records_nothing)
{
    char line[256], without_file[256];

    (void)snprintf(without_file, sizeof without_file, "%s --ack=committed", stops[_i].stop);
    record_all(stops[_i].prepare);
    if (!stops[_i].given) record_all(stops[_i].permit);
    for (int round = 0; round < 4; round++) {
        const enum loss loss = round % 2 == 0 ? LOST_REQUEST : LOST_REPLY;

        (void)snprintf(line, sizeof line, "%s%s", stops[_i].stop, round < 2 ? "" : " --out=r");
        interrupt(loss, line);
        if (loss == LOST_REQUEST) records(without_file);
        record_all(stops[_i].permit);
        records(line);
        (void)remove("r");
        record_all(stops[_i].permit);
        interrupt(LOST_REPLY, line);
        fetches_receipt(line);
        (void)remove("r");
        record_all(stops[_i].permit);
    }
}
END_TEST

START_TEST(a_stop_that_comes_too_late_is_not_confirmed_by_an_old_one)
{
    static const struct {
        const char *before[5], *stop, *after[4];
    } late[] = {
        {{REQUEST, APPROVE}, UNVOTE, {APPROVE, PROMOTE}},
        {{REQUEST}, REJECT, {REQUEST, APPROVE, PROMOTE}},
        {{REQUEST, APPROVE, PROMOTE, START}, FAIL, {START, ACTIVATE}},
    };

    record_all(late[_i].before);
    interrupt(LOST_REPLY, late[_i].stop);
    record_all(late[_i].after);
    expect(TALLY_E_NOT_FOUND, late[_i].stop);
}
END_TEST

START_TEST(a_stop_for_one_environment_does_not_stand_for_another)
{
    records("request m/1 --environment=staging --key=ann");
    records(APPROVE);
    records("promote m/1 --environment=staging --key=ann");
    team_approve("m/1");
    interrupt((enum loss)_i, WITHDRAW "staging");
    records(WITHDRAW "production");
    expect(TALLY_E_NOT_APPROVED, "check a --environment=production");
    expect(TALLY_E_NOT_FOUND, WITHDRAW "production");
    expect(0, WITHDRAW "staging");
}
END_TEST

START_TEST(an_earlier_denial_does_not_refuse_a_stop)
{
    static const char line[] = "quarantine m/1 --cause=safety --key=oda";

    interrupt(LOST_REPLY, line);
    records("role grant --principal=oda --role=reviewer" ADMINS);
    records(line);
}
END_TEST

START_TEST(a_named_receipt_keeps_the_file_that_was_in_its_way)
{
    if (_i == 0) cli_run_write_text("r.pending", "damaged");
    if (_i == 1) interrupt(LOST_REQUEST, REQUEST " --out=r");
    expect(0, REVOKE " --out=r --dry-run");
    ck_assert(cli_run_exists("r.pending"));
    records(REVOKE " --out=r");
    ck_assert(cli_run_exists("r") && cli_run_exists("r.2.pending"));
    team_answer("a", "revoked");
}
END_TEST

START_TEST(an_unsent_rollback_yields_only_to_that_of_a_new_deployment)
{
    static const char line[] = "deploy rollback --endpoint=e --cause=quality --key=ops";

    team_adapter("b", 2, "");
    team_register("m/2", "b", "");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
    team_deploy("m/2", "b");
    interrupt(LOST_REQUEST, line);
    records("deploy rollback --endpoint=e --cause=health --key=ops --ack=committed");
    expect(TALLY_E_DENIED, line);
    team_deploy("m/2", "b");
    records(line);
}
END_TEST

START_TEST(a_signed_retirement_holds_until_its_artifact_returns)
{
    static const char line[] = "append r.pending --ack=committed";

    team_adapter("b", 2, "");
    team_register("m/2", "b", "");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
    interrupt(LOST_REPLY, "deploy retire --endpoint=e --key=ops --out=r");
    team_deploy("m/2", "b");
    expect(0, line);
    if (_i == 0) team_deploy("m/1", "a");
    if (_i == 1) records("deploy rollback --endpoint=e --to=m/1 --cause=quality --key=ops");
    expect(TALLY_E_CONFLICT, line);
}
END_TEST

/* `unrelated` leaves the stop in force, and `undoing` gives the permission back. */
static const struct {
    const char *prepare[4], *stop, *unrelated, *undoing;
} signed_stops[] = {
    {{ALIAS "best"}, UNALIAS, ALIAS "other", ALIAS "best"},
    {{REQUEST, APPROVE}, UNVOTE, ALIAS "other", APPROVE},
    {{REQUEST}, "withdraw m/1 --key=ann", ALIAS "other", REQUEST},
    {{SERVICE, DELEGATE},
     "delegation revoke --principal=ci --key=ann",
     ALIAS "other",
     DELEGATE},
    {{GRANT("author")},
     "role revoke --principal=eve --role=author" ADMINS,
     GRANT("auditor"),
     GRANT("author")},
};

START_TEST(a_signed_stop_is_confirmed_only_while_it_stands)
{
    static const char repeat[] = "append r.pending --ack=committed";
    char line[256];

    (void)snprintf(line, sizeof line, "%s --out=r", signed_stops[_i].stop);
    record_all(signed_stops[_i].prepare);
    interrupt(LOST_REPLY, line);
    records(signed_stops[_i].unrelated);
    expect(0, repeat);
    records(signed_stops[_i].undoing);
    expect(TALLY_E_CONFLICT, repeat);
}
END_TEST

START_TEST(a_retry_recognises_only_its_own_quarantine)
{
    char line[256];

    records("quarantine m/1 --cause=safety --key=rob --json");
    (void)snprintf(
        line, sizeof line,
        "override --subject=model/m/version/1 --event=%.64s --file=paper --key=rob --with=ria",
        strstr(cli_run_out, "\"event_hash\": \"") + strlen("\"event_hash\": \""));
    interrupt(LOST_REPLY, QUARANTINE);
    records(line);
    fetches_receipt(QUARANTINE);
}
END_TEST

START_TEST(a_repeated_rollback_for_safety_succeeds_only_while_it_stops)
{
    static const char line[] =
        "deploy rollback --endpoint=e --from=m/2 --cause=safety --key=ops --ack=committed";

    team_adapter("b", 2, "");
    team_register("m/2", "b", "");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
    team_deploy("m/2", "b");
    if (_i == 0) {
        records("deploy rollback --endpoint=e --cause=quality --key=ops");
    } else {
        records(line);
        expect(0, line);
        team_approve("m/2");
    }
    expect(TALLY_E_CONFLICT, line);
}
END_TEST

START_TEST(a_rollback_from_before_level_9_stands_for_no_stop)
{
    static const char line[] =
        "deploy rollback --endpoint=e --from=m/2 --cause=safety --key=ops --ack=committed";

    team_open(8);
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_register("m/1", "a", "");
    team_register("m/2", "b", "");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
    team_deploy("m/2", "b");
    records(line);
    expect(0, line);
    policy_run_upgrade(&ledger_cluster.run, 9);
    expect(TALLY_E_CONFLICT, line);
    team_close();
}
END_TEST

START_TEST(a_stop_that_faults_names_another_way)
{
    ledger_cluster.refuse = TALLY_E_FAULT;
    expect(TALLY_E_FAULT, REVOKE " --out=r");
    ck_assert_ptr_nonnull(
        strstr(cli_run_err, "nothing was stopped; instead, run 'tally quarantine'"));
    ck_assert(cli_run_exists("r.pending"));
    records(QUARANTINE " --out=r");
    interrupt(LOST_REQUEST, REVOKE);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "the stop is not confirmed"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_stop_leftovers");
    TCase *cases = tcase_create("all");

    cli_shared_fixture(cases, set_up, team_close);
    tcase_add_loop_test(cases, a_stop_ends_the_present_permission_and_its_retry_records_nothing,
                        0, COUNT(stops));
    tcase_add_loop_test(cases, a_stop_that_comes_too_late_is_not_confirmed_by_an_old_one, 0, 3);
    tcase_add_loop_test(cases, a_stop_for_one_environment_does_not_stand_for_another, 0, 2);
    tcase_add_test(cases, an_earlier_denial_does_not_refuse_a_stop);
    tcase_add_loop_test(cases, a_named_receipt_keeps_the_file_that_was_in_its_way, 0, 2);
    tcase_add_test(cases, an_unsent_rollback_yields_only_to_that_of_a_new_deployment);
    tcase_add_loop_test(cases, a_signed_retirement_holds_until_its_artifact_returns, 0, 2);
    tcase_add_loop_test(cases, a_signed_stop_is_confirmed_only_while_it_stands, 0,
                        COUNT(signed_stops));
    tcase_add_test(cases, a_retry_recognises_only_its_own_quarantine);
    tcase_add_loop_test(cases, a_repeated_rollback_for_safety_succeeds_only_while_it_stops, 0,
                        2);
    tcase_add_test(cases, a_stop_that_faults_names_another_way);
    suite_add_tcase(suite, cases);
    TCase *upgraded = tcase_create("upgraded");

    tcase_set_timeout(upgraded, 60);
    tcase_add_test(upgraded, a_rollback_from_before_level_9_stands_for_no_stop);
    suite_add_tcase(suite, upgraded);
    return check_main(suite);
}
