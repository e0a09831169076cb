/* Goal: a command reads no more records as a ledger ages, still finds the old ones that matter,
 * and says what it did not search. Method: commands against a ledger in memory, which counts
 * the records that it returns. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/diff/records.h"
#include "auditor/log/cluster.h"
#include "base/count.h"
#include "client/read/history.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/forms/forms.h"
#include "formats/event/level.h"
#include "program/allocated.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define MONITOR "monitor --endpoint=e --kind=drift --from=-1d --report=report --outcome="
#define ANCHOR  "anchor --endpoint=e --kind=inference --root=bytes --from=-1d --entries-count=2"
#define ALIAS   "alias set --model=m --alias=best --version="

enum { YEAR = 300 }; /* more runs than a review lists */

static unsigned long long next_index(void)
{
    return ledger_size(ledger_cluster.run.ledger);
}

static void open_live(uint32_t level)
{
    evidence_open_at(level);
    evidence_publish(AUC);
    evidence_measured("m/1", "0.9");
    evidence_measured("m/4", "0.9");
    team_do("ops", PROMOTE "m/4");
    team_do("ops", PROMOTE "m/1");
    team_deploy("m/1", "a");
}

static void repeat(unsigned count, const char *who, const char *line)
{
    for (unsigned i = 0; i < count; i++) {
        team_do(who, "%s", line);
        ledger_cluster_free_results();
    }
}

static void test_nightly(unsigned count)
{
    repeat(count, "eve", EVALUATE "--version=m/1 --metrics=auc=0.91");
}

/* ---- the cost of a command ---- */

static void live_a_year(void)
{
    test_nightly(YEAR);
    repeat(40, "ops", MONITOR "within");
    repeat(40, "everyone", ANCHOR);
    for (int i = 0; i < 20; i++) {
        team_do("everyone", ALIAS "m/4");
        team_do("everyone", ALIAS "m/2");
        team_deploy("m/4", "b");
        team_do("ops", "deploy rollback --endpoint=e --cause=health --to=m/1");
    }
    team_do("ops", PROMOTE "m/1");
}

/* A command without a signer only reads. */
static const struct {
    const char *who, *line;
} everyday[] = {
    {NULL, "show m/1"},
    {NULL, "list m"},
    {NULL, "status"},
    {"eve", EVALUATE "--version=m/1 --metrics=auc=0.91 --once"},
    {"eve", EVALUATE "--version=m/1 --metrics=auc=0.99 --once --dry-run"},
    {"eve",
     "evaluate --category=quality --suite=holdout --version=m/1 --report=lm.json --dry-run"},
    {"ann", REQUEST "m/1"},
    {NULL, "pending --version=m/1"},
    {"val", "approve m/1"},
    {"ops", PROMOTE "m/1"},
    {"ops", "deploy start m/4 --endpoint=e"},
    {"ops", "deploy activate --endpoint=e --root=b"},
    {"ops", "deploy rollback --endpoint=e --cause=health"},
    {"everyone", ANCHOR},
    {"everyone", ALIAS "m/1"},
    {"ria", "quarantine m/1 --cause=safety"},
    {"ria+rob", "override --subject=model/m/version/1 --file=report --dry-run"},
    {"rob+ria", "release m/1 --report=report"},
};

static void ask(const char *line)
{
    ck_assert_msg(cli_run("%s --cluster=u", line) == 0, "%s: %s", line, cli_run_err);
}

static uint64_t records_of_command(size_t number)
{
    ledger_cluster.records_read = 0;
    if (everyday[number].who == NULL)
        ask(everyday[number].line);
    else
        team_do(everyday[number].who, "%s", everyday[number].line);
    return ledger_cluster.records_read;
}

/* A year adds a few decisions, and a review reads each of them several times. */
START_TEST(a_command_reads_no_more_in_a_later_year)
{
    uint64_t first[COUNT(everyday)];

    open_live(_i == 0 ? 4 : LEVEL_NEWEST);
    cli_run_write_text("lm.json",
                       "{\"results\": {\"t\": {\"auc,none\": 0.9}}, \"configs\": {\"t\": "
                       "{\"task\": \"t\"}}, \"versions\": {\"t\": 1}, \"n-shot\": {\"t\": 0}}");
    live_a_year();
    for (size_t i = 0; i < COUNT(everyday); i++) first[i] = records_of_command(i);
    live_a_year();
    for (size_t i = 0; i < COUNT(everyday); i++) {
        const uint64_t later = records_of_command(i);

        ck_assert_msg(later <= first[i] + first[i] / 4 + 10,
                      "%s read %llu records, and a year earlier %llu", everyday[i].line,
                      (unsigned long long)later, (unsigned long long)first[i]);
    }
    ask("show m/1");
    ledger_cluster.entries_indexed = 0;
    ask("show m/1");
    ck_assert_uint_eq(ledger_cluster.entries_indexed, 0);
    cli_people_close();
}
END_TEST

START_TEST(the_status_warns_of_impossible_stops_after_many_events_about_people)
{
    team_open(LEVEL_NEWEST);
    team_do("admin+everyone", "role revoke --principal=rob --role=reviewer");
    repeat(4100, "admin+everyone", "role grant --principal=ann --role=author --expires=9d");
    ck_assert_int_eq(cli_run("status --cluster=u"), 0);
    cli_must_say("warning: nobody can");
    team_close();
}
END_TEST

START_TEST(a_registration_reads_only_related_data_sets)
{
    enum { SETS = 30 };
    char name[32];

    team_open(LEVEL_NEWEST);
    for (unsigned i = 0; i < SETS; i++) {
        (void)snprintf(name, sizeof name, "rows%u.csv", i);
        cli_run_write_text(name, name);
        team_do("everyone", "dataset register --dataset=set%u %s", i, name);
    }
    ledger_cluster.records_read = 0;
    team_do("everyone", "dataset register --dataset=again rows0.csv");
    cli_must_say("has files in common with dataset/set0;");
    ck_assert_uint_lt(ledger_cluster.records_read, SETS / 3);
    team_close();
}
END_TEST

START_TEST(a_rollback_passes_other_models_in_linear_time)
{
    enum { OTHERS = 40 };

    open_live(LEVEL_NEWEST);
    team_adapter("c", 77, "");
    team_register("other/1", "c", "");
    evidence_measured("other/1", "0.9");
    team_do("ops", PROMOTE "other/1");
    team_deploy("m/4", "b");
    for (int i = 0; i < OTHERS; i++) {
        team_do("ops", "deploy start other/1 --endpoint=e --deployment=o%d", i);
        team_do("ops", "deploy activate --endpoint=e --root=c --add");
        team_do("ops", "deploy retire --endpoint=e --version=other/1");
    }
    team_deploy("m/1", "a");
    ledger_cluster.records_read = 0;
    team_do("ops", "deploy rollback --endpoint=e --cause=health");
    ck_assert_uint_lt(ledger_cluster.records_read, UINT64_C(5) * OTHERS);
    ask("status");
    cli_must_print(" m/4 ");
    cli_people_close();
}
END_TEST

/* ---- old records that matter ---- */

START_TEST(nightly_passes_hide_no_old_result)
{
    open_live(LEVEL_NEWEST);
    const unsigned long long pass = next_index();

    evidence_measured("m/1", "0.85");
    evidence_typed("eve", "m/1", "failed");
    for (int i = 0; i < 2; i++)
        team_do("eli",
                "evaluate m/1 --category=safety --suite=rare --tests=report --result=passed");
    test_nightly(YEAR);
    team_do("ann", REQUEST "m/1");
    ask("pending --version=m/1");
    cli_must_print("did not pass it in at least 1 run");
    cli_must_print("1 miss, apart from older runs that were not searched");
    cli_must_print("safety rare: 2 runs, 0 misses\n");
    team_do("eve", EVALUATE "--version=m/1 --metrics=auc=0.85 --once");
    cli_must_print("unchanged");
    team_do("ria+rob", "override --subject=model/m/version/1 --file=report --dry-run");
    cli_as("eve", TALLY_E_INVALID, RETRACT "m/1");
    cli_must_say("too many matching events");
    team_do("eve", RETRACT "m/1 --event=%llu", pass);
    cli_people_close();
}
END_TEST

START_TEST(a_renewal_shows_a_breach_among_any_number_of_reports)
{
    open_live(LEVEL_NEWEST);
    team_do("ops", MONITOR "breach");
    team_do("ops", MONITOR "within --root=b");
    repeat(RECORDS_SCAN_MAX + 1, "ops", MONITOR "within");
    for (int i = 0; i < 70; i++) /* more entries than the review lists */
        team_do(i % 2 == 0 ? "eve" : "eli",
                "evaluate m/1 --category=safety --suite=s%d --tests=report --result=passed", i);
    team_do("ann", REQUEST "m/1");
    ask("pending --version=m/1");
    cli_must_print("kind drift, outcome breach");
    cli_must_print("were searched only for stated warnings and breaches");
    /* The reports about one version do not enlarge the review of another. */
    team_do("ops", "deploy retire --endpoint=e");
    team_do("ann", REQUEST "m/4");
    ledger_cluster.records_read = 0;
    ask("pending --version=m/4");
    cli_must_print("kind drift, outcome within");
    ck_assert_uint_lt(ledger_cluster.records_read, RECORDS_SCAN_MAX / 4);
    cli_people_close();
}
END_TEST

START_TEST(a_chain_is_a_range_except_for_its_findings)
{
    char version[32], options[32] = "";

    team_open(LEVEL_NEWEST);
    for (unsigned i = 1; i <= 20; i++) {
        (void)snprintf(version, sizeof version, "m/v%u", i);
        team_adapter(version + strlen("m/"), i, "");
        team_register(version, version + strlen("m/"), options);
        (void)snprintf(options, sizeof options, "--merges=m/v%u", i);
    }
    team_do("ria", "quarantine m/v7 --cause=safety");
    (void)cli_run("show m/v20 --cluster=u");
    cli_must_print("model/m/version/v19, fine");
    cli_must_print(
        "17 inherited inputs from model/m/version/v1 to model/m/version/v18, each fine");
    cli_must_print("model/m/version/v7, in quarantine");
    team_close();
}
END_TEST

static const struct cluster_calls *uncounted;
static unsigned checks_of_old_version;

static enum tally_err count_check(struct tally_client *client,
                                  const struct tally_question *question,
                                  const struct tally_answer **ret_answer,
                                  struct tally_diag *diag)
{
    const char *version = question->check.version;

    checks_of_old_version += version != NULL && strcmp(version, "model/m/version/4") == 0;
    return uncounted->answer(client, question, ret_answer, diag);
}

START_TEST(a_review_checks_no_retired_version)
{
    static struct cluster_calls counted;

    open_live(7);
    team_do("ann", REQUEST "m/1");
    uncounted = cluster_calls;
    counted = *uncounted;
    counted.answer = count_check;
    cluster_calls = &counted;
    ask("pending --version=m/1");
    ck_assert_uint_gt(checks_of_old_version, 0);
    team_do("everyone", "retire m/4 --cause=safety");
    checks_of_old_version = 0;
    ask("pending --version=m/1");
    ck_assert_uint_eq(checks_of_old_version, 0);
    team_close();
}
END_TEST

static enum tally_err log_of_any_type(struct tally_client *client,
                                      const struct tally_log_query *query,
                                      const struct tally_log_result **ret_result,
                                      struct tally_diag *diag)
{
    struct tally_log_query wider = *query;

    wider.type = 0;
    return cluster_calls->log(client, &wider, ret_result, diag);
}

START_TEST(a_response_of_another_type_or_form_is_harmless)
{
    char name[LIMIT_SUBJECT_SIZE + 1];
    struct arena *arena = arena_or_stop();
    struct history found;

    team_open(LEVEL_NEWEST);
    struct cluster_calls calls = *cluster_calls;

    calls.log = log_of_any_type;
    ck_assert_int_eq(history_read((struct cluster){.calls = &calls}, NULL, EVENT_LEDGER_GENESIS,
                                  arena, &found, NULL),
                     TALLY_OK);
    ck_assert_uint_eq(found.count, 1);
    ck_assert_str_eq(find_short_version("", name), "");
    ck_assert_str_eq(find_short_version("model/m", name), "model/m");
    ck_assert_str_eq(find_short_version("model/m/version/1", name), "m/1");
    arena_close(arena);
    team_close();
}
END_TEST

/* A version of another model can be a conversion, so the graph must say if it lacks any. */
START_TEST(a_graph_of_forms_says_if_it_lacks_versions_of_other_models)
{
    struct arena *arena = arena_or_stop();
    struct forms_query query = {.model = "model/m", .others_ms = UINT64_MAX};
    struct forms forms;

    team_open(LEVEL_NEWEST);
    const struct cluster cluster = {.calls = cluster_calls};

    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_adapter("c", 3, "");
    team_register("m/1", "a", "");
    team_register("other/1", "b", "");
    team_register("other/2", "c", "");
    for (query.records_max = 1; query.records_max <= 3; query.records_max++) {
        ck_assert_int_eq(forms_read(cluster, &query, arena, &forms, NULL), TALLY_OK);
        ck_assert(!forms.is_cut);
        ck_assert_int_eq(forms.others_err,
                         query.records_max < 3 ? TALLY_E_TOO_LARGE : TALLY_OK);
    }
    arena_close(arena);
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli long history");
    TCase *all = tcase_create("all"), *rollbacks = tcase_create("rollbacks");
    TCase *responses = tcase_create("responses");

    tcase_set_timeout(all, 300);
    tcase_add_loop_test(all, a_command_reads_no_more_in_a_later_year, 0, 2);
    tcase_add_test(all, a_registration_reads_only_related_data_sets);
    tcase_add_test(all, nightly_passes_hide_no_old_result);
    tcase_add_test(all, a_renewal_shows_a_breach_among_any_number_of_reports);
    tcase_add_test(all, a_chain_is_a_range_except_for_its_findings);
    tcase_add_test(all, a_review_checks_no_retired_version);
    tcase_add_test(all, the_status_warns_of_impossible_stops_after_many_events_about_people);
    tcase_add_test(all, a_graph_of_forms_says_if_it_lacks_versions_of_other_models);
    suite_add_tcase(suite, all);
    tcase_set_timeout(rollbacks, 300);
    tcase_add_test(rollbacks, a_rollback_passes_other_models_in_linear_time);
    suite_add_tcase(suite, rollbacks);
    tcase_add_test(responses, a_response_of_another_type_or_form_is_harmless);
    suite_add_tcase(suite, responses);
    return check_main(suite);
}
