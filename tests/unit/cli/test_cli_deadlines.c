/* Goal: grace periods, tiers and the end of approvals are as docs/spec/eligibility.md
 * says, also after an upgrade from feature level 3. Method: commands under the default policy;
 * the node, a status proof and 'tally check' must give each answer. */
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define REQUEST  "request --environment=production --version="
#define PROMOTE  "promote --environment=production --version="
#define WITHDRAW "dataset withdraw --dataset=d --scope=all --effective="
#define ASSESS   "assess --substantial-modification=no --report=report --version="
#define RUN                                                                                    \
    "run start --run=m/r --base=b --trained-on=d --method=lora --hyper-parameters=report"

/* m/1 (folder `a`) and m/2 (folder `b`) were trained on dataset/d and are approved. m/1 is
 * live. */
static void open_at(uint32_t feature_level)
{
    team_open(feature_level);
    team_adapter("a", 1, "");
    team_adapter("b", 2, "");
    team_register("m/1", "a", "--trained-on=d");
    team_register("m/2", "b", "--trained-on=d");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
}

static void setup(void)
{
    open_at(4);
}

/* ---- withdrawn data ---- */

START_TEST(grace_is_for_what_has_served)
{
    team_do("ria", WITHDRAW "-1h");
    team_answer("a", "yes data_withdrawal");
    team_answer("b", "data_withdrawn");
    team_denied("ops", "input_withdrawn",
                "deploy start --endpoint=f --version=m/2 --deployment=x");
    team_denied("ann", "input_withdrawn", RUN);
    team_wait(29 * TEAM_DAY_MS);
    team_answer("a", "yes data_withdrawal");
    team_wait(2 * TEAM_DAY_MS);
    team_answer("a", "data_withdrawn");
}
END_TEST

START_TEST(a_past_date_uses_up_the_grace)
{
    team_do("ria", WITHDRAW "-60d");
    team_answer("a", "data_withdrawn");
}
END_TEST

START_TEST(a_future_date_forbids_nothing_yet)
{
    team_do("ria", WITHDRAW "365d");
    team_do("ann", RUN);
    team_answer("b", "yes data_withdrawal");
    team_wait(366 * TEAM_DAY_MS);
    team_answer("a", "yes data_withdrawal");
    team_answer("b", "data_withdrawn");
}
END_TEST

START_TEST(an_override_permits_nothing_new)
{
    team_do("ria", WITHDRAW "-1h");
    team_do("ria+rob", "override --subject=dataset/d --file=report");
    team_wait(31 * TEAM_DAY_MS);
    team_answer("a", "yes");
    team_answer("b", "data_withdrawn");
    team_denied("ann", "input_withdrawn", RUN);
}
END_TEST

START_TEST(a_rollback_stays_easy)
{
    team_deploy("m/2", "b");
    team_do("ria", WITHDRAW "-60d");
    team_do("ops", "deploy rollback --endpoint=e --cause=health");
    team_answer("a", "data_withdrawn");
}
END_TEST

START_TEST(no_rollback_to_a_quarantine)
{
    team_deploy("m/2", "b");
    team_register("copy/1", "a", "");
    team_do("ria", "quarantine --version=copy/1 --cause=security");
    team_denied("ops", "bytes_quarantined", "deploy rollback --endpoint=e --cause=health");
}
END_TEST

/* ---- tiers ---- */

START_TEST(the_highest_assessment_chooses_the_gate)
{
    team_adapter("c", 3, "");
    team_register("m/3", "c", "");
    team_do("val", ASSESS "m/3 --tier=high");
    team_do("ann", ASSESS "m/3 --tier=low");
    team_do("ann", REQUEST "m/3");
    team_do("val", "approve --version=m/3");
    team_denied("ops", "production_high_approved", PROMOTE "m/3");
    team_register("copy/1", "c", "");
    team_do("ann", REQUEST "copy/1");
    team_do("val", "approve --version=copy/1");
    team_denied("ops", "production_high_approved", PROMOTE "copy/1");
    team_do("val", ASSESS "m/3 --tier=low");
    team_do("ops", PROMOTE "m/3");
}
END_TEST

START_TEST(a_later_assessment_warns)
{
    team_do("val", ASSESS "m/1 --tier=high");
    team_answer("a", "yes stricter_tier");
}
END_TEST

START_TEST(an_archived_model_gets_no_deployment)
{
    team_do("ann", "model archive --model=m --cause=risk");
    team_answer("a", "yes model_archived");
    team_answer("b", "model_archived");
    team_denied("ops", "parent_ended",
                "deploy start --endpoint=f --version=m/1 --deployment=x");
}
END_TEST

/* ---- withdrawal of an approval ---- */

START_TEST(a_withdrawn_approval_needs_a_new_request)
{
    team_denied("oda", "approval_given",
                "withdraw --approval --version=m/1 --environment=production");
    team_do("val", "withdraw --approval --version=m/1 --environment=production");
    team_answer("a", "not_approved");
    ck_assert_int_ne(cli_run(PROMOTE "m/1 --key=ops --cluster=u"), 0);
    team_approve("m/1");
    team_answer("a", "yes");
}
END_TEST

/* ---- the upgrade ---- */

START_TEST(findings_of_level_3_bind_after_the_upgrade)
{
    struct ledger_run *run = &ledger_cluster.run;

    open_at(3);
    team_register("copy/1", "a", "");
    team_do("ria+rob", "revoke --version=copy/1 --cause=safety");
    team_do("oda", "register --model=other --version=1 --base=base/b b");
    team_do("oda", "quarantine --version=other/1 --cause=security");
    ck_assert_int_eq(cli_run("check --cluster=u --environment=production a"), 0);
    cli_must_print("revoked");
    policy_run_upgrade(run, 4);
    for (int restarts = 0; restarts < 2; restarts++) {
        team_answer("a", "revoked");
        team_answer("b", "yes outside_finding");
        ledger_run_restart(run);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli deadlines");
    TCase *all = tcase_create("all"), *upgrade = tcase_create("upgrade");

    cli_shared_fixture(all, setup, team_close);
    tcase_add_test(all, grace_is_for_what_has_served);
    tcase_add_test(all, a_past_date_uses_up_the_grace);
    tcase_add_test(all, a_future_date_forbids_nothing_yet);
    tcase_add_test(all, an_override_permits_nothing_new);
    tcase_add_test(all, a_rollback_stays_easy);
    tcase_add_test(all, no_rollback_to_a_quarantine);
    tcase_add_test(all, the_highest_assessment_chooses_the_gate);
    tcase_add_test(all, a_later_assessment_warns);
    tcase_add_test(all, an_archived_model_gets_no_deployment);
    tcase_add_test(all, a_withdrawn_approval_needs_a_new_request);
    suite_add_tcase(suite, all);
    tcase_add_checked_fixture(upgrade, NULL, team_close);
    tcase_add_test(upgrade, findings_of_level_3_bind_after_the_upgrade);
    suite_add_tcase(suite, upgrade);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
