/* Goal: the work of a list and of a vote does not grow with retired versions and inputs, and a
 * query does not read the same entries repeatedly.
 * Method: commands against a ledger in memory, which counts its reads and what it returns. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/text/text.h"
#include "formats/event/level.h"
#include "formats/record/serving_position.h"
#include "ledger/storage/read_once.h"
#include "log/cluster.h"
#include "store/store_internal.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"

static struct cluster_calls real, counting;
static size_t items_listed, approvals_asked;
static bool is_released_node;

static enum tally_err count_serving(struct tally_client *client,
                                    const struct tally_serving_query *query,
                                    const struct tally_serving_result **ret_result,
                                    struct tally_diag *diag)
{
    if (is_released_node && text_same(query->after, SERVING_CURRENT_APPROVALS))
        return TALLY_E_INVALID;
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
    is_released_node = false;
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
    is_released_node = _i == 1;
    items_listed = 0;
    ck_assert_int_eq(cli_run("list --cluster=u --environment=production"), 0);
    cli_must_print("version 1\n");
    ck_assert_uint_eq(items_listed, is_released_node ? 2 : 1);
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

/* The versions have no file lists in the store `empty`. */
static uint64_t records_for_review(void)
{
    ledger_cluster.records_read = 0;
    ck_assert_int_eq(cli_run("pending m/1 --cluster=u --documents=empty"), 0);
    return ledger_cluster.records_read;
}

START_TEST(a_review_reads_no_stopped_version_that_it_cannot_compare)
{
    ck_assert_int_eq(mkdir("empty", 0700), 0);
    add_version("m/1", 1, "");
    add_version("copy/1", 2, "");
    add_version("copy/2", 3, "");
    add_version("copy/3", 4, "");
    team_do("ann", "request m/1 --environment=production");
    team_do("ria", "quarantine copy/1 --cause=safety");
    const uint64_t with_one = records_for_review();

    team_do("ria", "quarantine copy/2 --cause=safety");
    team_do("ria", "quarantine copy/3 --cause=safety");
    ck_assert_uint_eq(records_for_review(), with_one + 2); /* the two quarantines */
    cli_must_print("those of 3 revoked");
}
END_TEST

/* ---- reads of the store ---- */

static const struct store_ops *real_store;
static struct store_ops counting_store;
static struct arena *keys_arena;
static MAP_OF(bool) keys_read;
static size_t state_reads, meta_reads;

static enum tally_err count_get(struct store *store, enum store_family family, struct bytes key,
                                struct store_value *ret_value, struct tally_diag *diag)
{
    char text[2 * STORE_KEY_SIZE_MAX + 1];

    meta_reads += family == STORE_META;
    if (family == STORE_STATE) {
        state_reads++;
        bytes_hex(key.data, key.size, text);
        ck_assert_ptr_nonnull(MAP_PUT(keys_arena, &keys_read, text));
    }
    return real_store->get(store, family, key, ret_value, diag);
}

static void begin_counting(void)
{
    ck_assert_int_eq(ledger_flush(ledger_cluster.run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(arena_open(0, &keys_arena), TALLY_OK);
    keys_read.map = (struct map){0};
    state_reads = meta_reads = 0;
    real_store = ledger_cluster.run.store->ops;
    counting_store = *real_store;
    counting_store.get = count_get;
    ledger_cluster.run.store->ops = &counting_store;
}

static void end_counting(void)
{
    ledger_cluster.run.store->ops = real_store;
    arena_close(keys_arena);
}

static void request_renewal(void)
{
    add_editions("ria", 8);
    add_version("m/1", 1, "--trained-on=rows8");
    team_approve("m/1");
    team_do("ann", "request m/1 --environment=production");
}

START_TEST(the_list_of_requests_reads_each_entry_once)
{
    const struct tally_approvals_query query = {.version = "model/m/version/1",
                                                .environment = "production"};
    struct tally_approvals_result result;

    request_renewal();
    begin_counting();
    ck_assert_int_eq(
        ledger_approvals(ledger_cluster.run.store, keys_arena, &query, 0, &result, NULL),
        TALLY_OK);
    end_counting();
    ck_assert_uint_eq(result.approvals_count, 2);
    ck_assert_uint_eq(state_reads, keys_read.map.count);
}
END_TEST

/* Two queries for the requests, the decision, two overlays and the answers each read once. */
START_TEST(the_dry_run_of_a_promotion_reads_each_entry_a_few_times)
{
    request_renewal();
    team_do("val", "approve m/1 --environment=production");
    begin_counting();
    team_do("ops", "promote m/1 --environment=production --dry-run");
    end_counting();
    ck_assert_uint_le(state_reads, 6 * keys_read.map.count);
    ck_assert_uint_lt(meta_reads, keys_read.map.count);
}
END_TEST

START_TEST(entries_that_are_read_once_show_later_writes)
{
    struct read_once once;
    struct subject_state state;

    begin_counting();
    const struct entries entries =
        read_once_entries(ledger_cluster.run.store, keys_arena, NULL, &once);

    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(subject_state_of(&entries, "model/m/version/1", &state), TALLY_OK);
        ck_assert(!state.registered);
    }
    ck_assert_uint_eq(state_reads, 1);
    add_version("m/1", 1, "");
    ck_assert_int_eq(ledger_flush(ledger_cluster.run.ledger, NULL), TALLY_OK);
    ck_assert_int_eq(subject_state_of(&entries, "model/m/version/1", &state), TALLY_OK);
    ck_assert(state.registered);
    end_counting();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli costs");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, team_close);
    tcase_add_loop_test(all, the_list_of_models_judges_no_retired_version, 0, 2);
    tcase_add_loop_test(all, a_vote_reads_no_inherited_input, 0, 2);
    tcase_add_loop_test(all, a_vote_warns_of_a_forged_input, 0, 2);
    tcase_add_test(all, a_vote_warns_of_an_input_under_a_forged_role);
    tcase_add_test(all, a_review_reads_no_stopped_version_that_it_cannot_compare);
    tcase_add_test(all, the_list_of_requests_reads_each_entry_once);
    tcase_add_test(all, the_dry_run_of_a_promotion_reads_each_entry_a_few_times);
    tcase_add_test(all, entries_that_are_read_once_show_later_writes);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
