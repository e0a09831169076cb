#include <jansson.h>

#include "auditor/cluster/publication.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "command/options.h"
#include "config/config.h"
#include "formats/note/trust.h"
#include "formats/record/genesis.h"
#include "submit/genesis_build.h"

enum { ARENA_SIZE_MAX = 16 * 1024 * 1024 };

/* ---- shared by the three commands ---------------------------------------------------- */

/* Key ids of the root keys that have not signed. */
static json_t *json_missing(const struct genesis *genesis)
{
    uint32_t missing[LIMIT_GENESIS_SIGNERS];
    const uint32_t count = genesis_missing(genesis, missing);
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++) {
        struct tally_hash key_id;

        sign_key_id(genesis->event.genesis.root_keys[missing[i]], &key_id);
        out_push(list, out_json_hash(key_id.bytes));
    }
    return list;
}

static void print_missing(struct cli *cli, const struct genesis *genesis)
{
    json_t *missing = cli_keep(cli, json_missing(genesis));

    if (json_array_size(missing) == 0)
        cli_line(cli, "signed",
                 "by all root keys; next, run 'tally genesis seal', or return the file if "
                 "'tally setup' wrote it");
    JSON_EACH (missing, id)
        cli_line(cli, "missing", "signature of the root key with id %s", json_string_value(id));
}

static void print_keys(struct cli *cli, const uint8_t (*keys)[EVENT_KEY_BYTES], uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct tally_hash key_id;

        sign_key_id(keys[i], &key_id);
        cli_line(cli, "", "key id %s", OUT_HEX(key_id.bytes));
    }
}

static void print_principal(struct cli *cli, const struct event_principal *principal)
{
    cli_line(cli, "principal", "%s, %u key%s, %u role%s", principal->id, principal->keys_count,
             principal->keys_count == 1 ? "" : "s", principal->roles_count,
             principal->roles_count == 1 ? "" : "s");
    print_keys(cli, principal->public_keys, principal->keys_count);
    for (uint32_t i = 0; i < principal->roles_count; i++)
        cli_line(cli, "", "role %s", principal->roles[i]);
}

static void print_genesis(struct cli *cli, const struct genesis *genesis)
{
    const struct event_genesis *facts = &genesis->event.genesis;

    cli_line(cli, "ledger", "%s, %s", facts->name, OUT_TIME_MS(genesis->time_ms));
    for (uint32_t i = 0; i < genesis->config.members_count; i++)
        cli_line(cli, "member", "%u %s at %s", genesis->config.members[i].id,
                 genesis->config.members[i].name, genesis->config.members[i].site);
    if (genesis->leader_site[0] != '\0')
        cli_line(cli, "leader", "preferably at %s", genesis->leader_site);
    for (uint32_t i = 0; i < facts->principals_count; i++)
        print_principal(cli, &facts->principals[i]);
    cli_line(
        cli, "roots", "%u key%s, threshold %u; verification tolerates %u compromised node %s",
        facts->root_keys_count, facts->root_keys_count == 1 ? "" : "s", facts->root_threshold,
        facts->stolen_keys, facts->stolen_keys == 1 ? "key" : "keys");
    print_keys(cli, facts->root_keys, facts->root_keys_count);
    cli_line(cli, "event", "%s", OUT_HEX(genesis->event.hash.bytes));
}

/* `policy` names the policy that defines the principals' roles, or is NULL. */
static enum tally_err print_unsealed(struct cli *cli, const struct genesis *genesis,
                                     const char *path, const char *policy)
{
    struct publication_margin margin;

    publication_margin(&genesis->config, genesis->event.genesis.stolen_keys, NULL, &margin);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s, s:s*, s:o, s:o, s:o, s:o}", "file", path, "name",
                        genesis->event.genesis.name, "policy", policy, "event_hash",
                        out_json_hash(genesis->event.hash.bytes), "missing",
                        json_missing(genesis), "receipts", publication_json(&margin), "sites",
                        publication_sites_json(&margin));
    print_genesis(cli, genesis);
    publication_print_risks(cli->output, &margin);
    if (policy != NULL)
        cli_line(cli, "policy",
                 "%s; publish it with 'tally policy publish' once the ledger is running",
                 policy);
    print_missing(cli, genesis);
    return TALLY_OK;
}

/* Reads and checks the genesis file in the first argument. Reports errors through cli_fail. */
static enum tally_err load_genesis(struct cli *cli, struct bytes *ret_file,
                                   struct genesis *ret_genesis)
{
    struct tally_diag diag = {""};
    enum tally_err err =
        disk_read(cli->arguments[0], LIMIT_GENESIS_SIZE, cli->arena, ret_file, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = genesis_decode(*ret_file, cli->arena, ret_genesis, &diag);
    return err == TALLY_OK ? TALLY_OK
                           : cli_failf(cli, err, "%s: %s", cli->arguments[0], diag.text);
}

/* ---- genesis new --------------------------------------------------------------------- */

static enum tally_err run_new(struct cli *cli)
{
    const char *path = cli_text(cli, "config");
    struct tally_diag diag = {""};
    struct config *config = NULL;
    struct genesis genesis = {0};
    struct bytes file = {0};
    const char *policy = NULL;

    enum tally_err err = config_open(path, &config, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = genesis_build(config, (uint32_t)cli_number(cli, "stolen-keys", 0), (struct bytes){0},
                        NULL, false, clock_wall_ms(), cli->arena, &file, &policy, &diag);
    if (err == TALLY_E_MALFORMED) (void)fputs(config_faults(config), cli->output->err);
    config_close(config);
    if (err == TALLY_E_MALFORMED) return err;
    if (err == TALLY_OK) err = genesis_decode(file, cli->arena, &genesis, &diag);
    if (err == TALLY_OK) err = file_create(cli_text(cli, "out"), file, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return print_unsealed(cli, &genesis, cli_text(cli, "out"), policy);
}

static const struct cli_option new_options[] = {
    OPTION_TEXT("config", "YAML",
                "YAML file with the ledger's name, members, root keys and initial principals",
                .required = true),
    OPTION_NUMBER("stolen-keys", "F", 0, LIMIT_VOTERS - 1,
                  "number of compromised node keys that verification tolerates",
                  .required = true),
    OPTION_TEXT("out", "FILE", "file to write the unsigned genesis to", .required = true),
    CLI_JSON,
};
static const struct cli_exit new_exits[] = {
    {TALLY_E_INVALID, "--stolen-keys is too large for the number of members"},
    {TALLY_E_MALFORMED, "the YAML file is invalid; errors are listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "the YAML file does not exist"},
    {TALLY_E_CONFLICT, "the output file already exists"},
};
const struct cli_command command_genesis_new = {
    .name = "genesis new",
    CLI_OPTIONS(new_options),
    .summary = "create an unsigned genesis with the members, root keys and initial principals",
    .description = "The genesis is the first record of a ledger. This command builds it from a "
                   "YAML file such as:\n\n"
                   "  name: acme\n"
                   "  members:\n"
                   "    - {name: n1, site: berlin, key: n1.key.pub}\n"
                   "  root: {threshold: 1, keys: [root.pub]}\n"
                   "  principals:\n"
                   "    - {id: alice, kind: human, keys: [alice.pub], roles: [author]}\n\n"
                   "Instead of 'members', the file may have 'nodes', a list of the lines that "
                   "'tallyd setup' printed. Create member keys with 'tallyd keygen' and all "
                   "other keys with 'tally keygen'. Paths are relative to the YAML file.\n\n"
                   "Unlike 'tally setup', this command issues no reader certificates, so "
                   "anyone can read the ledger until 'tally reader restrict'.\n\n"
                   "docs/reference/configuration.md describes every key of the file.",
    .examples = "tally genesis new --config=genesis.yaml --stolen-keys=1 --out=genesis",
    CLI_EXITS(new_exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run_new,
};

/* ---- genesis sign -------------------------------------------------------------------- */

/* Add the signature of --key. */
static enum tally_err add_signature(struct cli *cli, struct bytes *ret_file,
                                    struct genesis *genesis)
{
    struct tally_diag diag = {""};
    enum tally_err err = options_load_key(cli);

    if (err != TALLY_OK) return err;
    err = genesis_sign(genesis, &cli->key.signer, cli->arena, ret_file, &diag);
    keyfile_user_wipe(&cli->key);
    if (err == TALLY_OK) err = genesis_decode(*ret_file, cli->arena, genesis, &diag);
    return cli_status(cli, err, &diag);
}

static enum tally_err run_sign(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct genesis genesis = {0};
    struct bytes file = {0};

    enum tally_err err = load_genesis(cli, &file, &genesis);
    if (err == TALLY_OK) err = add_signature(cli, &file, &genesis);
    if (err != TALLY_OK) return err;
    err = file_write(cli->arguments[0], file, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return print_unsealed(cli, &genesis, cli->arguments[0], NULL);
}

static const struct cli_option sign_options[] = {
    OPTION_TEXT("key", "FILE", "secret key file of one of the root keys", .required = true),
    CLI_JSON,
};
static const struct cli_exit sign_exits[] = {
    {TALLY_E_MALFORMED, "FILE is not a genesis file"},
    {TALLY_E_SIGNATURE, "a signature in FILE is invalid"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_CONFLICT, "this key has already signed"},
    {TALLY_E_SIGNERS, "the key is not one of the root keys"},
};
const struct cli_command command_genesis_sign = {
    .name = "genesis sign",
    .arguments = "FILE",
    CLI_OPTIONS(sign_options),
    .summary = "sign a genesis with one root key, on the key owner's machine",
    .description = "Adds the signature of --key to FILE, and prints a summary of the genesis "
                   "and the root keys that have not signed yet. Every root key must sign "
                   "before the genesis can be sealed.",
    .examples = "tally genesis sign --key=root genesis",
    CLI_EXITS(sign_exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run_sign,
};

/* ---- genesis seal -------------------------------------------------------------------- */

static enum tally_err run_seal(struct cli *cli)
{
    struct bytes file = {0};
    const char *out = cli_text(cli, "out"), *trust_path = cli_text(cli, "trust");
    struct genesis_trust made;
    struct tally_diag diag = {""};
    struct genesis genesis = {0};
    uint32_t missing[LIMIT_GENESIS_SIGNERS];

    enum tally_err err = load_genesis(cli, &file, &genesis);
    if (err == TALLY_OK && cli_flag(cli, "key")) err = add_signature(cli, &file, &genesis);
    if (err != TALLY_OK) return err;
    if (genesis_missing(&genesis, missing) > 0) {
        if (!cli_flag(cli, "json")) print_missing(cli, &genesis);
        return cli_failf(cli, TALLY_E_SIGNERS,
                         "%u of %u root keys have not signed '%s'; add their signatures with "
                         "'tally genesis sign'",
                         genesis_missing(&genesis, missing),
                         genesis.event.genesis.root_keys_count, cli->arguments[0]);
    }
    err = genesis_trust_make(&genesis, cli->arena, &made, &diag);
    if (err == TALLY_OK) err = file_create(out, file, 0644, &diag);
    if (err == TALLY_OK) err = file_create(trust_path, made.text, 0644, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const struct trust *trust = made.trust;

    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:o, s:s, s:s, s:s, s:i, s:b}", "name",
                        genesis.event.genesis.name, "ledger_id",
                        out_json_hash(made.ledger_id.bytes), "origin", trust_origin(trust),
                        "genesis", out, "trust", trust_path, "tolerates",
                        (int)trust_tolerates(trust), REQUIREMENT_KEY, trust->needs_proofs);
    if (cli_flag(cli, "key") || cli->output->verbose) print_genesis(cli, &genesis);
    cli_line(cli, NULL, "Sealed the ledger %s, with the id %s.", genesis.event.genesis.name,
             OUT_HEX(made.ledger_id.bytes));
    cli_line(cli, NULL,
             "Pass %s to 'tallyd init' on every node. Give %s to every verifier; it tolerates "
             "%u compromised node %s.",
             out, trust_path, trust_tolerates(trust),
             trust_tolerates(trust) == 1 ? "key" : "keys");
    requirement_print(cli->output, trust->needs_proofs, genesis.event.genesis.feature_level);
    return TALLY_OK;
}

static const struct cli_option seal_options[] = {
    OPTION_TEXT("key", "FILE",
                "secret key of the last root key that has not signed; it signs before sealing"),
    OPTION_TEXT("out", "FILE", "file to write the sealed genesis to, for 'tallyd init'",
                .required = true),
    OPTION_TEXT("trust", "FILE", "trust file to write, for verifiers", .required = true),
    CLI_JSON,
};
static const struct cli_exit seal_exits[] = {
    {TALLY_E_MALFORMED, "FILE is not a genesis file"},
    {TALLY_E_SIGNATURE, "a signature in FILE is invalid"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_CONFLICT, "an output file already exists, or --key has already signed"},
    {TALLY_E_SIGNERS,
     "a root key has not signed (the output lists it), or --key is not a root key"},
};
const struct cli_command command_genesis_seal = {
    .name = "genesis seal",
    .arguments = "FILE",
    CLI_OPTIONS(seal_options),
    .summary = "finalise a fully signed genesis and write the trust file",
    .description =
        "Writes the sealed genesis file and the trust file. The genesis becomes record 0 of "
        "the ledger and determines the ledger id. Verifiers check receipts against the trust "
        "file and rely on it completely, so give it to them over a channel that they trust.",
    .examples = "tally genesis seal --key=root --out=acme.genesis --trust=acme.trust genesis",
    CLI_EXITS(seal_exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run_seal,
};
