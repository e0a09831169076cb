/* Goal: a stop is recorded although another event overtakes it, its receipt's name is taken,
 * or an earlier attempt has left its file.
 * Method: commands against a real ledger in memory, whose calls record a rival event. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/log/cluster.h"
#include "base/count.h"
#include "formats/event/event.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"

#define REVOKE  "revoke m/1 --cause=safety --key=ria --with=rob --cluster=u"
#define RECEIPT "model-m-version-1.version.revoked.tlog-proof"

static const struct cluster_calls *real;
static struct cluster_calls calls;
static uint8_t rival[16384];
static size_t rival_size;
static const char *rival_file;

static enum tally_err hold_back(struct tally_client *client, const uint8_t *batch, size_t size,
                                enum tally_ack ack,
                                const struct tally_append_result **ret_result,
                                struct tally_diag *diag)
{
    (void)client, (void)ack, (void)ret_result, (void)diag;
    ck_assert_uint_le(size, sizeof rival);
    memcpy(rival, batch, rival_size = size);
    return TALLY_E_TIMEOUT;
}

static void overtake(struct tally_client *client)
{
    const struct tally_append_result *result = NULL;

    if (rival_file != NULL) cli_run_write_text(rival_file, "of another process");
    rival_file = NULL;
    if (rival_size == 0) return;
    ck_assert_int_eq(
        real->append(client, rival, rival_size, TALLY_ACK_COMMITTED, &result, NULL), TALLY_OK);
    ck_assert(result->outcomes[0].allowed);
    real->free_result(result);
    rival_size = 0;
}

static enum tally_err late_dry_run(struct tally_client *client, const uint8_t *event,
                                   size_t size, const struct tally_ask_result **ret_result,
                                   struct tally_diag *diag)
{
    overtake(client);
    return real->effects(client, event, size, ret_result, diag);
}

static enum tally_err late_append(struct tally_client *client, const uint8_t *batch,
                                  size_t size, enum tally_ack ack,
                                  const struct tally_append_result **ret_result,
                                  struct tally_diag *diag)
{
    overtake(client);
    return real->append(client, batch, size, ack, ret_result, diag);
}

static void set_up_at(uint32_t level)
{
    team_open(level);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    real = cluster_calls;
    calls = *real;
    cluster_calls = &calls;
}

static void set_up(void)
{
    set_up_at(LEVEL_NEWEST);
}

/* At this level, the command must build an overtaken revocation again. */
static void set_up_level_7(void)
{
    set_up_at(7);
}

static void tear_down(void)
{
    cluster_calls = real;
    team_close();
}

/* The event of this command is recorded just before the next dry run, or the next append. */
static void prepare_rival(const char *line, bool before_append)
{
    calls.append = hold_back;
    ck_assert_int_eq(cli_run("%s --ack=committed --cluster=u", line), TALLY_E_TIMEOUT);
    calls.append = before_append ? late_append : real->append;
    if (!before_append) calls.effects = late_dry_run;
}

START_TEST(a_revocation_follows_the_promotion_that_overtook_it)
{
    team_do("ann", "request m/1 --environment=production");
    team_do("val", "approve m/1");
    prepare_rival("promote m/1 --environment=production --key=ops", _i);
    ck_assert_msg(cli_run(REVOKE " --json") == 0, "%s", cli_run_err);
    ck_assert_ptr_null(strstr(cli_run_out, "deny"));
    team_answer("a", "revoked");
}
END_TEST

/* The common file is not among those that a large data set lists by itself. */
static void write_data(const char *folder, unsigned files)
{
    char path[32];

    ck_assert_int_eq(mkdir(folder, 0755), 0);
    for (unsigned i = 0; i < files; i++) {
        (void)snprintf(path, sizeof path, "%s/%u.csv", folder, i);
        cli_run_write_text(path, i == 0 ? "a" : path);
    }
}

START_TEST(a_quarantine_reaches_a_data_set_that_was_registered_concurrently)
{
    static const char line[] =
        "dataset register --dataset=y y --key=ria --with=rob --cluster=u "
        "--out=r";
    const bool first_is_large = (_i & 2) == 0, second_is_large = (_i & 4) == 0;

    ck_assert_int_eq(setenv("TALLY_DOCUMENTS", "documents", 1), 0);
    write_data("x", first_is_large ? 120 : 3);
    write_data("y", second_is_large ? 120 : 3);
    if (_i >= 8) { /* the command resumes an attempt that never reached the ledger */
        calls.append = hold_back;
        ck_assert_int_eq(cli_run("%s", line), TALLY_E_TIMEOUT);
    }
    prepare_rival("dataset register --dataset=x x --key=ria", _i % 2 == 1);
    ck_assert_msg(cli_run("%s", line) == 0, "%s", cli_run_err);
    ck_assert((strstr(cli_run_err, "comparing again") != NULL) ==
              (first_is_large || second_is_large));
    team_adapter("b", 2, "");
    team_register("m/2", "b", "--trained-on=y");
    team_approve("m/2");
    team_do("ria", "dataset quarantine --dataset=x --cause=privacy");
    team_answer("b", "data_quarantined");
}
END_TEST

/* The record of a large denied event lacks the payload, and thus the type. The fixture ends
 * with the audit. */
START_TEST(an_audit_accepts_the_denial_of_a_large_data_set)
{
    ck_assert_int_eq(setenv("TALLY_DOCUMENTS", "documents", 1), 0);
    write_data("x", 120);
    const int status = cli_run("dataset register --dataset=x x --derived-from=absent "
                               "--name=%0250d --source=%0250d --licence=%0250d --key=ria "
                               "--record-denial --cluster=u --out=r",
                               0, 0, 0);

    ck_assert_msg(status == TALLY_E_DENIED, "%s", cli_run_err);
}
END_TEST

static void deploy_two_versions(void)
{
    team_adapter("b", 2, "");
    team_register("m/2", "b", "");
    team_approve("m/1");
    team_approve("m/2");
    team_deploy("m/1", "a");
    team_deploy("m/2", "b");
}

START_TEST(a_rollback_does_not_undo_the_one_that_overtook_it)
{
    deploy_two_versions();
    prepare_rival("deploy rollback --endpoint=e --cause=quality --key=ops", _i);
    ck_assert_int_eq(
        cli_run("deploy rollback --endpoint=e --cause=quality --key=ops --cluster=u"),
        TALLY_E_DENIED);
}
END_TEST

START_TEST(a_file_of_another_process_does_not_prevent_a_stop)
{
    if (_i == 0) cli_run_write_text(RECEIPT ".pending", "damaged");
    if (_i > 0) rival_file = _i == 1 ? RECEIPT : RECEIPT ".pending";
    calls.effects = late_dry_run;
    ck_assert_msg(cli_run(REVOKE) == 0, "%s", cli_run_err);
    team_answer("a", "revoked");
}
END_TEST

/* Runs a stop that is recorded, although its command sees a timeout and keeps its file. */
static void forget(const char *line)
{
    calls.append = hold_back;
    ck_assert_int_eq(cli_run("%s", line), TALLY_E_TIMEOUT);
    calls.append = late_append;
    team_do("ann", "model create --model=later --owner=ann --risk-tier=low");
}

static void must_record_again(const char *line)
{
    ck_assert_msg(cli_run("%s", line) == 0, "%s", cli_run_err);
    ck_assert_ptr_null(strstr(cli_run_out, "already recorded"));
}

START_TEST(a_forgotten_stop_at_an_endpoint_does_not_replace_a_new_one)
{
    const char *line = _i == 0 ? "deploy retire --endpoint=e --key=ops --cluster=u"
                               : "deploy rollback --endpoint=e --cause=quality --key=ops "
                                 "--cluster=u";

    deploy_two_versions();
    forget(line);
    team_deploy("m/2", "b");
    must_record_again(line);
}
END_TEST

/* Each digit rolls back to that version, and each letter deploys that folder. */
static const struct {
    const char *later;
    int status;
} retries[] = {
    {"3", TALLY_OK},          {"2", TALLY_E_CONFLICT},  {"32", TALLY_E_CONFLICT},
    {"21", TALLY_E_CONFLICT}, {"b1", TALLY_E_CONFLICT}, {"a", TALLY_E_CONFLICT},
};

START_TEST(a_retry_neither_confirms_a_reversed_rollback_nor_rolls_back_twice)
{
    static const char line[] =
        "deploy rollback --endpoint=e --cause=quality --key=ops --cluster=u";

    team_adapter("c", 3, "");
    team_register("m/3", "c", "");
    team_approve("m/3");
    team_deploy("m/3", "c");
    deploy_two_versions();
    forget(line);
    for (const char *at = retries[_i].later; *at != '\0'; at++)
        if (*at >= 'a')
            team_deploy(*at == 'a' ? "m/1" : "m/2", *at == 'a' ? "a" : "b");
        else
            team_do("ops", "deploy rollback --endpoint=e --cause=health --to=m/%c", *at);
    ck_assert_int_eq(cli_run("%s", line), retries[_i].status);
    if (retries[_i].status == TALLY_OK) {
        ck_assert_ptr_nonnull(strstr(cli_run_out, "already recorded"));
        return;
    }
    ck_assert_ptr_nonnull(strstr(cli_run_err, "nothing was stopped now"));
    ck_assert_int_eq(remove("endpoint-e.deployment.rolled_back.tlog-proof.pending"), 0);
    if (strcmp(retries[_i].later, "32") == 0) /* both other versions were rolled back */
        ck_assert_int_eq(cli_run("%s", line), TALLY_E_NOT_FOUND);
    else
        must_record_again(line);
}
END_TEST

START_TEST(a_forgotten_failure_does_not_replace_that_of_a_new_rollout)
{
    static const char line[] = "deploy fail --endpoint=e --cause=quality --key=ops --cluster=u";

    team_approve("m/1");
    team_do("ops", "deploy start m/1 --endpoint=e --deployment=first");
    forget(line);
    team_do("ops", "deploy start m/1 --endpoint=e --deployment=second");
    must_record_again(line);
}
END_TEST

static enum tally_err no_log(struct tally_client *client, const struct tally_log_query *query,
                             const struct tally_log_result **ret_result,
                             struct tally_diag *diag)
{
    (void)client, (void)query, (void)ret_result, (void)diag;
    calls.log = real->log;
    return TALLY_E_TIMEOUT;
}

static enum tally_err dry_run_and_no_log(struct tally_client *client, const uint8_t *event,
                                         size_t size,
                                         const struct tally_ask_result **ret_result,
                                         struct tally_diag *diag)
{
    calls.effects = real->effects;
    calls.log = no_log;
    return real->effects(client, event, size, ret_result, diag);
}

static enum tally_err no_dry_run(struct tally_client *client, const uint8_t *event, size_t size,
                                 const struct tally_ask_result **ret_result,
                                 struct tally_diag *diag)
{
    (void)client, (void)event, (void)size, (void)ret_result, (void)diag;
    return TALLY_E_TIMEOUT;
}

START_TEST(a_forgotten_withdrawal_does_not_replace_that_of_a_new_request)
{
    static const char line[] = "withdraw m/1 --key=ann --cluster=u";

    team_do("ann", "request m/1 --environment=production");
    forget(line);
    team_do("ann", "request m/1 --environment=production");
    if (_i > 0) calls.effects = _i == 1 ? dry_run_and_no_log : no_dry_run;
    if (_i == 2) calls.ask = no_dry_run;
    must_record_again(line);
}
END_TEST

START_TEST(a_rollback_of_unknown_standing_is_neither_confirmed_nor_repeated)
{
    static const char line[] =
        "deploy rollback --endpoint=e --cause=quality --key=ops --cluster=u";

    deploy_two_versions();
    forget(line);
    calls.effects = dry_run_and_no_log;
    ck_assert_int_eq(cli_run("%s", line), TALLY_E_TIMEOUT);
    ck_assert_msg(cli_run("%s", line) == 0, "%s", cli_run_err);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "already recorded"));
}
END_TEST

START_TEST(a_signed_stop_reports_an_unreadable_history)
{
    static const char line[] = "append r.pending --out=r --cluster=u";

    forget(REVOKE " --out=r");
    calls.effects = dry_run_and_no_log;
    ck_assert_int_eq(cli_run("%s", line), TALLY_E_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "cannot be read"));
    ck_assert_msg(cli_run("%s", line) == 0, "%s", cli_run_err);
}
END_TEST

/* Returns one page that is not the last, and then fails. */
static enum tally_err one_page(struct tally_client *client, const struct tally_log_query *query,
                               const struct tally_log_result **ret_result,
                               struct tally_diag *diag)
{
    const enum tally_err err = real->log(client, query, ret_result, diag);

    if (query->type == EVENT_VERSION_RELEASED && query->from > 0) {
        ((struct tally_log_result *)*ret_result)->size++;
        calls.log = no_log;
    }
    return err;
}

START_TEST(the_search_for_an_undoing_ends_at_the_first_match)
{
    static const char line[] = "quarantine m/1 --cause=safety --key=ria --cluster=u --out=r";

    forget(line);
    cli_run_write_text("why", "It is safe.");
    team_do("rob+ria", "release m/1 --report=why");
    calls.log = one_page;
    ck_assert_msg(cli_run("append r.pending --out=r --cluster=u") == TALLY_E_CONFLICT, "%s",
                  cli_run_err);
    ck_assert_ptr_nonnull(strstr(cli_run_err, "nothing was stopped now"));
    ck_assert(calls.log == no_log);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_stop_race");
    TCase *cases = tcase_create("races");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_loop_test(cases, a_revocation_follows_the_promotion_that_overtook_it, 0, 2);
    tcase_add_loop_test(cases, a_rollback_does_not_undo_the_one_that_overtook_it, 0, 2);
    tcase_add_loop_test(cases, a_file_of_another_process_does_not_prevent_a_stop, 0, 3);
    tcase_add_loop_test(cases, a_forgotten_stop_at_an_endpoint_does_not_replace_a_new_one, 0,
                        2);
    tcase_add_loop_test(cases,
                        a_retry_neither_confirms_a_reversed_rollback_nor_rolls_back_twice, 0,
                        COUNT(retries));
    tcase_add_test(cases, a_forgotten_failure_does_not_replace_that_of_a_new_rollout);
    tcase_add_loop_test(cases, a_forgotten_withdrawal_does_not_replace_that_of_a_new_request, 0,
                        3);
    tcase_add_test(cases, a_rollback_of_unknown_standing_is_neither_confirmed_nor_repeated);
    tcase_add_test(cases, a_signed_stop_reports_an_unreadable_history);
    tcase_add_test(cases, the_search_for_an_undoing_ends_at_the_first_match);
    tcase_add_loop_test(cases, a_quarantine_reaches_a_data_set_that_was_registered_concurrently,
                        0, 10);
    tcase_add_test(cases, an_audit_accepts_the_denial_of_a_large_data_set);
    suite_add_tcase(suite, cases);

    TCase *older = tcase_create("level 7");

    tcase_add_checked_fixture(older, set_up_level_7, tear_down);
    tcase_add_loop_test(older, a_revocation_follows_the_promotion_that_overtook_it, 0, 2);
    suite_add_tcase(suite, older);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
