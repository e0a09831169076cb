/* Goal: a report that was recorded before a failure, a retraction or a miss does not end it,
 * and every other result is recorded. Method: commands against a ledger in memory. */
#include <jansson.h>
#include <stdio.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define TESTED  EVALUATE "--version=m/1 --report="
#define CHECKED "attest --subject=dataset/d --check=nightly "
#define DBT(day, status)                                                                       \
    "{\"metadata\": {\"dbt_version\": \"1.11.0\", \"invocation_id\": \"" day "\", "            \
    "\"dbt_schema_version\": \"https://schemas.getdbt.com/dbt/run-results/v6.json\"}, "        \
    "\"args\": {\"which\": \"test\"}, \"results\": [{\"unique_id\": \"test.a.b\", "            \
    "\"status\": \"" status "\"}]}"
#define RETRACTION                                                                             \
    "{\"subject\": \"%s\", \"refs\": [{\"rel\": \"REL_CORRECTS\", \"event_hash\": \"%s\"}], "  \
    "\"attestation_retracted\": {\"cause\": \"RETRACTION_CAUSE_MISTAKE\"}}"

static unsigned long long records(void)
{
    return ledger_size(ledger_cluster.run.ledger);
}

static void must_refuse(const char *who, const char *line)
{
    const unsigned long long before = records();

    cli_as(who, TALLY_E_INVALID, line);
    cli_must_say("--ran-again");
    ck_assert_uint_eq(records(), before);
}

static void write_reports(void)
{
    cli_run_write_text("mon.json", "{\"auc\": 0.91, \"f1\": 0.5}");
    cli_run_write_text("bad.json", "{\"auc\": 0.51}");
    cli_run_write_text("fair.json", "{\"auc\": 0.75}");
    cli_run_write_text("wed.json", "{\"auc\": 0.93}");
}

/* Returns the record of Monday's pass, on which the approval of m/1 depends. */
static unsigned long long approve_at(uint32_t level)
{
    evidence_open_at(level);
    write_reports();
    evidence_publish(AUC);
    team_do("eve", TESTED "mon.json");
    team_do("ops", PROMOTE "m/1");
    return records() - 2;
}

static const char *const failures[] = {
    TESTED "bad.json", EVALUATE "--version=m/1 --result=failed",
    EVALUATE "--version=m/2 --report=bad.json", /* a copy */
};

START_TEST(an_old_report_ends_no_failure)
{
    (void)approve_at(_i < (int)COUNT(failures) ? LEVEL_NEWEST : 7);
    team_do("eli", "%s", failures[_i % (int)COUNT(failures)]);
    must_refuse("eve", TESTED "mon.json");
    must_refuse("eli", TESTED "mon.json");
    must_refuse("eli", TESTED "mon.json --once");
    must_refuse("eve", TESTED "mon.json --select=auc --result=passed");
    must_refuse("eve", TESTED "mon.json --dry-run");
    must_refuse("eve", EVALUATE "--version=m/2 --report=mon.json");
    team_answer("a", "evaluation_failed");
    team_do("eve", TESTED "mon.json --ran-again");
    team_answer("a", "yes");
    team_do("eve", TESTED "mon.json");
    team_close();
}
END_TEST

START_TEST(a_report_that_was_denied_as_late_ends_no_failure)
{
    (void)approve_at(LEVEL_NEWEST);
    team_do("eve", TESTED "wed.json --draft");
    json_auto_t *draft = json_loads(cli_run_out, 0, nullptr);

    ck_assert_int_eq(json_object_set_new(draft, "claimed_time_ms", json_integer(1)), 0);
    ck_assert_int_eq(json_dump_file(draft, "waited.json", 0), 0);
    team_do("eli", TESTED "bad.json");
    cli_as("eve", TALLY_E_DENIED, "append waited.json --ack=committed");
    must_refuse("eve", TESTED "wed.json");
    team_close();
}
END_TEST

START_TEST(a_report_that_ends_nothing_is_recorded)
{
    (void)approve_at(LEVEL_NEWEST);
    team_do("eve", TESTED "mon.json");
    team_do("eli", TESTED "bad.json");
    team_do("eli", TESTED "wed.json");
    team_answer("a", "yes");
    team_do("eve", TESTED "mon.json");
    team_do("eli", OTHER_TESTS "--version=m/1 --result=failed");
    team_do("eve", TESTED "mon.json");
    team_do("eve", EVALUATE "--version=m/1 --result=passed --metrics=auc=0.91");
    team_close();
}
END_TEST

START_TEST(a_failure_is_always_recorded)
{
    (void)approve_at(LEVEL_NEWEST);
    team_do("eli", TESTED "bad.json");
    team_do("eli", TESTED "bad.json");
    team_do("eve", TESTED "mon.json --result=failed");
    team_do("eli", TESTED "wed.json");
    team_do("eli", TESTED "bad.json");
    team_answer("a", "evaluation_failed");
    must_refuse("eli", TESTED "wed.json");
    team_close();
}
END_TEST

START_TEST(a_retracted_pass_is_not_restored)
{
    team_do("eve", RETRACT "m/1 --event=%llu", approve_at(LEVEL_NEWEST));
    must_refuse("eve", TESTED "mon.json");
    must_refuse("eli", TESTED "mon.json");
    must_refuse("eli", EVALUATE "--version=m/2 --report=mon.json");
    team_answer("a", "evidence_retracted");
    team_do("eve", TESTED "mon.json --ran-again");
    team_answer("a", "yes");
    team_do("eve", TESTED "mon.json");
    team_close();
}
END_TEST

START_TEST(the_retraction_of_another_report_matters_while_it_stops)
{
    const bool is_depended_on = _i == 1;

    (void)approve_at(LEVEL_NEWEST);
    const unsigned long long other = records();

    team_do("eve", TESTED "wed.json");
    if (is_depended_on) team_do("ops", PROMOTE "m/1");
    team_do("eve", RETRACT "m/1 --event=%llu", other);
    team_answer("a", is_depended_on ? "evidence_retracted" : "yes");
    if (is_depended_on)
        must_refuse("eve", TESTED "mon.json");
    else
        team_do("eve", TESTED "mon.json");
    team_close();
}
END_TEST

START_TEST(an_old_report_replaces_no_miss)
{
    evidence_open_at(LEVEL_NEWEST);
    write_reports();
    evidence_publish_rules(
        "  - {id: 1200, require: strict, events: [stage.transitioned], environments: "
        "[production], clauses: [" AUC "]}\n"
        "  - {id: 1201, require: lenient, events: [stage.transitioned], environments: "
        "[staging], clauses: [{evidence: {kind: quality, suite: holdout, metrics: "
        "[{name: auc, at_least: 0.7}]}}]}\n");
    team_do("eve", TESTED "mon.json");
    team_do("eve", TESTED "fair.json");
    must_refuse("eve", TESTED "mon.json");
    team_do("eve", TESTED "fair.json");
    team_do("eve", TESTED "wed.json");
    team_do("eve", TESTED "mon.json");
    team_do("ops", PROMOTE "m/1");
    team_close();
}
END_TEST

START_TEST(an_old_data_check_ends_no_failure)
{
    team_open(LEVEL_NEWEST);
    cli_run_write_text("mon.json", DBT("mon", "pass"));
    cli_run_write_text("tue.json", DBT("tue", "fail"));
    cli_run_write_text("wed.json", DBT("wed", "pass"));
    team_do("eve", CHECKED "mon.json");
    team_do("eve", CHECKED "mon.json");
    team_do("eli", CHECKED "tue.json");
    must_refuse("eve", CHECKED "mon.json");
    must_refuse("eli", CHECKED "mon.json");
    team_do("eli", CHECKED "tue.json");
    team_do("eve", CHECKED "%s", _i == 0 ? "wed.json" : "mon.json --ran-again");
    team_do("eve", CHECKED "mon.json");
    team_close();
}
END_TEST

START_TEST(a_retracted_document_is_not_restored)
{
    static const char *const subjects[] = {"dataset/d", "base/b", "model/m/version/1"};
    char line[128], text[512];

    evidence_open_at(LEVEL_NEWEST);
    (void)snprintf(line, sizeof line, "attest --subject=%s --kind=model-card report",
                   subjects[_i]);
    team_do("eve", "%s --json", line);
    json_auto_t *recorded = json_loads(cli_run_out, 0, nullptr);

    (void)snprintf(text, sizeof text, RETRACTION, subjects[_i],
                   json_string_value(json_object_get(recorded, "event_hash")));
    cli_run_write_text("retraction.json", text);
    team_do("eve", "append retraction.json");
    must_refuse("eve", line);
    team_do("eve", "%s --ran-again", line);
    team_do("eve", "%s", line);
    team_close();
}
END_TEST

START_TEST(a_retracted_data_check_does_not_return_under_another_name)
{
    char text[512];

    evidence_open_at(LEVEL_NEWEST);
    cli_run_write_text("mon.json", DBT("mon", "pass"));
    team_do("eve", CHECKED "mon.json --json");
    json_auto_t *recorded = json_loads(cli_run_out, 0, nullptr);

    (void)snprintf(text, sizeof text, RETRACTION, "dataset/d",
                   json_string_value(json_object_get(recorded, "event_hash")));
    cli_run_write_text("retraction.json", text);
    team_do("eve", "append retraction.json");
    must_refuse("eve", "attest --subject=dataset/d mon.json");
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli old reports");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, an_old_report_ends_no_failure, 0, COUNT(failures) + 1);
    tcase_add_test(all, a_report_that_was_denied_as_late_ends_no_failure);
    tcase_add_test(all, a_report_that_ends_nothing_is_recorded);
    tcase_add_test(all, a_failure_is_always_recorded);
    tcase_add_test(all, a_retracted_pass_is_not_restored);
    tcase_add_loop_test(all, the_retraction_of_another_report_matters_while_it_stops, 0, 2);
    tcase_add_test(all, an_old_report_replaces_no_miss);
    tcase_add_loop_test(all, an_old_data_check_ends_no_failure, 0, 2);
    tcase_add_loop_test(all, a_retracted_document_is_not_restored, 0, 3);
    tcase_add_test(all, a_retracted_data_check_does_not_return_under_another_name);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
