/* Goal: the membership commands prepare changes that the ledger allows. Method: commands
 * against a real ledger in memory, with the test in the role of the leader that commits
 * Configs. */
#include <check.h>
#include <string.h>

#include "auditor/cluster/publication.h"
#include "cli/cli.h"
#include "formats/event/level.h"
#include "formats/event/member_line.h"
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

START_TEST(a_new_member_needs_usable_urls)
{
    static const char *const options[] = {"--peer-url=10.0.0.4", "--client-url=tcp://a:99999"};
    struct ledger_member member = member_run_newcomer(2);
    char line[MEMBER_LINE_SIZE];

    memcpy(member.tls_key, fixture_hash(802).bytes, SIGN_PUBLIC_BYTES);
    member_line_put(&member, line);
    ck_assert_int_eq(
        cli_run("cluster add %s %s --key=admin --cluster=u --ack=committed --no-wait", line,
                options[_i]),
        TALLY_E_INVALID);
    ck_assert_uint_eq(ledger_cluster.appends, 0);
}
END_TEST

START_TEST(a_log_key_named_meanwhile_does_not_fail_a_change)
{
    ledger_cluster.after_status = name_log_key;
    add(2);
    add(3);
    change("remove new-2 --new-log-key");
    change("remove new-3 --new-log-key");
    ck_assert_int_eq(
        cli_run("cluster remove absent --new-log-key --key=admin --cluster=u --ack=committed"),
        0);
    cli_must_say("this command did not replace the log key");
    add(4);
    ck_assert_uint_eq(ledger_cluster.appends, 5);
}
END_TEST

static void commit_late(void)
{
    struct bytes config = {0};
    uint64_t index = 0;

    if (++statuses >= 3 &&
        ledger_read_pending(run->store, run->fixture.arena, &config, &index, NULL) ==
            TALLY_OK &&
        config.size > 0)
        commit_pending();
}

START_TEST(a_command_waits_for_a_pending_change)
{
    struct ledger_member member = member_run_newcomer(3);
    char line[MEMBER_LINE_SIZE + 4] = "add ";
    const struct {
        const char *first, *second, *prints;
        uint32_t appends;
    } rows[] = {
        {line, line, "already a learner", 2},
        {"remove new-2", "remove new-2", "not a member", 2},
        {"move new-2 --address=a", "move new-2 --address=a", "already has", 2},
        {line, "remove new-3", "not a member", 3},
    };

    memcpy(member.tls_key, fixture_hash(803).bytes, SIGN_PUBLIC_BYTES);
    member_line_put(&member, line + 4);
    ledger_cluster.after_status = name_log_key;
    add(2);
    for (int i = 0; i < 2; i++) {
        ck_assert_msg(cli_run("cluster %s --key=admin --cluster=u --ack=committed %s",
                              i == 0 ? rows[_i].first : rows[_i].second,
                              i == 0 ? "--no-wait" : "") == 0,
                      "%s", cli_run_err);
        statuses = 0;
        ledger_cluster.after_status = commit_late;
    }
    cli_must_print(rows[_i].prints);
    ck_assert_uint_eq(ledger_cluster.appends, rows[_i].appends);
}
END_TEST

/* The removal of new-2 is pending, and never takes effect. */
START_TEST(some_commands_do_not_wait_for_a_pending_change)
{
    static const struct {
        const char *words;
        int status;
    } rows[] = {
        {"remove new-2 --no-wait", TALLY_E_DENIED},
        {"remove new-2 --dry-run", TALLY_E_DENIED},
        {"remove new-3", TALLY_E_DENIED},
        {"remove unknown", TALLY_OK},
        {"move new-2 --address=a --no-wait", TALLY_E_TIMEOUT},
        {NULL, TALLY_E_TIMEOUT}, /* adds it again */
    };
    static const char options[] = "--key=admin --cluster=u --ack=committed --timeout=1";
    struct ledger_member member = member_run_newcomer(2);
    char line[MEMBER_LINE_SIZE + 16] = "add --no-wait ";

    memcpy(member.tls_key, fixture_hash(802).bytes, SIGN_PUBLIC_BYTES);
    member_line_put(&member, line + strlen(line));
    ledger_cluster.after_status = name_log_key;
    add(2);
    add(3);
    change("move new-2 --address=a");
    ck_assert_int_eq(cli_run("cluster remove new-2 --no-wait %s", options), 0);
    statuses = 0;
    ck_assert_int_eq(cli_run("cluster %s %s", rows[_i].words ? rows[_i].words : line, options),
                     rows[_i].status);
    ck_assert_uint_le(statuses, 3);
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
    auto const in_force = member_run_decoded(member_run_config_in_force());
    ck_assert_str_eq(in_force.publication, "quorum node-1\n");
    cli_as("admin", TALLY_E_INVALID, "cluster remove node-1 --ack=committed");
    cli_must_say("the custom publication policy names node-1; pass --policy=FILE");
}
END_TEST

/* Publish a policy that asks two admins to sign these events. */
static void require_two_admins(const char *events)
{
    char policy[512];

    (void)snprintf(policy, sizeof policy,
                   "name: own\nroles: [admin]\nenvironments: [production]\nrules:\n"
                   "  - {id: 1200, permit: anybody}\n"
                   "  - {id: 1201, require: two, events: [%s], clauses: [{approvals: "
                   "{role: [admin], count: 2, meaning: [author, approve]}}]}\n",
                   events);
    cli_run_write_text("own.yaml", policy);
    cli_as("admin", 0,
           "policy publish --policy=own --file=own.yaml --with=everyone --ack=committed");
}

static int try_to_add(uint32_t id, const char *cosigner)
{
    struct ledger_member member = member_run_newcomer(id);
    char line[MEMBER_LINE_SIZE];

    statuses = 0;
    memcpy(member.tls_key, fixture_hash(800 + id).bytes, SIGN_PUBLIC_BYTES);
    member_line_put(&member, line);
    return cli_run("cluster add %s --key=admin --cluster=u --ack=committed --no-wait %s", line,
                   cosigner);
}

START_TEST(a_change_at_level_7_warns_if_a_policy_would_need_more_approvals)
{
    cli_people_close();
    cli_people_open_level(7);
    member_run_use(run);
    require_two_admins(_i == 0 ? "policy.published"
                               : "policy.published, ledger.member_changed");
    ledger_cluster.after_status = name_log_key;
    ck_assert_msg(try_to_add(2, _i == 0 ? "" : "--with=everyone") == 0, "%s", cli_run_err);
    ck_assert_msg((strstr(cli_run_err, "lacks approvals that a new policy") != NULL) ==
                      (_i == 0),
                  "%s", cli_run_err);
}
END_TEST

START_TEST(a_change_needs_the_quorum)
{
    static const char *const changes[] = {"move new-2 --address=a", "remove new-2"};
    char words[64];

    require_two_admins("policy.published");
    ledger_cluster.after_status = name_log_key;
    ck_assert_int_eq(try_to_add(2, ""), TALLY_E_DENIED);
    cli_must_say("enough people to publish a policy");
    cli_must_say("--with=");
    ck_assert_msg(try_to_add(2, "--with=everyone") == 0, "%s", cli_run_err);
    commit_pending();
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        statuses = 0;
        ck_assert_int_eq(
            cli_run("cluster %s --key=admin --cluster=u --ack=committed --no-wait", changes[i]),
            TALLY_E_DENIED);
        (void)snprintf(words, sizeof words, "%s --with=everyone", changes[i]);
        change(words);
    }
}
END_TEST

START_TEST(a_member_moves)
{
    const struct ledger_member before = member_run_newcomer(2);

    ledger_cluster.after_status = name_log_key;
    add(2);
    change("move new-2 --address=oslo.example --client-url=tcp://[::1]:9");
    const struct ledger_config config = member_run_decoded(member_run_config_in_force());
    ck_assert_str_eq(config.members[1].peer_url, "tcp://oslo.example:1");
    ck_assert_str_eq(config.members[1].client_url, "tcp://[::1]:9");
    ck_assert_mem_eq(config.members[1].peer_key, before.peer_key, SIGN_PUBLIC_BYTES);
    auto const tls_key = fixture_hash(802);
    ck_assert_mem_eq(config.members[1].tls_key, tls_key.bytes, SIGN_PUBLIC_BYTES);
    cli_as("admin", 0, "cluster move new-2 --peer-url=tcp://oslo.example:1 --json");
    cli_must_print("\"already\":");
    ck_assert_uint_eq(ledger_cluster.appends, 2);
}
END_TEST

START_TEST(a_move_to_an_unusable_address_is_refused)
{
    static const char *const refused[][2] = {
        {"cluster move new-2 --address=0.0.0.0", "wildcard"},
        {"cluster move new-2 --address=10.0.0.9:7400", "without a port"},
        {"cluster move new-2 --peer-url=tcp://10.0.0.9:74000", "invalid host or port"},
        {"cluster move new-2 --address=10.0.0.3", "belongs to new-3"},
        {"cluster move new-2 --peer-url=tls+tcp://10.0.0.9:1", "same scheme"},
        {"cluster move new-2 --client-url=10.0.0.9", "tcp://"},
        {"cluster move node-1 --address=10.0.0.9", "--peer-url"},
    };

    ledger_cluster.after_status = name_log_key;
    add(2);
    add(3);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        cli_as("admin", TALLY_E_INVALID, refused[i][0]);
        cli_must_say(refused[i][1]);
    }
    ck_assert_uint_eq(ledger_cluster.appends, 2);
}
END_TEST

/* The rules, as opposed to the command. */
START_TEST(a_move_changes_only_urls)
{
    struct member_change move = member_run_change_of(
        MEMBER_MOVE, &run->fixture.config.members[0], run->fixture.config.publication, 2);

    member_run_expect_denied(&move, RULE_MEMBER_INVALID);
    (void)snprintf(move.member.peer_url, sizeof move.member.peer_url, "tcp://10.0.0.9:1");
    move.member.cosign_key[0] ^= 1;
    member_run_expect_denied(&move, RULE_MEMBER_INVALID);
    move.member.cosign_key[0] ^= 1;
    move.member.voter = false;
    member_run_expect_denied(&move, RULE_MEMBER_INVALID);
    move.member.voter = true;
    member_run_expect_in_force(member_run_authorise(&move));
}
END_TEST

START_TEST(a_move_needs_level_4)
{
    struct member_change move = {.action = MEMBER_MOVE, .config_version = 2};
    const struct fixture_spec spec = {
        .type = EVENT_LEDGER_MEMBER_CHANGED, .who = FIXTURE_ADMIN, .change = &move};

    cli_people_close();
    cli_people_open_level(3);
    member_run_use(run);
    ledger_cluster.after_status = name_log_key;
    cli_as("admin", TALLY_E_LEVEL, "cluster move node-1 --peer-url=tcp://10.0.0.9:1");
    cli_must_say("tally cluster upgrade");
    move.member = run->fixture.config.members[0];
    move.publication = run->fixture.config.publication;
    const struct bytes event = fixture_event(&run->fixture, &spec);
    const struct bytes batch = fixture_batch(&run->fixture, FIXTURE_ADMIN, &event, 1);
    ledger_run_batches(run, &batch, 1, false);
    ck_assert_uint_eq(run->result.voids_count, 1);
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
    publication_margin(&config, margins[_i].stolen_keys, 0, &margin);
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
    tcase_add_loop_test(all, a_new_member_needs_usable_urls, 0, 2);
    tcase_add_test(all, a_custom_policy_is_not_dropped);
    tcase_add_loop_test(all, a_command_waits_for_a_pending_change, 0, 4);
    tcase_add_loop_test(all, some_commands_do_not_wait_for_a_pending_change, 0, 6);
    tcase_add_loop_test(all, a_change_at_level_7_warns_if_a_policy_would_need_more_approvals, 0,
                        2);
    tcase_add_test(all, a_change_needs_the_quorum);
    tcase_add_test(all, a_member_moves);
    tcase_add_test(all, a_move_to_an_unusable_address_is_refused);
    tcase_add_test(all, a_move_changes_only_urls);
    tcase_add_test(all, a_move_needs_level_4);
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
