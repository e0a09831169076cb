/* The command line of tallyd: setup, keygen, init, run, config, check, recover, drill and
 * version. */
#include <jansson.h>
#include <popt.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/build_id.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/home.h"
#include "base/text/redact.h"
#include "base/text/text.h"
#include "base/trap.h"
#include "config/config.h"
#include "config/node_config.h"
#include "crypto/keys/keyfile.h"
#include "fastpath/hash_lanes.h"
#include "fastpath/known_keys.h"
#include "run/data/setup.h"
#include "run/memory.h"
#include "run/run.h"

enum { EXIT_USAGE = 64 };

static const char usage[] =
    "Run and maintain a node of a Tally ledger.\n"
    "\n"
    "tallyd setup --name=NAME --address=HOST [--site=SITE] [--data=DIR] [--config=FILE]\n"
    "             [--restrict-reading] [--passphrase-file=FILE] [--passphrase]\n"
    "    Create a node's configuration file (default: NAME.yaml) and key, and print its\n"
    "    member line, which `tally setup` and `tally cluster add` use to add the node to a\n"
    "    ledger. If the configuration file exists, only print the member line. With\n"
    "    --restrict-reading, the node serves only clients that have a reader certificate.\n"
    "\n"
    "tallyd keygen --name=NAME --out=FILE [--passphrase-file=FILE] [--passphrase]\n"
    "    Generate a node key. Write the secret key to FILE (mode 0600) and the public key\n"
    "    to FILE.pub.\n"
    "\n"
    "tallyd init --genesis=FILE --key=FILE --data=DIR [--member=ID] [--config=FILE]\n"
    "    Create a data directory from the ledger's genesis file, and move the node key into\n"
    "    it. With --config, read the three paths from the configuration file instead. A node\n"
    "    that is not listed in the genesis file asks the running members for its id, unless\n"
    "    --member gives the id that `tally cluster add` printed.\n"
    "\n"
    "tallyd run --config=FILE [--member=ID]\n"
    "    Run a node until it receives SIGTERM or SIGINT. If the configuration has an `init:`\n"
    "    section, the first start also creates the data directory. SIGUSR1 starts a scrub,\n"
    "    which reads all stored data and checks it for damage.\n"
    "\n"
    "tallyd config --config=FILE\n"
    "    Validate a configuration file and print the effective settings.\n"
    "\n"
    "tallyd check --data=DIR [--json]\n"
    "    Check all data of a stopped node for damage, without changing it.\n"
    "\n"
    "tallyd recover --data=DIR --accept-loss\n"
    "    Recreate the node's safety file (named `witness`) if it is missing or damaged. The\n"
    "    node forgets any votes and cosignatures that its remaining files do not show. If a\n"
    "    majority of the members still runs, replace the node with a new member instead.\n"
    "\n"
    "tallyd drill --config=FILE --key=FILE.pub\n"
    "    Run the throw-away node of `tally snapshot drill`, which alone uses this command.\n"
    "\n"
    "tallyd version\n"
    "    Print the version and the commit of this build, as `tallyd --version` does.\n"
    "\n"
    "With --passphrase-file=FILE, `setup` and `keygen` encrypt the new key with the first\n"
    "line of FILE, and `setup` writes the path into the configuration. With --passphrase,\n"
    "they read the file $TALLY_PASSPHRASE_FILE instead. Commands open an encrypted key with\n"
    "--passphrase-file, or else `passphrase_file` in the configuration, or else that\n"
    "variable, and never prompt. `tally key passphrase` converts an existing key.\n"
    "\n"
    "The exit status is 0 on success, 64 for an invalid command line, and otherwise the\n"
    "error number. See exit-codes.md and configuration.md in docs/reference.\n";

struct options {
    char *name, *out, *genesis, *key, *data, *config, *address, *site, *passphrase_file;
    int member, json, accept_loss, restrict_reading, passphrase;
};

static char **restart_arguments; /* those of main() */
static bool is_node; /* the command is `run`, which must not block on standard error */

static void print_error(const char *text)
{
    if (is_node) {
        run_log_text(text);
    } else {
        fputs(text, stderr);
    }
}

static int exit_status_of(enum tally_err err, const struct tally_diag *diag)
{
    char line[sizeof diag->text + 256];

    /* A contradiction is not the only cause of a halt, so `diag` names the cause. */
    snprintf(line, sizeof line, "tallyd: %s: %s\n",
             err == TALLY_E_SPLIT_VIEW ? "cannot run" : tally_err_text(err), diag->text);
    redact_shorten_words(line, restart_arguments);
    print_error(line);
    return (int)err;
}

static int wrong_usage(const char *why, const char *what)
{
    char line[1024];

    snprintf(line, sizeof line, "%s%s%s", why, what ? ": " : "", what ? what : "");
    redact_shorten_words(line, restart_arguments);
    fprintf(stderr, "tallyd: %s\n\n%s", line, usage);
    return EXIT_USAGE;
}

/* Return the file whose passphrase encrypts a new key, or NULL for a plain key. */
static const char *new_passphrase_file(const struct options *options)
{
    if (options->passphrase_file != NULL || options->passphrase == 0)
        return options->passphrase_file;
    const char *file = getenv("TALLY_PASSPHRASE_FILE");

    return file == NULL ? "" : file;
}

static int keygen(const struct options *options)
{
    struct tally_diag diag = {{0}};
    enum tally_err err = sign_init();

    if (options->name == NULL || options->out == NULL) {
        return wrong_usage("keygen requires --name and --out", NULL);
    }
    if (err == TALLY_OK)
        err = keyfile_node_create_encrypted(options->out, options->name,
                                            new_passphrase_file(options), &diag);
    if (err != TALLY_OK) return exit_status_of(err, &diag);
    printf("%s: secret key of node %s; keep it on this machine until `tallyd init` moves it "
           "into the data directory\n",
           options->out, options->name);
    printf("%s.pub: public key, needed to create the ledger's genesis file\n", options->out);
    return 0;
}

/* Read a configuration file, and print its errors to stderr. */
static enum tally_err read_config(const char *path, const struct options *options,
                                  struct config **ret_config, struct node_config *ret_node,
                                  struct tally_diag *diag)
{
    enum tally_err err = config_open(path, ret_config, diag);

    if (err == TALLY_OK) err = node_config_read(*ret_config, ret_node);
    if (options->passphrase_file != NULL) ret_node->passphrase_file = options->passphrase_file;
    if (err == TALLY_E_MALFORMED && *ret_config != NULL) {
        print_error(config_faults(*ret_config));
        tally_diag_set(diag, "configuration file %s is invalid", path);
    }
    return err;
}

static int init(const struct options *options)
{
    struct config *config = NULL;
    struct node_config node = {.data = options->data,
                               .passphrase_file = options->passphrase_file};
    struct tally_diag diag = {{0}};
    enum tally_err err;

    if (options->member < 0) return wrong_usage("--member must be a positive number", NULL);
    if (options->config != NULL) { /* as the first start would */
        err = read_config(options->config, options, &config, &node, &diag);
        if (err == TALLY_OK && node.init.location.line == 0)
            err = fail(&diag, TALLY_E_INVALID,
                       "configuration file %s has no 'init' section; add one that names the "
                       "genesis file and the node key",
                       options->config);
        if (err == TALLY_OK) err = setup_data(&node, (uint32_t)options->member, &diag);
    } else if (options->genesis == NULL || options->key == NULL || options->data == NULL) {
        return wrong_usage("init requires either --genesis, --key and --data, or --config",
                           NULL);
    } else {
        err = run_init(&node, options->genesis, options->key, (uint32_t)options->member, &diag);
    }
    if (err == TALLY_OK) printf("%s is ready for `tallyd run`\n", node.data);
    config_close(config);
    return err == TALLY_OK ? 0 : exit_status_of(err, &diag);
}

static enum tally_err run_node(const struct node_config *node, uint32_t member,
                               struct tally_diag *diag)
{
    static const int awaited[] = {SIGTERM, SIGINT, SIGQUIT, SIGPIPE, SIGHUP, SIGUSR1, SIGUSR2};
    struct run *run = NULL;
    sigset_t signals;
    enum tally_err err;

    sigemptyset(&signals);
    for (size_t i = 0; i < COUNT(awaited); i++) sigaddset(&signals, awaited[i]);
    pthread_sigmask(SIG_BLOCK, &signals, NULL); /* before any thread, so all inherit it */
    run_memory_budget(node->memory_mib);
    err = setup_data(node, member, diag);
    if (err != TALLY_OK) return err;
    sign_use_verifier(known_keys_verify);
    if (hash_lanes_faster()) hash_use_leaves_hasher(hash_lanes_hasher());
    err = run_open(node, restart_arguments, &run, diag);
    /* Only the main thread waits for the node's signals. */
    for (int got = 0; err == TALLY_OK;)
        if (sigwait(&signals, &got) == 0 && run_signal(run, got)) break;
    run_close(run);
    return err;
}

static int setup(const struct options *options)
{
    const struct setup_node wanted = {.name = options->name,
                                      .address = options->address,
                                      .data = options->data,
                                      .passphrase_file = new_passphrase_file(options),
                                      .names_passphrase = options->passphrase_file != NULL,
                                      .restricted = options->restrict_reading != 0};
    char path[4096], line[MEMBER_LINE_SIZE];
    struct config *config = NULL;
    struct node_config node;
    struct tally_diag diag = {{0}};
    enum tally_err err = sign_init();

    if (options->name == NULL && options->config == NULL)
        return wrong_usage("setup requires --name and --address", NULL);
    (void)snprintf(path, sizeof path, "%s%s",
                   options->config != NULL ? options->config : options->name,
                   options->config != NULL ? "" : ".yaml");
    const bool made = !disk_exists(path);
    if (made && (options->name == NULL || options->address == NULL))
        return wrong_usage("a new node requires --name and --address", NULL);
    if (err == TALLY_OK && made) err = setup_write(path, &wanted, &diag);
    if (err == TALLY_OK) err = read_config(path, options, &config, &node, &diag);
    if (err == TALLY_OK && options->restrict_reading != 0 && node.readers.count == 0)
        err = fail(&diag, TALLY_E_CONFLICT,
                   "%.120s already exists and lets anyone read; add 'readers' to it", path);
    if (err == TALLY_OK && wanted.passphrase_file != NULL)
        err = setup_check_encrypted(&node, &diag);
    if (err == TALLY_OK) err = setup_line(&node, options->site, options->address, line, &diag);
    if (err == TALLY_OK && made) setup_explain(path, &node);
    config_close(config);
    if (err != TALLY_OK) return exit_status_of(err, &diag);
    puts(line);
    return 0;
}

static int run_or_print(const struct options *options, bool print, const char *drill_key)
{
    struct config *config = NULL;
    struct node_config node;
    struct tally_diag diag = {{0}};
    enum tally_err err;

    if (options->config == NULL) return wrong_usage("--config is required", NULL);
    if (options->member < 0) return wrong_usage("--member must be a positive number", NULL);
    is_node = !print;
    err = read_config(options->config, options, &config, &node, &diag);
    if (err == TALLY_OK && drill_key != NULL) err = run_drill_begin(&node, drill_key, &diag);
    if (err == TALLY_OK && print && node.nowhere != NULL)
        err = fail(&diag, TALLY_E_INVALID,
                   "%s: clients cannot connect to '%s'; set 'advertise' to the address "
                   "that they should use, such as tls+tcp://n1.example:7500",
                   options->config, node.nowhere);
    if (err == TALLY_OK && print) node_config_print(&node, stdout);
    if (err == TALLY_OK && !print) err = run_node(&node, (uint32_t)options->member, &diag);
    const int status = err == TALLY_OK ? 0 : exit_status_of(err, &diag);

    config_close(config);
    run_log_flush();
    return status;
}

static void print_checked(const struct run_checked *checked, enum tally_err err,
                          const char *why, bool json)
{
    json_t *object;

    if (!json) {
        printf("%llu blocks (%llu bytes), %llu records, %llu keys\n",
               (unsigned long long)checked->blocks, (unsigned long long)checked->bytes,
               (unsigned long long)checked->records, (unsigned long long)checked->keys);
        printf("signed up to %llu records, published up to %llu\n",
               (unsigned long long)checked->signed_size,
               (unsigned long long)checked->published);
        if (checked->safety_file_copies > 0) {
            printf("%u copies in the safety file (`witness`) are damaged; the next start "
                   "repairs them\n",
                   checked->safety_file_copies);
        }
        if (!checked->ballast) {
            puts("the reserved disk space (`ballast`) is missing; `tallyd run` recreates it "
                 "when there is enough free space");
        }
        if (checked->lost_to > 0) {
            printf("the log should reach block %llu but ends earlier; the node restores the "
                   "missing blocks from its journal or from the other members\n",
                   (unsigned long long)checked->lost_to);
        }
        if (checked->recovered > 0)
            printf("the root keys recovered the ledger from a snapshot of %llu records\n",
                   (unsigned long long)checked->recovered);
        if (checked->halted)
            puts("the node halted and will not start until an operator has investigated");
        if (err == TALLY_OK) puts("no damage found");
        return;
    }
    object = json_pack(
        "{s:b, s:s, s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:i, s:b, s:I}", "good",
        err == TALLY_OK, "error", err == TALLY_OK ? "" : tally_err_text(err), "why", why,
        "blocks", (json_int_t)checked->blocks, "bytes", (json_int_t)checked->bytes, "records",
        (json_int_t)checked->records, "keys", (json_int_t)checked->keys, "signed",
        (json_int_t)checked->signed_size, "published", (json_int_t)checked->published,
        "lost_to", (json_int_t)checked->lost_to, "ballast", checked->ballast,
        "witness_copies_damaged", (int)checked->safety_file_copies, "halted", checked->halted,
        "recovered", (json_int_t)checked->recovered);
    if (object != NULL && json_dumpf(object, stdout, JSON_INDENT(2)) == 0) putchar('\n');
    json_decref(object);
}

static int check(const struct options *options)
{
    struct run_checked checked;
    struct tally_diag diag = {{0}};
    enum tally_err err;

    if (options->data == NULL) return wrong_usage("check requires --data", NULL);
    err = run_check(options->data, options->passphrase_file, &checked, &diag);
    print_checked(&checked, err, diag.text, options->json != 0);
    if (err == TALLY_OK) return 0;
    if (err == TALLY_E_CORRUPT) {
        fprintf(stderr, "tallyd: `tallyd run` repairs a damaged database with data from the "
                        "other members, but not a lost safety file; for that, see `recover` "
                        "in `tallyd --help`\n");
    }
    return exit_status_of(err, &diag);
}

static int recover(const struct options *options)
{
    struct run_recovered recovered;
    struct tally_diag diag = {{0}};

    if (options->data == NULL || options->accept_loss == 0)
        return wrong_usage("recover requires --data and --accept-loss, which confirms that the "
                           "node may forget votes and cosignatures that its log does not show",
                           NULL);
    const enum tally_err err =
        run_recover(options->data, options->passphrase_file, &recovered, &diag);
    if (err != TALLY_OK) return exit_status_of(err, &diag);
    printf("created a new safety file in %s: the log ends at block %llu, signed up to %llu "
           "records\nWhen the ledger is running again, record the reason: tally annotate "
           "--subject=ledger/%s --kind=witness-lost --file=REPORT --key=KEY\n",
           options->data, (unsigned long long)recovered.last_block,
           (unsigned long long)recovered.signed_size, recovered.ledger);
    if (recovered.lacks_signed)
        printf("Warning: the log lacks records that this node has signed. The node accepts no "
               "events until another member has sent them. If no member has them, the ledger "
               "needs a disaster recovery; see docs/operations/backup-and-recovery.md.\n");
    return 0;
}

static int command(const char *name, const struct options *options)
{
    if (text_same(new_passphrase_file(options), ""))
        return wrong_usage("name a file that contains the passphrase with --passphrase-file or "
                           "TALLY_PASSPHRASE_FILE",
                           NULL);
    if (strcmp(name, "setup") == 0) return setup(options);
    if (strcmp(name, "keygen") == 0) return keygen(options);
    if (strcmp(name, "init") == 0) return init(options);
    if (strcmp(name, "run") == 0) return run_or_print(options, false, NULL);
    if (strcmp(name, "config") == 0) return run_or_print(options, true, NULL);
    if (strcmp(name, "drill") == 0)
        return options->key == NULL ? wrong_usage("drill requires --key", NULL)
                                    : run_or_print(options, false, options->key);
    if (strcmp(name, "check") == 0) return check(options);
    if (strcmp(name, "recover") == 0) return recover(options);
    if (strcmp(name, "version") == 0) {
        printf("tallyd %s\n", build_id());
        return 0;
    }
    if (strcmp(name, "help") == 0) {
        fputs(usage, stdout);
        return 0;
    }
    return wrong_usage("unknown command", name);
}

/* Expand "~" in the options that are paths. Returns 0 or the exit status. */
static int expand_paths(struct options *options)
{
    char **const paths[] = {&options->out,  &options->genesis, &options->key,
                            &options->data, &options->config,  &options->passphrase_file};

    for (size_t i = 0; i < COUNT(paths); i++) {
        struct tally_diag diag = {""};
        char *expanded = NULL;

        if (*paths[i] == NULL) continue;
        if (home_expand(*paths[i], false, &expanded, &diag) != TALLY_OK)
            return wrong_usage(*paths[i], diag.text);
        free(*paths[i]);
        *paths[i] = expanded;
    }
    return 0;
}

int main(int argc, char **argv)
{
    struct options options = {0};
    const struct poptOption table[] = {
        {"name", 0, POPT_ARG_STRING, &options.name, 0, NULL, NULL},
        {"out", 0, POPT_ARG_STRING, &options.out, 0, NULL, NULL},
        {"genesis", 0, POPT_ARG_STRING, &options.genesis, 0, NULL, NULL},
        {"key", 0, POPT_ARG_STRING, &options.key, 0, NULL, NULL},
        {"data", 0, POPT_ARG_STRING, &options.data, 0, NULL, NULL},
        {"config", 0, POPT_ARG_STRING, &options.config, 0, NULL, NULL},
        {"address", 0, POPT_ARG_STRING, &options.address, 0, NULL, NULL},
        {"site", 0, POPT_ARG_STRING, &options.site, 0, NULL, NULL},
        {"member", 0, POPT_ARG_INT, &options.member, 0, NULL, NULL},
        {"json", 0, POPT_ARG_NONE, &options.json, 0, NULL, NULL},
        {"accept-loss", 0, POPT_ARG_NONE, &options.accept_loss, 0, NULL, NULL},
        {"restrict-reading", 0, POPT_ARG_NONE, &options.restrict_reading, 0, NULL, NULL},
        {"passphrase-file", 0, POPT_ARG_STRING, &options.passphrase_file, 0, NULL, NULL},
        {"passphrase", 0, POPT_ARG_NONE, &options.passphrase, 0, NULL, NULL},
        {"help", 0, POPT_ARG_NONE, NULL, 'h', NULL, NULL},
        {"version", 0, POPT_ARG_NONE, NULL, 'v', NULL, NULL},
        POPT_TABLEEND,
    };
    const char *name;
    int status, got;

    if (redact_find_word(argc, (const char *const *)argv) >= 0)
        return wrong_usage("an argument contains the text of a secret key", REDACT_REMEDY);
    for (int i = 1; i < argc; i++) text_cut_end(argv[i]);
    restart_arguments = argv;
    trap_setup_server();
    run_memory_guard();
    poptContext context = poptGetContext(NULL, argc, (const char **)argv, table, 0);
    got = poptGetNextOpt(context);
    name = poptGetArg(context);
    if (got > 0) {
        status = command(got == 'h' ? "help" : "version", &options);
    } else if (got < -1) {
        status = wrong_usage(poptBadOption(context, 0), poptStrerror(got));
    } else if (name == NULL || (poptPeekArg(context) != NULL && strcmp(name, "help") != 0)) {
        status = wrong_usage("expected exactly one command", poptPeekArg(context));
    } else {
        status = expand_paths(&options);
        if (status == 0) status = command(name, &options);
    }
    for (size_t i = 0; i < COUNT(table); i++)
        if (table[i].argInfo == POPT_ARG_STRING) free(*(char **)table[i].arg);
    poptFreeContext(context);
    return status;
}
