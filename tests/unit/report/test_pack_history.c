/* Goal: a version's pack first says whether it was recorded and approved, calls only a
 * retirement for replacement or age ordinary, and lets no omission hide another end. Method:
 * one story in a ledger in memory with different endings, and a writer that drops files. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_authors.h"
#include "auditor/evidence/pack/pack_hunks.h"
#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "output/out.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"

#define AS         cli_fleet_as
#define PRODUCTION "--environment=production"
#define A1         "model/a/version/1"
#define RETIRE     "retire a/1 --cause=replaced"
#define OBSERVE    "observe --endpoint=e --root=a1 --method=files --replica=r"
#define WORKED     "the control worked"
#define ORDINARY   "which is an ordinary end"

static struct region *region;
static const char *opening; /* the markup of the page before its service periods */
static const char *text;    /* of `tally verify` */
static json_t *result, *history;
static uint64_t approval;

/* Returns the index of the new record. */
static uint64_t record(const char *line)
{
    const uint64_t index = ledger_size(ledger_cluster.run.ledger);

    AS("everyone", 0, "%s", line);
    return index;
}

/* a/1 is approved, serves for ten days, and is replaced by a/2. */
static void setup(void)
{
    region = region_open();
    cli_fleet_open();
    cli_fleet_register("a/1", 1, "--trained-on=d");
    AS("author", 0, "request --version=a/1 " PRODUCTION);
    AS("approver", 0, "approve --version=a/1 " PRODUCTION);
    approval = record("promote --version=a/1 " PRODUCTION);
    cli_fleet_deploy("a/1", "");
    cli_fleet_wait(10);
    cli_fleet_register("a/2", 2, "");
    AS("author", 0, "request --version=a/2 " PRODUCTION);
    AS("everyone", 0, "approve --version=a/2 " PRODUCTION);
    (void)record("promote --version=a/2 " PRODUCTION);
    cli_fleet_deploy("a/2", "");
    cli_fleet_wait(1);
}

static void teardown(void)
{
    json_decref(result);
    result = NULL;
    cli_people_close();
    region_close(region);
}

static void verify(void)
{
    const char *page = strstr((const char *)cli_run_read("pack/" PACK_PAGE).data, "<body>");

    opening =
        region_printf(region, "%.*s", (int)(strstr(page, "<section id=service") - page), page);
    ck_assert_msg(cli_run("verify --trust=trust pack") == 0, "%s", cli_run_err);
    text = region_strdup(region, cli_run_out);
    ck_assert_int_eq(cli_run("verify --json --trust=trust pack"), 0);
    json_decref(result);
    result = json_loads(cli_run_out, 0, NULL);
    history = json_object_get(result, "history");
}

static void make(const char *options)
{
    cli_fleet_register("c/9", 9, ""); /* the newest record has the present time */
    cli_fleet_export();
    const int status =
        cli_run("report pack --from-log=log --trust=trust --jobs=1 --out=pack %s", options);

    ck_assert_msg(status == 0, "%s: %s", options, cli_run_err);
    verify();
}

/* Removes a file from the pack of a/1, and writes the page that matches the rest. */
static void omit(const char *file)
{
    struct output output = {.out = stdout, .err = stderr, .json = true};
    struct pack_findings findings = {0};
    struct pack_hunks hunks = {.size = 0};
    struct pack pack = {.directory = "pack",
                        .trust = region_copy(region, cli_run_read("trust")),
                        .region = region,
                        .findings = &findings,
                        .edition = PACK_EDITION,
                        .question = {.subject = A1},
                        .hunks = &hunks};
    struct bytes html = {0};

    ck_assert_int_eq(unlink(PACK_FILE("pack", file)), 0);
    ck_assert_int_eq(pack_read(&output, &pack), TALLY_OK);
    ck_assert_int_eq(pack_read_attachments(&pack), TALLY_OK);
    ck_assert_int_eq(pack_hunks_read(&hunks, &pack), TALLY_OK);
    ck_assert_int_eq(pack_page(&pack, &html), TALLY_OK);
    cli_run_write("pack/" PACK_PAGE, html, 0644);
    free((void *)html.data);
    pack_hunks_free(&hunks);
    verify();
}

static void has(const char *where, const char *words)
{
    ck_assert_msg(strstr(where, words) != NULL, "no '%s' in:\n%.3000s", words, where);
}

static void lacks(const char *where, const char *words)
{
    ck_assert_msg(strstr(where, words) == NULL, "'%s' is in:\n%.3000s", words, where);
}

static bool is_ordinary(const json_t *end)
{
    return json_is_true(json_object_get(end, "ordinary_end"));
}

static bool is_grave(void)
{
    const json_t *exceptions = json_object_get(history, "exceptions");

    for (size_t i = 0; i < json_array_size(exceptions); i++)
        if (json_is_true(json_object_get(json_array_get(exceptions, i), "grave"))) return true;
    return false;
}

/* The page, the text and the JSON all begin with this exception. */
static void leads_with(const char *kind, const char *words, bool stops)
{
    const json_t *first = json_array_get(json_object_get(history, "exceptions"), 0);

    has(text, region_printf(region, "approved for production, but %s", words));
    has(opening, region_printf(region,
                               "\"answer %s\">This version was recorded and approved "
                               "for production, but %s",
                               is_grave() ? "stopped" : "warned", words));
    ck_assert_str_eq(out_text_in(first, "kind"), kind);
    ck_assert_int_eq(json_is_true(json_object_get(first, "stops")), stops);
    if (stops) ck_assert(!is_ordinary(history));
    if (stops || text_begins(kind, "served_")) ck_assert(is_grave());
    lacks(text, ORDINARY);
    lacks(opening, ORDINARY);
}

/* ---- ordinary ends ----------------------------------------------------------------------- */

START_TEST(a_retired_version_was_approved)
{
    (void)record(_i == 0 ? RETIRE : "retire a/1 --cause=age");
    cli_fleet_wait(_i == 0 ? 1 : 200); /* its approval would have expired since */
    make(_i == 0 ? "--version=a/1" : "--version=a/1 --state=mirror");
    has(text, ORDINARY ". It may no longer run.\n"
                       "recorded   at 2023-11-14T22:13:20.000Z, by author\n"
                       "approved   for production at 2023-11-14T22:13:20.000Z, by approver; "
                       "rule: one approver\n"
                       "served     recorded as deployed at endpoint/e in production from "
                       "2023-11-14T22:13:20.000Z until 2023-11-24T22:13:20.000Z, and then "
                       "replaced by model/a/version/2\n");
    has(text, "verdict    " A1 " may not run in production");
    has(strstr(opening, "<h2>"), "<h2>Was it recorded and approved?");
    has(opening, "of the policy: <b>one approver</b>");
    has(strstr(opening, "Served"), "may not run in");
    lacks(opening, "revoked");
    lacks(opening, "stopped");
    lacks(opening, "class=incident");
    lacks(opening, "class=yes");
    ck_assert(is_ordinary(history));
    const json_t *verdict = json_array_get(json_object_get(result, "verdicts"), 0);

    ck_assert(json_is_false(json_object_get(verdict, "may_run")));
    ck_assert_str_eq(out_text_in(verdict, "reason"), "retired");
}
END_TEST

START_TEST(an_environment_tells_ordinary_ends_from_others)
{
    (void)record(RETIRE);
    (void)record("deploy retire --endpoint=e");
    (void)record("withdraw --approval --version=a/2 " PRODUCTION);
    (void)record("retire a/2 --cause=age");
    make(PRODUCTION);
    const char *page = (const char *)cli_run_read("pack/" PACK_PAGE).data;
    const json_t *verdicts = json_object_get(result, "verdicts");

    has(page, "<li class=open><p><b><bdi>" A1);
    has(page, "<li class=stopped><p><b><bdi>model/a/version/2");
    has(page, "Its approval for production was withdrawn.");
    lacks(page, "or was revoked");
    has(text, "it was retired for its age; its approval for production was withdrawn");
    ck_assert(json_is_null(history));
    ck_assert(is_ordinary(json_object_get(json_array_get(verdicts, 0), "outcome")));
    ck_assert(!is_ordinary(json_object_get(json_array_get(verdicts, 1), "outcome")));
}
END_TEST

START_TEST(a_version_without_an_approval_is_not_called_approved)
{
    cli_fleet_register("a/3", 3, "");
    if (_i == 1) (void)record("retire a/3 --cause=age");
    make("--version=a/3");
    has(opening, "This version was recorded, but never approved.");
    lacks(opening, ORDINARY);
    lacks(text, "\napproved ");
}
END_TEST

START_TEST(each_approval_has_its_environment_and_rule)
{
    cli_run_write_text("own.yaml",
                       "name: own\nroles: [admin, approver]\nenvironments: [production]\n"
                       "rules:\n  - {id: 1100, permit: all}\n"
                       "  - {id: 1200, require: two, events: [stage.transitioned],\n"
                       "     environments: [production], clauses: [{approvals: "
                       "{role: [approver], count: 2, exclude: [author]}}]}\n");
    AS("admin", 0, "policy publish --policy=own --file=own.yaml --with=everyone");
    cli_fleet_wait(2);
    AS("author", 0, "request --version=a/1 --environment=staging");
    (void)record("promote --version=a/1 --environment=staging");
    AS("author", 0, "request --version=a/1 " PRODUCTION);
    AS("approver", 0, "approve --version=a/1 " PRODUCTION);
    AS("everyone", 0, "approve --version=a/1 " PRODUCTION);
    (void)record("promote --version=a/1 " PRODUCTION);
    make("--version=a/1");
    has(text,
        "history    This version was recorded and approved for production and staging.\n");
    has(text, "after voting by approver; rule: one approver\napproved   for staging");
    has(text, "without a vote that counted; rule: no vote required\n");
    has(text, "by approver and everyone; rule: two approvers, neither an author\n");
}
END_TEST

/* ---- other ends -------------------------------------------------------------------------- */

static const struct {
    const char *lines[3];
    const char *kind, *words;
    bool stops;
} endings[] = {
    {{"retire a/1 --cause=safety"},
     "retired",
     "it was retired for a fault (cause: safety)",
     true},
    {{"revoke --version=a/1 --cause=age --with=approver"}, "revoked", "it is revoked", true},
    {{RETIRE, "revoke --version=a/1 --cause=safety --with=approver"},
     "revoked",
     "it is revoked",
     true},
    {{"quarantine --version=a/1 --cause=safety", RETIRE},
     "quarantined",
     "it is in quarantine",
     true},
    {{"withdraw --approval --version=a/1 " PRODUCTION, RETIRE},
     "approval_withdrawn",
     "its approval for production was withdrawn",
     true},
    {{"evaluate --version=a/1 --category=safety --suite=s --tests=report --result=failed",
      RETIRE},
     "evaluation_failed",
     "it, or a source of it, failed a test",
     true},
    {{RETIRE, "dataset quarantine --dataset=d --cause=privacy"},
     "data_quarantined",
     "its training data are in quarantine",
     true},
    {{"deploy rollback --endpoint=e --cause=health", RETIRE},
     "still_live",
     "it is still live in production",
     true},
    {{"deploy rollback --endpoint=e --cause=health",
      "deploy rollback --endpoint=e --to=a/2 --cause=quality", RETIRE},
     "rolled_back",
     "it was rolled back (cause: quality)",
     false},
    {{"alias set --model=a --alias=live --version=a/1 " PRODUCTION, RETIRE},
     "served_after_end",
     "it was still the target of the alias model/a@live",
     false},
    {{"incident open --incident=i --severity=low --kind=harm --about=" A1, RETIRE},
     "incident",
     "an incident about it is open",
     false},
    {{"incident open --incident=i --severity=low --kind=harm --about=" A1, RETIRE,
      "incident close --incident=i --resolution=fixed --report=report"},
     "incident",
     "it had an incident, which is closed",
     false},
    {{"deploy start --endpoint=e --version=a/1", "deploy fail --endpoint=e --cause=safety",
      RETIRE},
     "deployment_failed",
     "a deployment of its files at endpoint/e failed (cause: safety)",
     false},
};

START_TEST(another_end_is_in_the_headline)
{
    for (size_t i = 0; i < COUNT(endings[_i].lines) && endings[_i].lines[i] != NULL; i++)
        (void)record(endings[_i].lines[i]);
    make("--version=a/1");
    leads_with(endings[_i].kind, endings[_i].words, endings[_i].stops);
}
END_TEST

START_TEST(a_retirement_hides_no_earlier_expiry)
{
    if (_i == 0) cli_fleet_deploy("a/1", "");
    cli_fleet_wait(100);
    if (_i == 0) (void)record("deploy retire --endpoint=e");
    (void)record(RETIRE);
    make("--version=a/1");
    if (_i == 1) { /* it had been replaced by then */
        has(opening, "\"answer\">This version was recorded and approved for production. "
                     "Later it was replaced, " ORDINARY ", and then its approval for "
                     "production expired.");
        lacks(opening, "class=stopped");
        lacks(opening, "class=incident");
        return;
    }
    leads_with("approval_expired", "its approval for production expired", true);
}
END_TEST

START_TEST(an_emergency_is_told_after_its_stop_has_ended)
{
    (void)record("incident open --incident=i --severity=low --kind=harm --about=endpoint/e");
    (void)record("breakglass open --incident=i " PRODUCTION " --actions=quarantine "
                 "--uses-max=1 --expires=2023-11-26T10:00Z --review-due=2023-11-30");
    (void)record("quarantine --version=a/1 --cause=safety --emergency=i");
    (void)record(RETIRE);
    AS("admin", 0, "release --version=a/1 --with=approver --report=report");
    make("--version=a/1");
    leads_with("quarantined", "it was put in quarantine", false);
    has(text, "it was retired as replaced\n");
    has(text, "exception  it was subject to an emergency");
}
END_TEST

START_TEST(only_a_later_observation_is_service_after_the_end)
{
    if (_i == 1) (void)record(RETIRE);
    (void)record("observe --endpoint=e --root=a1 --method=files --replica=r");
    if (_i == 0) (void)record(RETIRE);
    cli_fleet_wait(1);
    (void)record("observe --endpoint=e --root=a2 --method=files --replica=r");
    make("--version=a/1");
    has(text, _i == 0 ? "but its stop at endpoint/e was reported only after its retirement"
                      : "but it was still observed at endpoint/e after its retirement");
    ck_assert_int_eq(strstr(text, "exception  it was still") != NULL, _i);
}
END_TEST

START_TEST(a_revocation_is_not_called_a_retirement)
{
    const char *revoke = "revoke --version=a/1 --cause=safety --with=approver";

    if (_i == 1) (void)record(revoke);
    (void)record("observe --endpoint=e --root=a1 --method=files --replica=r");
    if (_i == 0) (void)record(revoke);
    cli_fleet_wait(1);
    (void)record("observe --endpoint=e --root=a2 --method=files --replica=r");
    make("--version=a/1");
    has(text, "after its revocation");
    lacks(text, "retirement");
}
END_TEST

START_TEST(a_retraction_is_not_called_a_retirement)
{
    (void)record("withdraw --approval --version=a/1 " PRODUCTION);
    (void)record("retract --subject=model/a/version/1 --file=report --with=approver");
    (void)record(OBSERVE);
    cli_fleet_wait(1);
    (void)record("observe --endpoint=e --root=a2 --method=files --replica=r");
    make(_i == 0 ? "--version=a/1" : "--version=a/1 --from=2023-11-20");
    has(text, "retraction");
    lacks(text, "its retirement");
}
END_TEST

START_TEST(an_ended_stop_of_an_input_is_in_the_headline)
{
    cli_fleet_deploy("a/1", "");
    (void)record("dataset quarantine --dataset=d --cause=privacy");
    cli_fleet_wait(1);
    AS("admin", 0, "dataset release --dataset=d --with=approver --report=report");
    cli_fleet_deploy("a/2", "");
    (void)record(RETIRE);
    make(_i == 0 ? "--version=a/1 --from=2023-11-20" : "--version=a/1");
    leads_with("served_while_stopped", "it was in service while a stop applied", false);
    lacks(text, WORKED);
}
END_TEST

/* The replica stops at once, or after a day, or at once and then starts again. */
START_TEST(a_prompt_stop_annotates_its_exception)
{
    static const char *const packs[] = {"--version=a/1", PRODUCTION " --from=2023-11-20"};
    const int story = _i / 2;

    cli_fleet_deploy("a/1", "");
    (void)record(OBSERVE);
    (void)record("dataset quarantine --dataset=d --cause=privacy");
    if (story == 1) cli_fleet_wait(1);
    (void)record(OBSERVE " --stopped");
    cli_fleet_wait(1);
    if (story == 2) (void)record(OBSERVE);
    cli_fleet_wait(1);
    AS("admin", 0, "dataset release --dataset=d --with=approver --report=report");
    make(packs[_i % 2]);
    has(text, "while a stop applied");
    ck_assert_int_eq(strstr(text, WORKED) != NULL, story == 0);
    ck_assert_int_eq(strstr(opening, "answer stopped") == NULL, story == 0);
}
END_TEST

START_TEST(an_interval_calls_no_end_ordinary)
{
    if (_i == 0) (void)record(RETIRE);
    cli_fleet_wait(100); /* the approval expires */
    make("--version=a/1 --from=2023-11-20");
    lacks(text, ORDINARY);
    lacks(opening, ORDINARY);
    lacks(opening, "class=\"answer stopped");
    has(text, "covers only an interval");
    has(opening, "outside its interval");
    ck_assert(!is_ordinary(history));
}
END_TEST

START_TEST(an_emergency_that_restored_a_version_is_not_its_exception)
{
    (void)record("incident open --incident=i --severity=low --kind=harm --about=endpoint/e");
    (void)record("breakglass open --incident=i " PRODUCTION " --actions=roll-back "
                 "--uses-max=1 --expires=2023-11-26T10:00Z --review-due=2023-11-30");
    (void)record("deploy rollback --endpoint=e --cause=safety --emergency=i");
    (void)record("incident close --incident=i --resolution=fixed --report=report");
    (void)record("deploy retire --endpoint=e");
    (void)record(RETIRE);
    make("--version=a/1");
    has(text, ORDINARY);
    has(text, "it was restored at endpoint/e by a rollback under an emergency");
    has(opening, "It was restored at endpoint/e");
}
END_TEST

START_TEST(only_a_risk_makes_a_later_archiving_an_exception)
{
    AS("author", 0, "request --version=a/1 --environment=staging");
    AS("approver", 0, "approve --version=a/1 --environment=staging");
    (void)record("promote --version=a/1 --environment=staging");
    (void)record(RETIRE);
    (void)record("deploy retire --endpoint=e");
    (void)record(_i == 0 ? "model archive a --cause=unused" : "model archive a --cause=risk");
    make("--version=a/1");
    has(text, _i == 0 ? ORDINARY : "but its model is archived");
    ck_assert_int_eq(strstr(opening, "stopped") != NULL, _i);
}
END_TEST

START_TEST(an_override_for_an_input_is_told)
{
    (void)record("dataset quarantine --dataset=d --cause=privacy");
    (void)record("override --subject=dataset/d --file=report --with=approver");
    (void)record(RETIRE);
    make("--version=a/1");
    leads_with("override", "a finding against an input of it was overridden", false);
    ck_assert(!is_grave());
}
END_TEST

/* A rejection is only a note if an approval in its environment followed it. */
START_TEST(a_rejection_is_told)
{
    AS("author", 0, "request --version=a/1 --environment=staging");
    AS("approver", 0, "reject --version=a/1 --environment=staging --cause=evidence");
    if (_i == 1) {
        AS("author", 0, "request --version=a/1 --environment=staging");
        AS("approver", 0, "approve --version=a/1 --environment=staging");
        (void)record("promote --version=a/1 --environment=staging");
    }
    (void)record(RETIRE);
    make("--version=a/1");
    if (_i == 0) leads_with("rejected", "a request for staging was rejected", false);
    if (_i == 1) has(text, ORDINARY);
    has(text, "a request for staging was rejected (cause: evidence)");
}
END_TEST

/* The approval is the newest one, or it was withdrawn, or it was renewed. */
START_TEST(a_retirement_hides_no_compromised_key)
{
    if (_i == 1) (void)record("withdraw --approval --version=a/1 " PRODUCTION);
    AS("admin", 0,
       "key revoke --principal=approver --public-key=approver.pub --compromised-since=%llu "
       "--with=everyone",
       (unsigned long long)approval - 1);
    if (_i == 2) {
        AS("author", 0, "request --version=a/1 " PRODUCTION);
        AS("everyone", 0, "approve --version=a/1 " PRODUCTION);
        (void)record("promote --version=a/1 " PRODUCTION);
    }
    (void)record(RETIRE);
    make("--version=a/1");
    has(text, "approval for production depends on a compromised key");
    has(opening, "approval for production depends on a compromised key");
    lacks(text, ORDINARY);
}
END_TEST

/* ---- omissions --------------------------------------------------------------------------- */

START_TEST(an_end_without_its_record_is_not_ordinary)
{
    const uint64_t index = record("retire a/1 --cause=safety");

    make("--version=a/1");
    omit(PACK_PATH(index));
    leads_with("retired", "it has ended, and this pack does not show the cause", true);
}
END_TEST

START_TEST(an_end_without_its_proof_is_not_ordinary)
{
    const uint64_t index = record("withdraw --approval --version=a/1 " PRODUCTION);

    (void)record(RETIRE);
    make("--version=a/1");
    omit(PACK_PATH(index));
    leads_with("approval_withdrawn", "its approval for production was withdrawn", true);
    omit("status/a@1@production.tlog-proof");
    leads_with("unproven", "this pack does not prove its status in production", false);
    ck_assert(!is_ordinary(history));
}
END_TEST

START_TEST(an_approval_without_its_record_has_no_rule)
{
    make("--version=a/1");
    omit(PACK_PATH(approval));
    has(text, "by approver; rule: not known");
    has(opening, "Other approvals of the version");
}
END_TEST

/* The pages of older ledgers are frozen, and an older completion makes nobody an author. */
START_TEST(a_run_counts_from_feature_level_8_on)
{
    const struct event start = {.type = EVENT_RUN_STARTED, .actor = "principal/ann"};
    const struct event completion = {.type = EVENT_RUN_COMPLETED, .actor = "principal/bob"};
    const struct event upgrade = {.type = EVENT_LEDGER_UPGRADED,
                                  .upgraded.level = _i == 0 ? 7 : 8};
    const uint64_t index = _i == 1 ? 30 : 5;
    const uint64_t since =
        level_has(pack_level_set_by(&upgrade), FEATURE_NAMED_AUTHORS) ? index : UINT64_MAX;
    struct pack_authors authors = {0};

    pack_authors_add_run(region, &start, 10, since, &authors);
    pack_authors_add_run(region, &completion, 20, since, &authors);
    ck_assert_int_eq(pack_pass_clears(&authors, start.actor, "principal/eve"), _i == 0);
    ck_assert_int_eq(pack_pass_clears(&authors, completion.actor, "principal/eve"), _i != 2);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("pack_history");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_loop_test(all, a_retired_version_was_approved, 0, 2);
    tcase_add_test(all, an_environment_tells_ordinary_ends_from_others);
    tcase_add_loop_test(all, a_version_without_an_approval_is_not_called_approved, 0, 2);
    tcase_add_test(all, each_approval_has_its_environment_and_rule);
    tcase_add_loop_test(all, another_end_is_in_the_headline, 0, COUNT(endings));
    tcase_add_loop_test(all, a_retirement_hides_no_earlier_expiry, 0, 2);
    tcase_add_test(all, an_emergency_is_told_after_its_stop_has_ended);
    tcase_add_loop_test(all, only_a_later_observation_is_service_after_the_end, 0, 2);
    tcase_add_loop_test(all, a_revocation_is_not_called_a_retirement, 0, 2);
    tcase_add_loop_test(all, a_retraction_is_not_called_a_retirement, 0, 2);
    tcase_add_loop_test(all, an_ended_stop_of_an_input_is_in_the_headline, 0, 2);
    tcase_add_loop_test(all, a_prompt_stop_annotates_its_exception, 0, 6);
    tcase_add_loop_test(all, an_interval_calls_no_end_ordinary, 0, 2);
    tcase_add_test(all, an_emergency_that_restored_a_version_is_not_its_exception);
    tcase_add_loop_test(all, only_a_risk_makes_a_later_archiving_an_exception, 0, 2);
    tcase_add_test(all, an_override_for_an_input_is_told);
    tcase_add_loop_test(all, a_rejection_is_told, 0, 2);
    tcase_add_loop_test(all, a_retirement_hides_no_compromised_key, 0, 3);
    tcase_add_test(all, an_end_without_its_record_is_not_ordinary);
    tcase_add_test(all, an_end_without_its_proof_is_not_ordinary);
    tcase_add_test(all, an_approval_without_its_record_has_no_rule);
    tcase_add_loop_test(all, a_run_counts_from_feature_level_8_on, 0, 3);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
