/* Goal: the membership commands prepare changes that the ledger allows. Method: commands
 * against a real ledger in memory, with the test in the role of the leader that commits
 * Configs. */
#include <check.h>
#include <string.h>

#include "cli/cli.h"
#include "formats/event/level.h"
#include "formats/event/member_line.h"
#include "submit/publication.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/member_run.h"

static struct ledger_run *const run = &ledger_cluster.run;
static uint32_t statuses;

static void setup(void)
{
    cli_people_open_level(LEVEL_NEWEST);
    member_run_use(run);
    statuses = 0;
}

static void commit_pending(void)
{
    struct bytes config = {0};
    uint64_t index = 0;

    ck_assert_int_eq(ledger_read_pending(run->store, run->fixture.arena, &config, &index, NULL),
                     TALLY_OK);
    member_run_expect_in_force(config);
}

/* Names a log key just after the command has read the Config. The command's first status
 * request is for the ledger's id. */
static void name_log_key(void)
{
    const struct bytes bytes = member_run_config_in_force();
    const struct ledger_config now = member_run_decoded(bytes);

    if (++statuses < 2 || sign_key_given(now.log_key)) return;
    member_run_expect_in_force(ledger_config_name_log_key(
        &now, bytes, fixture_hash(now.version).bytes, run->fixture.arena));
}

static void change(const char *words)
{
    statuses = 0;
    const int status =
        cli_run("cluster %s --key=admin --cluster=u --ack=committed --no-wait", words);

    ck_assert_msg(status == 0, "%s: exit %d\n%s%s", words, status, cli_run_out, cli_run_err);
    commit_pending();
}

static void add(uint32_t id)
{
    struct ledger_member member = member_run_newcomer(id);
    char line[MEMBER_LINE_SIZE], words[MEMBER_LINE_SIZE + 8];

    memcpy(member.tls_key, fixture_hash(800 + id).bytes, SIGN_PUBLIC_BYTES);
    member_line_put(&member, line);
    (void)snprintf(words, sizeof words, "add %s", line);
    change(words);
}

START_TEST(a_log_key_named_meanwhile_does_not_fail_a_change)
{
    ledger_cluster.after_status = name_log_key;
    add(2);
    add(3);
    change("remove new-2 --new-log-key");
    change("remove new-3 --new-log-key");
    add(4);
    ck_assert_uint_eq(ledger_cluster.appends, 5);
}
END_TEST

START_TEST(a_custom_policy_is_not_dropped)
{
    ledger_cluster.after_status = name_log_key;
    cli_run_write_text("custom", "quorum node-1\n");
    add(2);
    add(3);
    change("remove new-2 --policy=custom");
    add(4);
    change("remove new-3");
    ck_assert_str_eq(member_run_decoded(member_run_config_in_force()).publication,
                     "quorum node-1\n");
    cli_as("admin", TALLY_E_INVALID, "cluster remove node-1 --ack=committed");
    cli_must_say("the custom publication policy names node-1; pass --policy=FILE");
}
END_TEST

static const struct {
    uint32_t voters, stolen_keys;
    const char *custom;
    uint32_t threshold, failures; /* of the default policy; tolerated */
    const char *warning;
} margins[] = {
    {1, 0, NULL, 1, 0, NULL},
    {3, 0, NULL, 2, 1, NULL},
    {3, 1, NULL, 2, 0, "from all 3 voters; use at least 4"},
    {4, 1, NULL, 3, 1, NULL},
    {5, 1, NULL, 4, 1, NULL},
    {6, 1, NULL, 4, 2, NULL},
    {4, 2, NULL, 3, 0, "from all 4 voters; use at least 5"},
    {2, 2, NULL, 2, 0, "too few voters"},
    {5, 0, "quorum new-2\n", 3, 0, "custom publication policy"},
    {5, 0, "group g 2 new-1 new-2 new-3\nquorum g\n", 3, 1, NULL},
};

START_TEST(the_default_policy_and_its_margin)
{
    static struct ledger_config config;
    struct publication_margin margin;
    char group[32];

    config.members_count = margins[_i].voters;
    for (uint32_t i = 0; i < config.members_count; i++) {
        config.members[i] = member_run_newcomer(i + 1);
        config.members[i].voter = true;
    }
    publication_default(&config, margins[_i].stolen_keys, config.publication);
    (void)snprintf(group, sizeof group, "group members %u ", (unsigned)margins[_i].threshold);
    ck_assert_ptr_nonnull(strstr(config.publication, group));
    if (margins[_i].custom != NULL)
        (void)snprintf(config.publication, sizeof config.publication, "%s", margins[_i].custom);
    ck_assert(publication_is_custom(&config, margins[_i].stolen_keys) ==
              (margins[_i].custom != NULL));
    publication_margin(&config, margins[_i].stolen_keys, &margin);
    ck_assert_uint_eq(margin.failures, margins[_i].failures);
    if (margins[_i].warning == NULL)
        ck_assert_str_eq(margin.warning, "");
    else
        ck_assert_ptr_nonnull(strstr(margin.warning, margins[_i].warning));
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli members");
    TCase *all = tcase_create("all"), *policies = tcase_create("policies");

    tcase_add_checked_fixture(all, setup, cli_people_close);
    tcase_add_test(all, a_log_key_named_meanwhile_does_not_fail_a_change);
    tcase_add_test(all, a_custom_policy_is_not_dropped);
    suite_add_tcase(suite, all);
    tcase_add_loop_test(policies, the_default_policy_and_its_margin, 0,
                        sizeof margins / sizeof margins[0]);
    suite_add_tcase(suite, policies);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
