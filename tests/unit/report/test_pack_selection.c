/* Goal: a pack of an old ledger omits routine records and says so, but has every failure,
 * breach and stop. Method: batches of nightly results in a ledger in memory; each pack is made
 * from an audit and from a saved state. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/write/pack_work.h"
#include "auditor/log/mirror/mirror_internal.h"
#include "program/allocated.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"

#define AS       cli_fleet_as
#define EVALUATE "evaluate --category=quality --suite=holdout --tests=report "
#define DECEMBER " --from=2023-12-01 --to=2024-01-01"

enum {
    BATCH = 200,
    TOO_MANY = PACK_CLASS_MAX + BATCH,
    MISSES = 12, /* the state keeps only eight failures of a test */
};

static struct ledger_run *const run = &ledger_cluster.run;

static void setup(void)
{
    cli_fleet_open();
    cli_run_write_text("own.yaml",
                       "name: own\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n"
                       "  - {id: 1200, require: gate, events: [stage.transitioned], subjects: "
                       "[model/a], clauses: [{evidence: {kind: quality, suite: holdout, "
                       "metrics: [{name: auc, at_least: 0.8}]}}]}\n"
                       "  - {id: 1300, require: watch, events: [monitoring.reported], clauses: "
                       "[{monitor: {kind: drift, metrics: [{name: psi, at_most: 0.2}]}}]}\n");
    AS("admin", 0, "policy publish --policy=own --file=own.yaml --with=everyone");
    cli_fleet_wait(2);
    cli_fleet_register("a/1", 1, "");
    AS("everyone", 0, EVALUATE "--version=a/1 --metrics=auc=0.9");
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/1", "");
}

/* Records one event, and returns its index. */
static uint64_t record(const char *line)
{
    const uint64_t index = ledger_size(run->ledger);

    AS("everyone", 0, "%s", line);
    return index;
}

static const char *restart_payload(const struct tally_hash *root, bool stopped)
{
    return fixture_payload(&run->fixture,
                           "{\"deployment_observed\": {\"manifest_root\": \"%H\", "
                           "\"observed_ms\": 1700000000000, \"replica\": \"restarts\", "
                           "\"method\": \"OBSERVATION_METHOD_FILES\"%s}}",
                           root, stopped ? ", \"stopped\": true" : "");
}

/* Records a multiple of BATCH events about the artifact of a/1. Returns the index
 * of the first one. */
static uint64_t flood(enum event_type type, const char *subject, uint32_t count)
{
    const uint64_t first = ledger_size(run->ledger);
    struct tally_manifest manifest;
    struct bytes events[BATCH];

    ck_assert_int_eq(tally_manifest_read("a1", NULL, NULL, &manifest, NULL), TALLY_OK);
    struct fixture_spec spec = {.type = type,
                                .who = FIXTURE_EVALUATOR,
                                .subject = subject,
                                .manifest_root = &manifest.root};

    if (type == EVENT_MONITORING_REPORTED)
        spec.payload = fixture_payload(
            &run->fixture,
            "{\"monitoring_reported\": {\"manifest_root\": \"%H\", \"report_digest\": \"%H\", "
            "\"kind\": \"MONITORING_KIND_QUALITY\", \"outcome\": "
            "\"MONITORING_OUTCOME_WITHIN\", \"from_ms\": 1, \"to_ms\": 2}}",
            &manifest.root, &manifest.root);
    for (uint32_t done = 0; done < count; done += BATCH) {
        for (uint32_t i = 0; i < BATCH; i++) {
            if (type == EVENT_DEPLOYMENT_OBSERVED)
                spec.payload = restart_payload(&manifest.root, i % 2 == 1);
            events[i] = fixture_event(&run->fixture, &spec);
        }
        const struct bytes batch =
            fixture_batch(&run->fixture, FIXTURE_EVALUATOR, events, BATCH);

        ledger_run_batches(run, &batch, 1, false);
        ck_assert(run->result.events[BATCH - 1].allowed);
    }
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    tally_manifest_free(&manifest);
    return first;
}

static void has(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part) != NULL, "no '%s' in:\n%.2000s", part, text);
}

static bool has_record(uint64_t index)
{
    return cli_run_exists(PACK_FILE("pack", PACK_PATH(index)));
}

/* Writes and verifies the folder "pack". The command must print `note`. Returns the page. */
static const char *make(const char *options, const char *note)
{
    static const char *const sources[] = {"--out=pack", "--out=again --state=mirror"};

    cli_fleet_export();
    for (size_t i = 0; i < 2; i++) {
        const int status = cli_run("report pack --from-log=log --trust=trust --jobs=1 %s %s",
                                   sources[i], options);

        ck_assert_msg(status == 0, "%s", cli_run_err);
        has(cli_run_err, note);
    }
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
    /* The page lists every record, so both packs have the same ones. */
    ck_assert_int_eq(rename("again/evidence.html", "pack/evidence.html"), 0);
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
    return (const char *)cli_run_read("pack/evidence.html").data;
}

/* The misses are recorded as passed, and the state has forgotten the first ones. */
START_TEST(every_failure_stays)
{
    uint64_t misses[MISSES], passes[MISSES];

    for (size_t i = 0; i < MISSES; i++) {
        misses[i] = record(EVALUATE "--version=a/1 --result=passed --metrics=auc=0.5");
        passes[i] = record(EVALUATE "--version=a/1 --result=passed --metrics=auc=0.9");
    }
    const uint64_t first = flood(EVENT_EVALUATION_RECORDED, "model/a/version/1", TOO_MANY);
    const uint64_t newest = ledger_size(run->ledger) - 1;
    const char *page = make(_i == 0 ? "--version=a/1" : "--environment=production",
                            "older evaluations that did not fail");

    for (size_t i = 0; i < MISSES; i++)
        ck_assert(has_record(misses[i]) && has_record(passes[i]));
    ck_assert(!has_record(first + BATCH) && has_record(newest));
    has(page, " of 5,229 records about <bdi>model/a/version/1<");
    ck_assert_ptr_null(strstr(page, "every record about this version"));
    has(cli_run_out, "omitted    at least 5");
}
END_TEST

START_TEST(a_replaced_breach_stays)
{
#define MONITOR "monitor --endpoint=e --root=a1 --kind=drift --report=report --from=2023-11-15 "
    const uint64_t breach = record(MONITOR "--to=2023-11-16 --metrics=psi=0.9");

    (void)record(MONITOR "--to=2023-11-16T01:00 --metrics=psi=0.8");
    (void)record(MONITOR "--to=2023-11-16T02:00 --metrics=psi=0.1");
    const uint64_t first = flood(EVENT_MONITORING_REPORTED, "endpoint/e", TOO_MANY);

    (void)make("--environment=production", "older monitoring reports without a breach");
    ck_assert(has_record(breach) && !has_record(first));
}
END_TEST

/* Nothing in December names the environment, but a/1 still serves there. */
START_TEST(an_interval_has_earlier_stops_but_no_routine)
{
    const uint64_t first = flood(EVENT_EVALUATION_RECORDED, "model/a/version/1", 2 * BATCH);
    const uint64_t miss = record(EVALUATE "--version=a/1 --metrics=auc=0.5");
    const uint64_t stop = record("quarantine --version=a/1 --cause=safety");

    cli_fleet_wait(20);
    const uint64_t pass = record(EVALUATE "--version=a/1 --metrics=auc=0.9");
    const char *page = make(
        _i == 0 ? "--version=a/1" DECEMBER : "--environment=production" DECEMBER, "verify");

    ck_assert(has_record(miss) && has_record(stop) && has_record(pass));
    ck_assert(!has_record(first + BATCH));
    has(page, "From outside that period");
    has(cli_run_out, "model/a/version/1 may not run in production");
}
END_TEST

/* c/1 was replaced before December, a/1 after it, and c/2 served only later. */
START_TEST(a_past_interval_covers_what_was_live)
{
    cli_fleet_register("c/1", 2, "");
    cli_fleet_approve("c/1");
    cli_fleet_deploy("c/1", "");
    AS("everyone", 0, "deploy rollback --endpoint=e --cause=capacity");
    cli_fleet_wait(20);
    const uint64_t miss = record(EVALUATE "--version=a/1 --metrics=auc=0.5");
    const uint64_t incident =
        record("incident open --incident=i --severity=low --kind=harm --about=model/a");

    AS("everyone", 0, "incident close --incident=i --resolution=fixed --report=report");
    cli_fleet_wait(40);
    cli_fleet_register("c/2", 3, "");
    cli_fleet_approve("c/2");
    cli_fleet_deploy("c/2", "");
    (void)make("--environment=production" DECEMBER, "verify");
    ck_assert(has_record(miss) && has_record(incident));
    has(cli_run_out, "model/a/version/1 may not run in production");
    ck_assert_ptr_null(strstr(cli_run_out, "model/c/"));
}
END_TEST

/* c/1 and c/2 have one artifact. Deploying c/1 again replaces its first deployment. */
/* A reader cannot tell whether such a pack lacks a replica that never stopped. */
START_TEST(a_selection_of_observations_shows_no_stop)
{
    (void)flood(EVENT_DEPLOYMENT_OBSERVED, "endpoint/e", TOO_MANY);
    (void)record("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(20);
    cli_fleet_register("a/2", 2, "");
    cli_fleet_export();
    ck_assert_int_eq(
        cli_run("report pack --from-log=log --trust=trust --out=pack --version=a/1 "
                "--from=2023-11-01 --to=2023-12-01"),
        0);
    has(cli_run_err,
        "1 version was recorded as deployed while a stop applied. The pack may have "
        "only a selection of the observations, so it does not tell what was running");
}
END_TEST

/* Each of 20 enforcing gates observes a/1 once a day. Returns the index of the first record. */
static uint64_t renew_daily(uint32_t days)
{
    enum { REPLICAS = 20 };
    const uint64_t first = ledger_size(run->ledger);
    struct fixture_spec spec = {
        .type = EVENT_DEPLOYMENT_OBSERVED, .who = FIXTURE_EVALUATOR, .subject = "endpoint/e"};
    struct tally_manifest manifest;
    struct bytes events[REPLICAS];
    char replica[8];

    ck_assert_int_eq(tally_manifest_read("a1", NULL, NULL, &manifest, NULL), TALLY_OK);
    for (uint32_t day = 0; day < days; day++) {
        for (unsigned i = 0; i < REPLICAS; i++) {
            (void)snprintf(replica, sizeof replica, "r%u", i);
            spec.payload = fixture_payload(
                &run->fixture,
                "{\"deployment_observed\": {\"manifest_root\": \"%H\", \"replica\": \"%s\", "
                "\"observed_ms\": 1700000000000, \"method\": \"OBSERVATION_METHOD_FILES\", "
                "\"gate_mode\": \"GATE_MODE_ENFORCE\"}}",
                &manifest.root, replica);
            events[i] = fixture_event(&run->fixture, &spec);
        }
        const struct bytes batch =
            fixture_batch(&run->fixture, FIXTURE_EVALUATOR, events, REPLICAS);

        ledger_run_batches(run, &batch, 1, false);
        ck_assert(run->result.events[REPLICAS - 1].allowed);
        cli_fleet_wait(1);
    }
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    tally_manifest_free(&manifest);
    return first;
}

/* A year has more renewals than a class may have, and a quarter has fewer. */
START_TEST(renewals_change_neither_the_size_nor_the_periods)
{
    const uint64_t anchor =
        record("anchor --endpoint=e --kind=inference --root=bytes --entries-count=2 "
               "--from=2023-11-15 --to=2023-11-16");

    (void)record("anchor --endpoint=e --kind=inference --root=bytes --entries-count=2 "
                 "--from=2023-11-16 --to=2023-11-16T01:00");
    const uint64_t first = renew_daily(_i == 2 ? 90 : 365);

    cli_fleet_register("a/2", 2, "");
    const char *page = make(_i == 0 ? "--version=a/1" : "--environment=production", "");
    uint32_t count = 0;

    for (uint64_t i = first; i < ledger_size(run->ledger); i++) count += has_record(i);
    ck_assert_uint_lt(count, 150);
    ck_assert(has_record(first) && has_record(anchor) == (_i != 0));
    ck_assert_ptr_null(strstr(page, "only a selection"));
    ck_assert_int_eq(cli_run("verify --json --trust=trust pack"), 0);
    has(cli_run_out, "\"stopped_ms\": 0");
    has(cli_run_out, _i == 2 ? "\"running_ms\": 7776" : "\"running_ms\": 31536");
    ck_assert_int_eq(cli_run("report statement --from-log=log --trust=trust --json"), 0);
    has(cli_run_out, "\"state\": \"enforcing\"");
}
END_TEST

/* Restarts before the interval need not be in the pack. */
START_TEST(only_the_last_earlier_stop_stays)
{
    const uint64_t first = flood(EVENT_DEPLOYMENT_OBSERVED, "endpoint/e", BATCH);

    cli_fleet_wait(50);
    cli_fleet_register("a/2", 2, "");
    has(make("--environment=production" DECEMBER, ""), "observed stopped for 31 days");
    ck_assert(has_record(first + BATCH - 2) && !has_record(first + BATCH - 3));
}
END_TEST

START_TEST(a_retirement_ends_only_its_own_deployment)
{
    const bool retires_both = _i == 1;

    cli_fleet_register("c/1", 2, "");
    AS("author", 0, "register --model=c --version=2 --base=base/b c1");
    cli_fleet_approve("c/1");
    cli_fleet_approve("c/2");
    for (int i = 0; i < 3; i++) {
        AS("everyone", 0, "deploy start --endpoint=e --version=c/%d --deployment=d%d",
           1 + i % 2, i);
        AS("everyone", 0, "deploy activate --endpoint=e --root=c1 --add");
    }
    AS("everyone", 0, "deploy retire --endpoint=e --version=c/1");
    if (retires_both) AS("everyone", 0, "deploy retire --endpoint=e --version=c/2");
    cli_fleet_wait(20);
    const uint64_t failure = record(EVALUATE "--version=c/2 --result=failed");

    cli_fleet_wait(40);
    cli_fleet_deploy("a/1", "");
    (void)make("--environment=production" DECEMBER, "verify");
    ck_assert(has_record(failure) != retires_both);
    ck_assert((strstr(cli_run_out, "model/c/version/2 may not run") != NULL) != retires_both);
}
END_TEST

/* A log has required records, results, reports, anchors and supporting records. */
enum {
    EACH = 100,
    RESULTS_FROM = PACK_RECORDS_MAX - EACH,
    REPORTS_FROM = RESULTS_FROM + EACH,
    ANCHORS_FROM = REPORTS_FROM + EACH,
    SUPPORT_FROM = ANCHORS_FROM + EACH,
    LOG_SIZE = SUPPORT_FROM + EACH,
};

static void support_newest_report(struct pack_work *work, uint32_t first)
{
    if (first == work->count || work->records[first] != ANCHORS_FROM - 1) return;
    for (uint64_t i = SUPPORT_FROM; i < LOG_SIZE; i++) pack_choose(work, i);
}

/* The newest results take half of the free space, and the support of the reports does not fit.
 * Only the choice is tested, because a full pack takes long to write. */
START_TEST(optional_records_never_prevent_a_pack)
{
    static const struct export_checkpoint checkpoint = {.checkpoint.size = LOG_SIZE};
    static struct report report = {.checkpoint = &checkpoint};
    static uint16_t marks[LOG_SIZE];
    static struct pack_work work = {.report = &report, .marks = marks, .to = LOG_SIZE};

    for (uint64_t i = 0; i < SUPPORT_FROM; i++) {
        const uint16_t type = i < RESULTS_FROM   ? EVENT_DEPLOYMENT_STARTED
                              : i < REPORTS_FROM ? EVENT_EVALUATION_RECORDED
                              : i < ANCHORS_FROM ? EVENT_MONITORING_REPORTED
                                                 : EVENT_OPLOG_ANCHORED;

        pack_offer(&work, "endpoint/e",
                   (struct mirror_match){.index = i, .type = type, .allowed = true});
    }
    pack_choose_optional(&work, support_newest_report);
    ck_assert_int_eq(work.err, TALLY_OK);
    ck_assert_str_eq(report.refusal.text, "");
    ck_assert_uint_eq(work.count, RESULTS_FROM + EACH / 2);
    for (uint64_t i = RESULTS_FROM; i < LOG_SIZE; i++)
        ck_assert(pack_is_chosen(&work, i) ==
                  (i >= RESULTS_FROM + EACH / 2 && i < REPORTS_FROM));
}
END_TEST

static enum tally_err count_record(void *count, const struct replay_item *item)
{
    (void)item;
    ++*(uint64_t *)count;
    return TALLY_OK;
}

/* The reader must find this failure and no other. Returns how many records it replayed. */
static uint64_t find_failure(struct mirror_reader *reader, uint64_t index)
{
    struct arena *arena = arena_or_stop();
    struct mirror_matches found;
    uint64_t replayed = 0;

    ck_assert_int_eq(mirror_find_adverse(reader, mirror_reader_size(reader), count_record,
                                         &replayed, arena, &found, NULL),
                     TALLY_OK);
    ck_assert_uint_eq(found.count, 1);
    ck_assert_uint_eq(found.items[0].index, index);
    arena_close(arena);
    return replayed;
}

START_TEST(a_state_without_the_index_is_replayed_once)
{
    const uint64_t miss = record(EVALUATE "--version=a/1 --metrics=auc=0.5");
    struct output output = {.out = stdout, .err = stderr, .json = true};
    const struct mirror_options options = {
        .output = &output, .directory = "mirror", .threads = 1};
    struct mirror *mirror = NULL;
    struct mirror_reader *reader = NULL;
    struct audit_result result;

    (void)make("--version=a/1", "verify");
    ck_assert_int_eq(mirror_open(&options, &mirror, NULL), TALLY_OK);
    ck_assert_int_eq(mirror_verify(mirror, &result), TALLY_OK);
    ck_assert_int_eq(mirror_reader_open(mirror, &reader, NULL), TALLY_OK);
    ck_assert_uint_eq(find_failure(reader, miss), 0);
    mirror->adverse_from = result.resumed; /* as if an earlier release had saved it */
    ck_assert_uint_gt(find_failure(reader, miss), 0);
    ck_assert_uint_eq(find_failure(reader, miss), 0);
    ck_assert_int_eq(truncate("mirror/state/earlier-failures", TALLY_HASH_BYTES), 0);
    ck_assert_uint_gt(find_failure(reader, miss), 0);
    mirror_reader_close(reader);
    mirror_close(mirror);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pack_selection");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_loop_test(all, every_failure_stays, 0, 2);
    tcase_add_test(all, a_replaced_breach_stays);
    tcase_add_loop_test(all, an_interval_has_earlier_stops_but_no_routine, 0, 2);
    tcase_add_test(all, a_past_interval_covers_what_was_live);
    tcase_add_loop_test(all, a_retirement_ends_only_its_own_deployment, 0, 2);
    tcase_add_test(all, a_selection_of_observations_shows_no_stop);
    tcase_add_loop_test(all, renewals_change_neither_the_size_nor_the_periods, 0, 3);
    tcase_add_test(all, only_the_last_earlier_stop_stays);
    tcase_add_test(all, optional_records_never_prevent_a_pack);
    tcase_add_test(all, a_state_without_the_index_is_replayed_once);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
