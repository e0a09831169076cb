/* Goal: from feature level 8 on, a release or an override falls with the key of a result that
 * the policy needed for it, and with no other. A stop never falls.
 * Method: commands against a ledger in memory. A status proof must give each answer too. */
#include <stdio.h>
#include <string.h>

#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define ADMINS   "admin+everyone"
#define ENDINGS  "events: [version.released, correction.recorded]"
#define EVIDENCE "clauses: [{evidence: {kind: safety, by: [evaluator]}}]"
#define REQUIRED "require: tested, " ENDINGS ", " EVIDENCE
#define PASS     "evaluate m/1 --category=safety --suite=retest --tests=report --result=passed"
#define STOP     "quarantine m/1 --cause=safety"

static const char *const endings[] = {"release m/1 --report=report",
                                      "override --subject=model/m/version/1 --file=report"};

/* Approve m/1, publish the rule, and return the index of the next record. */
static uint64_t begin(uint32_t level, const char *rule)
{
    char text[512];

    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=d");
    team_approve("m/1");
    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [admin, evaluator]\n"
                   "rules: [{id: 1200, permit: anybody}, {id: 1300, %s}]\n",
                   rule);
    cli_run_write_text("own.yaml", text);
    team_do(ADMINS, "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
    return ledger_size(ledger_cluster.run.ledger);
}

static void compromise(const char *who, uint64_t since)
{
    team_do(ADMINS, "key revoke --principal=%s --public-key=%s.pub --compromised-since=%llu",
            who, who, (unsigned long long)since);
}

START_TEST(an_ending_falls_with_its_result)
{
    const uint32_t level = 7 + (uint32_t)_i / 2;
    const uint64_t since = begin(level, REQUIRED);

    team_do("ria", STOP);
    team_denied("ria+rob", "tested", endings[_i % 2]);
    team_do("eve", PASS);
    team_do("ria+rob", "%s", endings[_i % 2]);
    team_answer("a", "yes");
    compromise("eve", since);
    team_answer("a", level == 7 ? "yes" : "quarantined");
    if (level == 7) return;
    team_do("eli", PASS);
    team_answer("a", "quarantined");
    team_do("ria+rob", "%s --event=%llu", endings[1], (unsigned long long)since);
    team_answer("a", "yes");
}
END_TEST

START_TEST(an_ending_falls_with_a_later_grant_of_the_recorder)
{
    begin(8, REQUIRED);
    team_do("ria", STOP);
    team_do("ann", PASS);
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    team_do("oda", "role grant --principal=ann --role=evaluator");
    team_do("ria+rob", "%s", endings[_i]);
    team_answer("a", "yes");
    compromise("oda", since);
    team_answer("a", "quarantined");
}
END_TEST

/* A newer pass has replaced the result, or another rule permits the ending without it. */
START_TEST(an_ending_survives_a_result_that_it_did_not_need)
{
    const bool is_replaced = _i < 2;
    const uint64_t since =
        begin(8, is_replaced ? REQUIRED : "permit: tested, " ENDINGS ", " EVIDENCE);

    team_do("ria", STOP);
    team_do("eve", PASS);
    if (is_replaced) team_do("eli", PASS);
    team_do("ria+rob", "%s", endings[_i % 2]);
    compromise("eve", since);
    team_answer("a", "yes");
}
END_TEST

START_TEST(the_report_lists_an_ending_that_fell)
{
    const uint32_t level = 7 + (uint32_t)_i / 2;
    const uint64_t since = begin(level, REQUIRED);
    const char *type = _i % 2 == 0 ? "version.released" : "correction.recorded";

    team_do("ria", STOP);
    team_do("eve", PASS);
    team_do("ria+rob", "%s", endings[_i % 2]);
    compromise("eve", since);
    cli_fleet_export();
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(cli_run("report compromised --from-log=log --trust=trust %s",
                                 i == 0 ? "" : "--state=mirror"),
                         0);
        cli_must_print("evaluation.recorded");
        ck_assert_msg((strstr(cli_run_out, type) != NULL) == (level == 8), "%s", cli_run_out);
    }
}
END_TEST

START_TEST(a_stop_survives_its_result)
{
    const uint64_t since =
        begin(8, "require: tested, events: [version.quarantined], " EVIDENCE);

    team_do("eve", PASS);
    team_do("ria", STOP);
    compromise("eve", since);
    team_answer("a", "quarantined");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli tested endings");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, team_close);
    tcase_add_loop_test(all, an_ending_falls_with_its_result, 0, 4);
    tcase_add_loop_test(all, an_ending_falls_with_a_later_grant_of_the_recorder, 0, 2);
    tcase_add_loop_test(all, an_ending_survives_a_result_that_it_did_not_need, 0, 4);
    tcase_add_loop_test(all, the_report_lists_an_ending_that_fell, 0, 4);
    tcase_add_test(all, a_stop_survives_its_result);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
