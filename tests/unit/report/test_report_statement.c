/* Goal: a statement says what the log proves about its period, and a log that fails the audit
 * gives none. Method: commands against a real ledger in memory, whose clock begins on
 * 2023-11-14. Each statement is made by an audit and from a mirror. */
#include <check.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>

#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "formats/note/trust.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/folder.h"
#include "support/ledger/log_dir.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/policy_random.h"

#define DO(...)    team_do("everyone", __VA_ARGS__)
#define ADMIN(...) team_do("admin", __VA_ARGS__)
#define STATEMENT  "report statement --from-log=log --jobs=1 --trust=trust"

static json_t *statement;

/* It lets authors vote, so that there is something to find. */
static void publish_for(const char *role, unsigned votes, const char *options)
{
    char text[512];

    (void)snprintf(text, sizeof text,
                   "name: test\n"
                   "roles: [admin, approver, author, deployer, evaluator]\n"
                   "environments: [production, staging]\n"
                   "rules:\n"
                   "  - {id: 1200, permit: anybody}\n"
                   "  - id: 1300\n"
                   "    require: approved\n"
                   "    events: [stage.transitioned]\n"
                   "    environments: [production]\n"
                   "    clauses:\n"
                   "      - approvals: {role: [%s], count: %u}\n",
                   role, votes);
    cli_run_write_text("policy.yaml", text);
    team_do("admin+everyone", "policy publish test --file=policy.yaml %s", options);
}

static void publish(unsigned votes, const char *options)
{
    publish_for("approver", votes, options);
}

static void register_as(const char *who, unsigned number)
{
    char folder[16];

    (void)snprintf(folder, sizeof folder, "a%u", number);
    cli_serving_write(folder, number);
    team_do(who, "register --model=a --version=%u --base=base/b %s", number, folder);
}

static void setup(void)
{
    cli_people_open_level(LEVEL_NEWEST);
    ADMIN("environment register --environment=production --kind=production");
    ADMIN("environment register --environment=staging --kind=staging");
    DO("endpoint register --endpoint=e --environment=production --kind=online");
    DO("base register --base=b %064x", 1U);
    DO("model create --model=a --owner=author --risk-tier=low");
    publish(1, "");
    for (unsigned i = 1; i <= 3; i++) register_as("author", i);
}

static void teardown(void)
{
    json_decref(statement);
    statement = NULL;
    cli_people_close();
}

static json_t *printed(int status)
{
    json_t *document = json_loads(cli_run_out, 0, NULL);

    ck_assert_msg(status == 0 && document != NULL, "%d: %s", status, cli_run_err);
    return document;
}

static void state(const char *options)
{
    json_t *mirrored = printed(cli_run(STATEMENT " --json --state=mirror %s", options));
    json_t *checkpoint = json_object_get(mirrored, "checkpoint");

    json_decref(statement);
    statement = printed(cli_run(STATEMENT " --json %s", options));
    ck_assert(out_true_in(checkpoint, "saved_state"));
    ck_assert_int_eq(json_object_set(checkpoint, "saved_state", json_false()), 0);
    ck_assert_msg(json_equal(statement, mirrored), "'%s' differs from a mirror", options);
    json_decref(mirrored);
}

/* A step of the path is a key, a position, or the `kind` of an element. */
static const json_t *at(const char *path)
{
    char copy[256], *rest = NULL;
    const json_t *value = statement;

    (void)snprintf(copy, sizeof copy, "%s", path);
    for (char *step = strtok_r(copy, ".", &rest); step != NULL;
         step = strtok_r(NULL, ".", &rest)) {
        if (json_is_object(value))
            value = json_object_get(value, step);
        else if (step[0] >= '0' && step[0] <= '9')
            value = json_array_get(value, strtoul(step, NULL, 10));
        else
            value = out_find(value, "kind", step);
        ck_assert_msg(value != NULL, "no %s in %s", step, path);
    }
    return value;
}

/* The value's JSON must begin with `start`, whose quotes are apostrophes. */
static void expect(const char *path, const char *start)
{
    char *text = json_dumps(at(path), JSON_ENCODE_ANY | JSON_COMPACT);

    for (char *c = text; (c = strchr(c, '"')) != NULL;) *c = '\'';
    ck_assert_msg(text_begins(text, start), "%s is %s, not %s", path, text, start);
    free(text);
}

#define EXPECT_NUMBER(path, number) ck_assert_int_eq(json_integer_value(at(path)), number)
#define EXPECT_SIZE(path, size)     ck_assert_uint_eq(json_array_size(at(path)), size)

/* Returns the page, until the next file is read. */
static const char *page(const char *options)
{
    if (cli_run_exists("out")) folder_remove("out");
    ck_assert_msg(cli_run(STATEMENT " --out=out %s", options) == 0, "%s", cli_run_err);
    return (const char *)cli_run_read("out/statement.html").data;
}

static void expect_in(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part) != NULL, "it lacks '%s'", part);
}

static void release(const char *version)
{
    cli_fleet_approve(version);
    cli_fleet_deploy(version, "");
}

START_TEST(a_clean_period_has_its_totals_and_no_exception)
{
    char fingerprint[TRUST_FINGERPRINT_SIZE];

    release("a/1");
    cli_fleet_approve("a/2");
    cli_fleet_wait(2);
    cli_fleet_deploy("a/2", "");
    release("a/3");
    team_do("author", "request --version=a/1 --environment=staging");
    DO("promote --version=a/1 --environment=staging");
    cli_fleet_wait(2);
    DO("quarantine --version=a/3 --cause=safety");
    cli_fleet_export();

    state("--from=2023-11-16 --to=2023-11-18");
    expect("period.covered", "true");
    expect("totals.environments.production",
           "{'approvals':1,'renewals':0,'by_votes':1,'by_recipe':0,'without_votes':0,"
           "'separation':{'yes':1,'no':0,'not_known':0},'go_lives':2,'live_versions':2}");
    EXPECT_NUMBER("totals.approvals", 2);
    EXPECT_NUMBER("totals.without_votes", 1);
    EXPECT_NUMBER("totals.exceptions", 0);
    EXPECT_NUMBER("totals.ledger.requests", 2);
    EXPECT_NUMBER("totals.ledger.quarantines", 0);
    expect("appendix.go_lives.0.version", "'model/a/version/2'");
    ck_assert_uint_gt(json_array_size(at("checkpoint.signers")), 0);
    (void)trust_fingerprint(cli_run_read("trust"), fingerprint);
    ck_assert_str_eq(json_string_value(at("checkpoint.trust_fingerprint")), fingerprint);

    const char *html = page("--from=2023-11-16 --to=2023-11-18");

    expect_in(html, "16 November 2023 to 17 November 2023");
    expect_in(html, fingerprint);
    expect_in(html, "promoted by everyone");
    expect_in(html, "Yes, in every approval (2).");
    expect_in(html, "No. Whatever was recorded or observed as serving was allowed");
    ck_assert(strstr(html, "class=\"alert\"") == NULL && strstr(html, "not covered") == NULL);
    ck_assert(strstr(html, "class=\"marked\"") > strstr(html, "Appendix B. "));

    state("--from=2023-11-16 --to=2023-11-18 --environment=staging");
    EXPECT_NUMBER("totals.approvals", 1);
    EXPECT_SIZE("appendix.go_lives", 0);
    expect("policy.approving_roles", "[]");
    ck_assert_int_eq(cli_run(STATEMENT " --environment=prod"), TALLY_E_NOT_FOUND);
}
END_TEST

START_TEST(the_heading_says_what_is_not_covered)
{
    release("a/1");
    cli_fleet_export();
    state("--from=2023-11-01 --to=2023-12-01");
    expect("period.covered", "false");
    expect("period.covered_until", "'2023-11-14T22:");
    const char *html = page("--from=2023-11-01 --to=2023-12-01");
    const char *alert = strstr(html, "The rest of the period is not covered.");

    ck_assert(alert != NULL && alert < strstr(html, "<h2>"));
    expect_in(html, "The ledger began at 2023-11-14");
    ck_assert_int_eq(cli_run(STATEMENT " --to=2023-12-01"), 0);
    cli_must_print("The rest of the period is not covered.");

    static const char *const outside[] = {"--from=2024-01-01 --to=2024-04-01",
                                          "--from=2020-01-01 --to=2020-04-01",
                                          "--from=2024-01-01"};

    for (size_t i = 0; i < COUNT(outside); i++) {
        state(outside[i]);
        expect("period.covered", "false");
        EXPECT_SIZE("policy.in_force", 0);
        EXPECT_SIZE("appendix.approvers", 0);
        html = page(outside[i]);
        expect_in(html, "This period is not covered at all");
        ck_assert(strstr(html, "<table>") == NULL && strstr(html, "Signature") == NULL);
    }
}
END_TEST

START_TEST(an_observed_stop_annotates_an_exception_of_an_earlier_approval)
{
    release("a/1");
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1");
    cli_fleet_wait(2);
    DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(1);
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1 --stopped");
    cli_fleet_wait(4);
    DO("observe --endpoint=e --root=%064x --method=files --replica=r2", 77U);
    cli_fleet_wait(2);
    cli_fleet_export();

    state("--from=2023-11-19 --to=2023-11-21");
    EXPECT_NUMBER("totals.approvals", 0);
    EXPECT_NUMBER("totals.exceptions", 1);
    EXPECT_NUMBER("exceptions.served_while_stopped.count", 1);
    EXPECT_NUMBER("unknowns.running.count", 0);
    expect("appendix.exceptions.0.observed", "'observed stopped for 2 days");
    expect("appendix.exceptions.0.lasting", "'at least until the end of the period'");
    expect_in(page("--from=2023-11-19 --to=2023-11-21"),
              "Nobody observed that, but a model was recorded as serving once while a stop "
              "applied. It was observed stopped");
    expect_in((const char *)cli_run_read("out/exceptions.csv").data,
              "\"served_while_stopped\",\"model/a/version/1\",\"production\",\"endpoint/e\"");

    state("--to=2024-01-01");
    EXPECT_NUMBER("exceptions.served_without_approval.count", 1);
    EXPECT_NUMBER("unknowns.version.count", 2); /* an exception and a go-live */
    expect("appendix.exceptions.0.observed", "'observed running for 1 day");
    expect("appendix.exceptions.1.lasting", "'still at the end of the log'");
    state("--environment=staging");
    EXPECT_NUMBER("totals.exceptions", 0);
}
END_TEST

START_TEST(each_other_kind_of_exception_and_unknown_is_counted)
{
    const uint64_t stolen = ledger_size(ledger_cluster.run.ledger);

    ADMIN("principal register --principal=stranger --kind=service");
    ADMIN("key enrol --principal=stranger --public-key=stranger.pub");
    ADMIN("role grant --principal=stranger --role=author");
    ADMIN("principal update --principal=stranger --responsible=nobody");
    team_do("nobody", "delegation grant --principal=stranger --scope=model --events=train "
                      "--expires=2023-12-01");
    register_as("stranger", 4);
    register_as("everyone", 5);
    team_do("evaluator", "evaluate --version=a/3 --category=quality --suite=s --result=failed "
                         "--tests=report --report=report");
    DO("override --subject=model/a/version/3 --file=report --with=admin");
    for (unsigned i = 2; i <= 5; i++) {
        DO("request --version=a/%u --environment=production", i);
        DO("approve --version=a/%u", i);
        DO("promote --version=a/%u --environment=production", i);
    }
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/2", "");
    cli_fleet_deploy("a/3", "");
    DO("incident open --incident=i --severity=serious --kind=harm");
    DO("breakglass open --incident=i --environment=production --actions=roll-back --uses-max=1 "
       "--expires=2023-11-15T02:00:00 --review-due=2023-11-16");
    DO("deploy rollback --endpoint=e --cause=safety --emergency=i");
    cli_fleet_wait(3);
    ADMIN("key revoke --principal=approver --public-key=approver.pub --compromised-since=%llu",
          (unsigned long long)stolen);
    cli_fleet_export();

    static const char *const once[] = {"author_approved",
                                       "approved_with_compromised_key",
                                       "approved_with_override",
                                       "override",
                                       "emergency",
                                       "emergency_action",
                                       "key_compromised"};

    state("--to=2023-11-16");
    for (size_t i = 0; i < COUNT(once); i++)
        ck_assert_msg(out_number_in(out_find(at("exceptions"), "kind", once[i]), "count") == 1,
                      "%s", once[i]);
    EXPECT_SIZE("appendix.exceptions", COUNT(once));
    EXPECT_NUMBER("unknowns.separation.count", 1);
    expect("appendix.exceptions.emergency.what",
           "'opened by principal/everyone; its review is overdue");
    expect("appendix.exceptions.author_approved.subject", "'model/a/version/5'");
    ck_assert(strstr(json_string_value(at("appendix.exceptions.approved_with_override.what")),
                     "; by ") == NULL);
    ck_assert(strstr(page("--to=2023-11-16"), "tally report") == NULL);
    expect_in(page("--to=2023-11-16"),
              "No. Of 5 approvals, they differed in 3; they did not in "
              "1; the log cannot tell for 1.");
    state("--from=2023-11-16");
    EXPECT_SIZE("appendix.exceptions", 1);
    EXPECT_NUMBER("exceptions.key_compromised.count", 1);
}
END_TEST

/* ---- conditions that reach into the period ---- */

#define PERIOD "--from=2023-11-18 --to=2023-11-20"

static void report_key(const char *who, uint64_t since)
{
    ADMIN("key revoke --principal=%s --public-key=%s.pub --compromised-since=%llu", who, who,
          (unsigned long long)since);
}

/* Lets the log cover PERIOD. */
static void export_later(void)
{
    cli_fleet_wait(7);
    DO("model create --model=later --owner=author --risk-tier=low");
    cli_fleet_export();
}

START_TEST(a_compromise_counts_in_every_period_of_its_window)
{
    const uint64_t stolen = ledger_size(ledger_cluster.run.ledger);

    report_key("nobody", stolen);
    release("a/1");
    release("a/2");
    cli_fleet_approve("a/3");
    cli_fleet_wait(7);
    report_key("evaluator", ledger_size(ledger_cluster.run.ledger));
    /* A renewal and a revocation must not hide the approval under which it served. */
    DO("request --version=a/2 --environment=production");
    DO("approve --version=a/2");
    DO("promote --version=a/2 --environment=production");
    DO("revoke --version=a/2 --cause=safety --with=admin");
    report_key("approver", stolen);
    export_later();

    state(PERIOD);
    EXPECT_NUMBER("exceptions.key_compromised.count", 1);
    expect("appendix.exceptions.key_compromised.subject", "'principal/approver'");
    expect("appendix.exceptions.approved_with_compromised_key.subject", "'model/a/version/2'");
    EXPECT_SIZE("appendix.exceptions", 2);
    EXPECT_SIZE("appendix.register", 0);
    const char *html = page(PERIOD);

    expect_in(html, "Yes: 1 compromised key, 1 approval with a compromised key.");
    expect_in(html, "at the time. However, ");
    state("--from=2024-01-01");
    EXPECT_SIZE("appendix.exceptions", 0);
}
END_TEST

START_TEST(an_earlier_override_counts_while_its_version_serves)
{
    team_do("evaluator", "evaluate --version=a/3 --category=quality --suite=s --result=failed "
                         "--tests=report --report=report");
    DO("override --subject=model/a/version/3 --file=report --with=admin");
    cli_fleet_approve("a/3");
    cli_fleet_wait(2);
    cli_fleet_deploy("a/3", "");
    cli_fleet_wait(4);
    release("a/1");
    export_later();

    state(PERIOD);
    EXPECT_SIZE("appendix.exceptions", 1);
    expect("appendix.exceptions.approved_with_override.subject", "'model/a/version/3'");
    state("--from=2023-11-15 --to=2023-11-16");
    EXPECT_SIZE("appendix.exceptions", 0);
    state("--from=2023-11-22");
    EXPECT_SIZE("appendix.exceptions", 0);
}
END_TEST

START_TEST(an_emergency_counts_until_it_is_closed_or_expires)
{
    static const char *const incidents[] = {"closed", "open"};

    for (size_t i = 0; i < COUNT(incidents); i++) {
        DO("incident open --incident=%s --severity=serious --kind=harm", incidents[i]);
        DO("breakglass open --incident=%s --environment=production --actions=roll-back "
           "--uses-max=1 --expires=2023-11-15T02:00:00 --review-due=2023-11-16",
           incidents[i]);
        if (i == 0) DO("breakglass close --incident=closed");
    }
    export_later();
    state("--from=2023-11-15 --to=2023-11-15T01:00:00");
    EXPECT_SIZE("appendix.exceptions", 1);
    expect("appendix.exceptions.emergency.subject", "'incident/open'");
    expect_in(page("--from=2023-11-15 --to=2023-11-15T01:00:00"), "Yes: 1 emergency.");
    state("--from=2023-11-15T02:00:00");
    EXPECT_SIZE("appendix.exceptions", 0);
    state("--to=2023-11-15");
    EXPECT_NUMBER("exceptions.emergency.count", 2);
}
END_TEST

/* The two conditions begin in either order, or the version was never approved. */
START_TEST(a_stop_and_a_missing_approval_do_not_hide_each_other)
{
    if (_i == 2)
        DO("observe --endpoint=e --root=a1 --method=files --replica=r1");
    else
        release("a/1");
    if (_i == 1) DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(1);
    if (_i != 2) DO("withdraw --version=a/1 --environment=production --approval");
    cli_fleet_wait(1);
    if (_i != 1) DO("quarantine --version=a/1 --cause=safety");
    export_later();

    for (size_t i = 0; i < 2; i++) {
        state(i == 0 ? PERIOD : "");
        EXPECT_NUMBER("exceptions.served_while_stopped.count", 1);
        EXPECT_NUMBER("exceptions.served_without_approval.count", 1);
        expect("appendix.exceptions.served_while_stopped.reason", "'quarantined'");
        expect("appendix.exceptions.served_without_approval.reason", "'not_approved'");
        expect("appendix.register.service.exceptions", "['no_approval','not_allowed']");
    }
}
END_TEST

/* The observation or the stop is the newest record, so it has no duration. */
START_TEST(an_observation_at_the_end_of_the_log_counts)
{
    if (_i > 0) release("a/1");
    if (_i == 2) DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(1);
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1");
    if (_i == 1) DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_export();
    state("");
    EXPECT_NUMBER("unknowns.running.count", _i == 2);
    const char *html = page("");

    expect_in(html, _i == 0 ? "Yes. A model was observed at an endpoint once without"
                            : "Yes. A model was recorded as serving once while");
    expect_in(html, "It was observed running at the end of the log.");
    ck_assert(strstr(html, "it was not observed.") == NULL);
}
END_TEST

START_TEST(a_continuous_case_counts_once_and_long_ones_stand_out)
{
    release("a/1");
    DO("observe --endpoint=e --root=a1 --method=files --replica=r1");
    DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(2);
    DO("revoke --version=a/1 --cause=safety --with=admin");
    cli_fleet_wait(2);
    release("a/2"); /* the replica goes on serving a/1 */
    cli_fleet_wait(2);
    DO("observe --endpoint=e --root=a2 --method=files --replica=r1");
    DO("quarantine --version=a/2 --cause=safety");
    cli_fleet_export();
    state("");
    EXPECT_NUMBER("exceptions.served_while_stopped.count", 2);
    expect("appendix.exceptions.0.observed", "'observed running for 6 days");
    expect_in(json_string_value(at("appendix.exceptions.0.what")), "; then ");
    const char *html = page("");

    expect_in(
        html,
        "for more than a day in 1 case, and observed running for at most a minute in 1 case");
    expect_in(strstr(html, "Appendix C. "), "has an exception here");
}
END_TEST

#define GATE "observe --endpoint=e --method=files --gate-mode=enforce "

START_TEST(a_version_that_is_only_observed_goes_live_once)
{
    cli_fleet_approve("a/1");
    DO(GATE "--root=a1 --replica=r1");
    cli_fleet_wait(1);
    DO("observe --endpoint=e --replica=r1 --stopped");
    DO(GATE "--root=a1 --replica=r2"); /* a restart */
    cli_fleet_wait(1);
    cli_fleet_approve("a/2");
    DO(GATE "--root=a2 --replica=r3");
    cli_fleet_deploy("a/2", ""); /* the deployment is its go-live */
    DO("deploy retire --endpoint=e");
    cli_fleet_export();
    state("");
    EXPECT_NUMBER("totals.live_versions", 2);
    EXPECT_SIZE("appendix.go_lives", 2);
    expect("appendix.go_lives.0.how", "'observation'");
    expect("appendix.go_lives.0.until", "''");
    expect("appendix.go_lives.0.last_confirmed", "'2023-11-15T22:13");
    expect("appendix.go_lives.1.how", "'deployment'");
    expect_in(page(""), "In production, 2 versions went live");
    state("--from=2023-11-15 --to=2023-11-16");
    EXPECT_NUMBER("totals.go_lives", 0);
}
END_TEST

START_TEST(a_silent_replica_is_not_said_to_have_served_while_stopped)
{
    cli_fleet_approve("a/1");
    DO(GATE "--root=a1 --replica=r1");
    cli_fleet_wait(5);
    DO("quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(1);
    DO("annotate --subject=model/a --kind=minutes --file=report");
    cli_fleet_export();
    state("");
    EXPECT_NUMBER("exceptions.served_while_stopped.count", 1);
    EXPECT_NUMBER("unknowns.running.count", 1);
    expect("appendix.exceptions.0.observed", "'unconfirmed for 1 day");
    expect("appendix.exceptions.0.last_confirmed", "'2023-11-14T22:13");
    expect_in(json_string_value(at("appendix.register.0.service.0")), "is overdue");
    const char *html = page("");

    expect_in(html, "Not known. A model may have served once while a stop applied.");
    expect_in(html, "not known; last confirmed at 2023-11-14");
    ck_assert_ptr_null(strstr(html, "observed running for"));
}
END_TEST

START_TEST(a_gate_does_not_vouch_for_another_artifact)
{
    release("a/1");
    DO(GATE "--root=a1 --replica=r1");
    cli_fleet_approve("a/2");
    cli_fleet_deploy("a/2", "--add");
    if (_i == 1) DO(GATE "--root=a2 --replica=r1 --add");
    cli_fleet_wait(1);
    DO("annotate --subject=model/a --kind=minutes --file=report");
    cli_fleet_export();
    state("");
    expect("gates.0.state", _i == 1 ? "'enforcing'" : "'no_gate_known'");
    expect_in(page(""), _i == 1 ? "The gates claim so" : "No gate reported a/2.");
}
END_TEST

START_TEST(a_rollback_names_the_version_that_it_restored)
{
    release("a/1");
    release("a/2");
    cli_fleet_wait(4);
    DO("deploy rollback --endpoint=e --cause=safety");
    export_later();
    state("");
    EXPECT_NUMBER("totals.go_lives", 3);
    EXPECT_NUMBER("totals.live_versions", 2);
    EXPECT_NUMBER("unknowns.version.count", 0);
    state(PERIOD);
    EXPECT_SIZE("appendix.go_lives", 1);
    expect("appendix.go_lives.0.how", "'rollback'");
    expect("appendix.go_lives.0.version", "'model/a/version/1'");
}
END_TEST

START_TEST(further_stops_are_counted_by_their_meaning)
{
    DO("base status --base=b --status=advisory");
    DO("base status --base=b --status=quarantined --cause=safety");
    DO("revoke --version=a/1 --cause=safety --with=approver");
    DO("revoke --version=a/1 --cause=licence --with=approver");
    export_later();
    state("");
    EXPECT_NUMBER("totals.ledger.quarantines", 1);
    EXPECT_NUMBER("totals.ledger.versions_revoked", 1);
}
END_TEST

/* ---- the policy ---- */

START_TEST(a_policy_counts_from_when_it_takes_effect)
{
    publish(2, "--delay=3d");
    cli_fleet_wait(5);
    publish(3, "--delay=3d");
    cli_fleet_wait(1);
    publish(4, "--delay=2d");
    cli_fleet_wait(5);
    publish(5, "--delay=30d");
    cli_fleet_export();

    state("--from=2023-11-16 --to=2024-01-01");
    EXPECT_SIZE("policy.in_force", 3);
    expect("policy.in_force.0", "{'version':1,'name':'test','from':'2023-11-16T00:00:00.000Z',"
                                "'until':'2023-11-17T22:");
    expect("policy.in_force.1", "{'version':2,'name':'test','from':'2023-11-17T22:");
    expect("policy.in_force.2", "{'version':4,'name':'test','from':'2023-11-22T22:");
    EXPECT_SIZE("policy.changes", 4);
    expect("policy.changes.0.changed", "['approved']");
    expect("policy.changes.0.added", "[]");
    EXPECT_SIZE("policy.changes.0.signers", 2);
    EXPECT_NUMBER("policy.changes.1.replaced_by", 4);
    EXPECT_NUMBER("policy.changes.2.compared_with", 2);
    expect("policy.rules.0.versions", "[1,2,4]");
    const char *html = page("--from=2023-11-16 --to=2024-01-01");

    expect_in(html, "4 votes by people with role approver");
    expect_in(strstr(html, "Appendix F. "), "approved no longer has: 1 approval");
    expect_in(strstr(html, "Appendix F. "), "approved now has: 2 approvals");
    ck_assert(strstr(html, "3 votes") == NULL && strstr(html, "5 votes") == NULL);

    /* No record falls into this period, and the policy changes in it. */
    state("--from=2023-11-17 --to=2023-11-19");
    EXPECT_NUMBER("totals.ledger.records", 0);
    EXPECT_SIZE("policy.in_force", 2);
    state("--from=2023-11-18 --to=2023-11-19");
    EXPECT_SIZE("policy.in_force", 1);
    EXPECT_NUMBER("policy.in_force.0.version", 2);
    EXPECT_SIZE("policy.changes", 0);
    state("--to=2023-11-15");
    expect("policy.in_force.0.version", "null");
    expect("policy.in_force.1.after_compromise", "false");
}
END_TEST

START_TEST(an_earlier_policy_returns_after_a_key_compromise)
{
    const uint64_t stolen = ledger_size(ledger_cluster.run.ledger);

    publish(2, "");
    cli_fleet_wait(2);
    DO("key revoke --principal=admin --public-key=admin.pub --compromised-since=%llu",
       (unsigned long long)stolen);
    cli_fleet_approve("a/1");
    cli_fleet_wait(2);
    cli_fleet_export();
    state("--from=2023-11-16");
    EXPECT_SIZE("policy.in_force", 2);
    EXPECT_NUMBER("policy.in_force.1.version", 1);
    expect("policy.in_force.1.after_compromise", "true");
    state("--from=2023-11-18");
    EXPECT_SIZE("policy.in_force", 1);
    EXPECT_NUMBER("policy.in_force.0.version", 1);
}
END_TEST

/* ---- who could approve ---- */

enum { DAYS = 24, HOLDERS = 3 };
static const char *const holders[HOLDERS] = {"author", "evaluator", "nobody"};

/* 2023-11-15 is day 1. The steps of a day happen at about 22:13 on the evening before. */
static uint64_t day_ms(unsigned day)
{
    return UINT64_C(1699920000000) + day * UINT64_C(86400000);
}

static bool is_listed(const char *holder, uint64_t time_ms)
{
    const char *time = OUT_TIME_MS(time_ms);

    JSON_EACH (at("appendix.approvers"), row) {
        const char *until = out_text_in(row, "until");

        if (text_same(text_last_segment(out_text_in(row, "principal")), holder) &&
            strcmp(out_text_in(row, "from"), time) <= 0 &&
            (until[0] == '\0' || strcmp(time, until) < 0))
            return true;
    }
    return false;
}

START_TEST(the_approvers_of_each_day_are_those_of_a_plain_model)
{
    uint64_t seed = 100 + (uint64_t)_i;
    unsigned role_until[HOLDERS] = {0};
    bool suspended[HOLDERS] = {false}, could[DAYS + 1][HOLDERS];

    for (unsigned day = 1; day <= DAYS; day++, cli_fleet_wait(1)) {
        const size_t who = policy_random_draw(&seed, HOLDERS);
        const uint64_t choice = policy_random_draw(&seed, 4);

        if (choice == 0) {
            if (suspended[who])
                ADMIN("principal suspend --principal=%s --cause=misuse", holders[who]);
            ADMIN("principal %s --principal=%s %s", suspended[who] ? "reinstate" : "suspend",
                  holders[who], suspended[who] ? "" : "--cause=investigation");
            suspended[who] = !suspended[who];
        } else if (choice == 1 && role_until[who] >= day) {
            ADMIN("role revoke --principal=%s --role=approver", holders[who]);
            role_until[who] = 0;
        } else if (!suspended[who]) {
            role_until[who] = day + (unsigned)policy_random_draw(&seed, 8);
            ADMIN("role grant --principal=%s --role=approver --expires=%s", holders[who],
                  OUT_TIME_MS(day_ms(role_until[who]) + 7200000));
        }
        for (size_t i = 0; i < HOLDERS; i++)
            could[day][i] = role_until[i] >= day && !suspended[i];
    }
    cli_fleet_export();
    state("--from=2023-11-20 --to=2023-12-08");
    for (unsigned day = 6; day < DAYS; day++)
        for (size_t i = 0; i < HOLDERS; i++)
            ck_assert_msg(is_listed(holders[i], day_ms(day) + 3600000) == could[day][i],
                          "%s on day %u", holders[i], day);
    ck_assert(is_listed("approver", day_ms(7)) && !is_listed("admin", day_ms(7)));
}
END_TEST

START_TEST(a_holder_needs_a_key_a_scope_and_a_policy_that_counts_the_role)
{
    ADMIN("principal register --principal=keyless --kind=human");
    ADMIN("role grant --principal=keyless --role=approver");
    ADMIN("role grant --principal=author --role=approver --scope=model/a");
    ADMIN("role grant --principal=nobody --role=approver --scope=environment/production");
    DO("request --version=a/1 --environment=production");
    (void)cli_run("approve --version=a/1 --key=nobody --cluster=u --ack=committed");
    ck_assert_int_eq(cli_run("promote --version=a/1 --environment=production --key=everyone "
                             "--cluster=u --ack=committed"),
                     TALLY_E_DENIED);
    cli_fleet_wait(2);
    ADMIN("key revoke --principal=author --public-key=author.pub");
    cli_fleet_wait(2);
    publish_for("evaluator", 1, "");
    export_later();

    state("--from=2023-11-15 --to=2023-11-22");
    ck_assert(is_listed("approver", day_ms(4)) && !is_listed("approver", day_ms(6)));
    ck_assert(!is_listed("evaluator", day_ms(4)) && is_listed("evaluator", day_ms(6)));
    ck_assert(is_listed("author", day_ms(2)) && !is_listed("author", day_ms(4)));
    ck_assert(!is_listed("keyless", day_ms(2)) && !is_listed("nobody", day_ms(2)));
}
END_TEST

START_TEST(changes_of_roles_are_those_of_the_period)
{
    ADMIN("role grant --principal=author --role=approver --expires=2023-11-18");
    ADMIN("role grant --principal=nobody --role=approver --expires=2023-11-18");
    cli_fleet_wait(2);
    ADMIN("role grant --principal=nobody --role=approver --expires=2024-01-01");
    ADMIN("role revoke --principal=evaluator --role=evaluator");
    cli_fleet_wait(4);
    ADMIN("role revoke --principal=nobody --role=approver");
    cli_fleet_export();
    state("--from=2023-11-16 --to=2023-11-20");
    EXPECT_SIZE("appendix.role_changes", 3);
    expect("appendix.role_changes.0.change", "'granted'");
    expect("appendix.role_changes.1.change", "'revoked'");
    expect(
        "appendix.role_changes.2",
        "{'time':'2023-11-18T00:00:00.000Z','change':'expired','principal':'principal/author");
    expect_in(page("--from=2023-11-16 --to=2023-11-20"),
              "<td>approver, everyone, nobody</td><td>author</td>");
}
END_TEST

/* ---- the inputs and the files ---- */

static void expect_refusal(int status)
{
    ck_assert_int_ne(status, 0);
    ck_assert(!cli_run_exists("out"));
    ck_assert_str_eq(cli_run_out, "");
}

START_TEST(a_falsified_log_gives_no_statement)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct log_dir log;

    release("a/1");
    cli_fleet_export();
    log_dir_take(&run->fixture, run->store, &log);
    const uint64_t vote = log_dir_find(&log, 0, RECORD_EVENT, EVENT_APPROVAL_GRANTED, true);
    struct record record = log_dir_record(&log, vote);
    static const uint16_t rule = 1300;

    if (_i == 0) record.event.signers[0].signature[0] ^= 1;
    if (_i == 1) {
        record.event.decision.allowed = false;
        record.event.decision.failed_rules = &rule;
        record.event.decision.failed_rules_count = 1;
    }
    log_dir_put(&log, vote, &record);
    if (_i == 2) log_dir_remove(&log, vote);
    folder_remove("log");
    ck_assert_int_eq(mkdir("log", 0755), 0);
    log_dir_write(&log, "log");

    /* The fault counts although it lies after the period. */
    expect_refusal(cli_run(STATEMENT " --out=out --to=2023-11-14"));
    cli_must_say("failed the audit");
    expect_refusal(cli_run(STATEMENT " --state=mirror"));
}
END_TEST

START_TEST(only_the_auditors_own_trust_file_counts)
{
    cli_fleet_export();
    cli_run_write("log/trust", paper_trust_of(&ledger_cluster.run.fixture, 0), 0644);
    expect_refusal(cli_run("report statement --from-log=log --out=out"));
    cli_must_say("needs your own trust file");
    expect_refusal(cli_run("report statement --from-log=log --trust=./log/trust --out=out"));
    cli_must_say("is inside the export");

    char *note = strdup((const char *)cli_run_read("log/checkpoint").data);

    /* Keep the log's signature, and drop every cosignature. */
    strchr(strstr(note, "\n\n") + 2, '\n')[1] = '\0';
    cli_run_write_text("log/checkpoint", note);
    free(note);
    expect_refusal(cli_run(STATEMENT " --out=out"));
    ck_assert_int_eq(cli_run(STATEMENT " --out=log"), TALLY_E_INVALID);
    cli_must_say("already exists");
}
END_TEST

START_TEST(the_files_depend_only_on_the_export_and_keep_text_inert)
{
    static const char *const names[] = {"statement.html", "statement.json", "approvals.csv",
                                        "exceptions.csv"};
    char path[64];

    ADMIN("principal name --principal=approver --name=<b>Ada --documents=store");
    team_do("author", "request --version=a/1 --environment=production --documents=store "
                      "--reason==<script>TICKET-7</script>");
    team_do("approver", "approve --version=a/1");
    DO("promote --version=a/1 --environment=production");
    cli_fleet_export();
    state("");
    expect("documents", "false");
    EXPECT_NUMBER("unknowns.reason.count", 1);
    ck_assert(strstr(page(""), "Ada") == NULL);

    ck_assert_int_eq(rename("store", "log/documents"), 0);
    state("");
    EXPECT_NUMBER("unknowns.reason.count", 0);
    const char *html = page("");

    expect_in(html, "&lt;b&gt;Ada (approver)");
    expect_in(html, "=&lt;script&gt;TICKET-7");
    ck_assert(strstr(html, "<script") == NULL && strstr(html, "<b>") == NULL);
    expect_in((const char *)cli_run_read("out/approvals.csv").data, "\"'=<script>TICKET-7");

    ck_assert(rename("log", "elsewhere") == 0 && rename("trust", "other.trust") == 0);
    ck_assert_int_eq(cli_run("report statement --from-log=%s/elsewhere --trust=other.trust "
                             "--out=again --json",
                             cli_run_folder()),
                     0);
    ck_assert_str_eq(cli_run_out, (const char *)cli_run_read("again/statement.json").data);
    for (size_t i = 0; i < COUNT(names); i++) {
        (void)snprintf(path, sizeof path, "out/%s", names[i]);
        char *first = strdup((const char *)cli_run_read(path).data);

        (void)snprintf(path, sizeof path, "again/%s", names[i]);
        ck_assert_msg(strcmp(first, (const char *)cli_run_read(path).data) == 0, "%s", path);
        free(first);
    }
}
END_TEST

static size_t main_size(const char *options)
{
    const char *html = page(options);

    return (size_t)(strstr(html, "</main>") - html);
}

START_TEST(the_main_pages_do_not_grow_with_the_period)
{
    char version[16];

    for (unsigned i = 4; i < 28; i++, cli_fleet_wait(1)) {
        (void)snprintf(version, sizeof version, "a/%u", i);
        register_as("author", i);
        release(version);
        DO("quarantine --version=%s --cause=safety", version);
        ADMIN("principal register --principal=p%u --kind=human", i);
        ADMIN("role grant --principal=p%u --role=approver", i);
        publish(1, "--delay=1h");
    }
    cli_fleet_export();
    const size_t half = main_size("--from=2023-11-15 --to=2023-11-26");

    ck_assert_uint_lt(main_size("--from=2023-11-15 --to=2023-12-08"), half + 100);
    expect_in((const char *)cli_run_read("out/statement.html").data, "<td>p27</td>");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("report_statement");
    TCase *cases = tcase_create("cases");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, a_clean_period_has_its_totals_and_no_exception);
    tcase_add_test(cases, the_heading_says_what_is_not_covered);
    tcase_add_test(cases, an_observed_stop_annotates_an_exception_of_an_earlier_approval);
    tcase_add_test(cases, each_other_kind_of_exception_and_unknown_is_counted);
    tcase_add_test(cases, a_compromise_counts_in_every_period_of_its_window);
    tcase_add_test(cases, an_earlier_override_counts_while_its_version_serves);
    tcase_add_test(cases, an_emergency_counts_until_it_is_closed_or_expires);
    tcase_add_loop_test(cases, a_stop_and_a_missing_approval_do_not_hide_each_other, 0, 3);
    tcase_add_loop_test(cases, an_observation_at_the_end_of_the_log_counts, 0, 3);
    tcase_add_test(cases, a_continuous_case_counts_once_and_long_ones_stand_out);
    tcase_add_test(cases, a_version_that_is_only_observed_goes_live_once);
    tcase_add_test(cases, a_silent_replica_is_not_said_to_have_served_while_stopped);
    tcase_add_loop_test(cases, a_gate_does_not_vouch_for_another_artifact, 0, 2);
    tcase_add_test(cases, a_rollback_names_the_version_that_it_restored);
    tcase_add_test(cases, further_stops_are_counted_by_their_meaning);
    tcase_add_test(cases, a_policy_counts_from_when_it_takes_effect);
    tcase_add_test(cases, an_earlier_policy_returns_after_a_key_compromise);
    tcase_add_loop_test(cases, the_approvers_of_each_day_are_those_of_a_plain_model, 0, 4);
    tcase_add_test(cases, a_holder_needs_a_key_a_scope_and_a_policy_that_counts_the_role);
    tcase_add_test(cases, changes_of_roles_are_those_of_the_period);
    tcase_add_loop_test(cases, a_falsified_log_gives_no_statement, 0, 3);
    tcase_add_test(cases, only_the_auditors_own_trust_file_counts);
    tcase_add_test(cases, the_files_depend_only_on_the_export_and_keep_text_inert);
    tcase_add_test(cases, the_main_pages_do_not_grow_with_the_period);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
