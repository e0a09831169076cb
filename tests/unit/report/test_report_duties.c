/* Goal: auditors hear which bytes an endpoint served at any time, which duties are late, and
 * what was done in emergencies. Method: one story of a version from approval to retirement, one
 * step a day, and questions between the steps. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/err.h>
#include <time.h>

#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/stage_run.h"

#define DAY_MS   UINT64_C(86400000)
#define VERSION  "model/m/version/1"
#define INCIDENT "incident/2026-17"

static struct stage_run run;
static struct tally_hash first, newer, other; /* bytes */
static json_t *report;

/* ---- the story ---- */

static void on_day(uint32_t day)
{
    run.run.chain.time_ms = FIXTURE_TIME_MS + day * DAY_MS;
}

static void deploy(const char *name, const char *version, const struct tally_hash *bytes,
                   const struct tally_hash *transition)
{
    ck_assert_uint_eq(stage_run_append(&run, EVENT_DEPLOYMENT_STARTED, FIXTURE_EVERYONE,
                                       "endpoint/e", NULL,
                                       "{\"deployment_started\": {\"deployment\": \"%s\", "
                                       "\"version\": \"%s\", \"manifest_root\": \"%H\", "
                                       "\"transition\": \"%H\"}}",
                                       name, version, bytes, transition),
                      0);
    ck_assert_uint_eq(stage_run_append(&run, EVENT_DEPLOYMENT_ACTIVATED, FIXTURE_EVERYONE,
                                       "endpoint/e", NULL,
                                       "{\"deployment_activated\": {\"deployment\": \"%s\", "
                                       "\"manifest_root\": \"%H\"}}",
                                       name, bytes),
                      0);
}

static void observe(const char *endpoint, const struct tally_hash *bytes)
{
    ck_assert_uint_eq(stage_run_append(&run, EVENT_DEPLOYMENT_OBSERVED, FIXTURE_EVERYONE,
                                       endpoint, NULL,
                                       "{\"deployment_observed\": {\"manifest_root\": \"%H\", "
                                       "\"method\": \"OBSERVATION_METHOD_FILES\", "
                                       "\"observed_ms\": %u}}",
                                       bytes, run.run.chain.time_ms),
                      0);
}

static void evaluate(const char *version, const struct tally_hash *bytes, bool failed)
{
    const struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED,
                                      .who = FIXTURE_EVALUATOR,
                                      .subject = version,
                                      .manifest_root = bytes,
                                      .failed = failed};

    ck_assert(ledger_run_event(&run.run, &spec, NULL)->allowed);
}

/* Days 1 to 6: deployed, seen, replaced, something else seen, rolled back, retired. */
static void tell_endpoints(void)
{
    const struct stage_step two = {.version = "model/m/version/2", .root = &newer};
    const struct fixture_spec version = {.type = EVENT_VERSION_REGISTERED,
                                         .who = FIXTURE_AUTHOR,
                                         .subject = two.version,
                                         .base = &run.base,
                                         .manifest_root = &newer};
    const struct fixture_spec endpoint = {.type = EVENT_ENDPOINT_REGISTERED,
                                          .who = FIXTURE_EVERYONE,
                                          .subject = "endpoint/f",
                                          .parent = "staging"};
    struct tally_hash transition = stage_run_reach(&run, (struct stage_step){0});

    on_day(1);
    deploy("d1", VERSION, &first, &transition);
    evaluate(VERSION, &first, false);
    on_day(2);
    observe("endpoint/e", &first);
    on_day(3);
    ck_assert(ledger_run_event(&run.run, &version, NULL)->allowed);
    transition = stage_run_reach(&run, two);
    deploy("d2", two.version, &newer, &transition);
    on_day(4);
    observe("endpoint/e", &other);
    evaluate(two.version, &newer, true);
    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_EVALUATION_RECORDED, FIXTURE_EVALUATOR, two.version, NULL,
                         "{\"evaluation_recorded\": {\"category\": \"CATEGORY_QUALITY\", "
                         "\"suite\": \"loans\", \"suite_digest\": \"%H\", \"manifest_root\": "
                         "\"%H\", \"result\": \"RESULT_PASSED\"}}",
                         &newer, &newer),
        0); /* which does not answer the other one */
    stage_run_monitor(&run, &newer, "FAIRNESS", "BREACH");
    stage_run_monitor(&run, &newer, "DRIFT", "BREACH");
    stage_run_monitor(&run, &newer, "DRIFT", "WITHIN");
    on_day(5);
    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_DEPLOYMENT_ROLLED_BACK, FIXTURE_EVERYONE, "endpoint/e",
                         NULL,
                         "{\"deployment_rolled_back\": {\"deployment\": \"d2\", \"from_root\": "
                         "\"%H\", \"to_root\": \"%H\", \"cause\": "
                         "\"DEPLOYMENT_FAULT_QUALITY\"}}",
                         &newer, &first),
        0);
    on_day(6);
    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_DEPLOYMENT_RETIRED, FIXTURE_EVERYONE, "endpoint/e", NULL,
                         "{\"deployment_retired\": {\"deployment\": \"d2\", \"manifest_root\": "
                         "\"%H\"}}",
                         &first),
        0);
    ck_assert(ledger_run_event(&run.run, &endpoint, NULL)->allowed);
    observe("endpoint/f", &other);
}

static struct tally_hash open_emergency(uint32_t review_days)
{
    struct tally_hash opening;
    const uint64_t now_ms = run.run.chain.time_ms;

    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_BREAKGLASS_OPENED, FIXTURE_APPROVER, INCIDENT, &opening,
                         "{\"breakglass_opened\": {\"environment\": \"production\", "
                         "\"actions\": [\"BREAKGLASS_ACTION_QUARANTINE\"], \"expires_ms\": %u, "
                         "\"uses_max\": 1, \"review_due_ms\": %u}}",
                         now_ms + 1000, now_ms + review_days * DAY_MS),
        0);
    return opening;
}

/* An emergency as its cause. */
static void quarantine(const char *version, const struct tally_hash *bytes,
                       const struct tally_hash *emergency)
{
    const struct event_ref cause = {.rel = REL_CAUSED_BY, .event_hash = *emergency};
    char payload[512], hex[65];
    const struct fixture_spec spec = {.type = EVENT_VERSION_QUARANTINED,
                                      .who = FIXTURE_APPROVER,
                                      .subject = version,
                                      .payload = payload,
                                      .refs = &cause,
                                      .refs_count = 1};

    bytes_hex(bytes->bytes, sizeof bytes->bytes, hex);
    snprintf(payload, sizeof payload,
             "{\"version_quarantined\": {\"manifest_root\": \"%s\", \"cause\": "
             "\"QUARANTINE_CAUSE_SAFETY\"}}",
             hex);
    ck_assert(ledger_run_event(&run.run, &spec, NULL)->allowed);
}

/* Day 7: an emergency for one use, reviewed on day 8. What was done once it was used up names
 * it, too, but was not done under it. Day 8: another one. */
static void tell_emergencies(void)
{
    const struct fixture_spec incident = {
        .type = EVENT_INCIDENT_OPENED, .who = FIXTURE_EVERYONE, .subject = INCIDENT};
    struct tally_hash opening;

    on_day(7);
    ck_assert(ledger_run_event(&run.run, &incident, NULL)->allowed);
    opening = open_emergency(2);
    quarantine(VERSION, &first, &opening);
    quarantine("model/m/version/2", &newer, &opening);
    on_day(8);
    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_BREAKGLASS_REVIEWED, FIXTURE_EVERYONE, INCIDENT, NULL,
                         "{\"breakglass_reviewed\": {\"opening\": \"%H\", \"finding\": "
                         "\"FINDING_JUSTIFIED\", \"report_digest\": \"%H\"}}",
                         &opening, &first),
        0);
    (void)open_emergency(1);
}

/* Two things are committed to; both shall be gone by day 9, and one is. */
static void tell_erasures(void)
{
    for (uint32_t i = 0; i < 2; i++) {
        const struct event_commitment commitment = {fixture_hash(77 + i), 0};
        const struct fixture_spec note = {
            .type = EVENT_ANNOTATION_ADDED, .who = FIXTURE_AUTHOR, .commitment = &commitment};
        struct tally_hash target, request;

        ck_assert(ledger_run_event(&run.run, &note, &target)->allowed);
        ck_assert_uint_eq(
            stage_run_append(&run, EVENT_ERASURE_REQUESTED, FIXTURE_AUTHOR, VERSION, &request,
                             "{\"erasure_requested\": {\"target\": \"%H\", \"commitments\": "
                             "[\"%H\"], \"ground\": \"ERASURE_GROUND_OBJECTION\", \"due_ms\": "
                             "%u}}",
                             &target, &commitment.hash, FIXTURE_TIME_MS + 9 * DAY_MS),
            0);
        if (i > 0) continue;
        ck_assert_uint_eq(
            stage_run_append(&run, EVENT_ERASURE_EXECUTED, FIXTURE_AUTHOR, VERSION, NULL,
                             "{\"erasure_executed\": {\"request\": \"%H\", \"commitments\": "
                             "[\"%H\"], \"method\": \"ERASURE_METHOD_DESTROYED\"}}",
                             &request, &commitment.hash),
            0);
    }
}

static void setup(void)
{
    struct log_dir dir;

    first = fixture_hash(1);
    newer = fixture_hash(21);
    other = fixture_hash(22);
    cli_run_open();
    stage_run_open(&run);
    tell_endpoints();
    tell_emergencies();
    tell_erasures();
    on_day(10);
    ledger_run_batches(&run.run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run.run.ledger, NULL), TALLY_OK);
    log_dir_take(&run.run.fixture, run.run.store, &dir);
    cli_run_write("trust", paper_trust_of(&run.run.fixture, 0), 0644);
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&dir, "log");
}

static void teardown(void)
{
    json_decref(report);
    report = NULL;
    stage_run_close(&run);
    cli_run_close();
}

/* ---- questions ---- */

/* The rows of a report, as they were right after that day began: its records are in. */
static size_t ask(const char *words, uint32_t day)
{
    const time_t seconds = (time_t)(FIXTURE_TIME_MS / 1000 + day * DAY_MS / 1000);
    char at[64] = "";
    struct tm tm;
    int status;

    if (day > 0) (void)strftime(at, sizeof at, "--at=%FT%T.001", gmtime_r(&seconds, &tm));
    status = cli_run("report %s %s --from-log=log --trust=trust --jobs=1 --json", words, at);
    ck_assert_msg(status == 0, "%s: %d: %s", words, status, cli_run_err);
    json_decref(report);
    report = json_loads(cli_run_out, 0, NULL);
    ck_assert(json_is_true(json_object_get(json_object_get(report, "covers"), "complete")));
    return json_array_size(json_object_get(report, "rows"));
}

static const char *cell(size_t row, const char *column)
{
    const json_t *value =
        json_object_get(json_array_get(json_object_get(report, "rows"), row), column);

    ck_assert_msg(json_is_string(value), "no text %s in row %zu of %s", column, row,
                  cli_run_out);
    return json_string_value(value);
}

static bool has_root(size_t row, const char *column, const struct tally_hash *root)
{
    char hex[65] = "";

    if (root != NULL) bytes_hex(root->bytes, sizeof root->bytes, hex);
    return strcmp(cell(row, column), hex) == 0;
}

START_TEST(live)
{
    const struct {
        uint32_t day;
        const char *state, *version;
        const struct tally_hash *root, *seen;
        const char *may_run;
    } rows[] = {
        {1, "deployed", VERSION, &first, NULL, "yes"},
        {2, "observed", VERSION, &first, &first, "yes"},
        {3, "deployed", "model/m/version/2", &newer, NULL, "yes"},
        {4, "differs", "model/m/version/2", &newer, &other, "no"},
        {5, "deployed", VERSION, &first, NULL, "yes"},
        {6, "nothing", "", NULL, NULL, ""},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_uint_ge(ask("live", rows[i].day), 1);
        ck_assert_str_eq(cell(0, "endpoint"), "endpoint/e");
        ck_assert_str_eq(cell(0, "environment"), "production");
        ck_assert_str_eq(cell(0, "state"), rows[i].state);
        ck_assert_str_eq(cell(0, "version"), rows[i].version);
        ck_assert(has_root(0, "manifest_root", rows[i].root));
        ck_assert(has_root(0, "observed_root", rows[i].seen));
        ck_assert_str_eq(cell(0, "may_run"), rows[i].may_run);
    }
    ck_assert_uint_eq(ask("live", 0), 2);
    ck_assert_str_eq(cell(1, "endpoint"), "endpoint/f");
    ck_assert_str_eq(cell(1, "state"), "only observed");
    ck_assert(has_root(1, "observed_root", &other));
    ck_assert_str_eq(cell(1, "may_run"), "no");
    ck_assert_str_eq(cell(1, "why"), "this artifact was never registered as a version");
}
END_TEST

/* What was evaluated, approved and deployed is the same; of the other version is nothing. */
START_TEST(one_digest)
{
    char hex[65];
    const json_t *row;
    uint32_t deployments = 0;
    size_t i;

    bytes_hex(first.bytes, sizeof first.bytes, hex);
    ck_assert_uint_gt(ask("bundle --version=" VERSION, 0), 8);
    json_array_foreach(json_object_get(report, "rows"), i, row)
    {
        const json_t *details = json_object_get(row, "details");
        const json_t *root = json_object_get(details, "manifest_root");

        if (strcmp(cell(i, "part"), "deployment") == 0) deployments++;
        if (root != NULL) ck_assert_str_eq(json_string_value(root), hex);
    }
    ck_assert_uint_eq(deployments, 4); /* started, activated, rolled back to, retired */
}
END_TEST

/* The bytes were judged on day 1, and nobody watches them. */
START_TEST(overdue_evaluations)
{
    ck_assert_uint_eq(ask("overdue", 2), 0);
    ck_assert_uint_eq(ask("overdue --max-age=1d1ms", 2), 0); /* exactly so old */
    ck_assert_uint_eq(ask("overdue --max-age=1d", 2), 2);
    ck_assert_str_eq(cell(0, "what"), "evaluation");
    ck_assert_str_eq(cell(0, "subject"), VERSION);
    ck_assert_str_eq(cell(0, "note"), "the newest evaluation is too old");
    ck_assert_str_eq(cell(1, "what"), "monitoring");
    ck_assert_str_eq(cell(1, "subject"), "endpoint/e");
    ck_assert_uint_eq(ask("overdue", 3), 1);
    ck_assert_str_eq(cell(0, "note"), "this artifact has no evaluation");
    ck_assert_uint_eq(ask("overdue", 4), 3);
    ck_assert_str_eq(cell(0, "note"),
                     "the newest evaluation of the suite 'suite' did not pass");
    ck_assert_str_eq(cell(1, "note"), "a report found a breach (FAIRNESS)");
    ck_assert(has_root(2, "manifest_root", &other)); /* only observed, and never evaluated */
    ck_assert_int_eq(cli_run("report overdue --from-log=log --max-age=old"), TALLY_E_INVALID);
}
END_TEST

START_TEST(overdue_duties)
{
    ck_assert_uint_eq(ask("overdue", 8), 1); /* what was observed at endpoint/f */
    ck_assert_uint_eq(ask("overdue --on=2023-11-23", 0), 3);
    ck_assert_str_eq(cell(1, "what"), "review");
    ck_assert_str_eq(cell(1, "subject"), INCIDENT);
    ck_assert_str_eq(cell(1, "late_by"), "1h46m");
    ck_assert_str_eq(cell(2, "what"), "erasure");
    ck_assert_str_eq(cell(2, "note"), "1 of 1 files have not been destroyed");
}
END_TEST

START_TEST(breakglass)
{
    ck_assert_uint_eq(ask("breakglass", 0), 2);
    ck_assert_str_eq(cell(0, "by"), "principal/approver");
    ck_assert_str_eq(cell(0, "review"), "reviewed in time");
    ck_assert_str_eq(cell(0, "reviewed_by"), "principal/everyone");
    ck_assert_str_eq(cell(0, "finding"), "FINDING_JUSTIFIED");
    const json_t *done =
        json_object_get(json_array_get(json_object_get(report, "rows"), 0), "done");
    ck_assert_uint_eq(json_array_size(done), 1);
    ck_assert_ptr_nonnull(
        strstr(json_string_value(json_array_get(done, 0)), ":version.quarantined:" VERSION));
    const uint64_t index = strtoull(json_string_value(json_array_get(done, 0)), NULL, 10);
    ck_assert_str_eq(cell(1, "review"), "review overdue");
    ck_assert_int_eq(
        cli_run("policy explain --from-log=log --index=%llu", (unsigned long long)index), 0);
    ck_assert_ptr_nonnull(
        strstr(cli_run_out, "emergency  the action was taken in an emergency"));
    ck_assert_uint_eq(ask("breakglass --from=2023-11-22T22:00", 0), 1);
    ck_assert_str_eq(cell(0, "review"), "review overdue");
    ck_assert_int_eq(cli_run("report breakglass --from-log=log --csv"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "\"BREAKGLASS_ACTION_QUARANTINE\""));
}
END_TEST

/* The version is deployed on the 15th at 22:13. A date is its first moment, unless its end is
 * meant; the report says which moment it took. */
START_TEST(end_of_a_day)
{
    ck_assert_uint_eq(ask("live --at=2023-11-15", 0), 1);
    ck_assert_str_eq(cell(0, "state"), "nothing");
    ck_assert_uint_eq(ask("live --on=2023-11-15", 0), 1);
    ck_assert_str_eq(cell(0, "state"), "deployed");
    ck_assert_str_eq(
        json_string_value(json_object_get(json_object_get(report, "covers"), "moment")),
        "2023-11-16T00:00:00.000Z");
    ck_assert_int_eq(cli_run("report live --from-log=log --on=2023-11-15"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "moment     2023-11-16T00:00:00.000Z\n"));
    ck_assert_int_eq(cli_run("report live --from-log=log"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, ", now\n"));
    ck_assert_int_eq(cli_run("report live --from-log=log --on=2023-11-15T12:00"),
                     TALLY_E_INVALID);
    ck_assert_int_eq(cli_run("report live --from-log=log --on=2023-11-15 --at=2023-11-15"),
                     TALLY_E_INVALID);
}
END_TEST

/* People need not scroll past a compiled policy; programs get all of it. */
START_TEST(brief)
{
    ck_assert_int_eq(cli_run("report changes --from-log=log --verbose"), 0);
    ck_assert_ptr_null(strstr(cli_run_out, "policy=0a0"));
    ck_assert_ptr_nonnull(strstr(cli_run_out, "; see 'tally policy explain --version=1')"));
    ck_assert_int_eq(cli_run("report changes --from-log=log --csv"), 0);
    ck_assert_uint_gt(strcspn(strstr(cli_run_out, "policy=0a0"), " \""), 256);
}
END_TEST

/* How many rows are about a subject, or below it. */
static uint32_t rows_about(const char *subject)
{
    const json_t *row;
    uint32_t count = 0;
    size_t i;

    json_array_foreach(json_object_get(report, "rows"), i, row)
    {
        if (strncmp(cell(i, "subject"), subject, strlen(subject)) == 0) count++;
    }
    return count;
}

START_TEST(of_an_environment)
{
    ck_assert_uint_eq(ask("live --environment=production", 0), 1);
    ck_assert_str_eq(cell(0, "endpoint"), "endpoint/e");
    ck_assert_uint_eq(ask("live --environment=environment/staging", 0), 1);
    ck_assert_str_eq(cell(0, "endpoint"), "endpoint/f");
    /* Itself, its endpoint with two deployments, a roll-back and an end; requests, approvals
     * and transitions of two versions; an incident, its emergencies and a review. */
    ck_assert_uint_eq(ask("changes --environment=production", 0), 23);
    ck_assert_uint_eq(rows_about("endpoint/e"), 12);
    ck_assert_uint_eq(rows_about("model/m/version/"), 6);
    ck_assert_uint_eq(rows_about(INCIDENT), 4);
    ck_assert_uint_eq(ask("changes --environment=staging", 0), 3);
    ck_assert_uint_eq(rows_about("endpoint/f"), 2);
    ck_assert_uint_eq(ask("breakglass --environment=staging", 0), 0);
    ck_assert_uint_eq(ask("overdue --environment=production", 0), 1); /* the review */
}
END_TEST

START_TEST(of_a_model)
{
    ck_assert_uint_eq(ask("live --model=m", 4), 2); /* differs, and deployed */
    ck_assert_uint_eq(ask("live --model=m", 0), 0); /* it is retired */
    ck_assert_uint_gt(ask("changes --model=m", 0), 20);
    ck_assert_uint_eq(rows_about("endpoint/e"), 10); /* other bytes were seen there once */
    ck_assert_uint_eq(rows_about("endpoint/f") + rows_about("environment/"), 0);
    ck_assert_uint_eq(ask("changes --model=m --environment=staging", 0), 0);
    ck_assert_uint_eq(ask("compute --model=m", 0), 0);
    /* A wrong name is no proof that nothing happened. */
    ck_assert_int_eq(cli_run("report changes --from-log=log --model=n"), TALLY_E_NOT_FOUND);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "the log does not contain model/n"));
    ck_assert_int_eq(cli_run("report changes --from-log=log --model=base/b"), TALLY_E_INVALID);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_duties");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, live);
    tcase_add_test(all, one_digest);
    tcase_add_test(all, overdue_evaluations);
    tcase_add_test(all, overdue_duties);
    tcase_add_test(all, breakglass);
    tcase_add_test(all, end_of_a_day);
    tcase_add_test(all, brief);
    tcase_add_test(all, of_an_environment);
    tcase_add_test(all, of_a_model);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
