/* Goal: one command begins a ledger from the lines of its nodes, and when anything is wrong it
 * says what and leaves nothing behind. Method: command lines in a folder of their own, with
 * lines as `tallyd setup` prints them. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "crypto/keys/keyfile.h"
#include "formats/event/level.h"
#include "formats/event/member_line.h"
#include "formats/note/trust.h"
#include "formats/record/genesis.h"
#include "governance/policy/policy.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/store_mem.h"

static char lines[3][MEMBER_LINE_SIZE];

static void make_lines(void)
{
    for (uint8_t i = 0; i < 3; i++) {
        const uint8_t seed[SIGN_SEED_BYTES] = {i};
        struct ledger_member member = {.site = "berlin"};
        struct node_keys keys;
        struct node_public known;
        char name[] = {'n', (char)('1' + i), '\0'};

        keyfile_node_derive(name, 7, seed, &keys);
        keyfile_node_public(&keys, &known);
        member_line_name(&member, &known);
        (void)snprintf(member.peer_url, sizeof member.peer_url, "tls+tcp://10.0.0.%d:7400", i);
        (void)snprintf(member.client_url, sizeof member.client_url, "tls+tcp://10.0.0.%d:7500",
                       i);
        member_line_put(&member, lines[i]);
    }
}

static int setup(const char *options)
{
    return cli_run("setup %s %s %s %s", options, lines[0], lines[1], lines[2]);
}

START_TEST(begun)
{
    struct store *store = NULL;
    uint64_t version = 0;

    ck_assert_int_eq(cli_run("keygen --name=carol --out=hers"), 0);
    cli_run_write_text("n1.yaml", "");
    ck_assert_msg(setup("--name=acme --people=alice:admin+author,bob:admin,hers.pub:owner") ==
                      0,
                  "%s", cli_run_err);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "Give each person their own key NAME"));
    ck_assert_ptr_null(strstr(cli_run_out, "scp ledger.genesis 10.0.0.0:"));
    ck_assert_ptr_nonnull(strstr(cli_run_out, "scp ledger.genesis 10.0.0.1:"));
    ck_assert_ptr_nonnull(strstr(cli_run_out, "tallyd run --config=n3.yaml"));
    ck_assert_ptr_nonnull(strstr((const char *)cli_run_read("ledger.trust").data, "n2"));
    ck_assert(cli_run_exists("root") && cli_run_exists("alice") && cli_run_exists("bob.pub"));

    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(ledger_create(store, cli_run_read("ledger.genesis"), NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_policy(store, UINT64_MAX, &version, NULL), TALLY_OK);
    ck_assert_uint_eq(version, 1); /* in force from the beginning */
    store_close(store);
    ck_assert_int_eq(setup("--name=acme --people=dave:admin,eve:admin"), TALLY_E_CONFLICT);
    ck_assert(!cli_run_exists("dave"));
}
END_TEST

START_TEST(warns_if_one_failure_stops_receipts)
{
    static const char *const options[] = {"--stolen-keys=0", "--stolen-keys=1",
                                          "--stolen-keys=1 --json"};
    char words[128];

    (void)snprintf(words, sizeof words, "--name=acme --people=a:admin,b:admin %s", options[_i]);
    ck_assert_int_eq(setup(words), 0);
    ck_assert_int_eq(strstr(cli_run_out, "one failed voter stops receipts") != NULL, _i > 0);
}
END_TEST

/* Each of the three members can open the key that the trust file names; a fourth node
 * cannot. */
START_TEST(the_trust_file_names_one_log_key)
{
    static struct trust trust;
    struct arena *arena = NULL;
    struct genesis genesis;

    ck_assert_int_eq(setup("--name=acme --people=a:admin,b:admin"), 0);
    const struct bytes text = cli_run_read("ledger.trust");
    ck_assert_int_eq(trust_parse(text.data, text.size, &trust, NULL), TALLY_OK);
    ck_assert_uint_eq(trust.logs_count, 1);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(genesis_decode(cli_run_read("ledger.genesis"), arena, &genesis, NULL),
                     TALLY_OK);
    const struct bytes sealed = genesis.event.genesis.sealed_log_key;
    for (uint8_t i = 0; i < 4; i++) {
        const uint8_t seed[SIGN_SEED_BYTES] = {i};
        struct node_keys keys;
        struct sign_key key;

        keyfile_node_derive("n", 7, seed, &keys);
        ck_assert(genesis_key_open(sealed, &keys.log, trust.logs[0].key.public_key, &key) ==
                  (i < 3));
        ck_assert(!genesis_key_open(sealed, &keys.log, keys.log.public_key, &key));
    }
    arena_close(arena);
}
END_TEST

/* For who tries it out alone. */
START_TEST(without_policy)
{
    ck_assert_msg(setup("--policy=none --name=acme --people=alice:admin+author") == 0, "%s",
                  cli_run_err);
    ck_assert_int_ne(cli_run("setup --policy=none --name=b --people=b:owner %s", lines[0]), 0);
}
END_TEST

/* As a ledger of older programs begins: whoever gets a role later, and no policy yet. */
START_TEST(older_level)
{
    struct store *store = NULL;
    uint32_t level = 0;

    ck_assert_msg(
        setup(
            "--feature-level=1 --open-reading --policy=none --name=acme --people=a:admin,b:") ==
            0,
        "%s", cli_run_err);
    ck_assert_int_eq(store_mem_open(&store), TALLY_OK);
    ck_assert_int_eq(ledger_create(store, cli_run_read("ledger.genesis"), NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_level(store, &level, NULL), TALLY_OK);
    ck_assert_uint_eq(level, 1);
    store_close(store);
}
END_TEST

/* Nodes that know no higher level than the ledger's must be able to apply its policy. */
START_TEST(variant_for_the_level)
{
    struct arena *arena = NULL;
    struct genesis genesis;
    struct policy policy;
    char options[128];

    (void)snprintf(options, sizeof options,
                   "--feature-level=%d --open-reading --name=acme --people=a:admin,b:admin",
                   _i);
    ck_assert_msg(setup(options) == 0, "%s", cli_run_err);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(genesis_decode(cli_run_read("ledger.genesis"), arena, &genesis, NULL),
                     TALLY_OK);
    ck_assert_int_eq(policy_decode(genesis.event.genesis.policy, arena, &policy, NULL),
                     TALLY_OK);
    ck_assert_uint_eq(policy_level(&policy), _i == 3 ? 1 : 4);
    arena_close(arena);
}
END_TEST

START_TEST(policy_above_the_level)
{
    cli_run_write_text("p.yaml",
                       "name: p\nroles: [admin]\nrules:\n"
                       "  - {id: 1100, permit: all}\n"
                       "  - {id: 1101, require: expires, clauses: [{valid_for: 1d}]}\n");
    ck_assert_int_eq(
        setup("--feature-level=3 --open-reading --policy=p.yaml --name=acme --people=a:admin"),
        TALLY_E_INVALID);
    ck_assert_ptr_nonnull(
        strstr(cli_run_err,
               "requires feature level 4, but the ledger starts at level 3; raise the level"));
    ck_assert(!cli_run_exists("ledger.genesis") && !cli_run_exists("a"));
    ck_assert_int_eq(
        setup("--feature-level=4 --open-reading --policy=p.yaml --name=acme --people=a:admin"),
        0);
}
END_TEST

START_TEST(json)
{
    ck_assert_int_eq(setup("--json --policy=small --name=acme --people=a:admin,b:admin"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "\"cluster\": \"tls+tcp://10.0.0.0:7500,"));
    ck_assert_ptr_nonnull(strstr(cli_run_out, "\"ledger_id\""));
}
END_TEST

static const struct {
    const char *options, *why;
    int status;
} wrong[] = {
    {"--name=acme --people=alice:admn,bob:admin",
     "the role 'admn' is not defined in the policy default", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin",
     "the initial principals could never change this policy", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin+", "'roles' must have 1 to", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob",
     "'bob' is not of the form NAME:ROLE; write, for example, alice:admin", TALLY_E_INVALID},
    {"--name=Acme --people=alice:admin,bob:admin", "'Acme' is not a valid name; use only a-z",
     TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,alice:admin", "'alice' appears twice", TALLY_E_CONFLICT},
    {"--name=acme --people=alice:admin,alice.pub:admin", "'alice' appears twice",
     TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,root:admin", "'root' is the name of the root key",
     TALLY_E_CONFLICT},
    {"--name=acme --people=alice:admin,bob.pub:admin", "bob.pub: No such file",
     TALLY_E_NOT_FOUND},
    {"--name=acme --people=alice:admin,bob:admin --policy=gone", "gone: No such file",
     TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin --stolen-keys=3", "the maximum is 2",
     TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin n1,berlin",
     "'n1,berlin' is not a complete member line from", TALLY_E_INVALID},
    {"--name=it's --people=alice:admin,bob:admin", "'it's' is not a valid name; use only a-z",
     TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin --server=http://tally.example/",
     "is not the URL of a server", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin --server=https://t.example/ --tls-cert=gone "
     "--tls-key=gone",
     "cannot read a PEM certificate from gone", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin --tls-cert=gone", "require --server",
     TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin --feature-level=4",
     "cannot record who may read", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,bob:admin --open-reading --restrict-reading",
     "cannot be used with --restrict-reading", TALLY_E_INVALID},
    {"--name=acme --people=alice:admin,server:admin --server=https://t.example/",
     "server already exists", TALLY_E_CONFLICT},
};

START_TEST(nothing_is_left)
{
    ck_assert_int_eq(setup(wrong[_i].options), wrong[_i].status);
    ck_assert_msg(strstr(cli_run_err, wrong[_i].why) != NULL, "%s", cli_run_err);
    ck_assert(!cli_run_exists("alice") && !cli_run_exists("alice.pub"));
    ck_assert(!cli_run_exists("root") && !cli_run_exists("root.pub"));
    ck_assert(!cli_run_exists("ledger.genesis") && !cli_run_exists("ledger.trust"));
}
END_TEST

static bool has(const char *path, const char *text)
{
    return strstr((const char *)cli_run_read(path).data, text) != NULL;
}

START_TEST(with_a_server)
{
    ck_assert_msg(setup("--name=acme --people=alice:admin,bob:admin,carol:author "
                        "--server=https://t.example:7700/") == 0,
                  "%s", cli_run_err);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "Save an HTTPS certificate for t.example as"));
    ck_assert_ptr_null(strstr(cli_run_out, "readers.ca"));
    ck_assert(has("ledger.trust", "# tally-documents https://t.example:7700/\n"));
    ck_assert(has("server/server.yaml", "listen: \"0.0.0.0:7700\""));
    ck_assert(has("server/server.yaml", "bob.pub") && !has("server/server.yaml", "carol"));
    ck_assert(has("carol.env", "carol.pem") && cli_run_exists("server/reader.pem"));

    const char *init = "serve init --cluster=tls+tcp://10.0.0.1:7500 --trust=ledger.trust "
                       "--server=http://localhost:7700/";

    ck_assert_int_eq(cli_run("%s", init), TALLY_E_CONFLICT);
    ck_assert_int_eq(cli_run("%s --out=trial --authority=gone", init), TALLY_E_NOT_FOUND);
    ck_assert_msg(cli_run("%s --out=trial", init) == 0, "%s", cli_run_err);
    ck_assert(cli_run_exists("trial/reader.pem") && !has("trial/server.yaml", "anonymous"));
    ck_assert(has("trial/server.yaml", "default_scope: none") && has("trial/tokens", "365d"));
    ck_assert_msg(cli_run("serve --config=trial/server.yaml --check") == 0, "%s", cli_run_err);
}
END_TEST

START_TEST(a_port_without_tls_needs_open_reading)
{
    struct ledger_member member;

    ck_assert_int_eq(member_line_take(lines[1], &member, NULL), TALLY_OK);
    strcpy(member.client_url, "tcp://10.0.0.1:7500");
    member_line_put(&member, lines[1]);
    ck_assert_int_eq(setup("--name=acme --people=a:admin,b:admin"), TALLY_E_INVALID);
    ck_assert_msg(strstr(cli_run_err, "n2 serves clients without TLS") != NULL, "%s",
                  cli_run_err);
    ck_assert_int_eq(setup("--name=acme --people=a:admin,b:admin --open-reading"), 0);
    ck_assert(!cli_run_exists("readers") && !cli_run_exists("a.pem"));
}
END_TEST

START_TEST(an_unrecorded_restriction_is_not_claimed)
{
    ck_assert_int_eq(
        setup("--name=acme --people=a:admin,b:admin --feature-level=4 --restrict-reading"), 0);
    ck_assert_ptr_nonnull(strstr(cli_run_out, "anyone can read from a node that"));
}
END_TEST

static void open_folder(void)
{
    cli_run_open();
    make_lines();
}

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli_setup");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, open_folder, cli_run_close);
    tcase_add_test(all, begun);
    tcase_add_test(all, without_policy);
    tcase_add_test(all, the_trust_file_names_one_log_key);
    tcase_add_loop_test(all, warns_if_one_failure_stops_receipts, 0, 3);
    tcase_add_test(all, older_level);
    tcase_add_loop_test(all, variant_for_the_level, 3, LEVEL_NEWEST + 1);
    tcase_add_test(all, policy_above_the_level);
    tcase_add_test(all, json);
    tcase_add_test(all, with_a_server);
    tcase_add_test(all, a_port_without_tls_needs_open_reading);
    tcase_add_test(all, an_unrecorded_restriction_is_not_claimed);
    tcase_add_loop_test(all, nothing_is_left, 0, (int)(sizeof wrong / sizeof wrong[0]));
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
