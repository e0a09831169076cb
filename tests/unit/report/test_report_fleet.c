/* Goal: reports and evidence packs cover everything that is serving, and agree with
 * `tally check`. Method: commands against a real ledger in memory, then reports on its
 * export. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/log/cluster.h"
#include "auditor/review/dossier.h"
#include "auditor/review/dossier_usage.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define AS       cli_fleet_as
#define EVALUATE "evaluate --version=a/1 --tests=report --result=passed "
#define OVERRIDE "override --file=report --with=approver --subject="
#define WITHDRAW "dataset withdraw --dataset=d --scope=all --records-count=1 --effective="

static json_t *report;

static void teardown(void)
{
    json_decref(report);
    report = NULL;
    cli_people_close();
}

static void go_live(const char *version, uint32_t seed, const char *options)
{
    cli_fleet_register(version, seed, "--trained-on=d");
    cli_fleet_approve(version);
    cli_fleet_deploy(version, options);
}

/* Returns the number of rows. */
static size_t ask(const char *words)
{
    const int status = cli_run("report %s --from-log=log --trust=trust --jobs=1 --json", words);

    ck_assert_msg(status == 0, "%s: %d: %s", words, status, cli_run_err);
    json_decref(report);
    report = json_loads(cli_run_out, 0, NULL);
    return json_array_size(json_object_get(report, "rows"));
}

static void expect(size_t row, const char *column, const char *want)
{
    const char *text = json_string_value(
        json_object_get(json_array_get(json_object_get(report, "rows"), row), column));

    ck_assert_msg(text != NULL && strcmp(text, want) == 0, "row %zu has no %s '%s':\n%.3000s",
                  row, column, want, cli_run_out);
}

START_TEST(live_has_everything_that_is_serving)
{
    static const char *const rows[][3] = {
        {"differs", "", "unknown"},
        {"observed", "model/a/version/1", ""},
        {"deployed", "model/c/version/1", "revoked"},
        {"rolling out", "model/a/version/2", ""},
        {"alias", "model/c/version/1", "revoked"},
    };

    go_live("a/1", 1, "");
    go_live("c/1", 2, "--add");
    cli_fleet_register("a/2", 3, "");
    cli_fleet_approve("a/2");
    AS("everyone", 0, "deploy start --endpoint=e --version=a/2");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a1 --claimed-version=a/1");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=bytes --add");
    AS("everyone", 0,
       "alias set --model=c --alias=best --environment=production --version=c/1");
    AS("everyone", 0,
       "alias set --model=a --alias=gone --environment=production --version=a/1");
    AS("everyone", 0, "alias remove --model=a --alias=gone --environment=production");
    AS("everyone", 0, "revoke --version=c/1 --cause=safety --with=approver");
    cli_fleet_export();
    ck_assert_uint_eq(ask("live --on=2023-11-14 --environment=production"), 5);
    for (size_t i = 0; i < 5; i++) {
        expect(i, "state", rows[i][0]);
        expect(i, "version", rows[i][1]);
        expect(i, "reason", rows[i][2]);
        expect(i, "may_run", rows[i][2][0] == '\0' ? "yes" : "no");
    }
    expect(1, "observed_version", "model/a/version/1");
    expect(4, "alias", "model/c@best");
    ck_assert_uint_eq(ask("live --environment=staging"), 0);
    ck_assert_uint_eq(ask("overdue --on=2023-11-14"), 5); /* none of them was evaluated */
}
END_TEST

START_TEST(replicas_of_one_artifact_share_a_row)
{
    go_live("a/1", 1, "");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=bytes --replica=x");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=bytes --replica=y");
    AS("everyone", 0,
       "observe --endpoint=e --method=files --root=a1 --replica=z --claimed-version=a/1");
    AS("everyone", 0,
       "observe --endpoint=e --method=files --root=a1 --replica=gone --claimed-version=a/1");
    AS("everyone", 0, "observe --endpoint=e --root=a1 --replica=gone --stopped");
    cli_fleet_export();
    ck_assert_uint_eq(ask("live"), 2);
    expect(0, "replicas", "x y");
    expect(1, "replicas", "z");
    expect(1, "observed_version", "model/a/version/1");
    ck_assert_uint_eq(ask("overdue --on=2023-11-14"), 2); /* neither was evaluated */
}
END_TEST

START_TEST(deadlines_pass_without_a_record)
{
    go_live("a/1", 1, "");
    AS("author", 0, WITHDRAW "2023-12-01");
    cli_fleet_export();
    ck_assert_uint_eq(ask("live --at=2023-12-30"), 1);
    expect(0, "may_run", "yes");
    expect(0, "valid_until", "2023-12-31T00:00:00.000Z");
    cli_must_print("\"type\": \"data_withdrawal\"");
    ck_assert_int_eq(cli_run("report live --at=2023-12-30 --from-log=log --csv"), 0);
    cli_must_print(",\"data_withdrawal\",\"\",\"not observed\",");
    ck_assert_uint_eq(ask("live --at=2023-12-31"), 1);
    expect(0, "reason", "data_withdrawn");
    ck_assert_uint_eq(ask("live"), 1); /* by the clock */
    expect(0, "reason", "data_withdrawn");
}
END_TEST

START_TEST(overdue_ages_each_suite)
{
    go_live("a/1", 1, "");
    AS("evaluator", 0, EVALUATE "--category=fairness --suite=groups");
    cli_fleet_wait(10);
    AS("evaluator", 0, EVALUATE "--category=quality --suite=accuracy");
    cli_fleet_export();
    ck_assert_uint_eq(ask("overdue --max-age=5d --on=2023-11-25"), 2);
    expect(0, "suite", "groups");
    expect(0, "late_by", "6d1h46m");
    expect(1, "what", "monitoring");
}
END_TEST

/* Only a start after a stop begins a new wait for the first monitoring report. */
START_TEST(a_renewal_postpones_no_monitoring)
{
    static const char observe[] =
        "observe --endpoint=e --method=files --root=bytes --add --gate-mode=enforce";

    AS("everyone", 0, "%s --replica=x", observe);
    AS("everyone", 0, "%s --replica=y", observe);
    cli_fleet_wait(10);
    if (_i == 1) AS("everyone", 0, "observe --endpoint=e --replica=x --stopped");
    AS("everyone", 0, "%s --replica=x", observe);
    AS("everyone", 0, "%s --replica=y", observe);
    cli_fleet_export();
    (void)ask("overdue --max-age=5d --on=2023-11-25");
    ck_assert_int_eq(out_find(json_object_get(report, "rows"), "what", "monitoring") != NULL,
                     _i == 0);
    (void)ask("inventory --max-age=5d --on=2023-11-25");
    cli_must_print(_i == 0 ? "\"monitoring_overdue\": true" : "\"monitoring_overdue\": false");
    cli_must_print(_i == 0 ? "\"since\": \"2023-11-14" : "\"since\": \"2023-11-24");
}
END_TEST

START_TEST(overdue_lists_expired_approvals)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_register("a/2", 2, "");
    cli_fleet_approve("a/1");
    cli_fleet_approve("a/2");
    cli_fleet_wait(50);
    cli_fleet_approve("a/2");
    cli_fleet_export();
    ck_assert_uint_eq(ask("overdue --on=2024-02-01"), 0);
    ck_assert_uint_eq(ask("overdue --on=2024-03-01 --environment=production"), 1);
    expect(0, "what", "approval");
    expect(0, "subject", "model/a/version/1");
    ck_assert_uint_eq(ask("overdue"), 2);
}
END_TEST

/* ---- evidence packs ---- */

/* The page of a new pack, which must verify, without its markup. */
static const char *pack_text(const char *what)
{
    static char text[256 * 1024];
    char words[128];
    size_t size = 0;

    (void)snprintf(words, sizeof words, "pack --out=pack %s", what);
    cli_fleet_export();
    (void)ask(words);
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
    for (const char *at = (const char *)cli_run_read("pack/evidence.html").data; *at != '\0';
         at++) {
        if (*at == '<') at = strchr(at, '>');
        if (*at != '>' && size + 1 < sizeof text) text[size++] = *at;
    }
    text[size] = '\0';
    return text;
}

static void expect_text(const char *page, const char *text)
{
    ck_assert_msg(strstr(page, text) != NULL, "the page lacks '%s'", text);
}

START_TEST(pack_has_findings_under_other_names)
{
    go_live("a/1", 1, "");
    cli_fleet_register("c/1", 1, "");
    AS("everyone", 0, "revoke --version=c/1 --cause=safety --with=approver");
    const char *page =
        pack_text(_i == 0 ? "--version=model/a/version/1" : "--environment=production");
    expect_text(page, "everyone revoked model/c/version/1");
    if (_i == 0) expect_text(page, "model/a/version/1 contains weights of this version");
}
END_TEST

START_TEST(pack_tells_starts_from_stops)
{
    AS("everyone", 0, "observe --endpoint=e --method=files --root=bytes --replica=x");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=report --replica=x --add");
    AS("everyone", 0, "observe --endpoint=e --root=bytes --replica=x --stopped");
    AS("everyone", 0, "observe --endpoint=e --replica=x --stopped");
    const char *page = pack_text("--environment=production");

    expect_text(page, "that replica x of endpoint/e serves the artifact ");
    expect_text(page, "that replica x of endpoint/e stopped serving the artifact ");
    expect_text(page, "that replica x of endpoint/e stopped.");
}
END_TEST

START_TEST(pack_tells_what_records_mean)
{
    go_live("a/1", 1, "--add");
    cli_fleet_approve("a/1");
    AS("approver", 0, "withdraw --version=a/1 --approval --environment=production");
    cli_fleet_approve("a/1");
    AS("author", 0, WITHDRAW "2023-01-01");
    AS("everyone", 0, OVERRIDE "dataset/d");
    AS("everyone", 0, OVERRIDE "dataset/d --for=a/1");
    AS("everyone", 0, OVERRIDE "dataset/d --entirely");
    const char *page = strstr(pack_text("--version=model/a/version/1"), "\nSummary\n");
    const char *withdrawal =
        strstr(page, "approver withdrew the approval of model/a/version/1 in production.");

    ck_assert_ptr_nonnull(withdrawal);
    ck_assert(strstr(page, "renewed the approval of model/a/version/1 in production") <
              withdrawal);
    expect_text(page, "renewed the approval");
    expect_text(page, "d-a1, in addition to the deployments already live there");
    expect_text(page,
                "overrode the withdrawal of dataset/d for artifacts that had already served");
    expect_text(page, "overrode a record about dataset/d, only for model/a/version/1.");
    expect_text(page, "overrode a record about dataset/d entirely.");
}
END_TEST

/* The policy limits auc, and a/1 is live with a measured result that meets the limit. */
static void go_live_measured(void)
{
    cli_run_write_text(
        "own.yaml",
        "name: test\nroles: [admin]\nrules:\n  - {id: 1100, permit: all}\n"
        "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: [\n"
        "     {evidence: {kind: quality, metrics: [{name: auc, at_least: 0.8}]}}]}\n");
    AS("admin", 0, "policy publish --policy=test --file=own.yaml --with=everyone");
    cli_fleet_register("a/1", 1, "");
    AS("evaluator", 0,
       "evaluate --version=a/1 --tests=report --category=quality --suite=s "
       "--metrics=auc=0.9");
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/1", "");
}

START_TEST(thresholds_decide_what_passed)
{
    static const char miss[] = "auc is 0.5, but must be at least 0.8";
    const bool misses = _i == 1;

    go_live_measured();
    cli_fleet_register("c/1", 1, "");
    if (misses) AS("evaluator", 0, EVALUATE "--category=quality --suite=s --metrics=auc=0.5");
    cli_fleet_export();
    (void)ask("overdue --max-age=36500d");
    ck_assert_int_eq(strstr(cli_run_out, "did not pass") != NULL, misses);
    ck_assert_int_eq(strstr(cli_run_out, miss) != NULL, misses);
    (void)ask("bundle --version=model/a/version/1");
    ck_assert_int_eq(strstr(cli_run_out, miss) != NULL, misses);
    (void)ask("bundle --version=model/c/version/1"); /* the same weights */
    ck_assert_int_eq(strstr(cli_run_out, miss) != NULL, misses);
    ck_assert_ptr_null(strstr(cli_run_out, "RESULT_MEASURED"));
}
END_TEST

/* c/1 has the weights of a/1 and names no data, and a/2 is made from a/1. */
START_TEST(views_agree_on_inherited_data)
{
    go_live("a/1", 1, "");
    cli_fleet_register("c/1", 1, "");
    cli_fleet_register("a/2", 2, "--merges=a/1");
    cli_fleet_register("c/2", 3, "");
    AS("author", 0, "dataset register --dataset=copy bytes");
    AS("everyone", 0, "dataset quarantine --dataset=copy --cause=privacy");
    for (int i = 0; i < 2; i++) {
        const char *version = i == 0 ? "model/c/version/1" : "model/a/version/2";
        struct tally_diag diag = {""};
        const struct records records = {.cluster = cluster_of(NULL),
                                        .arena = ledger_cluster.run.fixture.arena,
                                        .diag = &diag};
        struct region *region = region_open();
        struct dossier *dossier = NULL;

        ck_assert_int_eq(dossier_read(records, version, NULL, true, region, &dossier),
                         TALLY_OK);
        ck_assert_uint_ge(dossier->data.count, 1);
        ck_assert_str_eq(dossier->data.items[0].subject, "dataset/d");
        ck_assert_str_eq(dossier->data.items[0].state, "in quarantine");
        region_close(region);
    }
    cli_fleet_export();
    ck_assert_uint_eq(ask("derived --dataset=d"), 3);
    expect(1, "subject", "model/c/version/1");
    ck_assert_uint_eq(ask("derived --dataset=copy"), 3);
    (void)ask("bundle --version=model/c/version/1");
    ck_assert_ptr_nonnull(strstr(cli_run_out, "dataset/d"));
    ck_assert_int_eq(
        cli_run(
            "report pack --version=model/a/version/2 --from-log=log --trust=trust --out=pack"),
        0);
    ck_assert_int_eq(cli_run("verify --trust=trust --json pack"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "dataset/d"));
    const char *page = (const char *)cli_run_read("pack/evidence.html").data;
    const char *data = strstr(strstr(page, "<dt>Built from"), "dataset/d");

    ck_assert(data != NULL && data < strstr(page, "<dt>Review"));
}
END_TEST

/* Registers a data set with the file that all of them have, or with a file of its own. */
static void export(const char *name, bool shares)
{
    char path[32];

    ck_assert_int_eq(mkdir(name, 0755), 0);
    (void)snprintf(path, sizeof path, "%s/own.csv", name);
    cli_run_write_text(path, name);
    (void)snprintf(path, sizeof path, "%s/common.csv", name);
    if (shares) cli_run_write_text(path, "common");
    AS("author", 0, "dataset register --dataset=%s %s", name, name);
}

static bool has_row(const char *event, const char *subject)
{
    const json_t *row;
    size_t i;

    json_array_foreach(json_object_get(report, "rows"), i, row)
    {
        if (strcmp(out_text_in(row, "event"), event) == 0 &&
            strcmp(out_text_in(row, "subject"), subject) == 0)
            return true;
    }
    return false;
}

START_TEST(lineage_follows_an_overlap_in_either_order)
{
    const char *used = _i == 0 ? "old" : "new", *other = _i == 0 ? "new" : "old";
    char text[64];

    export("old", true);
    export("new", true);
    export("apart", false);
    (void)snprintf(text, sizeof text, "--trained-on=%s", used);
    cli_fleet_register("a/1", 1, text);
    cli_fleet_register("a/2", 2, "--trained-on=apart");
    AS("everyone", 0, "dataset quarantine --dataset=%s --cause=privacy", other);
    cli_fleet_export();
    (void)snprintf(text, sizeof text, "derived --dataset=%s", other);
    ck_assert_uint_eq(ask(text), 1);
    expect(0, "subject", "model/a/version/1");
    (void)snprintf(text, sizeof text, "dataset/%s", other);
    (void)ask("bundle --version=model/a/version/1");
    ck_assert(has_row("dataset.quarantined", text));
    (void)ask("bundle --version=model/a/version/2");
    ck_assert(!has_row("dataset.quarantined", text));
    ck_assert_int_eq(
        cli_run(
            "report pack --version=model/a/version/1 --from-log=log --trust=trust --out=pack"),
        0);
    ck_assert_int_eq(cli_run("verify --trust=trust pack"), 0);
}
END_TEST

/* a/2 is made from a/1, and c/1 has the weights of a/1. */
START_TEST(a_bundle_has_the_findings_against_other_versions)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_register("a/2", 2, "--merges=a/1");
    cli_fleet_register("c/1", 1, "");
    AS("everyone", 0, "quarantine --version=a/1 --cause=safety");
    AS("everyone", 0, "release --version=a/1 --report=report --with=approver");
    AS("everyone", 0, "revoke --version=a/1 --cause=safety --with=approver");
    cli_fleet_export();
    (void)ask(_i == 0 ? "bundle --version=model/a/version/2"
                      : "bundle --version=model/c/version/1");
    ck_assert(has_row("version.revoked", "model/a/version/1"));
    ck_assert(has_row("version.quarantined", "model/a/version/1"));
    ck_assert(has_row("version.released", "model/a/version/1"));
}
END_TEST

START_TEST(a_bundle_has_the_failure_of_weights_that_were_saved_again)
{
    for (unsigned i = 1; i <= 3; i++) {
        const char folder[] = {'v', (char)('0' + i), '\0'};

        team_adapter(folder, i < 3 ? 1 : 2, folder);
        AS("author", 0, "register --model=a --version=%u --base=base/b %s", i, folder);
    }
    AS("evaluator", 0,
       "evaluate --version=a/1 --tests=report --result=failed --category=safety --suite=s");
    cli_fleet_export();
    (void)ask("bundle --version=model/a/version/2");
    ck_assert(has_row("evaluation.recorded", "model/a/version/1"));
    (void)ask("bundle --version=model/a/version/3");
    ck_assert(!has_row("evaluation.recorded", "model/a/version/1"));
}
END_TEST

/* A request is not compared with a version that neither serves nor may run. */
START_TEST(retired_version_is_not_in_use)
{
    struct tally_diag diag = {""};
    const struct records records = {
        .cluster = cluster_of(NULL), .arena = ledger_cluster.run.fixture.arena, .diag = &diag};
    struct region *region = region_open();
    struct dossier_usage usage;

    for (uint32_t i = 1; i <= 2; i++) {
        cli_fleet_register(i == 1 ? "a/1" : "a/2", i, "");
        cli_fleet_approve(i == 1 ? "a/1" : "a/2");
    }
    AS("everyone", 0, "retire --version=a/2 --cause=safety");
    ck_assert_int_eq(dossier_active(records, "model/a/version/3", "production", region, &usage),
                     TALLY_OK);
    ck_assert_str_eq(usage.version, "model/a/version/1");
    ck_assert(!usage.itself);
    region_close(region);
}
END_TEST

/* Each action names the open emergency, but the responder's own roles allowed the first two. */
START_TEST(breakglass_lists_only_covered_actions)
{
    go_live("a/1", 1, "");
    cli_fleet_register("c/1", 2, "");
    cli_fleet_register("c/2", 3, "");
    cli_fleet_as("author", 0, "request --version=c/2 --environment=staging");
    cli_fleet_as("approver", 0, "approve --version=c/2 --environment=staging");
    cli_fleet_as("everyone", 0, "promote --version=c/2 --environment=staging");
    cli_fleet_as("everyone", 0, "incident open --incident=i --severity=high --kind=harm");
    cli_fleet_as("everyone", 0,
                 "breakglass open --incident=i --environment=staging --uses-max=3 "
                 "--actions=quarantine,retire --expires=2023-11-15T10:00Z "
                 "--review-due=2023-11-20");
    cli_fleet_as("everyone", 0, "quarantine --version=c/1 --cause=safety --emergency=i");
    cli_fleet_as("everyone", 0, "deploy retire --endpoint=e --emergency=i");
    cli_fleet_as("everyone", 0, "quarantine --version=c/2 --cause=safety --emergency=i");
    cli_fleet_export();
    ck_assert_uint_eq(ask("breakglass"), 1);
    const json_t *done =
        json_object_get(json_array_get(json_object_get(report, "rows"), 0), "done");

    ck_assert_uint_eq(json_array_size(done), 1);
    ck_assert_ptr_nonnull(strstr(json_string_value(json_array_get(done, 0)), "c/version/2"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_fleet");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_fleet_open, teardown);
    tcase_add_loop_test(all, thresholds_decide_what_passed, 0, 2);
    tcase_add_test(all, live_has_everything_that_is_serving);
    tcase_add_test(all, replicas_of_one_artifact_share_a_row);
    tcase_add_test(all, deadlines_pass_without_a_record);
    tcase_add_test(all, overdue_ages_each_suite);
    tcase_add_loop_test(all, a_renewal_postpones_no_monitoring, 0, 2);
    tcase_add_test(all, overdue_lists_expired_approvals);
    tcase_add_test(all, views_agree_on_inherited_data);
    tcase_add_loop_test(all, lineage_follows_an_overlap_in_either_order, 0, 2);
    tcase_add_loop_test(all, a_bundle_has_the_findings_against_other_versions, 0, 2);
    tcase_add_test(all, a_bundle_has_the_failure_of_weights_that_were_saved_again);
    tcase_add_test(all, retired_version_is_not_in_use);
    tcase_add_loop_test(all, pack_has_findings_under_other_names, 0, 2);
    tcase_add_test(all, pack_tells_starts_from_stops);
    tcase_add_test(all, pack_tells_what_records_mean);
    tcase_add_test(all, breakglass_lists_only_covered_actions);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
