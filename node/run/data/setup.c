#include "run/data/setup.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/event_types.h"
#include "ledger/apply/drill.h"
#include "run/run_internal.h"

enum { CONFIG_TEXT_SIZE = 4096 };

/* name, data, key, address, address */
static const char config_text[] =
    "# Configuration of node %s. Start the node with `tallyd run --config=FILE`, and\n"
    "# validate this file with `tallyd config --config=FILE`. docs/reference/configuration.md "
    "describes\n"
    "# every key. Relative paths are resolved from the directory of this file.\n"
    "\n"
    "# The data directory. Never start a node from a copy of it.\n"
    "data: %s\n"
    "\n"
    "# The first start creates the data directory from the ledger's genesis file (written by\n"
    "# `tally setup`) and moves this node's key into it. Later starts need neither file.\n"
    "init: {genesis: ledger.genesis, key: %s.key}\n"
    "\n"
    "# The addresses on which the node accepts other members and clients. Both use TLS with\n"
    "# keys that are recorded in the ledger, so you do not need to create certificates.\n"
    "listen:\n"
    "  peers: tls+tcp://%s:7400\n"
    "  clients: tls+tcp://%s:7500\n"
    "\n"
    "# The ledger records the addresses of the other members. List a member here only if this\n"
    "# node must reach it at another address, for example:\n"
    "#   - {name: n2, peer: tls+tcp://10.0.1.1:7400, client: tls+tcp://10.0.1.1:7500}\n"
    "peers: []\n"
    "\n"
    "# Optional settings:\n"
    "# advertise: tls+tcp://n1.example:7500   for the member line (default: listen.clients)\n"
    "# profile: lan           lan (default), or wan if the network often stalls for 150 ms\n"
    "# leader_priority: 50    0 to 100; the healthy voter with the highest value leads\n"
    "#                        (default: 50, or 75 at the site of `tally setup --leader-site`)\n"
    "# future_ms: 5000        how far a block's time may be ahead of this node's clock\n"
    "# memory_mib: 512        memory budget in MiB; at least 256\n"
    "# log: info              debug, info (default), warning or error\n"
    "# watch: 127.0.0.1:7600  endpoint for Prometheus and health checks (default: off)\n";

/* Return the length of a path such as "etc/n1.yaml" without its extension. */
static int stem_size(const char *path)
{
    const char *end = strrchr(path, '.');

    return end != NULL && strchr(end, '/') == NULL && end != path ? (int)(end - path)
                                                                  : (int)strlen(path);
}

/* Check that `address` is a host name or IP address in URL form. */
static enum tally_err check_address(const char *address, struct tally_diag *diag)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    const size_t size = strlen(address);
    const bool six = size > 2 && address[0] == '[' && address[size - 1] == ']' &&
                     strspn(address + 1, "0123456789abcdefABCDEF:.") == size - 2;

    if (size == 0 || size > LIMIT_URL_SIZE / 2 || (!six && strspn(address, letters) != size))
        return fail(
            diag, TALLY_E_INVALID,
            "invalid address '%.80s': give a host name or IP address without a port, such as "
            "10.0.0.1 or [2001:db8::1]; ports are set in the configuration file",
            address);
    if (strspn(address, "[]0.:") == size)
        return fail(diag, TALLY_E_INVALID,
                    "'%s' is a wildcard address; give the address at which other nodes and "
                    "clients reach this node",
                    address);
    return TALLY_OK;
}

static enum tally_err refuse_plain(const char *key, struct tally_diag *diag)
{
    if (!keyfile_node_is_plain(key)) return TALLY_OK;
    return fail(
        diag, TALLY_E_CONFLICT,
        "%.120s already exists and is not encrypted; encrypt it with `tally key passphrase`",
        key);
}

/* Create the key, or check that an existing one opens as the configuration will say. */
static enum tally_err provide_key(const char *key, const struct setup_node *node,
                                  struct tally_diag *diag)
{
    struct node_keys keys;

    if (!disk_exists(key))
        return keyfile_node_create_encrypted(key, node->name, node->passphrase_file, diag);
    const enum tally_err err = keyfile_node_open(key, node->passphrase_file, &keys, diag);

    keyfile_node_wipe(&keys);
    return err == TALLY_OK && node->passphrase_file != NULL ? refuse_plain(key, diag) : err;
}

/* The path keeps its symbolic links, because their targets change in a mounted Secret. */
static enum tally_err put_passphrase_file(struct text *text, const char *file,
                                          struct tally_diag *diag)
{
    char folder[DISK_PATH_MAX] = "", path[DISK_PATH_MAX];
    const bool absolute = file[0] == '/';
    struct stat status;

    if (stat(file, &status) != 0 || !S_ISREG(status.st_mode) || text_same(file, "/dev/stdin") ||
        text_begins(file, "/dev/fd/"))
        return TALLY_OK; /* a later process cannot read it */
    if ((!absolute && getcwd(folder, sizeof folder) == NULL) ||
        snprintf(path, sizeof path, "%s%s%s", folder, absolute ? "" : "/", file) >=
            (int)sizeof path ||
        strpbrk(path, "\r\n") != NULL)
        return fail(diag, TALLY_E_INVALID,
                    "the path of the passphrase file is too long, or has a line break");
    text_put(text, "\n# The first line of this file is the passphrase of the node's key.\n"
                   "passphrase_file: \"");
    for (const char *c = path; *c != '\0'; c++)
        text_put(text, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
    text_put(text, "\"\n");
    return TALLY_OK;
}

enum tally_err setup_write(const char *path, const struct setup_node *node,
                           struct tally_diag *diag)
{
    const char *file = text_last_segment(path);
    char key[DISK_PATH_MAX], stem[DISK_PATH_MAX], own[DISK_PATH_MAX + 8];
    char config[CONFIG_TEXT_SIZE + 3 * DISK_PATH_MAX];
    struct text text = text_begin(config, sizeof config);
    enum tally_err err = check_address(node->address, diag);

    if (err != TALLY_OK) return err;
    if (disk_exists(path))
        return fail(diag, TALLY_E_CONFLICT, "configuration file %s already exists", path);
    if (snprintf(key, sizeof key, "%.*s.key", stem_size(path), path) >= (int)sizeof key)
        return fail(diag, TALLY_E_INVALID, "the path of the configuration file is too long");
    (void)snprintf(stem, sizeof stem, "%.*s", stem_size(file), file);
    (void)snprintf(own, sizeof own, "%s.data", stem);
    text_put(&text, config_text, node->name, node->data == NULL ? own : node->data, stem,
             node->address, node->address);
    if (node->names_passphrase) err = put_passphrase_file(&text, node->passphrase_file, diag);
    if (err == TALLY_OK) err = provide_key(key, node, diag);
    if (err != TALLY_OK) return err;
    text_put(&text, "\n%s",
             node->restricted
                 ? "# Only clients that have a certificate from `tally reader issue` "
                   "may read the ledger.\n" NODE_CONFIG_READERS_ISSUED
                 : "# Anyone who reaches listen.clients can read the ledger. To "
                   "restrict that, see\n# `tally help reader init`.\n");
    return file_create(path, bytes_of(config, text.at), 0644, diag);
}

void setup_explain(const char *path, const struct node_config *node)
{
    fprintf(stderr,
            "Created the configuration file %s; review it before starting the node.\n"
            "The node key is in %s; the first start moves it to %s.\n"
            "\n"
            "To create a ledger, pass the member line below and those of the other nodes to:\n"
            "    tally setup --name=LEDGER --people=alice:admin,bob:admin LINE LINE LINE\n"
            "To join a running ledger, ask one of its administrators to run:\n"
            "    tally cluster add --key=ADMIN --with=SECOND_ADMIN LINE\n"
            "Then copy the ledger's genesis file to %s and start the node:\n"
            "    tallyd run --config=%s\n\n",
            path, node->init.key.text, node->data, node->init.genesis.text, path);
    if (!keyfile_node_is_plain(node->init.key.text))
        fputs("The key is encrypted, so every start needs its passphrase: from "
              "`passphrase_file` in\n"
              "the configuration, --passphrase-file or TALLY_PASSPHRASE_FILE.\n\n",
              stderr);
    if (node->readers.count > 0)
        fputs(
            "The node serves only clients that have a reader certificate. Pass "
            "--restrict-reading to\n"
            "`tally setup`, and copy readers.ca and readers.crl next to the genesis file.\n\n",
            stderr);
}

/* Copy `url`, replacing its host with `address` unless that is NULL. */
static void at_address(const char *url, const char *address, char ret_url[LIMIT_URL_SIZE + 1])
{
    const int scheme = (int)(strstr(url, "://") - url) + 3;

    if (address == NULL)
        (void)snprintf(ret_url, LIMIT_URL_SIZE + 1, "%s", url);
    else
        (void)snprintf(ret_url, LIMIT_URL_SIZE + 1, "%.*s%s%s", scheme, url, address,
                       strrchr(url, ':'));
}

/* After a node's first start, its key is in its data directory. */
static const char *find_key(const struct node_config *config, char to[RUN_PATH_SIZE])
{
    const char *path = run_path(config->data, "node.key", to);

    if (!disk_exists(path) && errno != EACCES && config->init.key.text != NULL)
        return config->init.key.text;
    return path;
}

enum tally_err setup_check_encrypted(const struct node_config *config, struct tally_diag *diag)
{
    char path[RUN_PATH_SIZE];

    return refuse_plain(find_key(config, path), diag);
}

enum tally_err setup_line(const struct node_config *config, const char *site,
                          const char *address, char ret_line[MEMBER_LINE_SIZE],
                          struct tally_diag *diag)
{
    const char *client =
        config->advertise[0] == '\0' ? config->client_listen : config->advertise;
    struct ledger_member member = {0};
    char path[RUN_PATH_SIZE];
    struct node_public known;
    struct node_keys keys;
    enum tally_err err = address == NULL ? TALLY_OK : check_address(address, diag);

    if (err == TALLY_OK && site != NULL && !event_segment_valid(site))
        err = fail(diag, TALLY_E_INVALID, "invalid site name '%.80s': use only a-z 0-9 . _ -%s",
                   site, NAME_REMEDY(site));
    if (err == TALLY_OK && address == NULL && node_config_everywhere(config->peer_listen))
        err = fail(diag, TALLY_E_INVALID,
                   "%s is a wildcard address; use --address to give the address at which "
                   "others reach this node",
                   config->peer_listen);
    if (err == TALLY_OK)
        err = keyfile_node_open(find_key(config, path), config->passphrase_file, &keys, diag);
    if (err != TALLY_OK) return err;
    keyfile_node_public(&keys, &known);
    keyfile_node_wipe(&keys);
    member_line_name(&member, &known);
    (void)snprintf(member.site, sizeof member.site, "%s", site == NULL ? known.name : site);
    at_address(config->peer_listen, address, member.peer_url);
    at_address(client, address, member.client_url);
    member_line_put(&member, ret_line);
    return TALLY_OK;
}

enum tally_err setup_data(const struct node_config *config, uint32_t member,
                          struct tally_diag *diag)
{
    const char *genesis_path = config->init.genesis.text, *key = config->init.key.text;
    const char *path = RUN_PATH(config->data, "node.key");

    if (config->init.location.line == 0 || disk_exists(path)) return TALLY_OK;
    enum tally_err err = run_permitted(config->data, true, diag);

    if (err != TALLY_OK) return err;
    if (access(key, R_OK) != 0 && errno == EACCES)
        return fail(diag, TALLY_E_IO, "permission denied for the node key %s; check its owner",
                    key);
    if (!disk_exists(key))
        return fail(diag, TALLY_E_NOT_FOUND,
                    "neither %s nor %s exists; the first start moves the key into the data "
                    "directory, so check that its disk is mounted; if the disk is lost, add "
                    "the node as a new member",
                    disk_exists(config->data) ? path : config->data, key);
    err = run_unused(config->data, diag);
    if (err != TALLY_OK) return err;
    if (!disk_exists(genesis_path))
        return fail(
            diag, TALLY_E_NOT_FOUND,
            "genesis file %s does not exist; `tally setup` creates it from the member lines of "
            "all nodes; copy it to that path and start the node again",
            genesis_path);
    return run_init(config, genesis_path, key, member, diag);
}

static bool is_loopback(const char *url)
{
    static const char prefix[] = "tls+tcp://127.";

    if (url == NULL || !text_begins(url, prefix)) return false;
    const char *rest = url + sizeof prefix - 1;

    return rest[strspn(rest, "0123456789.:")] == '\0';
}

enum tally_err run_drill_begin(const struct node_config *node, const char *key_path,
                               struct tally_diag *diag)
{
    struct vkey key;

    if (!is_loopback(node->peer_listen) || !is_loopback(node->client_listen) ||
        node->peers_count > 0 || node->readers.count == 0)
        return fail(
            diag, TALLY_E_INVALID,
            "the node of a drill must listen on a loopback address, and have readers but no "
            "peers; run 'tally snapshot drill', which starts it");
    enum tally_err err = sign_init();

    if (err == TALLY_OK) err = keyfile_user_public_load(key_path, &key, diag);
    if (err != TALLY_OK) return err;
    drill_set_key(key.public_key);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return TALLY_OK;
}
