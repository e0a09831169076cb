/* Goal: a configuration file is read whole or refused with every fault at its place. Method:
 * texts with one thing changed, and the exact report. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "config/genesis_config.h"
#include "config/node_config.h"
#include "support/check_main.h"

#define LISTEN "listen: {peers: tcp://a:1, clients: tcp://a:2}\n"
#define PLAIN  "data: d\n" LISTEN "peers: []\n"
#define TLS                                                                                    \
    "data: /d\n"                                                                               \
    "listen: {peers: tls+tcp://a:1, clients: tls+tcp://a:2}\n"                                 \
    "peers:\n"                                                                                 \
    "  - {name: n2, peer: tls+tcp://b:1, client: tls+tcp://b:2}\n"                             \
    "tls:\n"                                                                                   \
    "  peers: {cert: c, key: /k, ca: a}\n"                                                     \
    "  clients: {cert: c, key: k}\n"

static struct config *config;
static struct node_config node;
static struct genesis_config genesis;

static enum tally_err read_node(const char *text)
{
    ck_assert_int_eq(
        config_open_text("etc/n1.yaml", bytes_of(text, strlen(text)), &config, NULL), TALLY_OK);
    return node_config_read(config, &node);
}

static enum tally_err read_genesis(const char *text)
{
    ck_assert_int_eq(config_open_text("g.yaml", bytes_of(text, strlen(text)), &config, NULL),
                     TALLY_OK);
    return genesis_config_read(config, &genesis);
}

START_TEST(node_plain)
{
    ck_assert_msg(read_node(PLAIN) == TALLY_OK, "%s", config_faults(config));
    ck_assert_str_eq(node.data, "etc/d"); /* relative to the file */
    ck_assert_str_eq(node.peer_listen, "tcp://a:1");
    ck_assert_str_eq(node.advertise, "tcp://a:2"); /* the default */
    ck_assert_uint_eq(node.peers_count, 0);
    ck_assert_uint_eq(node.tls_peers.location.line, 0);
    ck_assert_int_eq(node.profile, NODE_PROFILE_LAN);
    ck_assert_int_eq(node.log_level, NODE_LOG_INFO);
    ck_assert_ptr_null(node.watch);
    ck_assert_str_eq(config_faults(config), "");
    config_close(config);
}
END_TEST

/* Clients that were told 0.0.0.0 would look for the node on their own machine. */
START_TEST(node_everywhere)
{
    static const char *const nowhere[] = {
        "0.0.0.0:2", "0:2", "[::]:2", "[0:0::0]:2", "*:2", "n1:0", "[::ffff:0.0.0.0]:2"};
    static const char text[] = "data: d\nlisten: {peers: \"tcp://0.0.0.0:1\", clients: "
                               "\"tcp://0.0.0.0:2\"}\npeers: []\n";
    char longer[256];

    ck_assert_msg(read_node(text) == TALLY_OK, "%s", config_faults(config));
    ck_assert_str_eq(node.advertise, "");
    config_close(config);
    (void)snprintf(longer, sizeof longer, "%sadvertise: tcp://n1:2\n", text);
    ck_assert_int_eq(read_node(longer), TALLY_OK);
    ck_assert_str_eq(node.advertise, "tcp://n1:2");
    ck_assert_ptr_null(node.nowhere);
    config_close(config);
    for (size_t i = 0; i < sizeof nowhere / sizeof nowhere[0]; i++) {
        (void)snprintf(longer, sizeof longer, "%sadvertise: \"tcp://%s\"\n", text, nowhere[i]);
        ck_assert_int_eq(read_node(longer), TALLY_OK);
        ck_assert_str_eq(node.advertise, "");
        ck_assert_ptr_nonnull(strstr(node.nowhere, nowhere[i]));
        config_close(config);
    }
    ck_assert_int_eq(
        read_node("data: d\nlisten: {peers: \"tcp://a:1\", clients: \"tcp://a:2\"}\n"
                  "peers: [{name: n2, peer: \"tcp://b:1\", client: \"tcp://0:2\"}]\n"),
        TALLY_OK);
    ck_assert_str_eq(node.nowhere, "tcp://0:2");
    config_close(config);
}
END_TEST

START_TEST(node_tls)
{
    ck_assert_msg(read_node(TLS "profile: wan\nfuture_ms: 9000\nlog: 'error'\n"
                                "advertise: \"tls+tcp://x:2\"\n") == TALLY_OK,
                  "%s", config_faults(config));
    ck_assert_str_eq(node.data, "/d");
    ck_assert_uint_eq(node.peers_count, 1);
    ck_assert_str_eq(node.peers[0].name.text, "n2");
    ck_assert_str_eq(node.peers[0].client_url.text, "tls+tcp://b:2");
    ck_assert_str_eq(node.tls_peers.cert.text, "etc/c");
    ck_assert_str_eq(node.tls_peers.key.text, "/k");
    ck_assert_ptr_null(node.tls_clients.ca.text);
    ck_assert_str_eq(node.advertise, "tls+tcp://x:2");
    ck_assert_int_eq(node.profile, NODE_PROFILE_WAN);
    ck_assert_uint_eq(node.future_ms, 9000);
    ck_assert_int_eq(node.log_level, NODE_LOG_ERROR);
    config_close(config);
}
END_TEST

/* What is in force, as text; free() it. */
static char *print_node(void)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    ck_assert_ptr_nonnull(out);
    node_config_print(&node, out);
    ck_assert_int_eq(fclose(out), 0);
    return text;
}

/* It reads the same. */
START_TEST(node_printed)
{
    ck_assert_int_eq(read_node(TLS
                               "watch: '[::1]:7600'\ninit: {genesis: g, key: /k}\n"
                               "rate_limits: {default: {events_per_second: 5}, principals: "
                               "[{name: ci, events_per_second: 7, burst: 9}]}\n"
                               "readers: [{ca: a, crl: b, names: ['x:y', z], access: gate}]\n"),
                     TALLY_OK);
    ck_assert_str_eq(node.init.genesis.text, "etc/g");
    ck_assert_str_eq(node.init.key.text, "/k");
    char *text = print_node();
    config_close(config);

    ck_assert_int_eq(config_open_text("x.yaml", bytes_of(text, strlen(text)), &config, NULL),
                     TALLY_OK);
    ck_assert_msg(node_config_read(config, &node) == TALLY_OK, "%s", config_faults(config));
    char *again = print_node();
    config_close(config);
    ck_assert_str_eq(text, again);
    ck_assert(!node.sets_priority); /* a value would override the leader site */
    ck_assert_ptr_nonnull(strstr(text, "leader_priority: 50\nmemory_mib: 512\n"
                                       "profile: lan\nfuture_ms: 5000\nlog: info\n"
                                       "watch: \"[::1]:7600\"\n"));
    ck_assert_ptr_nonnull(strstr(text,
                                 "  default: {events_per_second: 5, burst: 5}\n  principals:\n"
                                 "    - {name: \"ci\", events_per_second: 7, burst: 9}\n"));
    ck_assert_ptr_nonnull(strstr(text, "      - \"z\"\n    access: gate\n"));
    free(text);
    free(again);
}
END_TEST

struct row {
    const char *text, *report;
};

static const struct row node_rows[] = {
    {"", "etc/n1.yaml:1:1: the file is empty\n"},
    {"# only words\n", "etc/n1.yaml:1:1: the file is empty\n"},
    {"data: d\n# f\xfcr Kl\xe4re\n",
     "etc/n1.yaml:2:1: the text is not valid UTF-8; save the file as UTF-8\n"},
    {"- a\n", "etc/n1.yaml:1:1: 'the file' must be a mapping\n"},
    {PLAIN "---\nx: 1\n", "etc/n1.yaml:4:1: a second YAML document begins here; the file must "
                          "contain exactly one\n"},
    {"data: &x d\n" LISTEN "peers: []\nlog: *x\n",
     "etc/n1.yaml:1:7: YAML anchors (&...) are not supported\n"
     "etc/n1.yaml:4:6: YAML aliases (*...) are not supported\n"},
    {"data: !!str d\n" LISTEN "peers: []\n",
     "etc/n1.yaml:1:7: YAML tags (!...) are not supported\n"},
    {PLAIN "lok: info\n",
     "etc/n1.yaml:4:1: unknown key 'lok'; valid keys: data, init, passphrase_file, listen, "
     "advertise, peers, tls, "
     "profile, future_ms, memory_mib, leader_priority, log, watch, rate_limits, readers\n"},
    {PLAIN "rate_limits: {default: {burst: 1}}\n",
     "etc/n1.yaml:4:24: key 'events_per_second' is missing\n"},
    {PLAIN
     "rate_limits:\n principals:\n - {name: a, events_per_second: 1}\n"
     " - {name: principal/a, events_per_second: 1}\n - {name: model/a, events_per_second: 1}\n",
     "etc/n1.yaml:7:11: 'principal/a' appears twice\n"
     "etc/n1.yaml:8:11: 'model/a' is not the name of a principal, such as ci or "
     "principal/ci\n"},
    {PLAIN "readers: [{ca: a, access: full}]\n",
     "etc/n1.yaml:4:10: 'readers' requires TLS; use a tls+tcp:// URL in listen.clients\n"},
    {PLAIN "readers:\n", "etc/n1.yaml:4:9: 'readers' must be a list of mappings\n"},
    {PLAIN "readers: []\n", "etc/n1.yaml:4:10: 'readers' must have 1 to 32 entries, not 0\n"},
    {TLS "readers: [{ca: a, names: [], access: full}]\n",
     "etc/n1.yaml:8:26: 'names' must have 1 to 1024 entries, not 0\n"},
    {TLS "readers: [{ca: a}]\n", "etc/n1.yaml:8:11: key 'access' is missing\n"},
    {TLS "readers: [{ca: a, crl: b, access: full}, {ca: a, access: gate}]\n",
     "etc/n1.yaml:8:42: rules with the same 'ca' must have the same 'crl', or one of them "
     "would admit a revoked certificate\n"},
    {PLAIN "leader_priority: 101\n",
     "etc/n1.yaml:4:18: 'leader_priority' must be between 0 and 100, not 101\n"},
    {PLAIN "memory_mib: 255\n",
     "etc/n1.yaml:4:13: 'memory_mib' must be between 256 and 1048576, not 255\n"},
    {PLAIN "memory_mib: 99999999999\n",
     "etc/n1.yaml:4:13: 'memory_mib' must be between 256 and 1048576, not 99999999999\n"},
    {PLAIN "data: e\n", "etc/n1.yaml:4:1: key 'data' appears twice\n"},
    {PLAIN "log: loud\n",
     "etc/n1.yaml:4:6: 'log' must be one of debug, info, warning, error, not 'loud'\n"},
    {PLAIN "log: [info]\n", "etc/n1.yaml:4:6: 'log' must be a string\n"},
    {PLAIN "log:\n", "etc/n1.yaml:4:5: 'log' must be a string\n"},
    {PLAIN "watch: localhost:7600\n", "etc/n1.yaml:4:8: 'localhost:7600' is not of the form "
                                      "address:port, such as 127.0.0.1:7600\n"},
    {PLAIN "advertise: ~\n", "etc/n1.yaml:4:12: 'advertise' must be a string\n"},
    {PLAIN "advertise: \"tcp://a\\0:1\"\n",
     "etc/n1.yaml:4:12: 'advertise' contains a NUL character\n"},
    {"data: d\n" LISTEN "peers: {}\n", "etc/n1.yaml:3:8: 'peers' must be a list of mappings\n"},
    {"data: d\n" LISTEN "peers: [x]\n",
     "etc/n1.yaml:3:9: 'peers' must be a list of mappings\n"},
    {"data: d\nlisten: {peers: http://a:1, clients: tcp://a}\npeers: []\n",
     "etc/n1.yaml:2:17: 'http://a:1' is not a URL of the form tls+tcp://host:port or "
     "tcp://host:port\n"
     "etc/n1.yaml:2:38: 'tcp://a' is not a URL of the form tls+tcp://host:port or "
     "tcp://host:port\n"},
    {PLAIN "tls: {peers: {cert: c, key: k, ca: a}}\n",
     "etc/n1.yaml:4:14: tls.peers has no effect, because listen.peers does not use TLS\n"},
    {"data: d\n" LISTEN "peers:\n  - {name: a, peer: tls+tcp://b:1, client: tcp://b:2}\n"
     "  - {name: a, peer: tcp://b:1, client: tcp://b:3}\n",
     "etc/n1.yaml:4:21: 'tcp://a:1' and 'tls+tcp://b:1' must either both use TLS or both not "
     "use it\n"
     "etc/n1.yaml:5:12: 'a' appears twice\n"},
    {"data: d\n" LISTEN "peers: [{name: a, peer: tcp://b:1, client: tcp://b:2, id: 4}]\n",
     "etc/n1.yaml:3:9: a peer must have both 'id' and 'key', or neither\n"},
    {PLAIN "init: {genesis: g}\n", "etc/n1.yaml:4:7: key 'key' is missing\n"},
    {"lok: 1\npeers: 3\ndata: ''\n",
     "etc/n1.yaml:1:1: unknown key 'lok'; valid keys: data, init, passphrase_file, listen, "
     "advertise, peers, "
     "tls, "
     "profile, future_ms, memory_mib, leader_priority, log, watch, rate_limits, readers\n"
     "etc/n1.yaml:1:1: key 'listen' is missing\n"
     "etc/n1.yaml:2:8: 'peers' must be a list of mappings\n"
     "etc/n1.yaml:3:7: 'data' must have 1 to 1024 characters, not 0\n"},
};

START_TEST(node_faults)
{
    ck_assert_int_eq(read_node(node_rows[_i].text), TALLY_E_MALFORMED);
    ck_assert_str_eq(config_faults(config), node_rows[_i].report);
    config_close(config);
}
END_TEST

/* What the YAML library says differs by version: the place is ours to promise. */
START_TEST(broken_yaml)
{
    ck_assert_int_eq(read_node("data: [d\nlisten: x\n"), TALLY_E_MALFORMED);
    ck_assert_ptr_nonnull(strstr(config_faults(config), "etc/n1.yaml:2:"));
    config_close(config);
    ck_assert_int_eq(read_node("data: \xff\xfe\n"), TALLY_E_MALFORMED);
    config_close(config);
}
END_TEST

#define MEMBERS "members: [{name: n1, site: s, key: n1.pub}]\n"
#define ROOT    "root: {threshold: 1, keys: [r.pub]}\n"
#define PEOPLE  "principals: [{id: a, kind: human, keys: [a.pub], roles: [author]}]\n"

START_TEST(genesis_good)
{
    ck_assert_msg(read_genesis("name: acme\n" MEMBERS ROOT PEOPLE) == TALLY_OK, "%s",
                  config_faults(config));
    const struct genesis_config_member *members = genesis.members.items;
    const struct genesis_config_principal *people = genesis.principals.items;

    ck_assert_str_eq(genesis.name.text, "acme");
    ck_assert_str_eq(members[0].key.text, "n1.pub");
    ck_assert_uint_eq(genesis.root.threshold.value, 1);
    ck_assert_str_eq(genesis.root.keys.items[0].text, "r.pub");
    ck_assert_str_eq(people[0].kind.text, "human");
    ck_assert_str_eq(people[0].roles.items[0].text, "author");
    config_close(config);
}
END_TEST

static const struct row genesis_rows[] = {
    {"name: a\n" MEMBERS PEOPLE "root: {threshold: 2, keys: [r.pub]}\n",
     "g.yaml:4:19: the threshold 2 exceeds the number of root keys (1)\n"},
    {"name: a\n" MEMBERS PEOPLE "root: {threshold: '1', keys: [r.pub]}\n",
     "g.yaml:4:19: 'threshold' must be a whole number\n"},
    {"name: a\n" MEMBERS PEOPLE "root: {threshold: 01, keys: [r.pub]}\n",
     "g.yaml:4:19: 'threshold' must be a whole number\n"},
    {"name: a\n" MEMBERS PEOPLE "root: {threshold: 0, keys: [r.pub, r.pub]}\n",
     "g.yaml:4:19: 'threshold' must be between 1 and 4, not 0\n"
     "g.yaml:4:36: 'r.pub' appears twice\n"},
    {"name: a\n" ROOT PEOPLE, "g.yaml:1:1: key 'members' is missing\n"},
    {"name: a\n" ROOT PEOPLE MEMBERS "nodes: [x]\n",
     "g.yaml:5:8: 'members' and 'nodes' cannot be used together; remove one of them\n"},
    {"name: a\n" ROOT PEOPLE "members: []\n",
     "g.yaml:4:10: 'members' must have 1 to 7 entries, not 0\n"},
    {"name: a\n" ROOT PEOPLE
     "members: [{name: n, site: s, key: k}, {name: n, site: s, key: k}]\n",
     "g.yaml:4:46: 'n' appears twice\n"
     "g.yaml:4:63: 'k' appears twice\n"},
    {"name: a\n" MEMBERS ROOT "principals: [{id: a, kind: dog, keys: [], roles: [[]]}]\n",
     "g.yaml:4:28: 'kind' must be one of human, service, robot, not 'dog'\n"
     "g.yaml:4:39: 'keys' must have 1 to 8 entries, not 0\n"
     "g.yaml:4:51: 'roles' must be a list of strings\n"},
};

START_TEST(genesis_faults)
{
    ck_assert_int_eq(read_genesis(genesis_rows[_i].text), TALLY_E_MALFORMED);
    ck_assert_str_eq(config_faults(config), genesis_rows[_i].report);
    config_close(config);
}
END_TEST

START_TEST(many_faults)
{
    char text[8192] = PLAIN;
    size_t at = strlen(text);

    for (int i = 0; i < 100; i++)
        at += (size_t)snprintf(text + at, sizeof text - at, "x%d: 1\n", i);
    ck_assert_int_eq(read_node(text), TALLY_E_MALFORMED);
    ck_assert_ptr_nonnull(strstr(config_faults(config), "36 more errors are not shown"));
    config_close(config);
}
END_TEST

START_TEST(many_keys)
{
    char text[8192] = PLAIN;
    size_t at = strlen(text);

    for (int i = 0; i < 300; i++)
        at += (size_t)snprintf(text + at, sizeof text - at, "x%d: 1\n", i);
    ck_assert_int_eq(read_node(text), TALLY_E_MALFORMED);
    ck_assert_str_eq(config_faults(config),
                     "etc/n1.yaml:1:1: the mapping has more than 256 keys\n");
    config_close(config);
}
END_TEST

/* libyaml would take minutes for it. */
START_TEST(nested_too_deeply)
{
    static char text[LIMIT_CONFIG_FILE_SIZE];

    memset(text, '[', sizeof text);
    ck_assert_int_eq(config_open_text("x", bytes_of(text, sizeof text), &config, NULL),
                     TALLY_OK);
    ck_assert_str_eq(config_faults(config), "x:1:17: the YAML is nested too deeply\n");
    config_close(config);
}
END_TEST

START_TEST(files)
{
    char *text = calloc(1, LIMIT_CONFIG_FILE_SIZE + 2);
    struct tally_diag diag = {""};

    memset(text, '#', LIMIT_CONFIG_FILE_SIZE + 1);
    ck_assert_int_eq(
        config_open_text("x", bytes_of(text, LIMIT_CONFIG_FILE_SIZE + 1), &config, &diag),
        TALLY_E_TOO_LARGE);
    free(text);
    ck_assert_int_eq(config_open("/nowhere/at/all.yaml", &config, &diag), TALLY_E_NOT_FOUND);
    ck_assert_ptr_nonnull(strstr(diag.text, "/nowhere/at/all.yaml"));
    ck_assert_int_eq(config_open("/", &config, &diag), TALLY_E_IO);
    config_close(NULL);
}
END_TEST

START_TEST(a_secret_key_from_a_pipe_is_refused)
{
    static const char text[] = "data: |\n  -----BEGIN PRIVATE KEY-----\n  7a01\n";
    struct tally_diag diag = {""};
    char path[32];
    int ends[2];

    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_eq(write(ends[1], text, sizeof text - 1), sizeof text - 1);
    (void)close(ends[1]);
    (void)snprintf(path, sizeof path, "/dev/fd/%d", ends[0]);
    ck_assert_int_eq(config_open(path, &config, &diag), TALLY_E_MALFORMED);
    ck_assert_ptr_nonnull(strstr(diag.text, "secret key"));
    (void)close(ends[0]);
}
END_TEST

/* A table with the types that the two files do not use. */
struct other {
    struct config_location location;
    struct config_number flag, number;
};
static const struct config_field other_fields[] = {
    {.key = "flag", .type = CONFIG_BOOL, .offset = offsetof(struct other, flag)},
    {.key = "number",
     .type = CONFIG_NUMBER,
     .min = 2,
     .max = 9,
     .offset = offsetof(struct other, number)},
};
static const struct config_table other_table = {other_fields, 2, sizeof(struct other)};

START_TEST(other_types)
{
    static const struct {
        const char *text, *report;
        uint64_t flag, number;
    } rows[] = {
        {"flag: true\nnumber: 9\n", "", 1, 9},
        {"flag: false\nnumber: 2\n", "", 0, 2},
        {"flag: True\n", "", 1, 0},
        {"flag: TRUE\n", "", 1, 0},
        {"flag: False\n", "", 0, 0},
        {"flag: FALSE\n", "", 0, 0},
        {"flag:\ttrue # a\u00a0comment\n", "", 1, 0},
        {"flag: tRue # a\u00a0comment\n", "x:1:7: 'flag' must be true or false\n", 0, 0},
        {"flag:\tyes\n", "x:1:7: 'flag' must be true or false\n", 0, 0},
        {"flag: 'true'\n", "x:1:7: 'flag' must be true or false\n", 0, 0},
        {"flag: yes\n", "x:1:7: 'flag' must be true or false\n", 0, 0},
        {"flag: []\n", "x:1:7: 'flag' must be true or false\n", 0, 0},
        {"number: 10\n", "x:1:9: 'number' must be between 2 and 9, not 10\n", 0, 0},
        {"number: -3\n", "x:1:9: 'number' must be a whole number\n", 0, 0},
        {"number: 99999999999999999999\n", "x:1:9: 'number' must be a whole number\n", 0, 0},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct other other;

        ck_assert_int_eq(
            config_open_text("x", bytes_of(rows[i].text, strlen(rows[i].text)), &config, NULL),
            TALLY_OK);
        ck_assert_int_eq(config_read(config, &other_table, &other),
                         rows[i].report[0] == '\0' ? TALLY_OK : TALLY_E_MALFORMED);
        ck_assert_str_eq(config_faults(config), rows[i].report);
        ck_assert_uint_eq(other.flag.value, rows[i].flag);
        ck_assert_uint_eq(other.number.value, rows[i].number);
        config_close(config);
    }
}
END_TEST

START_TEST(a_false_space_is_named_first)
{
    static const char *const rows[][2] = {
        {"listen:\n\tpeers: x\n", ":2:1: this is a tab, but YAML needs ordinary spaces"},
        {"listen:\r\n  peers: x\r\n\tclients: y\r\n", ":3:1: this is a tab"},
        {"peers:\n  -\tx\n", ":2:4: this is a tab"},
        {"listen:\n\u00a0\u00a0peers: x\n", ":2:1: this is a non-breaking space (U+00A0)"},
        {"data: d\nprofile:\u00a0lan\nlog: x\n", ":2:9: this is a non-breaking space"},
        {"data: \u00e9\nprofile: lan\u202f\n", ":2:13: this is a non-breaking space (U+202F)"},
        {"listen:\n\u3000peers: x\n", ":2:1: this is an ideographic space"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_int_eq(read_node(rows[i][0]), TALLY_E_MALFORMED);
        const char *report = config_faults(config);

        ck_assert_msg(strstr(report, rows[i][1]) == report + strlen("etc/n1.yaml"), "%s",
                      report);
        config_close(config);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("config");
    TCase *all = tcase_create("all");

    tcase_add_test(all, node_plain);
    tcase_add_test(all, node_tls);
    tcase_add_test(all, node_everywhere);
    tcase_add_test(all, node_printed);
    tcase_add_loop_test(all, node_faults, 0, (int)(sizeof node_rows / sizeof node_rows[0]));
    tcase_add_test(all, broken_yaml);
    tcase_add_test(all, genesis_good);
    tcase_add_loop_test(all, genesis_faults, 0,
                        (int)(sizeof genesis_rows / sizeof genesis_rows[0]));
    tcase_add_test(all, many_faults);
    tcase_add_test(all, many_keys);
    tcase_add_test(all, nested_too_deeply);
    tcase_add_test(all, files);
    tcase_add_test(all, a_secret_key_from_a_pipe_is_refused);
    tcase_add_test(all, other_types);
    tcase_add_test(all, a_false_space_is_named_first);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
