/* Goal: a pack for an interval begins with what ran then and with the stops that applied then,
 * and states nothing that the ledger contradicts. Method: stories and seeded random histories
 * in a ledger in memory. A history notes, day by day, what served and which stops were open,
 * and checks its notes against `tally check`. The packs of its intervals must agree with them.
 * */
#include <check.h>
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack_account.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_serving.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_random.h"

#define AS          cli_fleet_as
#define PRODUCTION  "--environment=production"
#define FORMAT(...) region_printf(region, __VA_ARGS__)
#define EVALUATE    "evaluate --category=quality --tests=report --suite="
#define DAY_MS      UINT64_C(86400000)
#define DAY_0_MS    UINT64_C(1699920000000) /* the beginning of the ledger's first day */

static struct region *region;
static const char *opening; /* the page's first section, without markup */
static json_t *verified;    /* the output of `tally verify --json` */
static uint32_t packs_count;

static void setup(void)
{
    region = region_open();
    cli_fleet_open();
}

static void teardown(void)
{
    json_decref(verified);
    verified = NULL;
    cli_people_close();
    region_close(region);
}

static void read_opening(const char *folder)
{
    const char *from = (const char *)cli_run_read(PACK_FILE(folder, PACK_PAGE)).data;
    char *to = region_strdup(region, from);

    from = strstr(from, "<section");
    if (text_begins(from, "<section id=history>")) from = strstr(from + 1, "<section");
    ck_assert(text_begins(from, "<section id=interval>"));
    for (opening = to; !text_begins(from, "</section>"); from++) {
        if (text_begins(from, "\xc2\xa0<a class=mark")) from = strstr(from, "</a>");
        if (*from == '<') from = strchr(from, '>');
        if (*from != '>') *to++ = *from;
    }
    *to = '\0';
}

static void verify(const char *folder)
{
    ck_assert_msg(cli_run("verify --json --trust=trust %s", folder) == 0, "%s", cli_run_out);
    json_decref(verified);
    verified = json_loads(cli_run_out, 0, NULL);
    read_opening(folder);
}

static void says(const char *text)
{
    ck_assert_msg(strstr(opening, text) != NULL, "no '%s' in:\n%.3000s", text, opening);
}

static void omits(const char *text)
{
    ck_assert_msg(strstr(opening, text) == NULL, "'%s' is in:\n%.3000s", text, opening);
}

/* Writes and verifies the pack of the days from `first` to `last`. Returns its folder. */
static const char *make(const char *options, uint32_t first, uint32_t last)
{
    const char *folder = FORMAT("pack%u", packs_count++);

    if (!cli_run_exists("log")) cli_fleet_export();
    const int status = cli_run(
        "report pack --from-log=log --trust=trust --jobs=1 --out=%s %s --from=%s --to=%s",
        folder, options, OUT_TIME_MS(DAY_0_MS + first * DAY_MS),
        OUT_TIME_MS(DAY_0_MS + (last + 1) * DAY_MS));
    const char *notes = region_strdup(region, cli_run_err);

    ck_assert_msg(status == 0, "%s: %s", options, notes);
    verify(folder);
    const char *summary =
        json_string_value(json_object_get(json_object_get(verified, "interval"), "summary"));

    says(summary);
    ck_assert_ptr_nonnull(strstr(notes, summary));
    return folder;
}

static uint64_t record(const char *who, const char *line)
{
    const uint64_t index = ledger_size(ledger_cluster.run.ledger);

    AS(who, 0, "%s", line);
    return index;
}

static void go_live(const char *version, uint32_t seed, const char *options)
{
    cli_fleet_register(version, seed, options);
    cli_fleet_approve(version);
    cli_fleet_deploy(version, "--add");
}

/* ---- stories ----------------------------------------------------------------------------- */

START_TEST(later_failures_do_not_displace_a_stop)
{
    go_live("a/1", 1, "");
    cli_fleet_wait(1);
    AS("evaluator", 0, "quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(2);
    AS("everyone", 0, "release --version=a/1 --report=report --with=approver");
    cli_fleet_wait(2);
    for (int i = 0; i < 10; i++)
        AS("evaluator", 0, EVALUATE "nightly --version=a/1 --result=%s",
           i % 2 == 0 ? "failed" : "passed");
    cli_fleet_wait(1);
    const char *folder = make(_i == 0 ? PRODUCTION : "--version=a/1", 2, 2);

    says("1 version was recorded as deployed while a stop applied.");
    says("model/a/version/1 was quarantined (cause: safety) on 2023-11-15");
    says("before the interval");
    says("was recorded as deployed while stopped at endpoint/e, between 2023-11-16 00:00:00 "
         "and 2023-11-17 00:00:00");
    omits("failed");
    says("It can also miss these stops if they had ended");
    ck_assert_int_eq(cli_run("verify --trust=trust %s", folder), 0);
    cli_must_print("1 version was recorded as deployed while a stop applied.");
    make(PRODUCTION, 4, 4);
    says("This pack shows nothing that ran while a stop applied, but it cannot prove");
}
END_TEST

static void go_live_after_a_test(void)
{
    cli_run_write_text(
        "own.yaml", "name: own\nroles: [admin, approver]\nrules:\n  - {id: 1100, permit: all}\n"
                    "  - {id: 1200, require: gate, events: [stage.transitioned], clauses: ["
                    "{evidence: {kind: quality, suite: s, metrics: [{name: auc, at_least: 0.8}]"
                    "}}]}\n");
    AS("admin", 0, "policy publish --policy=own --file=own.yaml --with=everyone");
    cli_fleet_wait(2);
    cli_fleet_register("a/1", 1, "");
    AS("evaluator", 0, EVALUATE "s --version=a/1 --metrics=auc=0.9");
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/1", "");
}

/* The state keeps only eight failures of a test, and no record says that it missed a limit. */
START_TEST(a_missed_limit_is_a_stop)
{
    go_live_after_a_test();
    for (int i = 0; i < (_i == 0 ? 2 : 24); i++) {
        cli_fleet_wait(2);
        AS("evaluator", 0, EVALUATE "s --version=a/1 --metrics=auc=0.%d%02d",
           i % 2 == 0 ? 5 : 9, i);
    }
    make(PRODUCTION, 5, 5);
    says(_i == 0 ? "1 version was recorded as deployed while a stop applied"
                 : "1 version was recorded as deployed while a stop may have");
    says("ended on 2023-11-20");
}
END_TEST

/* The author registers a/1 from a run, which the admin has completed. */
static void go_live_from_a_run(const char *starter, const char *run_options,
                               const char *options)
{
    cli_serving_write("a1", 1);
    AS(starter, 0, "run start --run=a/r --method=lora --hyper-parameters=report --base=b %s",
       run_options);
    AS("admin", 0, "run complete --run=a/r --output-root=a1 --flop=1e9");
    AS("author", 0, "register --model=a --version=1 --base=b --run=r %s a1", options);
    cli_fleet_approve("a/1");
    cli_fleet_deploy("a/1", "");
}

/* The evaluator's pass, two days after that of `passer`, ends whatever is still open. */
static const struct {
    const char *starter, *run_options, *options;
    const char *failers[2], *passer;
    bool clears;
} passes[] = {
    {"everyone", "", "", {"evaluator"}, "everyone", false},
    {"author", "--authors=everyone", "", {"evaluator"}, "everyone", false},
    {"author", "", "--authors=everyone", {"evaluator"}, "everyone", false},
    {"author", "", "", {"evaluator"}, "admin", false},
    {"author", "", "", {"admin"}, "author", false},
    {"author", "--authors=everyone", "", {"evaluator", "everyone"}, "everyone", false},
    {"author", "", "", {"evaluator"}, "everyone", true},
    {"everyone", "", "", {"everyone"}, "author", true},
    {"author", "", "--authors=everyone", {"everyone"}, "everyone", true},
    {"author", "--authors=everyone", "", {"author"}, "everyone", true},
};

START_TEST(a_failure_ends_with_the_pass_that_the_ledger_accepts)
{
    const bool clears = passes[_i].clears;

    go_live_from_a_run(passes[_i].starter, passes[_i].run_options, passes[_i].options);
    cli_fleet_wait(1);
    for (size_t i = 0; i < 2 && passes[_i].failers[i] != NULL; i++)
        AS(passes[_i].failers[i], 0, EVALUATE "s --version=a/1 --result=failed");
    cli_fleet_wait(2);
    AS(passes[_i].passer, 0, EVALUATE "s --version=a/1 --result=passed");
    const int answer = cli_run("check --version=a/1 --cluster=u " PRODUCTION);

    ck_assert_msg((answer == 0) == clears, "%s%s", cli_run_out, cli_run_err);
    cli_fleet_wait(2);
    AS("evaluator", 0, EVALUATE "s --version=a/1 --result=passed");
    /* Later results take the place of the optional ones. */
    cli_fleet_wait(2);
    for (int i = 0; i < 10; i++) AS("evaluator", 0, EVALUATE "s --version=a/1 --result=passed");
    make(PRODUCTION, 2, 2);
    says(clears ? "ended on 2023-11-17" : "ended on 2023-11-19");
    make("--version=a/1 --state=mirror", 4, 4);
    says(clears ? "nothing that ran while a stop applied" : "deployed while a stop applied.");
    if (!clears) says("ended on 2023-11-19");
}
END_TEST

START_TEST(rows_have_the_named_authors)
{
    size_t found = 0;

    go_live_from_a_run("everyone", "--authors=admin,evaluator", "--authors=evaluator");
    cli_fleet_export();
    ck_assert_int_eq(
        cli_run("report pack --from-log=log --trust=trust --out=pack --version=a/1 --json"), 0);
    verified = json_loads(cli_run_out, 0, NULL);
    const json_t *rows = json_object_get(verified, "rows");

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const json_t *named = json_object_get(row, "named_authors");
        const char *subject = json_string_value(json_object_get(row, "subject"));
        const bool is_run = text_same(subject, "model/a/run/r");

        if (named == NULL) continue;
        found++;
        ck_assert(is_run || text_same(subject, "model/a/version/1"));
        ck_assert_uint_eq(json_array_size(named), is_run ? 2 : 1);
        ck_assert_str_eq(json_string_value(json_array_get(named, 0)),
                         is_run ? "principal/admin" : "principal/evaluator");
        ck_assert_str_eq(json_string_value(json_object_get(row, "named_by")),
                         is_run ? "principal/everyone" : "principal/author");
    }
    ck_assert_uint_eq(found, 2);
}
END_TEST

START_TEST(a_retracted_result_is_a_stop)
{
    go_live_after_a_test();
    cli_fleet_wait(1);
    AS("evaluator", 0, "evaluate retract --version=a/1 --suite=s --cause=mistake");
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    make(PRODUCTION, 4, 4);
    says("1 version was recorded as deployed while a stop applied.");
    says("A result of model/a/version/1 was retracted");
}
END_TEST

START_TEST(stops_of_inputs_are_grouped_by_cause)
{
    for (uint32_t i = 1; i <= 4; i++) go_live(FORMAT("a/%u", i), i, "");
    go_live("c/1", 5, "--trained-on=d");
    cli_fleet_wait(1);
    AS("author", 0,
       "dataset withdraw --dataset=d --scope=all --records-count=1 --effective=2023-11-16");
    cli_fleet_wait(40);
    const uint64_t revocation =
        record("everyone", "base status --base=b --status=revoked --with=admin");

    cli_fleet_wait(2);
    AS("author", 0, "model create --model=later --owner=author --risk-tier=low");
    make(PRODUCTION, 3, 3);
    says("1 version was recorded as deployed in the grace period of withdrawn data.");
    omits("revoked");
    const char *folder = make(PRODUCTION, 42, 42);

    says("5 versions of 2 models were recorded as deployed while a stop applied.");
    says("Revocations15 versions of 2 models were recorded as deployed while stopped");
    says("Withdrawals of data11 version was recorded as deployed while stopped");

    /* A sender who omits the revocation cannot make the page deny it. */
    struct output output = {.out = stdout, .err = stderr, .json = true};
    struct pack pack = {.directory = folder,
                        .trust = region_copy(region, cli_run_read("trust")),
                        .region = region,
                        .findings = region_zalloc(region, 1, sizeof *pack.findings),
                        .edition = PACK_EDITION,
                        .question = {"environment/production", true, false, DAY_0_MS, 0}};
    char text[PACK_ACCOUNT_TEXT_SIZE];

    ck_assert_int_eq(unlink(PACK_FILE(folder, PACK_PATH(revocation))), 0);
    ck_assert_int_eq(pack_read(&output, &pack), TALLY_OK);
    ck_assert_int_eq(pack_read_attachments(&pack), TALLY_OK);
    opening = pack_account_text(pack.account, text);
    says("The pack lacks the records of 1 open stop that its proofs name.");
}
END_TEST

START_TEST(service_without_an_approval_is_a_stop)
{
    go_live("a/1", 1, "");
    cli_fleet_register("a/2", 2, "");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a2 --replica=one");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=bytes --replica=two");
    cli_fleet_wait(103);
    cli_fleet_register("a/3", 3, "");
    make(PRODUCTION, 102, 102);
    says("2 versions of 1 model were recorded as in service while a stop applied.");
    says("Another 1 unidentified artifact was observed running");
    says("The approval of model/a/version/1 expired on 2024-02-22");
    says("model/a/version/2 was observed running while stopped at endpoint/e (observed)");
    make("--version=a/2 --state=mirror", 102, 102);
    says("1 version was observed running while a stop applied.");
}
END_TEST

START_TEST(copies_and_overrides)
{
    go_live("a/1", 1, "");
    cli_fleet_register("c/1", 1, "");
    cli_fleet_wait(1);
    AS("evaluator", 0, "quarantine --version=c/1 --cause=safety");
    cli_fleet_wait(2);
    if (_i == 1)
        AS("everyone", 0, "override --file=report --with=approver --subject=model/c/version/1");
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    make(PRODUCTION, 2, 2);
    says("model/c/version/1 was quarantined");
    says("model/a/version/1, which shares content with it, was recorded as deployed while");
    says(_i == 0 ? "1 version was recorded as deployed while a stop applied"
                 : "1 version was recorded as deployed while a stop may have");
    make(PRODUCTION, 5, 5);
    says(_i == 0 ? "1 version was recorded as deployed while a stop applied"
                 : "This pack shows nothing that ran");
}
END_TEST

START_TEST(a_compromised_vote_is_a_stop)
{
    go_live("a/1", 1, "");
    cli_fleet_wait(2);
    AS("admin", 0,
       "key revoke --principal=approver --public-key=approver.pub --compromised-since=1 "
       "--with=everyone");
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    make(PRODUCTION, 1, 1);
    says("This pack shows nothing that ran");
    make(PRODUCTION, 3, 3);
    says("1 version was recorded as deployed while a stop applied.");
    says("A key of approver was reported as compromised");
}
END_TEST

#define NOTHING_RAN "This pack shows nothing that ran"

/* The quarantined version runs itself, or is the source of the one that does. A proof lacks the
 * ended findings of a source, so it cannot tell whether the emergency was used. */
START_TEST(an_emergency_stops_only_its_environment)
{
    cli_fleet_register("a/1", 1, "");
    AS("author", 0, "request --version=a/1 --environment=staging");
    AS("approver", 0, "approve --version=a/1 --environment=staging");
    AS("everyone", 0, "promote --version=a/1 --environment=staging");
    if (_i == 0) {
        cli_fleet_approve("a/1");
        cli_fleet_deploy("a/1", "");
    } else {
        go_live("c/1", 2, "--quantises=a/1");
    }
    AS("everyone", 0, "incident open --incident=i --severity=high --kind=harm");
    AS("everyone", 0,
       "breakglass open --incident=i --environment=staging --actions=quarantine --uses-max=1 "
       "--expires=2023-11-15T10:00Z --review-due=2023-11-20");
    AS("everyone", 0, "quarantine --version=a/1 --cause=safety --emergency=i");
    cli_fleet_wait(3);
    AS("everyone", 0, "release --version=a/1 --report=report --with=approver");
    make(PRODUCTION, 1, 1);
    says(_i == 0 ? NOTHING_RAN
                 : "1 version was recorded as deployed while a stop may have applied.");
}
END_TEST

static const struct {
    const char *quarantine, *release;
} quarantined[] = {
    {"quarantine --version=a/1", "release --version=a/1 --report=report"},
    {"dataset quarantine --dataset=d", "dataset release --dataset=d --report=report"},
    {"base status --base=b --status=quarantined", "base status --base=b --status=released"},
};

START_TEST(a_replaced_quarantine_ends_with_its_successor)
{
    go_live("a/1", 1, "--trained-on=d");
    for (int i = 0; i < 2; i++) {
        cli_fleet_wait(2);
        AS("evaluator", 0, "%s --cause=safety --comment=run%d", quarantined[_i].quarantine, i);
    }
    cli_fleet_wait(2);
    AS("everyone", 0, "%s --with=approver", quarantined[_i].release);
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    for (int i = 0; i < 2; i++) {
        make(i == 0 ? PRODUCTION : "--version=a/1", 3, 3);
        says("1 version was recorded as deployed while a stop applied.");
        says("was quarantined (cause: safety) on 2023-11-16");
        says("The stop ended on 2023-11-20");
        make(i == 0 ? PRODUCTION : "--version=a/1", 8, 8);
        says(NOTHING_RAN);
    }
}
END_TEST

/* a/2 is live at e and f, and is rolled back at e, where a replica keeps running it. */
static void roll_back(const char *scope)
{
    AS("everyone", 0, "endpoint register --endpoint=f --kind=online " PRODUCTION);
    AS("admin", 0, "role grant --principal=evaluator --role=deployer %s", scope);
    go_live("a/1", 1, "");
    cli_fleet_register("a/2", 2, "");
    cli_fleet_approve("a/2");
    cli_fleet_deploy("a/2", "");
    AS("everyone", 0, "deploy start --endpoint=f --version=a/2");
    AS("everyone", 0, "deploy activate --endpoint=f --root=a2");
    AS("everyone", 0, "observe --endpoint=e --replica=r --method=files --root=a2");
    cli_run_write_text("own.yaml",
                       "name: own\nroles: [admin, approver, deployer]\nrules:\n"
                       "  - {id: 1100, permit: all}\n"
                       "  - {id: 1200, require: deployers, events: [deployment.rolled_back], "
                       "clauses: [{actor_role: [deployer]}]}\n");
    AS("admin", 0, "policy publish --policy=own --file=own.yaml --with=everyone");
    cli_fleet_wait(2);
    AS("evaluator", 0, "deploy rollback --endpoint=e --cause=safety --to=a/1");
    cli_fleet_wait(3);
}

START_TEST(a_rollback_is_a_stop_where_it_reaches)
{
    const bool is_scoped = _i % 2 == 1, has_ended = _i >= 2;

    roll_back(is_scoped ? "--scope=endpoint/e" : "");
    if (has_ended) cli_fleet_approve("a/2");
    cli_fleet_wait(3);
    cli_fleet_register("a/3", 3, "");
    for (int i = 0; i < 2; i++) {
        make(i == 0 ? PRODUCTION : "--version=a/2", 3, 3);
        says("endpoint/e was rolled back (cause: safety) on 2023-11-16");
        says(is_scoped ? "was observed running while stopped at endpoint/e (observed), between"
                       : "while stopped at endpoint/f and endpoint/e (observed), between");
        says(has_ended ? "The stop ended on 2023-11-19" : "shows no end of the stop");
    }
    make(PRODUCTION, 7, 7);
    says(has_ended ? NOTHING_RAN : "while a stop applied.");

    /* The other reports ask about each endpoint too. */
    (void)cli_run("report statement --from-log=log --trust=trust --jobs=1 --json");
    json_auto_t *statement = json_loads(cli_run_out, 0, NULL);
    const json_t *served =
        out_find(json_object_get(statement, "exceptions"), "kind", "served_while_stopped");

    ck_assert_int_eq(out_number_in(served, "count"), is_scoped ? 1 : 2);
    (void)cli_run("report live --from-log=log --trust=trust --jobs=1 --json");
    if (!has_ended) cli_must_print("was rolled back for safety");
}
END_TEST

/* The data set becomes an input of a/1 only after its quarantine has ended. */
START_TEST(a_later_input_was_no_certain_stop)
{
    go_live("a/1", 1, "");
    AS("everyone", 0, "dataset quarantine --dataset=d --cause=privacy");
    cli_fleet_wait(3);
    AS("everyone", 0, "dataset release --dataset=d --report=report --with=approver");
    cli_fleet_register("a/2", 1, "--trained-on=d");
    make(PRODUCTION, 1, 1);
    omits("while stopped");
}
END_TEST

static void publish_grace(uint32_t days)
{
    cli_run_write_text("own.yaml",
                       FORMAT("name: own\nroles: [admin, approver]\nkeep_withdrawn: %ud\n"
                              "rules:\n  - {id: 1100, permit: all}\n",
                              days));
    AS("admin", 0, "policy publish --policy=own --file=own.yaml --with=everyone");
}

START_TEST(a_later_policy_does_not_shorten_a_past_grace_period)
{
    go_live("a/1", 1, "--trained-on=d");
    AS("author", 0,
       "dataset withdraw --dataset=d --scope=all --records-count=1 --effective=2023-11-15");
    cli_fleet_wait(20);
    publish_grace(2);
    cli_fleet_wait(20);
    cli_fleet_register("a/2", 2, "");
    make(PRODUCTION, 10, 10);
    omits("while stopped");
    make(PRODUCTION, 25, 25);
    says("1 version was recorded as deployed while a stop");
    make(PRODUCTION, 35, 35);
    says("1 version was recorded as deployed while a stop applied.");
}
END_TEST

START_TEST(a_restored_grace_period_does_not_hide_a_stop)
{
    const char *const questions[] = {PRODUCTION, "--version=a/1", PRODUCTION " --state=mirror"};

    go_live("a/1", 1, "--trained-on=d");
    AS("author", 0,
       "dataset withdraw --dataset=d --scope=all --records-count=1 --effective=2023-11-15");
    cli_fleet_wait(5);
    publish_grace(2);
    cli_fleet_wait(10);
    publish_grace(30);
    cli_fleet_wait(20);
    cli_fleet_register("a/2", 2, "");
    make(questions[_i], 2, 2);
    says("1 version was recorded as deployed in the grace period");
    says("was due to end on 2023-");
    make(questions[_i], 10, 10);
    says("1 version was recorded as deployed while a stop may have applied.");
    says("at the earliest");
}
END_TEST

START_TEST(an_approved_twin_outlasts_an_expiry)
{
    const char *const questions[] = {PRODUCTION, "--version=a/1",
                                     "--version=a/1 --state=mirror"};

    go_live("a/1", 1, "");
    cli_fleet_wait(105);
    AS("author", 0, "register --model=a --version=2 --base=base/b a1");
    cli_fleet_approve("a/2");
    cli_fleet_wait(10);
    cli_fleet_register("a/3", 3, "");
    make(questions[_i], 102, 102);
    says("1 version was recorded as deployed while a stop applied.");
    make(questions[_i], 110, 110);
    omits("while stopped");
    says("deployed while possibly stopped");
}
END_TEST

START_TEST(a_vote_for_another_environment_is_no_stop)
{
    go_live("a/1", 1, "");
    AS("author", 0, "request --version=a/1 --environment=staging");
    const uint64_t vote = record("approver", "approve --version=a/1 --environment=staging");

    AS("admin", 0,
       "key revoke --principal=approver --public-key=approver.pub --compromised-since=%llu "
       "--with=everyone",
       (unsigned long long)vote);
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    make("--version=a/1", 0, 1);
    says(NOTHING_RAN);
}
END_TEST

/* An observation names only an artifact, which may be approved as another version. */
START_TEST(an_observed_artifact_can_have_another_approval)
{
    cli_fleet_register("a/1", 1, "");
    cli_fleet_approve("a/1");
    AS("author", 0, "register --model=c --version=1 --base=base/b a1");
    AS("everyone", 0, "observe --endpoint=e --method=files --root=a1 --replica=one");
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    make(_i == 0 ? "--version=c/1" : "--version=c/1 --state=mirror", 1, 1);
    says(NOTHING_RAN);
}
END_TEST

static void observe(const char *replica, const char *options)
{
    AS("everyone", 0, "observe --endpoint=e --replica=%s %s", replica, options);
}

#define STARTS  "--method=files --root=a1 --add"
#define STOPS   "--stopped --root=a1"
#define IN_PACK " (every replica in this pack had been reported as stopped)"
#define DEPLOYED                                                                               \
    "1 version was recorded as deployed while a stop applied. In that time, it was "

static const char *const subjects_and_sources[] = {
    PRODUCTION, PRODUCTION " --state=mirror", "--version=a/1", "--version=a/1 --state=mirror"};

START_TEST(an_observed_stop_annotates_a_case)
{
    const char *options = subjects_and_sources[_i];

    go_live("a/1", 1, "");
    AS("evaluator", 0, "quarantine --version=a/1 --cause=safety");
    cli_fleet_wait(2);
    observe("one", STARTS);
    observe("two", STARTS);
    cli_fleet_wait(2);
    observe("one", STOPS);
    cli_fleet_wait(2);
    observe("two", "--stopped");
    cli_fleet_wait(3);
    observe("one", STARTS);
    cli_fleet_wait(2);
    cli_fleet_register("a/2", 2, "");
    make(options, 1, 1);
    says(DEPLOYED "not observed for 1 day. The pack does not show whether it ran.");
    make(options, 5, 5);
    says(DEPLOYED "observed running for 1 day.");
    const char *folder = make(options, 7, 8);

    says(DEPLOYED "observed stopped for 2 days" IN_PACK ".");
    omits(" ran ");
    ck_assert_ptr_nonnull(strstr((const char *)cli_run_read(PACK_FILE(folder, PACK_PAGE)).data,
                                 "interval, it was observed stopped for 2 days"));
    ck_assert_ptr_nonnull(strstr(cli_run_out, "\"ran\""));
    make(options, 1, 10);
    says(DEPLOYED "observed running for 5 days 1 hour, observed stopped for ");
}
END_TEST

START_TEST(a_late_observation_counts_in_its_interval)
{
    go_live("a/1", 1, "");
    observe("one", STARTS);
    AS("evaluator", 0, "quarantine --version=a/1 --cause=safety");
    observe("one", STOPS);
    cli_fleet_wait(5);
    observe("two", STARTS " --observed=2023-11-17");
    observe("two", STOPS " --observed=2023-11-17T18:00Z");
    make(subjects_and_sources[_i], 2, 3);
    says("observed running for 1 day (a stop that was recorded late disputes 6 hours of that) "
         "and observed stopped for 1 day");
}
END_TEST

START_TEST(an_endpoint_says_nothing_about_an_alias)
{
    go_live("a/1", 1, "");
    observe("one", STARTS);
    AS("everyone", 0, "alias set --model=a --version=a/1 --alias=best " PRODUCTION);
    AS("evaluator", 0, "quarantine --version=a/1 --cause=safety");
    AS("approver", 0, "withdraw --version=a/1 --approval " PRODUCTION);
    observe("one", STOPS);
    cli_fleet_wait(3);
    cli_fleet_register("a/2", 2, "");
    make(PRODUCTION, 1, 1);
    says("1 version was recorded as in service while a stop applied. In that time, added up "
         "over the places, it was observed stopped for 1 day" IN_PACK
         " and not observed for 1 day.");
}
END_TEST

/* ---- random histories -------------------------------------------------------------------- */

enum { DAYS = 36, VERSIONS = 3, REPLICAS = 2, PACKS = 4 };
enum { QUARANTINE, FAILURE, WITHDRAWAL, DATA, SLOTS }; /* the stops that a version can have */

static const char *const names[VERSIONS] = {"a/1", "a/2", "c/1"};
static const char *const folders[VERSIONS] = {"a1", "a2", "c1"};
static const char *const subjects[VERSIONS] = {"model/a/version/1", "model/a/version/2",
                                               "model/c/version/1"};

/* The state after the one step of a day, which is taken late in that day. */
static struct day {
    uint64_t stops[VERSIONS][SLOTS];          /* their records; 0: none is open */
    int live, aliased[2], replicas[REPLICAS]; /* versions; -1: none */
} days[DAYS + 1];

static bool is_stopped(const struct day *day, int version)
{
    for (int slot = 0; slot < SLOTS; slot++)
        if (day->stops[version][slot] != 0) return true;
    return false;
}

static bool serves(const struct day *day, int version, enum pack_way way)
{
    if (way == PACK_DEPLOYED) return day->live == version;
    if (way == PACK_ALIASED) return day->aliased[version / 2] == version;
    return day->live != version && (day->replicas[0] == version || day->replicas[1] == version);
}

/* The versions a/2 and c/1 are trained on the data set. */
static void toggle_data(struct day *day)
{
    const bool is_open = day->stops[1][DATA] != 0;
    const uint64_t index = record(
        "everyone", is_open ? "dataset release --dataset=d --report=report --with=approver"
                            : "dataset quarantine --dataset=d --cause=privacy");

    day->stops[1][DATA] = day->stops[2][DATA] = is_open ? 0 : index;
}

static void toggle_stop(struct day *day, int version, int slot)
{
    uint64_t *stop = &day->stops[version][slot];
    const char *name = names[version];
    const uint64_t open = *stop;

    *stop = 0;
    if (slot == QUARANTINE && open == 0) {
        *stop = record("evaluator", FORMAT("quarantine --version=%s --cause=safety", name));
    } else if (slot == QUARANTINE) {
        AS("everyone", 0, "release --version=%s --report=report --with=approver", name);
    } else if (slot == FAILURE) {
        const uint64_t index =
            record("evaluator", FORMAT(EVALUATE "s --version=%s --result=%s", name,
                                       open == 0 ? "failed" : "passed"));

        *stop = open == 0 ? index : 0;
    } else if (open == 0) {
        *stop =
            record("approver", FORMAT("withdraw --version=%s --approval " PRODUCTION, name));
    } else if (is_stopped(day, version)) {
        *stop = open;
    } else {
        cli_fleet_approve(name);
    }
}

static void change_service(struct day *day, int version, uint64_t action, int replica)
{
    const char model = names[version][0];

    if (action == 0) {
        AS("everyone", 0, "observe --endpoint=e --method=files --root=%s --replica=r%d",
           folders[version], replica);
        day->replicas[replica] = version;
    } else if (action == 1 && day->replicas[replica] >= 0) {
        AS("everyone", 0, "observe --endpoint=e --stopped --replica=r%d", replica);
        day->replicas[replica] = -1;
    } else if (action == 2 && day->aliased[version / 2] == version) {
        AS("everyone", 0, "alias remove --model=%c --alias=best " PRODUCTION, model);
        day->aliased[version / 2] = -1;
    } else if (action == 2 && !is_stopped(day, version)) {
        AS("everyone", 0, "alias set --model=%c --version=%s --alias=best " PRODUCTION, model,
           names[version]);
        day->aliased[version / 2] = version;
    } else if (!is_stopped(day, version) && day->live != version) {
        cli_fleet_deploy(names[version], "");
        day->live = version;
    }
}

static void live_randomly(uint64_t *seed)
{
    days[0] = (struct day){.live = 0, .aliased = {-1, -1}, .replicas = {-1, -1}};
    for (int i = 0; i < VERSIONS; i++) {
        cli_fleet_register(names[i], 1 + (uint32_t)i, i == 0 ? "" : "--trained-on=d");
        cli_fleet_approve(names[i]);
    }
    cli_fleet_deploy(names[0], "");
    for (struct day *day = days + 1; day <= days + DAYS; day++) {
        const int version = (int)policy_random_draw(seed, VERSIONS);
        const uint64_t action = policy_random_draw(seed, 12);

        *day = day[-1];
        cli_fleet_wait(1);
        if (action < DATA)
            toggle_stop(day, version, (int)action);
        else if (action == DATA)
            toggle_data(day);
        else
            change_service(day, version, action % 4, (int)policy_random_draw(seed, REPLICAS));
        for (int i = 0; i < VERSIONS; i++)
            ck_assert_int_eq(
                cli_run("check " PRODUCTION " --version=%s --cluster=u", names[i]) != 0,
                is_stopped(day, i));
    }
    cli_fleet_wait(1);
    cli_fleet_register("c/2", 9, "");
}

static bool has_text(const json_t *object, const char *key, const char *text)
{
    return text_same(json_string_value(json_object_get(object, key)), text);
}

/* Adds "RECORD VERSION" for each version that the pack shows as running under a stop. */
static json_t *shown_stops(void)
{
    json_t *shown = json_object(), *stop, *version;
    size_t i, k;

    json_array_foreach(json_object_get(json_object_get(verified, "interval"), "stops"), i, stop)
        json_array_foreach(json_object_get(stop, "versions"), k, version)
    {
        if (has_text(version, "effect", "not_in_service")) continue;
        ck_assert_msg(has_text(version, "effect", "ran"), "%s", opening);
        json_object_set_new(
            shown,
            FORMAT("%lld %s", (long long)json_integer_value(json_object_get(stop, "record")),
                   json_string_value(json_object_get(version, "version"))),
            json_true());
    }
    return shown;
}

static uint32_t count_shown_periods(int version, enum pack_way way)
{
    json_t *period;
    uint32_t count = 0;
    size_t i;

    json_array_foreach(json_object_get(verified, "other_periods"), i, period) count +=
        has_text(period, "version", subjects[version]) &&
        has_text(period, "kind", pack_way_names[way]);
    return count;
}

/* Adds the stops under which a version ran, and returns whether it ran at all. */
static bool scan_version(int version, uint32_t first, uint32_t last, json_t *stops)
{
    bool ran = false;

    for (enum pack_way way = 0; way < PACK_WAYS; way++) {
        uint32_t periods = 0;

        /* The state of the day before lasts into the interval. */
        for (uint32_t i = first - 1; i <= last; i++) {
            if (!serves(&days[i], version, way)) continue;
            ran = true;
            periods += i < first || !serves(&days[i - 1], version, way);
            for (int slot = 0; slot < SLOTS; slot++)
                if (days[i].stops[version][slot] != 0)
                    json_object_set_new(stops,
                                        FORMAT("%llu %s",
                                               (unsigned long long)days[i].stops[version][slot],
                                               subjects[version]),
                                        json_true());
        }
        if (way != PACK_DEPLOYED)
            ck_assert_msg(count_shown_periods(version, way) == periods, "%s has %u of %s:\n%s",
                          names[version], periods, pack_way_names[way], opening);
    }
    return ran;
}

static const char *count_text(const bool counted[VERSIONS])
{
    const int versions = counted[0] + counted[1] + counted[2];
    const int models = (counted[0] || counted[1]) + counted[2];

    if (versions == 1) return "1 version";
    return FORMAT("%d versions of %d model%s", versions, models, models == 1 ? "" : "s");
}

/* The pack has a selection of the records, and the report has all. */
static void check_observed(int only, uint32_t first, uint32_t last)
{
    static const char *const keys[][2] = {{"running_ms", "observed_running_ms"},
                                          {"stopped_ms", "observed_stopped_ms"},
                                          {"not_observed_ms", "not_observed_ms"}};
    const json_t *endpoints =
        json_object_get(json_object_get(verified, "service"), "endpoints");
    json_t *period, *row;
    size_t i, k;

    ck_assert_int_eq(cli_run("report live --periods --json --from-log=log --trust=trust "
                             "--state=mirror --from=%s --to=%s",
                             OUT_TIME_MS(DAY_0_MS + first * DAY_MS),
                             OUT_TIME_MS(DAY_0_MS + (last + 1) * DAY_MS)),
                     0);
    json_t *report = json_loads(cli_run_out, 0, NULL);

    json_array_foreach(json_object_get(report, "rows"), i, row)
    {
        const json_t *observed = NULL;

        if (only >= 0 && !has_text(row, "version", subjects[only])) continue;
        json_array_foreach(json_object_get(json_array_get(endpoints, 0), "periods"), k, period)
        {
            if (json_equal(json_object_get(period, "from"), json_object_get(row, "from")))
                observed = json_object_get(period, "observed");
        }
        for (k = 0; k < COUNT(keys); k++)
            ck_assert_msg(json_equal(json_object_get(observed, keys[k][0]),
                                     json_object_get(row, keys[k][1])),
                          "days %u to %u: %s", first, last, json_dumps(row, 0));
    }
    json_decref(report);
}

/* `only` is the version of the pack, or -1. Returns the number of stops. */
static size_t check_pack(int only, uint32_t first, uint32_t last, const char *source)
{
    bool ran[VERSIONS] = {false}, stopped[VERSIONS] = {false};
    json_t *expected = json_object();

    make(FORMAT("%s%s", only < 0 ? PRODUCTION : FORMAT("--version=%s", names[only]), source),
         first, last);
    for (int i = 0; i < VERSIONS; i++) {
        const size_t before = json_object_size(expected);

        if (only < 0 || only == i) ran[i] = scan_version(i, first, last, expected);
        stopped[i] = json_object_size(expected) > before;
    }
    json_t *shown = shown_stops();
    const size_t count = json_object_size(expected);

    ck_assert_msg(json_equal(shown, expected), "days %u to %u have %s:\n%s", first, last,
                  json_dumps(expected, 0), opening);
    says(FORMAT("shows %s in service", count_text(ran)));
    ck_assert(text_begins(strstr(opening, " UTC\n") + strlen(" UTC\n"),
                          count == 0 ? NOTHING_RAN : FORMAT("%s w", count_text(stopped))));
    check_observed(only, first, last);
    json_decref(shown);
    json_decref(expected);
    return count;
}

START_TEST(the_account_agrees_with_a_scan)
{
    uint64_t seed = 1 + (uint64_t)_i;
    size_t stops = 0;

    live_randomly(&seed);
    for (int i = 0; i < PACKS; i++) {
        const uint32_t first = 1 + (uint32_t)policy_random_draw(&seed, DAYS - 3);
        const uint32_t last = first + (uint32_t)policy_random_draw(&seed, 4);
        const char *source = i % 2 == 0 ? "" : " --state=mirror";
        int version = (int)policy_random_draw(&seed, VERSIONS);

        if (!serves(&days[last], version, PACK_ALIASED) &&
            !serves(&days[last], version, PACK_OBSERVED))
            version = days[last].live;
        stops += check_pack(-1, first, last, source);
        stops += check_pack(version, first, last, source);
    }
    stops += check_pack(-1, 1, DAYS, "");
    ck_assert_uint_gt(stops, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pack_account");
    TCase *stories = tcase_create("stories"), *random = tcase_create("random");

    tcase_add_checked_fixture(stories, setup, teardown);
    tcase_add_loop_test(stories, later_failures_do_not_displace_a_stop, 0, 2);
    tcase_add_loop_test(stories, a_missed_limit_is_a_stop, 0, 2);
    tcase_add_test(stories, stops_of_inputs_are_grouped_by_cause);
    tcase_add_test(stories, service_without_an_approval_is_a_stop);
    tcase_add_loop_test(stories, an_observed_stop_annotates_a_case, 0,
                        COUNT(subjects_and_sources));
    tcase_add_loop_test(stories, a_late_observation_counts_in_its_interval, 0,
                        COUNT(subjects_and_sources));
    tcase_add_test(stories, an_endpoint_says_nothing_about_an_alias);
    tcase_add_loop_test(stories, a_failure_ends_with_the_pass_that_the_ledger_accepts, 0,
                        COUNT(passes));
    tcase_add_test(stories, rows_have_the_named_authors);
    tcase_add_test(stories, a_retracted_result_is_a_stop);
    tcase_add_loop_test(stories, copies_and_overrides, 0, 2);
    tcase_add_test(stories, a_compromised_vote_is_a_stop);
    tcase_add_loop_test(stories, an_emergency_stops_only_its_environment, 0, 2);
    tcase_add_loop_test(stories, a_replaced_quarantine_ends_with_its_successor, 0,
                        COUNT(quarantined));
    tcase_add_loop_test(stories, a_rollback_is_a_stop_where_it_reaches, 0, 4);
    tcase_add_test(stories, a_later_input_was_no_certain_stop);
    tcase_add_test(stories, a_later_policy_does_not_shorten_a_past_grace_period);
    tcase_add_loop_test(stories, a_restored_grace_period_does_not_hide_a_stop, 0, 3);
    tcase_add_loop_test(stories, an_approved_twin_outlasts_an_expiry, 0, 3);
    tcase_add_test(stories, a_vote_for_another_environment_is_no_stop);
    tcase_add_loop_test(stories, an_observed_artifact_can_have_another_approval, 0, 2);
    suite_add_tcase(suite, stories);
    tcase_add_checked_fixture(random, setup, teardown);
    tcase_add_loop_test(random, the_account_agrees_with_a_scan, 0, 3);
    suite_add_tcase(suite, random);
    return check_main(suite);
}
