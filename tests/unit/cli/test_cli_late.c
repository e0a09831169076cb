/* Goal: the denial of a late event states both times, and a command that is simply run again is
 * allowed. Method: commands against a ledger in memory, with a draft of an old time. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/log_dir.h"

#define RESULT "evaluate m/1 --category=safety --suite=s --tests=b --result="
#define TIMES  "the event was drafted at 1970-01-01T00:00:01.000Z, before the failure at 20"

static void setup(void)
{
    team_open(8);
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_do("eve", RESULT "passed --draft");
    json_t *draft = json_loads(cli_run_out, 0, NULL);

    ck_assert_int_eq(json_object_set_new(draft, "claimed_time_ms", json_integer(1000)), 0);
    ck_assert_int_eq(json_dump_file(draft, "pass.json", 0), 0);
    json_decref(draft);
    team_do("eli", RESULT "failed");
}

static void write_log(void)
{
    struct ledger_run *run = &ledger_cluster.run;
    struct log_dir log;

    ledger_run_batches(run, NULL, 0, true);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ck_assert_int_eq(mkdir("log", 0700), 0);
    log_dir_take(&run->fixture, run->store, &log);
    log_dir_write(&log, "log");
}

/* Check the key `late` of an object, and return the record of the restriction. */
static json_int_t restriction_of(json_t *object)
{
    json_int_t claimed_ms = 0, restricted_ms = 0, index = 0;

    ck_assert_msg(json_unpack(object, "{s:{s:I, s:I, s:I}}", "late", "claimed_time_ms",
                              &claimed_ms, "restriction_time_ms", &restricted_ms,
                              "restriction_index", &index) == 0,
                  "no times in %.3000s", cli_run_out);
    ck_assert_int_eq(claimed_ms, 1000);
    ck_assert_int_gt(restricted_ms, claimed_ms);
    return index;
}

START_TEST(dry_run_and_explanation_have_both_times)
{
    team_denied("eve", "late_event", "append pass.json --dry-run --json");
    json_t *dry_run = json_loads(cli_run_out, 0, NULL);
    const json_int_t failure = restriction_of(dry_run);

    json_decref(dry_run);
    team_denied("eve", "late_event", "append pass.json");
    ck_assert_msg(strstr(cli_run_err, TIMES) != NULL, "%s", cli_run_err);
    const char *recorded = strstr(cli_run_out, "record ");

    ck_assert_ptr_nonnull(recorded);
    const long long denial = strtoll(recorded + strlen("record "), NULL, 10);

    write_log();
    ck_assert_int_eq(cli_run("policy explain --from-log=log --index=%lld --json", denial), 0);
    ck_assert_msg(strstr(cli_run_out, TIMES) != NULL, "%.3000s", cli_run_out);
    json_t *explained = json_loads(cli_run_out, 0, NULL);
    json_t *failed = json_object_get(explained, "failed");

    ck_assert_int_eq(restriction_of(json_array_get(failed, 0)), failure);
    json_decref(explained);
}
END_TEST

START_TEST(a_new_pass_clears_the_failure)
{
    team_denied("eve", "late_event", "append pass.json");
    team_answer("a", "evaluation_failed");
    team_do("eve", RESULT "passed");
    team_answer("a", "yes");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli late");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, team_close);
    tcase_set_timeout(all, 60);
    tcase_add_test(all, dry_run_and_explanation_have_both_times);
    tcase_add_test(all, a_new_pass_clears_the_failure);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
