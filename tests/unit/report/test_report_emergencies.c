/* Goal: `report breakglass` lists every emergency with its own review, although it loads them
 * in groups. Method: a log with more emergencies than one group holds. */
#include <check.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/err.h>

#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/stage_run.h"

#define INCIDENT "incident/2026-17"

enum { EMERGENCIES = 260 };

static struct stage_run run;

static void add_emergency(bool reviewed)
{
    const struct tally_hash digest = fixture_hash(1);
    const uint64_t now_ms = run.run.chain.time_ms;
    struct tally_hash opening;

    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_BREAKGLASS_OPENED, FIXTURE_APPROVER, INCIDENT, &opening,
                         "{\"breakglass_opened\": {\"environment\": \"production\", "
                         "\"actions\": [\"BREAKGLASS_ACTION_QUARANTINE\"], \"expires_ms\": %u, "
                         "\"uses_max\": 1, \"review_due_ms\": %u}}",
                         now_ms + 1000, now_ms + 100000),
        0);
    if (!reviewed) return;
    run.run.chain.time_ms += 2000;
    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_BREAKGLASS_REVIEWED, FIXTURE_EVERYONE, INCIDENT, NULL,
                         "{\"breakglass_reviewed\": {\"opening\": \"%H\", \"finding\": "
                         "\"FINDING_JUSTIFIED\", \"report_digest\": \"%H\"}}",
                         &opening, &digest),
        0);
}

START_TEST(more_than_one_group)
{
    const struct fixture_spec incident = {
        .type = EVENT_INCIDENT_OPENED, .who = FIXTURE_EVERYONE, .subject = INCIDENT};
    struct log_dir dir;

    cli_run_open();
    stage_run_open(&run);
    ck_assert(ledger_run_event(&run.run, &incident, NULL)->allowed);
    for (size_t i = 0; i < EMERGENCIES; i++) add_emergency(i + 1 < EMERGENCIES);
    ledger_run_batches(&run.run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    log_dir_take(&run.run.fixture, run.run.store, &dir);
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&dir, "log");
    ck_assert_int_eq(cli_run("report breakglass --from-log=log --jobs=1 --json"), 0);
    json_t *report = json_loads(cli_run_out, 0, NULL);
    const json_t *rows = json_object_get(report, "rows");

    ck_assert_uint_eq(json_array_size(rows), EMERGENCIES);
    for (size_t i = 0; i < EMERGENCIES; i++)
        ck_assert_str_eq(json_string_value(json_object_get(json_array_get(rows, i), "review")),
                         i + 1 < EMERGENCIES ? "reviewed in time" : "review overdue");
    json_decref(report);
    stage_run_close(&run);
    cli_run_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_emergencies");
    TCase *all = tcase_create("all");

    tcase_add_test(all, more_than_one_group);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
