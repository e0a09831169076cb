/* `tally setup`: combines `genesis new` and `genesis seal`. It builds the genesis from the
 * lines that `tallyd setup` printed, and generates keys for the initial people. It generates
 * the YAML input of `genesis new`, so that both commands validate it alike.
 *
 * Every file is new; none is overwritten. A failure before the genesis is written removes
 * the generated keys, so the command can be repeated. From then on the ledger exists, and a
 * failure removes nothing.
 *
 * If root keys are held elsewhere, the first run ends with a draft (root_holders.h), the
 * generated keys and the readers' authority. A later run continues from those files. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/cluster/publication.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "command/contexts/context_folder.h"
#include "command/contexts/founder.h"
#include "command/readers/reader_folder.h"
#include "command/setup/root_holders.h"
#include "command/setup/server_files.h"
#include "crypto/keys/key_spec.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/passphrase.h"
#include "crypto/secret.h"
#include "crypto/x509/issuer.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "formats/note/trust_edit.h"
#include "submit/genesis_build.h"
#include "wire/wire.h"

#define SETUP_GENESIS "ledger.genesis"
#define SETUP_TRUST   "ledger.trust"

enum { PEOPLE_MAX = 64, SETUP_WORD_SIZE = 512 };

/* The keys that this command generated. A first run deletes them if it fails. */
struct made {
    char names[PEOPLE_MAX + 1][LIMIT_NAME_SIZE + 1];
    size_t count;
};

struct setup {
    struct cli *cli;
    struct text yaml, linkers; /* `linkers` fills `admins` */
    struct made made;
    struct root_holders roots;
    bool makes_root;            /* the first key of `made` is the only root key */
    bool resumed;               /* an earlier run wrote a draft */
    struct made people;         /* everyone in --people, if they get files besides their key */
    struct server_files server; /* its URL is NULL without --server */
    char cluster[LIMIT_VOTERS * (LIMIT_URL_SIZE + 1)]; /* the nodes' URLs, with commas */
    char admins[PEOPLE_MAX * (SETUP_WORD_SIZE + 8)]; /* the paths of their keys, with commas */
    struct issuer_files authority; /* of the readers; empty with --open-reading */
    struct founder founder;
    const char *context; /* the founder's folder, or NULL */
    struct genesis genesis;
    struct bytes file;
    struct genesis_trust trust;
    struct publication_margin margin;
};

static bool is_restricted(const struct setup *setup)
{
    return !cli_flag(setup->cli, "open-reading");
}

static bool records_readers(struct cli *cli)
{
    return level_has((uint32_t)cli_number(cli, "feature-level", LEVEL_NEWEST),
                     FEATURE_RECORDED_READERS);
}

/* ---- the result and the next steps ----------------------------------------------------- */

#define NODE_FILES READER_FOLDER "/readers.ca " READER_FOLDER "/readers.crl"

static enum tally_err print_json(struct setup *setup)
{
    json_t *keys = json_array(), *members = json_array();

    for (size_t i = 0; i < setup->made.count; i++)
        out_push(keys, json_string(setup->made.names[i]));
    for (uint32_t i = 0; i < setup->genesis.config.members_count; i++)
        out_push(members, json_string(setup->genesis.config.members[i].name));
    return cli_json(
        setup->cli,
        "{s:s, s:o, s:s, s:s, s:o, s:o, s:s, s:o, s:o, s:s*, s:b, s:s*, s:s*, s:s*}", "name",
        setup->genesis.event.genesis.name, "ledger_id",
        out_json_hash(setup->trust.ledger_id.bytes), "genesis", SETUP_GENESIS, "trust",
        SETUP_TRUST, "members", members, "keys", keys, "cluster", setup->cluster, "receipts",
        publication_json(&setup->margin), "sites", publication_sites_json(&setup->margin),
        "authority", is_restricted(setup) ? READER_FOLDER : NULL, REQUIREMENT_KEY,
        setup->trust.trust->needs_proofs, "server_config",
        setup->server.url != NULL ? SERVER_FOLDER "/server.yaml" : NULL, "leader_site",
        text_or_null(setup->genesis.leader_site), "context",
        setup->context == NULL ? NULL : context_word(setup->context));
}

/* Was the node set up with `tallyd setup --restrict-reading`? */
static bool names_authority(struct cli *cli, const char *path)
{
    struct bytes text;

    return disk_read(path, 1 << 20, cli->arena, &text, NULL) == TALLY_OK &&
           bytes_contain(text, "readers.ca");
}

/* A node that was set up in this directory needs no copy of the genesis. */
static void print_starts(const struct setup *setup)
{
    const struct ledger_config *config = &setup->genesis.config;
    struct cli *cli = setup->cli;
    const bool restricted = is_restricted(setup);
    const bool recorded = records_readers(cli);
    char path[LIMIT_NAME_SIZE + 8];

    cli_printf(
        cli, "\n"
             "Copy the genesis next to each node's configuration file, and start the node:\n");
    for (uint32_t i = 0; i < config->members_count; i++) {
        const char *host = wire_url_address(config->members[i].peer_url);

        (void)snprintf(path, sizeof path, "%s.yaml", config->members[i].name);
        if (!disk_exists(path))
            cli_line(cli, NULL, "    scp %s%s %.*s:", SETUP_GENESIS,
                     restricted && !recorded ? " " NODE_FILES : "",
                     (int)(strrchr(host, ':') - host), host);
        else if (restricted && (!recorded || names_authority(cli, path)))
            cli_line(cli, NULL, "    cp " NODE_FILES " .");
        cli_line(cli, NULL, "    tallyd run --config=%s", path);
    }
    if (cli_flag(cli, "production"))
        cli_line(cli, NULL, "To monitor a node, set 'watch' in its file before you start it.");
}

static void print_left_open(const struct setup *setup)
{
    struct cli *cli = setup->cli;

    cli_line(cli, "defaults", "without --production, monitoring is off%s%s",
             setup->server.url != NULL ? ", the server has no access log" : "",
             setup->made.count > 0 ? ", and the new keys are not encrypted" : "");
    if (setup->roots.threshold == 1)
        cli_line(cli, "", "one root key alone controls the ledger");
    if (!is_restricted(setup))
        cli_line(cli, "", "anyone who reaches a node can read the ledger");
    else if (!records_readers(cli))
        cli_line(cli, "",
                 "anyone can read from a node that was set up without --restrict-reading");
}

static void print_variables(const struct setup *setup)
{
    struct cli *cli = setup->cli;

    if (setup->server.url != NULL) {
        cli_line(cli, NULL, "    . ./%s.env", setup->people.names[0]);
        return;
    }
    cli_line(cli, NULL, "    export TALLY_CLUSTER=%s TALLY_TRUST=$PWD/" SETUP_TRUST,
             setup->cluster);
    cli_line(cli, NULL, "    export TALLY_RECEIPTS=$PWD/receipts");
    if (is_restricted(setup))
        cli_line(cli, NULL, "    export TALLY_CERT=$PWD/%s.pem", setup->people.names[0]);
}

/* Says which secrets the command has created, and where each belongs. */
static void print_secrets(const struct setup *setup)
{
    struct cli *cli = setup->cli;
    const bool has_keys = setup->made.count > (setup->makes_root ? 1 : 0);

    if (has_keys || is_restricted(setup))
        cli_line(cli, NULL, "Give each person their own %s%s%s.", has_keys ? "key NAME" : "",
                 has_keys && is_restricted(setup) ? " and " : "",
                 is_restricted(setup) ? "certificate NAME.pem" : "");
    cli_line(cli, NULL, "Store %s%s securely, and not on a node.",
             setup->makes_root ? "the root key 'root'" : "each root key",
             is_restricted(setup) ? " and the folder '" READER_FOLDER "'" : "");
}

static void print_details(const struct setup *setup)
{
    struct cli *cli = setup->cli;

    for (size_t i = 0; i < setup->made.count; i++)
        cli_detail(cli, i == 0 ? "keys" : "", "%s", setup->made.names[i]);
    cli_detail(cli, "root keys", "%u, of which %u must sign", setup->roots.count,
               setup->roots.threshold);
    if (setup->server.url != NULL) {
        cli_detail(cli, "settings",
                   "NAME.env (for the nodes' own addresses, beside the person's other files)");
        cli_detail(cli, "server", SERVER_FOLDER " (the configuration and secrets of %s)",
                   setup->server.url);
    }
    if (setup->context != NULL)
        cli_detail(cli, "context", "%s (the first person's settings, saved in %s)",
                   context_word(setup->context), setup->context);
    if (setup->genesis.leader_site[0] != '\0')
        cli_detail(cli, "leader", "preferably at %s", setup->genesis.leader_site);
}

/* Prints the files and the next steps, or their JSON. An empty line precedes the steps, which
 * tally-bootstrap takes itself and therefore omits. */
static enum tally_err print_result(struct setup *setup)
{
    const struct ledger_config *config = &setup->genesis.config;
    struct cli *cli = setup->cli;

    publication_margin(config, setup->genesis.event.genesis.stolen_keys, NULL, &setup->margin);
    const char *advice = setup->context == NULL ? NULL : context_offer(cli, setup->context);

    if (cli_flag(cli, "json")) return print_json(setup);
    cli_line(cli, NULL,
             "Created the ledger %s: " SETUP_GENESIS " for its nodes, and " SETUP_TRUST
             " for every client and verifier.",
             setup->genesis.event.genesis.name);
    print_secrets(setup);
    print_details(setup);
    requirement_print(cli->output, setup->trust.trust->needs_proofs,
                      setup->genesis.event.genesis.feature_level);
    if (advice != NULL) cli_line(cli, NULL, "%s", advice);
    publication_print_risks(cli->output, &setup->margin);
    if (!cli_flag(cli, "production")) print_left_open(setup);
    print_starts(setup);
    if (setup->server.url != NULL) server_files_print_steps(&setup->server, cli->output);
    (void)fputs("Then check the state of the cluster:\n", cli->output->out);
    if (setup->context == NULL || advice != NULL) print_variables(setup);
    cli_line(cli, NULL, "    tally cluster status");
    if (setup->server.url != NULL)
        (void)fputs("Colleagues and services join with the link that 'tally invite' prints.\n",
                    cli->output->out);
    return TALLY_OK;
}

/* ---- keys ------------------------------------------------------------------------------ */

enum {
    ARENA_SIZE_MAX = 16 * 1024 * 1024,
    NAMED_SIZE = LIMIT_NAME_SIZE + 8, /* of the name of a person's file */
    YAML_SIZE = 64 * 1024,
};

static enum tally_err choose_passphrase(const char *name, struct passphrase ret_typed[2],
                                        struct tally_diag *diag)
{
    const char *file = text_or_null(getenv("TALLY_PASSPHRASE_FILE"));
    char prompt[LIMIT_NAME_SIZE + 32];

    if (file != NULL) return passphrase_read(file, &ret_typed[0], diag);
    (void)snprintf(prompt, sizeof prompt, "New passphrase for %.*s: ", LIMIT_NAME_SIZE, name);
    enum tally_err err = passphrase_ask(prompt, &ret_typed[0], diag);

    if (err == TALLY_OK)
        err = passphrase_ask("Repeat the new passphrase: ", &ret_typed[1], diag);
    if (err == TALLY_E_NOT_FOUND)
        return fail(diag, TALLY_E_INVALID,
                    "the new key '%.64s' needs a passphrase, but there is no terminal; list "
                    "the person's .pub file in --people, or set TALLY_PASSPHRASE_FILE",
                    name);
    if (err != TALLY_OK ||
        bytes_equal(passphrase_bytes(&ret_typed[0]), passphrase_bytes(&ret_typed[1])))
        return err;
    return fail(diag, TALLY_E_INVALID, "the two passphrases differ; repeat the command");
}

static enum tally_err create_key(struct cli *cli, const char *name, struct tally_diag *diag)
{
    struct passphrase typed[2] = {0};
    struct key_spec spec = {.name = ""};

    if (!cli_flag(cli, "production")) return keyfile_user_create(name, name, diag);
    enum tally_err err = keyfile_name_check(name, diag);

    (void)snprintf(spec.name, sizeof spec.name, "%.*s", LIMIT_NAME_SIZE, name);
    if (err == TALLY_OK && disk_exists(name)) err = TALLY_E_CONFLICT;
    if (err == TALLY_OK) err = choose_passphrase(name, typed, diag);
    if (err == TALLY_OK) err = key_spec_generate(&spec, PUBKEY_ED25519);
    if (err == TALLY_OK) err = key_spec_encrypt(&spec, passphrase_bytes(&typed[0]));
    if (err == TALLY_OK) err = key_spec_create(name, &spec, diag);
    secret_wipe(typed, sizeof typed);
    secret_wipe(&spec, sizeof spec);
    return err;
}

static enum tally_err make_key(struct setup *setup, const char *name)
{
    struct tally_diag diag = {""};

    for (size_t i = 0; i < setup->made.count; i++)
        if (strcmp(setup->made.names[i], name) == 0)
            return cli_failf(setup->cli, TALLY_E_CONFLICT, "--people: '%s' %s", name,
                             i == 0 && setup->makes_root
                                 ? "is the name of the root key; choose another name"
                                 : "appears twice; join a person's roles with '+'");
    const enum tally_err err = setup->resumed ? TALLY_OK : create_key(setup->cli, name, &diag);

    if (err == TALLY_E_CONFLICT && setup->roots.count > 0)
        return cli_failf(
            setup->cli, err,
            "the key file '%s' already exists; to use that key, pass --people=%s.pub:ROLE",
            name, name);
    if (err != TALLY_OK) return cli_fail(setup->cli, err, &diag);
    (void)snprintf(setup->made.names[setup->made.count++], LIMIT_NAME_SIZE + 1, "%s", name);
    return TALLY_OK;
}

/* ---- the files of people and of the server ---------------------------------------------- */

static const char *file_of(const char *name, const char *ending, char ret_path[NAMED_SIZE])
{
    (void)snprintf(ret_path, NAMED_SIZE, "%.*s%s", LIMIT_NAME_SIZE, name, ending);
    return ret_path;
}
#define FILE_OF(name, ending) file_of(name, ending, (char[NAMED_SIZE]){""})

static enum tally_err check_absent(struct setup *setup, const char *path)
{
    if (!disk_exists(path)) return TALLY_OK;
    return cli_failf(setup->cli, TALLY_E_CONFLICT,
                     "%s already exists; set up each ledger in its own directory", path);
}

static enum tally_err plan_person(struct setup *setup, const char *name)
{
    enum tally_err err = TALLY_OK;

    if (is_restricted(setup)) err = check_absent(setup, FILE_OF(name, ".pem"));
    if (err == TALLY_OK && is_restricted(setup) && !setup->resumed)
        err = check_absent(setup, READER_FOLDER);
    if (err == TALLY_OK && setup->server.url != NULL)
        err = check_absent(setup, FILE_OF(name, ".env"));
    if (err != TALLY_OK) return err;
    if (setup->people.count == PEOPLE_MAX)
        return cli_invalid(
            setup->cli, "--people lists too many people; files can be written for at most %d",
            PEOPLE_MAX);
    (void)snprintf(setup->people.names[setup->people.count++], LIMIT_NAME_SIZE + 1, "%.*s",
                   LIMIT_NAME_SIZE, name);
    return TALLY_OK;
}

static enum tally_err plan_authority(struct setup *setup)
{
    struct reader_folder folder = {.lock = -1};
    struct arena *arena = setup->cli->arena;
    struct tally_diag diag = {""};

    if (!setup->resumed)
        return issuer_create(clock_wall_ms() / 1000, arena, &setup->authority)
                   ? TALLY_OK
                   : cli_fail(setup->cli, TALLY_E_NO_MEMORY, NULL);
    if (!disk_exists(READER_FOLDER))
        return cli_failf(setup->cli, TALLY_E_NOT_FOUND,
                         "the folder '" READER_FOLDER
                         "' of the first run is missing; put it back, add --open-reading if "
                         "that run restricted nothing, or delete " DRAFT_FILE
                         "* to start again");
    /* Nobody could read a ledger whose authority has lost its key. */
    enum tally_err err = reader_folder_open(READER_FOLDER, &folder, &diag);

    reader_folder_close(&folder);
    if (err == TALLY_OK)
        err = disk_read(READER_FOLDER "/readers.ca", LIMIT_GENESIS_SIZE, arena,
                        &setup->authority.certificate, &diag);
    return cli_status(setup->cli, err, &diag);
}

static enum tally_err issue_certificates(struct setup *setup, struct tally_diag *diag)
{
    struct reader_folder folder = {.lock = -1};
    enum tally_err err =
        setup->resumed ? TALLY_OK : reader_folder_write(READER_FOLDER, &setup->authority, diag);

    if (err == TALLY_OK) err = reader_folder_open(READER_FOLDER, &folder, diag);
    for (size_t i = 0; i < setup->people.count && err == TALLY_OK; i++)
        err = reader_folder_issue_full(&folder, setup->people.names[i],
                                       FILE_OF(setup->people.names[i], ".pem"), diag);
    reader_folder_close(&folder);
    return err;
}

/* The script finds the other files beside itself, wherever the person keeps them. */
static enum tally_err write_settings(const struct setup *setup, const char *name,
                                     struct tally_diag *diag)
{
    char script[sizeof setup->cluster + 1024];
    struct text text = text_begin(script, sizeof script);

    text_put(&text,
             "# Read this file into a shell with: . ./%s.env\n"
             "tally_files=$(cd \"$(dirname \"${BASH_SOURCE:-$0}\")\" >/dev/null && pwd)\n"
             "export TALLY_CLUSTER='",
             name);
    for (const char *at = setup->cluster; *at != '\0'; at++)
        text_put(&text, "%s%c", *at == '\'' ? "'\\'" : "", *at);
    text_put(&text, "'\nexport TALLY_TRUST=\"$tally_files/" SETUP_TRUST "\"\n");
    text_put(&text, "export TALLY_RECEIPTS=\"$tally_files/receipts\"\n");
    if (is_restricted(setup))
        text_put(&text, "export TALLY_CERT=\"$tally_files/%s.pem\"\n", name);
    text_put(&text,
             "if [ -f \"$tally_files/%s\" ]; then export TALLY_KEY=\"$tally_files/%s\"; fi\n",
             name, name);
    text_put(&text,
             "unset tally_files TALLY_CA TALLY_CERT_KEY TALLY_CONTEXT TALLY_DOCUMENTS\n");
    return file_create(FILE_OF(name, ".env"), bytes_of(script, text.at), 0644, diag);
}

/* The ledger exists by now, so a failure removes nothing. */
static enum tally_err write_other_files(struct setup *setup)
{
    const struct ledger_config *config = &setup->genesis.config;
    struct text cluster = text_begin(setup->cluster, sizeof setup->cluster);
    struct tally_diag diag = {""};

    for (uint32_t i = 0; i < config->members_count; i++)
        text_put(&cluster, "%s%s", i == 0 ? "" : ",", config->members[i].client_url);
    enum tally_err err = is_restricted(setup) ? issue_certificates(setup, &diag) : TALLY_OK;

    if (err == TALLY_OK && setup->server.url != NULL) {
        setup->server.trust = setup->trust.text;
        setup->server.linkers = setup->admins[0] != '\0' ? setup->admins : NULL;
        err = server_files_write(&setup->server, &diag);
        for (size_t i = 0; i < setup->people.count && err == TALLY_OK; i++)
            err = write_settings(setup, setup->people.names[i], &diag);
    }
    if (err == TALLY_OK) return TALLY_OK;
    (void)cli_fail(setup->cli, err, &diag);
    cli_note(setup->cli,
             "the ledger's files were written; create the others with 'tally reader "
             "init', 'tally reader issue' and 'tally serve init'");
    return err;
}

static enum tally_err plan_server(struct setup *setup)
{
    struct server_files *server = &setup->server;
    struct tally_diag diag = {""};

    server->folder = SERVER_FOLDER;
    server->certificate = cli_text(setup->cli, "tls-cert");
    server->key = cli_text(setup->cli, "tls-key");
    server->cluster = setup->cluster;
    server->production = cli_flag(setup->cli, "production");
    server->is_open = !is_restricted(setup);
    server->authority = is_restricted(setup) ? READER_FOLDER : NULL;
    if (server->url != NULL)
        return cli_status(setup->cli, server_files_check(server, &diag), &diag);
    if (server->certificate == NULL && server->key == NULL) return TALLY_OK;
    return cli_invalid(setup->cli, "--tls-cert and --tls-key require --server");
}

static enum tally_err name_server(struct setup *setup, struct tally_diag *diag)
{
    uint8_t *space = arena_alloc(setup->cli->arena, LIMIT_TRUST_FILE_SIZE);

    if (space == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    const enum tally_err err =
        trust_edit(setup->trust.text, setup->trust.trust,
                   &(struct trust_edit){.documents_url = setup->server.url}, &writer, diag);

    setup->trust.text = bytes_of(space, writer.at);
    return err;
}

/* ---- the YAML input of `genesis new` --------------------------------------------------- */

/* Writes `before`, and then a single-quoted YAML string. */
static void put_quoted(struct text *yaml, const char *before, struct bytes text)
{
    text_put(yaml, "%s'", before);
    for (size_t i = 0; i < text.size; i++)
        text_put(yaml, "%s%c", text.data[i] == '\'' ? "'" : "", text.data[i]);
    text_put(yaml, "'");
}

/* The first person's secret key is beside the public one, or on another computer. */
static void note_founder(struct setup *setup, const char *public_path, const char *name)
{
    struct region *region = setup->cli->region;
    const char *key =
        region_printf(region, "%.*s", (int)(strlen(public_path) - strlen(".pub")), public_path);

    setup->founder = (struct founder){
        .ledger = cli_text(setup->cli, "name"),
        .cluster = setup->cluster,
        .key = disk_exists(key) ? key : NULL,
        .cert = is_restricted(setup) ? region_strdup(region, FILE_OF(name, ".pem")) : NULL,
        .https = setup->server.certificate};
}

/* Adds one entry of --people: "alice:admin+author" generates a key, "alice.pub:admin" uses an
 * existing key, and "alice:" assigns no role. */
static enum tally_err put_person(struct setup *setup, const char *word)
{
    const size_t size = strcspn(word, ":");
    struct tally_diag diag = {""};
    char path[SETUP_WORD_SIZE + 8];
    struct vkey vkey;
    enum tally_err err;

    if (size == 0 || word[size] == '\0')
        return cli_invalid(setup->cli,
                           "--people: '%s' is not of the form NAME:ROLE; write, for example, "
                           "alice:admin or alice:admin+author",
                           word);
    if (setup->made.count == PEOPLE_MAX)
        return cli_invalid(setup->cli,
                           "--people lists too many people; at most %d keys can be generated",
                           PEOPLE_MAX);
    (void)snprintf(path, sizeof path, "%.*s", (int)size, word);
    if (!text_ends(path, ".pub")) {
        err = make_key(setup, path);
        if (err != TALLY_OK) return err;
        (void)snprintf(path + size, sizeof path - size, ".pub");
    }
    err = keyfile_user_public_load(path, &vkey, &diag);
    if (err != TALLY_OK) return cli_fail(setup->cli, err, &diag);
    if (root_holders_find(&setup->roots, vkey.public_key) != NULL && !setup->makes_root)
        return cli_invalid(setup->cli,
                           "--people: '%s' is also a root key; a root key stays offline, so "
                           "create a separate one",
                           path);
    if (setup->founder.ledger == NULL) note_founder(setup, path, vkey.name);
    if (is_restricted(setup) || setup->server.url != NULL) err = plan_person(setup, vkey.name);
    if (err != TALLY_OK) return err;
    text_put(&setup->yaml, "  - {id: '%s', kind: human, keys: [", vkey.name);
    put_quoted(&setup->yaml, "", text_bytes(path));
    text_put(&setup->yaml, "], roles: [");
    for (const char *role = word + size + 1; word[size + 1] != '\0';) {
        const size_t length = strcspn(role, "+");

        put_quoted(&setup->yaml, "", bytes_of(role, length));
        if (length == strlen("admin") && strncmp(role, "admin", length) == 0)
            text_put(&setup->linkers, "%s%s", setup->linkers.at == 0 ? "" : ",", path);
        if (role[length] == '\0') break;
        text_put(&setup->yaml, ", ");
        role += length + 1;
    }
    text_put(&setup->yaml, "]}\n");
    return TALLY_OK;
}

static enum tally_err make_root(struct setup *setup)
{
    setup->makes_root = true;
    setup->roots.threshold = 1;
    const enum tally_err err = make_key(setup, "root");

    return err == TALLY_OK ? root_holders_add(setup->cli, &setup->roots, "root") : err;
}

static enum tally_err write_yaml(struct setup *setup)
{
    const char *people = cli_text(setup->cli, "people"),
               *policy = cli_text_or(setup->cli, "policy", "default");
    enum tally_err err = setup->roots.count == 0 ? make_root(setup) : TALLY_OK;
    char word[SETUP_WORD_SIZE];

    if (err != TALLY_OK) return err;
    put_quoted(&setup->yaml, "name: ", text_bytes(cli_text(setup->cli, "name")));
    text_put(&setup->yaml, "\nfeature_level: %u\nroot: {threshold: %u, keys: [",
             (unsigned)cli_number(setup->cli, "feature-level", LEVEL_NEWEST),
             setup->roots.threshold);
    for (uint32_t i = 0; i < setup->roots.count; i++)
        put_quoted(&setup->yaml, i == 0 ? "" : ", ",
                   text_bytes(setup->roots.items[i].public_path));
    text_put(&setup->yaml, "]}");
    if (strcmp(policy, "none") != 0) put_quoted(&setup->yaml, "\npolicy: ", text_bytes(policy));
    text_put(&setup->yaml, "\nnodes:");
    for (uint32_t i = 0; i < setup->cli->arguments_count; i++)
        put_quoted(&setup->yaml, "\n  - ", text_bytes(setup->cli->arguments[i]));
    text_put(&setup->yaml, "\nprincipals:\n");
    while (err == TALLY_OK && text_part(&people, word, sizeof word))
        err = put_person(setup, word);
    return err;
}

/* Prints the errors without file positions, because the YAML was generated. */
static void say_faults(struct cli *cli, const char *faults)
{
    while (*faults != '\0') {
        const size_t size = strcspn(faults, "\n");
        const char *text = faults;

        for (int colons = 0; colons < 3; text++) colons += *text == ':';
        (void)cli_invalid(cli, "%.*s", (int)(size - (size_t)(text - faults) - 1), text + 1);
        faults += size + (faults[size] == '\n');
    }
}

static enum tally_err build_genesis(struct setup *setup)
{
    struct config *config = NULL;
    struct tally_diag diag = {""};
    const char *policy = NULL;

    enum tally_err err =
        config_open_text("setup", bytes_of(setup->yaml.to, setup->yaml.at), &config, &diag);
    if (err != TALLY_OK) return cli_fail(setup->cli, err, &diag);
    err = genesis_build(config, (uint32_t)cli_number(setup->cli, "stolen-keys", 0),
                        setup->authority.certificate, cli_text(setup->cli, "leader-site"),
                        cli_flag(setup->cli, "founder"), clock_wall_ms(), setup->cli->arena,
                        &setup->file, &policy, &diag);
    if (err == TALLY_E_MALFORMED) say_faults(setup->cli, config_faults(config));
    config_close(config);
    if (err == TALLY_E_MALFORMED) return TALLY_E_INVALID;
    if (err == TALLY_OK)
        err = genesis_decode(setup->file, setup->cli->arena, &setup->genesis, &diag);
    return cli_status(setup->cli, err, &diag);
}

/* A port without TLS cannot receive a certificate, so it would admit nobody. */
static enum tally_err check_client_ports(const struct setup *setup)
{
    const struct ledger_config *config = &setup->genesis.config;

    for (uint32_t i = 0; i < config->members_count; i++)
        if (!wire_url_tls(config->members[i].client_url))
            return cli_invalid(
                setup->cli,
                "the node %s serves clients without TLS, so it cannot check reader "
                "certificates; give it a tls+tcp:// address, or add --open-reading",
                config->members[i].name);
    return TALLY_OK;
}

/* ---- signing, sealing and writing ------------------------------------------------------ */

static enum tally_err seal(struct setup *setup)
{
    struct tally_diag diag = {""};
    enum tally_err err =
        genesis_trust_make(&setup->genesis, setup->cli->arena, &setup->trust, &diag);

    if (err == TALLY_OK && setup->server.url != NULL) err = name_server(setup, &diag);
    if (err == TALLY_OK) err = file_create(SETUP_TRUST, setup->trust.text, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(setup->cli, err, &diag);
    err = file_create(SETUP_GENESIS, setup->file, 0644, &diag);
    if (err == TALLY_OK) return err;
    (void)remove(SETUP_TRUST);
    return cli_fail(setup->cli, err, &diag);
}

/* The original is written last, because it tells a later run that the other files exist. */
static enum tally_err save_draft(struct setup *setup)
{
    struct tally_diag diag = {""};
    enum tally_err err = file_write(DRAFT_FILE, setup->file, 0644, &diag);

    if (err != TALLY_OK || setup->resumed) return cli_status(setup->cli, err, &diag);
    if (is_restricted(setup))
        err = reader_folder_write(READER_FOLDER, &setup->authority, &diag);
    if (err == TALLY_OK) err = file_create(DRAFT_ORIGINAL, setup->file, 0644, &diag);
    if (err == TALLY_OK) return err;
    (void)remove(DRAFT_FILE);
    if (is_restricted(setup) && err != TALLY_E_CONFLICT) scratch_remove(READER_FOLDER);
    return cli_fail(setup->cli, err, &diag);
}

/* Below that level, only the nodes' own files restrict reading, and this command cannot see
 * them. The user must therefore choose. */
static enum tally_err check_reading(struct cli *cli)
{
    const char *restricting = cli_first_given(cli, "production", "restrict-reading");

    if (restricting != NULL && cli_flag(cli, "open-reading"))
        return cli_invalid(cli,
                           "--open-reading cannot be used with --%s, which restricts reading; "
                           "omit one of them",
                           restricting);
    if (records_readers(cli) || cli_flag(cli, "open-reading")) return TALLY_OK;
    if (cli_flag(cli, "production"))
        return cli_invalid(cli,
                           "--production requires feature level %d or later, at which the "
                           "ledger records who may read; raise --feature-level",
                           FEATURE_LEVEL(FEATURE_RECORDED_READERS));
    if (restricting != NULL) return TALLY_OK;
    return cli_invalid(
        cli,
        "below feature level %d, the ledger cannot record who may read; add "
        "--open-reading, or add --restrict-reading here and to 'tallyd setup' on every node",
        FEATURE_LEVEL(FEATURE_RECORDED_READERS));
}

/* Writes nothing, and asks for no passphrase. */
static enum tally_err check_options(struct setup *setup)
{
    struct cli *cli = setup->cli;
    enum tally_err err = root_holders_read(cli, &setup->roots);

    if (err == TALLY_OK) err = check_reading(cli);
    if (err != TALLY_OK) return err;
    setup->resumed = setup->roots.count > 0 && disk_exists(DRAFT_ORIGINAL);
    if (!setup->resumed) err = check_absent(setup, DRAFT_FILE);
    return err == TALLY_OK ? plan_server(setup) : err;
}

static enum tally_err finish(struct setup *setup)
{
    if (setup->resumed) {
        (void)remove(DRAFT_FILE);
        (void)remove(DRAFT_ORIGINAL);
    }
    const enum tally_err err = write_other_files(setup);

    if (err != TALLY_OK) return err;
    setup->founder.trust = setup->trust.text;
    setup->context = founder_save(setup->cli, &setup->founder);
    return print_result(setup);
}

static enum tally_err run(struct cli *cli)
{
    struct setup *setup = arena_zalloc(cli->arena, 1, sizeof *setup);
    char *yaml = arena_alloc(cli->arena, YAML_SIZE);

    if (setup == NULL || yaml == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    if (disk_exists(SETUP_GENESIS) || disk_exists(SETUP_TRUST))
        return cli_failf(cli, TALLY_E_CONFLICT,
                         "%s or %s already exists in this directory; set up each ledger in its "
                         "own directory",
                         SETUP_GENESIS, SETUP_TRUST);
    setup->cli = cli;
    setup->server.url = cli_text(cli, "server");
    setup->yaml = text_begin(yaml, YAML_SIZE);
    setup->linkers = text_begin(setup->admins, sizeof setup->admins);
    enum tally_err err = check_options(setup);

    if (err == TALLY_OK) err = write_yaml(setup);
    /* A person's new key can have the name of the server's folder. */
    if (err == TALLY_OK && setup->server.url != NULL) err = check_absent(setup, SERVER_FOLDER);
    if (err == TALLY_OK && is_restricted(setup)) err = plan_authority(setup);
    if (err == TALLY_OK) err = build_genesis(setup);
    if (err == TALLY_OK && is_restricted(setup)) err = check_client_ports(setup);
    if (err == TALLY_OK && setup->resumed)
        err = root_holders_resume(cli, &setup->genesis, &setup->file);
    if (err == TALLY_OK)
        err = root_holders_sign(cli, &setup->roots, &setup->genesis, &setup->file);
    const bool complete = setup->genesis.signers_count == setup->roots.count;

    if (err == TALLY_OK) err = complete ? seal(setup) : save_draft(setup);
    for (size_t i = 0; err != TALLY_OK && !setup->resumed && i < setup->made.count; i++) {
        (void)remove(FILE_OF(setup->made.names[i], ".pub"));
        (void)remove(setup->made.names[i]);
    }
    if (err == TALLY_OK)
        err = complete ? finish(setup) : root_holders_ask(cli, &setup->roots, &setup->genesis);
    reader_folder_wipe(setup->authority.key);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("name", "NAME", "name of the ledger (a-z 0-9 . _ -)", .required = true),
    OPTION_TEXT("people", "WHO:ROLE,...",
                "initial people and their roles; a new key is written to the file WHO. Write "
                "WHO.pub to use an existing key, or 'WHO:' to assign no role",
                .required = true),
    OPTION_FLAG("production", "require several root keys, encrypt new keys, and configure "
                              "the server as 'tally serve init --production' does"),
    OPTION_FLAG("founder",
                "let the first person start alone: accept a policy that needs one more "
                "administrator, whom the root key then adds, and with --production accept a "
                "single root key"),
    OPTION_TEXT("root-keys", "FILE[,FILE]",
                "existing root keys, instead of a new one: FILE.pub for a key whose holder "
                "signs elsewhere, or the key file to sign here"),
    OPTION_NUMBER(
        "root-threshold", "N", 1, LIMIT_ROOT_THRESHOLD,
        "number of those keys that must sign together later, for example in a recovery"),
    OPTION_TEXT(
        "policy", "NAME|FILE",
        "policy to start with: 'default' (the default), 'small', 'pipeline', 'none' or a "
        "policy file"),
    OPTION_TEXT("leader-site", "SITE",
                "the site whose nodes should lead whenever one of them is healthy, as given to "
                "'tallyd setup --site'; a node's own 'leader_priority' overrides it"),
    OPTION_NUMBER("stolen-keys", "F", 0, LIMIT_VOTERS - 1,
                  "number of compromised node keys that verification tolerates (default 0)"),
    OPTION_NUMBER(
        "feature-level", "N", 1, LEVEL_NEWEST,
        "start at an older feature level, for example to rehearse an upgrade (default: "
        "the newest level)"),
    OPTION_FLAG("open-reading", "let anyone who can reach a node read the whole ledger"),
    OPTION_FLAG("restrict-reading", "restrict reading, which is the default; below feature "
                                    "level 5, give this option here and to 'tallyd setup'"),
    OPTION_TEXT(
        "server", "URL",
        "also write the folder 'server' for a 'tally serve' at this address, name it in the "
        "trust file as the document store, and write each person's settings to WHO.env"),
    SERVER_FILES_TLS,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an option, a passphrase or a LINE is invalid; no files were created"},
    {TALLY_E_NOT_FOUND, "a public key file does not exist"},
    {TALLY_E_CONFLICT, "an output file already exists, or the draft is for another ledger"},
    {TALLY_E_SIGNERS, "root keys must still sign " DRAFT_FILE "; then repeat the command"},
};
const struct cli_command command_setup = {
    .name = "setup",
    .arguments = "LINE...",
    CLI_OPTIONS(options),
    .summary = "create a ledger from the lines that 'tallyd setup' printed on its nodes",
    .description =
        "Writes these files to the current directory: ledger.genesis for the nodes, "
        "ledger.trust for verifiers, a key for each person, and the root key 'root', which "
        "signs the genesis. It saves the first person's settings as a new context, unless "
        "$TALLY_CONTEXT is 'none'. Then prints the commands that start the nodes. With "
        "--server, the "
        "administrators may sign access links for the console. The script tally-bootstrap runs "
        "all these steps over SSH.\n\n"
        "The nodes admit only clients that have a reader certificate, unless you give "
        "--open-reading. The command creates the certificates' authority in the directory "
        "'readers', and a certificate WHO.pem for each person.\n\n"
        "Every key in --root-keys must sign the genesis. If some are held elsewhere, the "
        "command writes " DRAFT_FILE
        " for 'tally genesis sign', and finishes when you repeat it. With --production, it "
        "asks at the terminal for the passphrase of each new key, or uses the one in the file "
        "$TALLY_PASSPHRASE_FILE for all.\n\n"
        "All built-in policies require two administrators; see --founder. With "
        "--policy=none, one administrator is enough, and 'tally events' lists which role may "
        "append which event. To register services as principals, "
        "write a genesis configuration instead (see 'tally help genesis new').",
    .examples = "tally setup --name=acme --people=alice:admin,bob:admin $(cat lines)\n"
                "tally setup --production --name=acme --people=alice.pub:admin,bob.pub:admin "
                "--root-keys=r1.pub,r2.pub,r3.pub --root-threshold=2 $(cat lines)",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
