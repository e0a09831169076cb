/* Goal: the inventory has every model as it was at any moment, and agrees with `tally check`.
 * Method: commands against a real ledger in memory, then the report on its export. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/ledger_cluster.h"

#define AS       cli_fleet_as
#define REPORT   "report inventory --from-log=log --trust=trust --jobs=1 --state=mirror "
#define EVALUATE "evaluate --version=a/1 --tests=report --category=quality "
#define MONITOR  "monitor --endpoint=e --root=a1 --report=report --from=2023-11-01 "
#define INCIDENT "incident open --severity=high --kind=harm "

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
static size_t ask(const char *options)
{
    ck_assert_msg(cli_run(REPORT "--json %s", options) == 0, "%s: %s", options, cli_run_err);
    json_decref(report);
    report = json_loads(cli_run_out, 0, NULL);
    return json_array_size(json_object_get(report, "rows"));
}

/* `path` is below the rows, as in "0.uses.1.how". */
static const json_t *at(const char *path)
{
    const json_t *value = json_object_get(report, "rows");

    while (*path != '\0') {
        const size_t size = strcspn(path, ".");

        value = json_is_array(value) ? json_array_get(value, strtoul(path, NULL, 10))
                                     : json_object_getn(value, path, size);
        path += size + (path[size] == '.');
    }
    return value;
}

/* `want` is a string's text, the JSON of any other value, or "absent". */
static void expect(const char *path, const char *want)
{
    const json_t *value = at(path);
    char json[512] = "absent";

    if (value != NULL)
        json[json_dumpb(value, json, sizeof json - 1, JSON_ENCODE_ANY | JSON_COMPACT) %
             sizeof json] = '\0';
    const char *found = json_is_string(value) ? json_string_value(value) : json;

    ck_assert_msg(strcmp(found, want) == 0, "%s is '%s', not '%s'", path, found, want);
}

/* Asks `tally check` about each use of the report, which must describe the ledger's present. */
static void expect_agreement(size_t uses_count)
{
    static const char *const members[][2] = {{"may_run", "approved"},
                                             {"reason", "reason"},
                                             {"why", "why"},
                                             {"warnings", "warnings"},
                                             {"approvers", "approvers"},
                                             {"valid_until", "valid_until"},
                                             {"checked_version", "version"}};
    const json_t *row, *use;
    size_t i, k;

    json_array_foreach(at(""), i, row)
    {
        json_array_foreach(json_object_get(row, "uses"), k, use)
        {
            const bool deployed = strcmp(out_text_in(use, "how"), "observed") != 0;

            (void)cli_run("check --cluster=u --json --environment=%s %s%s --root=%s",
                          out_text_in(use, "environment"), deployed ? "--model=" : "",
                          deployed ? out_text_in(row, "model") : "",
                          out_text_in(use, "manifest_root"));
            json_t *answer = json_loads(cli_run_out, 0, NULL);

            for (size_t m = 0; m < COUNT(members); m++)
                ck_assert_msg(json_equal(json_object_get(use, members[m][0]),
                                         json_object_get(answer, members[m][1])),
                              "%s of use %zu.%zu differs from: %.900s%.200s", members[m][0], i,
                              k, cli_run_out, cli_run_err);
            json_decref(answer);
            uses_count--;
        }
    }
    ck_assert_uint_eq(uses_count, 0);
}

START_TEST(every_use_has_the_answer_of_a_check)
{
    go_live("a/1", 1, "");
    go_live("c/1", 2, "--add");
    for (uint32_t i = 0; i < 4; i++) {
        const char *version = (const char *[]){"a/2", "a/3", "a/4", "a/5"}[i];

        cli_fleet_register(version, 3 + i, "");
        if (i < 3) cli_fleet_approve(version);
    }
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a1 --replica=x");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a5 --replica=y");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=report --replica=z");
    AS("everyone", 0,
       "alias set --model=c --alias=best --environment=production --version=c/1");
    AS("everyone", 0, "revoke --version=c/1 --cause=safety --with=approver");
    AS("everyone", 0, "retire --version=a/4 --cause=replaced");
    AS("everyone", 0, INCIDENT "--incident=1 --about=base/b");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14"), 3);
    expect("0.status", "refused");
    expect("0.versions_count", "5");
    expect("0.refused_count", "1");
    expect("0.older_approvals", "0");
    expect("0.uses.0.version", "model/a/version/5");
    expect("0.uses.0.how", "observed");
    expect("0.uses.1.version", "model/a/version/1");
    expect("0.uses.1.may_run", "true");
    expect("0.uses.1.differs", "true");
    expect("0.uses.2.version", "model/a/version/3");
    expect("0.uses.2.how", "approved");
    expect("0.uses.3.version", "model/a/version/2");
    expect("1.uses.1.alias", "model/c@best");
    expect("1.uses.1.reason", "revoked");
    expect("2.model", "");
    expect("2.uses.0.reason", "unknown");
    expect_agreement(7);
    ck_assert_int_eq(cli_run(REPORT "--on=2023-11-14 --model=c"), 0);
    cli_must_print("model/c  SERVES BUT MAY NOT RUN\n");
    cli_must_print("MAY NOT RUN this artifact is revoked");
}
END_TEST

START_TEST(a_refused_deployment_says_whether_it_was_observed_stopped)
{
    go_live("a/1", 1, "");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a1 --replica=x");
    AS("everyone", 0, "quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(1);
    AS("everyone", 0, "observe --endpoint=e --stopped --replica=x");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14 --serving=refused"), 1);
    expect("0.uses.0.observed_stopped_since", "null");
    ck_assert_uint_eq(ask("--on=2023-11-15 --serving=refused"), 1);
    expect("0.uses.0.observed_stopped_since", "2023-11-15T22:13:20.000Z");
    ck_assert_int_eq(cli_run(REPORT), 0);
    cli_must_print("stopped since 2023-11-15");
}
END_TEST

START_TEST(each_date_has_the_state_of_that_date)
{
    cli_fleet_wait(1); /* 15 November */
    go_live("a/1", 1, "");
    AS("evaluator", 0, EVALUATE "--suite=s --result=inconclusive");
    AS("everyone", 0, MONITOR "--to=2023-11-14 --kind=drift --outcome=breach");
    cli_fleet_wait(1);
    AS("evaluator", 0, EVALUATE "--suite=s --result=passed");
    AS("everyone", 0, MONITOR "--to=2023-11-15 --kind=quality --outcome=within");
    AS("everyone", 0, "model update --model=a --owner=approver --risk-tier=high");
    AS("author", 0, "model create --model=b --owner=author --risk-tier=medium");
    AS("everyone", 0, INCIDENT "--incident=1 --about=dataset/d");
    cli_fleet_wait(1);
    AS("everyone", 0, "incident close --incident=1 --resolution=fixed --report=report");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-13"), 0);
    ck_assert_uint_eq(ask("--on=2023-11-14"), 2);
    expect("0.status", "empty");
    ck_assert_uint_eq(ask("--on=2023-11-15"), 2);
    expect("0.owner", "principal/author");
    expect("0.uses.0.evaluations.0.result", "inconclusive");
    expect("0.uses.0.monitoring.outcome", "breach");
    expect("0.incidents", "[]");
    ck_assert_uint_eq(ask("--on=2023-11-16"), 3);
    expect("0.owner", "principal/approver");
    expect("0.tier", "high");
    expect("0.uses.0.evaluations.0.result", "passed");
    expect("0.uses.0.evaluations.1", "absent");
    expect("0.uses.0.monitoring.kind", "quality");
    expect("0.uses.0.breaches.0.kind", "drift");
    expect("0.uses.0.breaches.0.endpoint", "endpoint/e");
    expect("0.incidents.0.about", "dataset/d");
    expect("0.incidents.0.severity", "high");
    expect("2.incidents", "[]");
    ck_assert_uint_eq(ask("--on=2023-11-17 --incidents=open"), 0);
    ck_assert_uint_eq(ask("--on=2023-11-17 --attention"), 1); /* the breach has not ended */
    expect("0.status", "serving");
    ck_assert_uint_eq(ask("--on=2024-02-23 --serving=refused"), 1);
    expect("0.uses.0.reason", "approval_expired");
    expect("0.uses.0.approvers", "[\"principal/approver\"]");
}
END_TEST

/* As in 'report live', a declaration takes effect with its record. */
START_TEST(a_compromise_counts_once_it_is_declared)
{
    go_live("a/1", 1, "");
    cli_fleet_wait(1);
    AS("admin", 0,
       "key revoke --principal=approver --public-key=approver.pub "
       "--compromised-since=1");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14 --serving=refused"), 0);
    ck_assert_uint_eq(ask("--on=2023-11-15 --serving=refused"), 1);
    expect("0.uses.0.reason", "key_compromised");
    expect_agreement(1);
}
END_TEST

START_TEST(lineage_follows_weights_and_not_names)
{
    cli_serving_write("corpus", 9);
    AS("author", 0, "dataset register --dataset=licensed --licence=cc-by-4.0 corpus");
    cli_fleet_register("a/1", 1, "--trained-on=licensed");
    cli_fleet_register("c/1", 1, "");
    AS("author", 0, "model create --model=h --owner=author --risk-tier=high");
    AS("author", 0, "base register --base=gpt --hosted=openai:gpt-4o-2024-08-06");
    AS("author", 0,
       "register --model=h --version=1 --base=gpt "
       "--hosted=openai:ft:gpt-4o-2024-08-06:acme::a1b2c3d4");
    AS("everyone", 0, INCIDENT "--incident=1 --about=dataset/licensed");
    cli_fleet_export();
    ck_assert_uint_eq(ask(""), 3);
    expect("1.status", "registered");
    expect("1.uses.0.may_run", "null");
    expect(
        "1.uses.0.inputs.1",
        "{\"subject\":\"dataset/"
        "licensed\",\"kind\":\"dataset\",\"link\":\"by_maker\",\"licences\":[\"cc-by-4.0\"]}");
    expect("1.incidents.0.incident", "incident/1");
    expect("2.uses.0.hosted", "openai:ft:gpt-4o-2024-08-06:acme::a1b2c3d4");
    expect("2.incidents", "[]");
}
END_TEST

START_TEST(filters_select_models)
{
    static const struct {
        const char *options, *model;
    } cases[] = {{"--tier=high", "model/scorer"},
                 {"--owner=approver", "model/scorer"},
                 {"--name=CORE", "model/scorer"},
                 {"--serving=yes", "model/a"},
                 {"--incidents=open", "model/c"},
                 {"--environment=production", "model/a"},
                 {"--model=c", "model/c"},
                 {"--serving=no --incidents=none", "model/scorer"},
                 {"--environment=staging", "absent"},
                 {"--tier=medium", "absent"}};

    go_live("a/1", 1, "");
    AS("author", 0, "model create --model=scorer --owner=approver --risk-tier=high");
    AS("everyone", 0, INCIDENT "--incident=1 --about=model/c");
    cli_fleet_export();
    for (size_t i = 0; i < COUNT(cases); i++) {
        ck_assert_uint_le(ask(cases[i].options), 1);
        expect("0.model", cases[i].model);
    }
    ck_assert_int_eq(cli_run(REPORT "--tier=medium"), 0);
    cli_must_print("only       tier=medium\n");
    ck_assert_int_eq(cli_run(REPORT "--environment=prod"), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(cli_run(REPORT "--owner=aprover"), TALLY_E_NOT_FOUND);
    cli_must_say("principal/aprover");
    ck_assert_int_eq(cli_run(REPORT "--serving=true"), TALLY_E_INVALID);
    cli_must_say("--serving=true is not valid; use yes, no or refused");
}
END_TEST

START_TEST(texts_are_present_unavailable_or_erased)
{
    cli_run_write_text("old", "An earlier purpose.");
    cli_run_write_text("purpose", "=HYPERLINK(\"x\")\nKreditprüfung\n");
    AS("author", 0, "model create --model=b --name=@信用 --owner=approver --risk-tier=low");
    AS("author", 0, "annotate --subject=model/a --kind=purpose --file=old --documents=store");
    AS("author", 0,
       "annotate --subject=model/a --kind=purpose --file=purpose --documents=store");
    AS("author", 0, "annotate --subject=model/a --kind=note --file=report --documents=store");
    AS("author", 0, "annotate --subject=model/c --kind=purpose --file=old --documents=store");
    AS("admin", 0, "principal name --principal=author --name=-Zoë --documents=store");
    AS("admin", 0, "principal name --principal=approver --name=Ada --documents=store");
    cli_fleet_wait(1);
    /* The store keeps its copies, like a backup. */
    AS("admin", 0, "erase request --subject=principal/approver --ground=objection --due=30d");
    AS("admin", 0,
       "erase execute --subject=principal/approver --method=destroyed --documents=other");
    AS("admin", 0,
       "erase request --subject=model/c --commitments=old --ground=objection --due=30d");
    AS("admin", 0, "erase execute --subject=model/c --method=destroyed --documents=other");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14 --documents=store"), 3);
    expect("0.purpose.text", "=HYPERLINK(\"x\")\nKreditprüfung");
    expect("0.people.0.name", "-Zoë");
    expect("1.purpose.state", "none");
    expect("1.people.0",
           "{\"principal\":\"principal/approver\",\"state\":\"erased\",\"name\":\"\"}");
    expect("2.purpose.state", "erased");
    expect("2.purpose.text", "");
    ck_assert_uint_eq(ask("--documents=other"), 3);
    expect("0.purpose.state", "unavailable");
    expect("0.people.0.state", "unavailable");
    ck_assert_int_eq(
        cli_run(
            "report inventory --from-log=log --jobs=1 --csv --documents=store --on=2023-11-14"),
        0);
    cli_must_print("\xef\xbb\xbf"
                   "as_of_utc,model,name,");
    cli_must_print("\r\n\"2023-11-15 "
                   "00:00:00\",\"model/a\",\"a\",\"\",\"principal/"
                   "author\",\"'-Zoë\",\"'=HYPERLINK(\"\"x\"\")\nKreditprüfung\",\"present\",");
    cli_must_print("\"model/b\",\"'@信用\",\"\",\"principal/approver\",\"[erased]\",");
}
END_TEST

START_TEST(an_incident_about_an_unknown_model_adds_no_row)
{
    AS("everyone", 0, INCIDENT "--incident=1 --about=model/ghost");
    cli_fleet_export();
    ck_assert_uint_eq(ask(""), 2);
}
END_TEST

START_TEST(a_model_is_approved_only_if_a_version_may_run)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_approve("a/1");
    cli_fleet_wait(1);
    AS("everyone", 0, "quarantine --version=a/1 --cause=safety");
    cli_fleet_export();
    (void)ask("--on=2023-11-14");
    expect("0.status", "approved");
    (void)ask("--on=2023-11-15");
    expect("0.status", "ineligible");
}
END_TEST

START_TEST(a_compromised_key_states_no_purpose)
{
    cli_run_write_text("own", "Scores;=1+1\n \"@x; y");
    cli_run_write_text("forged", "Anything");
    AS("author", 0, "annotate --subject=model/a --kind=purpose --file=own --documents=store");
    AS("approver", 0,
       "annotate --subject=model/a --kind=purpose --file=forged --documents=store");
    cli_fleet_wait(1);
    AS("admin", 0,
       "key revoke --principal=approver --public-key=approver.pub --compromised-since=1");
    cli_fleet_export();
    (void)ask("--on=2023-11-14 --documents=store");
    expect("0.purpose.text", "Anything");
    ck_assert_int_eq(cli_run(REPORT "--on=2023-11-15 --documents=store --csv"), 0);
    /* Many spreadsheets split a line at semicolons, and then ignore these quotation marks. */
    cli_must_print(",\"Scores;'=1+1\n' \"\"@x; y\",");
}
END_TEST

START_TEST(no_report_prints_an_active_character)
{
    static const char *const kinds[] = {"inventory", "changes"};
    static const char *const forms[] = {"--verbose", "--csv", "--json"};
    const char name[] = {'x', 0x1b, '[', (char)0xe2, (char)0x80, (char)0xae, 'y', '\0'};

    AS("author", 0, "model create --model=b --name=%s --owner=author --risk-tier=low", name);
    cli_fleet_export();
    for (size_t i = 0; i < COUNT(kinds) * COUNT(forms); i++) {
        const char *form = forms[i % COUNT(forms)];

        ck_assert_int_eq(cli_run("report %s --from-log=log --jobs=1 --model=b %s",
                                 kinds[i / COUNT(forms)], form),
                         0);
        cli_must_print(strcmp(form, "--json") == 0 ? "x\\u001B[\\u202Ey" : "x?[?y");
    }
}
END_TEST

START_TEST(the_only_version_says_that_it_has_ended)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_wait(1);
    AS("everyone", 0, "revoke --version=a/1 --cause=safety --with=approver");
    cli_fleet_export();
    (void)ask("--on=2023-11-14");
    expect("0.uses.0.why", "");
    (void)ask("--on=2023-11-15");
    expect("0.uses.0.why", "the version is revoked or retired");
    ck_assert_int_eq(cli_run(REPORT "--on=2023-11-15"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "the version is revoked or retired"));
}
END_TEST

START_TEST(everything_that_may_run_is_listed)
{
    for (uint32_t i = 0; i < 4; i++) {
        const char *version = (const char *[]){"a/1", "a/2", "a/3", "a/4"}[i];

        cli_fleet_register(version, 1 + i, "");
        cli_fleet_approve(version);
    }
    AS("everyone", 0, "quarantine --version=a/3 --cause=safety");
    AS("everyone", 0, "quarantine --version=a/4 --cause=safety");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14 --attention"), 1);
    expect("0.status", "approved");
    expect("0.older_approvals", "1");
    expect("0.uses.0.reason", "quarantined");
    expect("0.uses.1.version", "model/a/version/2");
    expect("0.uses.2.version", "model/a/version/1");
    expect_agreement(3);
}
END_TEST

START_TEST(what_serves_but_may_not_run_comes_first)
{
    go_live("a/1", 1, "");
    go_live("c/1", 2, "--add");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=report --replica=z");
    AS("everyone", 0, "quarantine --version=c/1 --cause=safety");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14"), 3);
    expect("0.model", "model/c");
    expect("1.model", "");
    expect("2.model", "model/a");
}
END_TEST

START_TEST(a_warning_or_a_missing_owner_needs_attention)
{
    static const char *const causes[][3] = {
        {"everyone", MONITOR "--to=2023-11-14 --kind=fairness --outcome=breach", "absent"},
        {"everyone", "deprecate --version=a/1 --cause=replaced", "absent"},
        {"admin", "principal suspend --principal=author --cause=departure", "suspended"},
        {"admin", "key revoke --principal=author --public-key=author.pub", "keys_revoked"}};

    go_live("a/1", 1, "");
    cli_fleet_wait(1);
    AS(causes[_i][0], 0, "%s", causes[_i][1]);
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2023-11-14 --attention"), 0);
    ck_assert_uint_eq(ask("--on=2023-11-15 --attention --model=a"), 1);
    expect("0.attention", "true");
    expect("0.owner_missing", causes[_i][2]);
}
END_TEST

START_TEST(an_approval_that_ends_soon_needs_attention)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_approve("a/1"); /* for 100 days */
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2024-01-01 --attention"), 0);
    ck_assert_uint_eq(ask("--on=2024-01-26 --attention"), 0);
    ck_assert_uint_eq(ask("--on=2024-02-01 --attention"), 1);
    expect("0.actions.0.command", "tally request a/1 --environment=production");
    ck_assert_uint_eq(ask("--on=2024-03-01 --attention"), 1);
    expect("0.actions.0.cause", "ineligible");
}
END_TEST

START_TEST(a_replaced_version_needs_no_attention)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_approve("a/1");
    AS("everyone", 0, "deprecate --version=a/1 --cause=replaced");
    cli_fleet_wait(60);
    go_live("a/2", 2, "");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--on=2024-02-15 --attention"), 0);
    ck_assert_uint_eq(ask("--on=2024-02-15 --model=a"), 1);
    expect("0.uses.1.warnings.0.type", "deprecated");
}
END_TEST

/* Requires that a/1 needs attention exactly if `report overdue` lists its monitoring, and that
 * both state the same due time. Returns whether it does. */
static bool is_silent(const char *day)
{
    char options[96];

    (void)snprintf(options, sizeof options, "--model=a --max-age=5d --on=%s", day);
    ck_assert_int_eq(cli_run("report overdue --from-log=log --jobs=1 --json %s", options), 0);
    json_t *overdue = json_loads(cli_run_out, 0, NULL);
    const json_t *row = out_find(json_object_get(overdue, "rows"), "what", "monitoring");
    const bool listed = row != NULL;

    ck_assert_uint_eq(ask(options), 1);
    expect("0.attention", listed ? "true" : "false");
    expect("0.uses.0.monitoring_overdue", listed ? "true" : "false");
    expect("0.uses.0.warnings", "[]");
    if (listed) expect("0.uses.0.monitoring_due", out_text_in(row, "due"));
    json_decref(overdue);
    return listed;
}

START_TEST(overdue_monitoring_needs_attention)
{
    go_live("a/1", 1, "");
    cli_fleet_wait(6); /* 20 November */
    AS("everyone", 0, MONITOR "--to=2023-11-19T12:00:00Z --kind=drift --outcome=within");
    AS("everyone", 0, MONITOR "--to=2023-11-02 --kind=quality --outcome=within");
    cli_fleet_wait(5);
    AS("everyone", 0, MONITOR "--to=2023-11-03 --kind=drift --outcome=within");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a1");
    cli_fleet_export();
    ck_assert(!is_silent("2023-11-18"));
    ck_assert(is_silent("2023-11-19"));
    ck_assert(!is_silent("2023-11-23"));
    ck_assert(is_silent("2023-11-25"));
    ck_assert_uint_eq(ask("--on=2023-11-25 --attention"), 0);
    ck_assert_int_eq(cli_run(REPORT "--on=2024-02-18"), 0);
    cli_must_print("a monitoring report was due at 2024-02-17T12:00:00");
    ck_assert_int_eq(cli_run(REPORT "--on=2024-02-18 --csv"), 0);
    cli_must_print("MONITORING OVERDUE");
}
END_TEST

START_TEST(the_filter_uses_the_tier_that_applies)
{
    AS("author", 0, "model create --model=h --owner=author --risk-tier=high");
    cli_fleet_register("h/1", 1, "");
    cli_fleet_register("a/1", 1, ""); /* the same weights */
    cli_fleet_export();
    ck_assert_uint_eq(ask("--tier=high"), 2);
    expect("0.tier", "low");
    expect("0.uses.0.tier", "high");
    ck_assert_uint_eq(ask("--tier=low"), 1);
    expect("0.model", "model/c");
}
END_TEST

/* The history keeps an incident after it is closed, with or without a mirror. */
START_TEST(the_changes_of_a_model_have_its_incidents)
{
    static const char *const abouts[] = {"endpoint/e", "base/b", "dataset/d",
                                         "environment/production", "model/c/version/1"};

    AS("everyone", 0, INCIDENT "--incident=earlier --about=base/b");
    AS("everyone", 0, "incident close --incident=earlier --resolution=fixed --report=report");
    go_live("a/1", 1, "");
    cli_fleet_register("c/1", 1, ""); /* the same weights */
    AS("everyone", 0, INCIDENT "--incident=other --about=environment/staging");
    AS("everyone", 0, INCIDENT "--incident=named");
    AS("everyone", 0, "quarantine --version=a/1 --cause=safety --incident=named");
    for (size_t i = 0; i < COUNT(abouts); i++)
        AS("everyone", 0, INCIDENT "--incident=%zu --about=%s", i, abouts[i]);
    AS("everyone", 0, "incident close --incident=0 --resolution=fixed --report=report");
    cli_fleet_export();
    ck_assert_uint_eq(ask("--model=a"), 1);
    ck_assert_uint_eq(json_array_size(at("0.incidents")), COUNT(abouts));
    for (int i = 0; i < 4; i++) {
        const bool of_version = i >= 2; /* its bundle lacks those about the environment */
        size_t opened = 0;

        ck_assert_int_eq(cli_run("report %s --from-log=log --jobs=1 %s",
                                 of_version ? "bundle --version=a/1" : "changes --model=a",
                                 i % 2 == 1 ? "--state=mirror" : ""),
                         0);
        for (const char *c = cli_run_out; (c = strstr(c, "incident.opened")) != NULL; c++)
            opened++;
        ck_assert_uint_eq(opened, COUNT(abouts) + 1 - of_version);
        cli_must_print("incident.closed ");
        ck_assert_ptr_null(strstr(cli_run_out, "incident/earlier"));
        ck_assert_ptr_null(strstr(cli_run_out, "incident/other"));
    }
}
END_TEST

START_TEST(a_note_about_an_unknown_endpoint_stops_no_report)
{
    go_live("a/1", 1, "");
    ck_assert_int_eq(cli_run("check --cluster=u --json --environment=production --version=a/1"),
                     0);
    report = json_loads(cli_run_out, 0, NULL);
    AS("everyone", 0, "annotate --subject=endpoint/none --file=report --kind=%s",
       out_text_in(report, "manifest_root"));
    cli_fleet_export();
    ck_assert_msg(cli_run("report changes --model=a --from-log=log --verbose") == 0, "%s",
                  cli_run_err);
    cli_must_print("annotation.added  endpoint/none");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_inventory");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_fleet_open, teardown);
    tcase_add_test(all, every_use_has_the_answer_of_a_check);
    tcase_add_test(all, a_refused_deployment_says_whether_it_was_observed_stopped);
    tcase_add_test(all, each_date_has_the_state_of_that_date);
    tcase_add_test(all, a_compromise_counts_once_it_is_declared);
    tcase_add_test(all, lineage_follows_weights_and_not_names);
    tcase_add_test(all, filters_select_models);
    tcase_add_test(all, texts_are_present_unavailable_or_erased);
    tcase_add_test(all, an_incident_about_an_unknown_model_adds_no_row);
    tcase_add_test(all, a_model_is_approved_only_if_a_version_may_run);
    tcase_add_test(all, a_compromised_key_states_no_purpose);
    tcase_add_test(all, no_report_prints_an_active_character);
    tcase_add_test(all, the_only_version_says_that_it_has_ended);
    tcase_add_test(all, everything_that_may_run_is_listed);
    tcase_add_test(all, what_serves_but_may_not_run_comes_first);
    tcase_add_loop_test(all, a_warning_or_a_missing_owner_needs_attention, 0, 4);
    tcase_add_test(all, an_approval_that_ends_soon_needs_attention);
    tcase_add_test(all, a_replaced_version_needs_no_attention);
    tcase_add_test(all, overdue_monitoring_needs_attention);
    tcase_add_test(all, the_filter_uses_the_tier_that_applies);
    tcase_add_test(all, the_changes_of_a_model_have_its_incidents);
    tcase_add_test(all, a_note_about_an_unknown_endpoint_stops_no_report);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
