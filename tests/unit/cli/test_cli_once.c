/* Goal: --once omits an event only while that is safe. It hides no failure, and reports no
 * promotion of a version that may not run. Method: commands against a ledger in memory. */
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_evidence.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

#define ONCE         EVALUATE "--once --version=m/1 "
#define PROMOTE_ONCE PROMOTE "m/1 --once"

static void approve_at(uint32_t level, const char *clauses)
{
    evidence_open_at(level);
    evidence_publish(clauses);
    team_do("eve", ONCE "--metrics=auc=0.9");
    team_do("ops", PROMOTE_ONCE);
    team_do("ops", PROMOTE_ONCE);
    cli_must_print("unchanged");
}

static const char *const failures[] = {ONCE "--metrics=auc=0.5", ONCE "--result=failed"};

START_TEST(a_failure_that_was_cleared_is_recorded_again)
{
    approve_at(LEVEL_NEWEST, AUC);
    team_do("eve", "%s", failures[_i]);
    team_do("eve", "%s", failures[_i]);
    cli_must_print("unchanged");
    team_do("eve", ONCE "--metrics=auc=0.95");
    team_answer("a", "yes");
    team_do("eve", "%s", failures[_i]);
    team_answer("a", "evaluation_failed");
    team_do("eve", ONCE "--metrics=auc=0.95");
    cli_must_print("unchanged");
    team_answer("a", "evaluation_failed");
    team_close();
}
END_TEST

START_TEST(level_4_refuses_a_result_that_another_has_followed)
{
    approve_at(4, AUC);
    team_do("eve", "%s", failures[0]);
    team_do("eve", "%s", failures[0]);
    cli_must_print("unchanged");
    team_do("eve", ONCE "--metrics=auc=0.95");
    cli_as("eve", TALLY_E_INVALID, failures[0]);
    cli_must_say("a newer result of the suite");
    team_close();
}
END_TEST

START_TEST(the_promotion_of_a_failed_version_is_denied)
{
    approve_at(4 + (uint32_t)_i, AUC);
    team_do("eve", "%s", failures[1]);
    cli_as("ops", TALLY_E_DENIED, PROMOTE_ONCE);
    team_close();
}
END_TEST

START_TEST(a_repeated_promotion_of_a_stopped_version_records_nothing)
{
    approve_at(LEVEL_NEWEST, AUC);
    team_do("ria+rob", "base status --base=b --status=revoked");
    const uint64_t size = ledger_size(ledger_cluster.run.ledger);

    cli_as("ops", TALLY_E_DENIED, PROMOTE_ONCE);
    ck_assert_uint_eq(ledger_size(ledger_cluster.run.ledger), size);
    cli_must_say("the version is stopped");
    cli_must_say("base/b");
    cli_as("ops", TALLY_E_DENIED, PROMOTE_ONCE " --record-denial");
    ck_assert_uint_eq(ledger_size(ledger_cluster.run.ledger), size + 1);
    team_close();
}
END_TEST

START_TEST(the_ledger_decides_after_an_approval_has_expired)
{
    approve_at(LEVEL_NEWEST, AUC ", {valid_for: 10d}");
    team_wait(11 * TEAM_DAY_MS);
    team_do("ops", PROMOTE_ONCE);
    team_answer("a", "yes");
    team_close();
}
END_TEST

START_TEST(a_retracted_failure_is_recorded_again)
{
    approve_at(4 + (uint32_t)_i / 2, AUC);
    for (int round = 0; round < 2; round++) {
        const unsigned long long index = ledger_size(ledger_cluster.run.ledger);

        team_do("eve", "%s", failures[_i % 2]);
        team_answer("a", "evaluation_failed");
        team_do("eve", "%s", failures[_i % 2]);
        cli_must_print("unchanged");
        team_do("eve", RETRACT "m/1 --event=%llu", index);
        team_answer("a", "yes");
    }
    team_close();
}
END_TEST

START_TEST(an_overridden_failure_is_recorded_again)
{
    approve_at(LEVEL_NEWEST, AUC);
    const unsigned long long index = ledger_size(ledger_cluster.run.ledger);

    team_do("eve", "%s", failures[_i]);
    team_do("ria+rob", "override --subject=model/m/version/1 --file=report --event=%llu",
            index);
    team_answer("a", "yes");
    team_do("eve", "%s", failures[_i]);
    team_answer("a", "evaluation_failed");
    team_close();
}
END_TEST

START_TEST(a_retracted_pass_is_not_restored)
{
    approve_at(4 + (uint32_t)_i, AUC);
    team_do("eve", RETRACT "m/1");
    team_do("eve", ONCE "--metrics=auc=0.9");
    cli_must_print("unchanged");
    team_close();
}
END_TEST

START_TEST(a_pass_with_reordered_metrics_is_a_repetition)
{
    approve_at(LEVEL_NEWEST, AUC);
    team_do("eve", ONCE "--metrics=auc=0.9,f1=0.5");
    team_do("eve", "%s", failures[0]);
    team_do("eve", ONCE "--metrics=f1=0.5,auc=0.9");
    cli_must_print("unchanged");
    team_do("eve", ONCE "--metrics=f1=0.6,auc=0.9");
    ck_assert_ptr_null(strstr(cli_run_out, "unchanged"));
    team_close();
}
END_TEST

/* The dry run has a remark about this pass, which does not make it a failure. */
START_TEST(a_retracted_pass_with_a_reused_report_is_not_restored)
{
    evidence_open_at(LEVEL_NEWEST);
    team_adapter("reused", 77, "");
    team_register("m/reused", "reused", "");
    cli_run_write_text("results.json", "{\"auc\": 0.9312457}");
    team_do("eve", EVALUATE "--version=m/reused --report=results.json");
    team_do("eve", ONCE "--report=results.json");
    ck_assert_ptr_nonnull(strstr(cli_run_err, "already recorded for"));
    team_do("eve", RETRACT "m/1");
    team_do("eve", ONCE "--report=results.json");
    cli_must_print("unchanged");
    team_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli once");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, a_failure_that_was_cleared_is_recorded_again, 0, 2);
    tcase_add_test(all, a_pass_with_reordered_metrics_is_a_repetition);
    tcase_add_loop_test(all, a_retracted_failure_is_recorded_again, 0, 6);
    tcase_add_loop_test(all, an_overridden_failure_is_recorded_again, 0, 2);
    tcase_add_loop_test(all, a_retracted_pass_is_not_restored, 0, 3);
    tcase_add_test(all, a_retracted_pass_with_a_reused_report_is_not_restored);
    tcase_add_test(all, level_4_refuses_a_result_that_another_has_followed);
    tcase_add_loop_test(all, the_promotion_of_a_failed_version_is_denied, 0, 2);
    tcase_add_test(all, a_repeated_promotion_of_a_stopped_version_records_nothing);
    tcase_add_test(all, the_ledger_decides_after_an_approval_has_expired);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
