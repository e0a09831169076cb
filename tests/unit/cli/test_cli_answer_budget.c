/* Goal: every version that can be promoted has a yes that can be proven, and its team is warned
 * before a promotion is denied. Method: a chain of merges with many weight files each, on a
 * real ledger in memory. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "support/check_main.h"
#include "support/command/cli_fleet.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"

enum { FILES = 60, NAME_SIZE = 64, SMALL = 2, LARGE = 70, TOO_LARGE = 95 };

static void register_merge(unsigned number)
{
    char name[NAME_SIZE], source[NAME_SIZE] = "";

    (void)snprintf(name, sizeof name, "v%u", number);
    ck_assert_int_eq(mkdir(name, 0755), 0);
    for (unsigned i = 0; i < FILES; i++) {
        (void)snprintf(name, sizeof name, "v%u/part%u.onnx", number, i);
        cli_run_write(name, bytes_of(name, strlen(name) + 1), 0644);
    }
    if (number > 1) (void)snprintf(source, sizeof source, "--merges=a/%u", number - 1);
    ledger_cluster_free_results();
    cli_fleet_as("author", 0, "register a/%u --base=b --any-files %s v%u", number, source,
                 number);
}

static void promote(unsigned number, int status)
{
    ledger_cluster_free_results();
    cli_fleet_as("author", 0, "request a/%u --environment=production", number);
    ledger_cluster_free_results();
    cli_fleet_as("approver", 0, "approve a/%u --environment=production", number);
    ledger_cluster_free_results();
    cli_fleet_as("everyone", status, "promote a/%u --environment=production", number);
}

static void expect_proven(unsigned number)
{
    struct ledger_run *run = &ledger_cluster.run;
    char version[NAME_SIZE];
    const struct tally_question question = {
        .check = {.environment = "production", .version = version}};
    struct tally_answer answer;
    struct proof_extra extra;

    (void)snprintf(version, sizeof version, "model/a/version/%u", number);
    ledger_run_batches(run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_run_prove(run, run->fixture.arena, &question,
                                      ledger_size(run->ledger), run->chain.time_ms, &answer,
                                      &extra, NULL),
                     TALLY_OK);
    ck_assert_int_eq(answer.check.answer, TALLY_OK);
    ck_assert_uint_gt(extra.shown_count, (uint64_t)number * FILES);
}

START_TEST(a_promotion_is_denied_before_its_proof_fails)
{
    for (unsigned number = 1; number <= TOO_LARGE; number++) register_merge(number);
    promote(SMALL, 0);
    ck_assert_ptr_null(strstr(cli_run_err, "budget"));
    promote(LARGE, 0);
    cli_must_say("of the budget of a status proof");
    expect_proven(LARGE);
    promote(TOO_LARGE, TALLY_E_DENIED);
    cli_must_say("answer_limit");
    ledger_cluster_free_results();
    cli_as("approver", 0, "pending --all");
    cli_must_print("an answer that fits into a status proof");
    ledger_run_audit(&ledger_cluster.run);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_answer_budget");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, cli_fleet_open, cli_people_close);
    tcase_add_test(all, a_promotion_is_denied_before_its_proof_fails);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
