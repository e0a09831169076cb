/* Goal: the work of a list and of a vote does not grow with retired versions and inputs, and an
 * audit does not walk an unchanged lineage again.
 * Method: commands against a ledger in memory, which counts what its responses contain. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "base/text/text.h"
#include "formats/event/level.h"
#include "ledger/replay/replay_internal.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

static struct cluster_calls real, counting;
static size_t items_listed, approvals_asked;

static enum tally_err count_serving(struct tally_client *client,
                                    const struct tally_serving_query *query,
                                    const struct tally_serving_result **ret_result,
                                    struct tally_diag *diag)
{
    const enum tally_err err = real.serving(client, query, ret_result, diag);

    if (err == TALLY_OK) items_listed += (*ret_result)->items_count;
    return err;
}

static enum tally_err count_approvals(struct tally_client *client,
                                      const struct tally_approvals_query *query,
                                      const struct tally_approvals_result **ret_result,
                                      struct tally_diag *diag)
{
    approvals_asked++;
    return real.approvals(client, query, ret_result, diag);
}

static void setup(void)
{
    team_open(LEVEL_NEWEST);
    real = counting = *cluster_calls;
    counting.serving = count_serving;
    counting.approvals = count_approvals;
    cluster_calls = &counting;
}

static void add_version(const char *version, unsigned weights, const char *options)
{
    char folder[16];

    (void)snprintf(folder, sizeof folder, "v%u", weights);
    team_adapter(folder, weights, "");
    team_register(version, folder, options);
}

START_TEST(the_list_of_models_judges_no_retired_version)
{
    add_version("m/1", 1, "");
    add_version("m/2", 2, "");
    team_approve("m/1");
    team_approve("m/2");
    team_do("ann", "retire --version=m/2 --cause=replaced");
    items_listed = 0;
    ck_assert_int_eq(cli_run("list --cluster=u --environment=production"), 0);
    cli_must_print("version 1\n");
    ck_assert_uint_eq(items_listed, 1);
}
END_TEST

static void add_editions(const char *who, unsigned count)
{
    cli_run_write_text("rows", "first");
    team_do(who, "dataset register --dataset=rows0 rows");
    for (unsigned i = 1; i <= count; i++) {
        cli_run_write_text("rows", (char[]){(char)('a' + i), '\0'});
        team_do("ria", "dataset register --dataset=rows%u --derived-from=rows%u rows", i,
                i - 1);
    }
}

static void compromise_rob(uint64_t since)
{
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%" PRIu64,
            since);
}

static uint64_t records_for_vote(const char *version)
{
    team_do("ann", "request %s --environment=production", version);
    ledger_cluster.records_read = approvals_asked = 0;
    team_do("val", "approve %s --environment=production", version);
    return ledger_cluster.records_read;
}

/* The second round has a compromise that no record has survived. */
START_TEST(a_vote_reads_no_inherited_input)
{
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    add_editions("ria", 8);
    if (_i == 1) compromise_rob(since);
    add_version("m/1", 1, "--trained-on=rows0");
    add_version("copy/1", 2, "--trained-on=rows8");
    const uint64_t of_short_lineage = records_for_vote("m/1");

    ck_assert_uint_eq(records_for_vote("copy/1"), of_short_lineage);
    ck_assert_uint_le(approvals_asked, 2);
}
END_TEST

/* The forged record is the first of the window, and in the first round also the last. */
START_TEST(a_vote_warns_of_a_forged_input)
{
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    add_editions("rob", _i == 0 ? 0 : 2);
    compromise_rob(since);
    add_version("m/1", 1, _i == 0 ? "--trained-on=rows0" : "--trained-on=rows2");
    (void)records_for_vote("m/1");
    cli_must_say("compromised_record");
}
END_TEST

/* The compromised key has signed only a grant, which does not survive. */
START_TEST(a_vote_warns_of_an_input_under_a_forged_role)
{
    const uint64_t since = ledger_size(ledger_cluster.run.ledger);

    team_do("admin+everyone", "role grant --principal=eli --role=steward");
    add_editions("eli", 1);
    team_do("admin+everyone",
            "key revoke --principal=everyone --public-key=everyone.pub "
            "--compromised-since=%" PRIu64,
            since);
    add_version("m/1", 1, "--trained-on=rows1");
    (void)records_for_vote("m/1");
    cli_must_say("compromised_record");
}
END_TEST

static uint64_t walks_saved_by_audit(void)
{
    struct ledger_replay *replay = ledger_run_replay(&ledger_cluster.run);
    const uint64_t hits = walk_cache_hits(replay->walks);

    replay_close(replay);
    return hits;
}

/* The meter charges a kept walk like a new one, so only the cache can count the gain. */
START_TEST(an_audit_keeps_a_walk_between_events)
{
    add_editions("ria", 2);
    add_version("m/1", 1, "--trained-on=rows2");
    team_do("ann", "request m/1 --environment=production");
    const uint64_t before = walks_saved_by_audit();

    team_do("val", "approve m/1 --environment=production");
    ck_assert_uint_gt(walks_saved_by_audit(), before);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli costs");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, team_close);
    tcase_add_test(all, the_list_of_models_judges_no_retired_version);
    tcase_add_loop_test(all, a_vote_reads_no_inherited_input, 0, 2);
    tcase_add_loop_test(all, a_vote_warns_of_a_forged_input, 0, 2);
    tcase_add_test(all, a_vote_warns_of_an_input_under_a_forged_role);
    tcase_add_test(all, an_audit_keeps_a_walk_between_events);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
