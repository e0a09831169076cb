/* `tally key show`, also named `tally whoami`: describes a public key file offline, or asks a
 * node whom a key signs as. */
#include <jansson.h>
#include <string.h>
#include <tally/replica.h>

#include "auditor/status/identity.h"
#include "base/os/clock.h"
#include "base/os/saved_context.h"
#include "base/text/text.h"
#include "command/options.h"
#include "crypto/keys/public_file.h"

/* ---- a public key file ---- */

static enum tally_err describe_file(struct cli *cli)
{
    char code[PUBLIC_FILE_CODE_SIZE];
    struct tally_diag diag = {""};
    struct public_file file;
    struct tally_hash id;

    enum tally_err err = public_file_load(cli->arguments[0], &file, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const struct bytes key = pubkey_bytes(&file.key), origin = pubkey_origin(key);
    const bool is_passkey = file.credential_size > 0;

    pubkey_id(key, &id);
    if (cli_flag(cli, "json"))
        return cli_json(
            cli, "{s:s, s:s, s:o, s:s, s:o*, s:o*, s:o*}", "name", file.name, "type",
            pubkey_type_name(pubkey_type(key)), "key_id", out_json_hash(id.bytes), "code",
            public_file_code(&file, code), "origin",
            origin.size > 0 ? json_stringn((const char *)origin.data, origin.size) : NULL,
            "ledger_id", is_passkey ? out_json_hash(file.ledger_id.bytes) : NULL,
            "backup_eligible", is_passkey ? json_boolean(file.synced) : NULL);
    cli_line(cli, "name", "%s", file.name);
    cli_line(cli, "type", "%s", pubkey_type_name(pubkey_type(key)));
    cli_line(cli, "key id", "%s", OUT_HEX(id.bytes));
    cli_line(cli, "code", "%s", public_file_code(&file, code));
    if (origin.size > 0)
        cli_line(cli, "origin", "%.*s", (int)origin.size, (const char *)origin.data);
    if (!is_passkey) return TALLY_OK;
    cli_line(cli, "ledger", "%s", OUT_HEX(file.ledger_id.bytes));
    cli_line(cli, "trial", "valid; the device verified its user, and the passkey %s",
             file.synced ? "may be synced to other devices" : "is bound to that device");
    return TALLY_OK;
}

/* ---- the owner of a key ---- */

struct shown_key {
    const char *name;
    struct tally_hash id;
    struct identity identity;
};

/* Reads --key, which is a public or a secret key file. Errors are printed. */
static enum tally_err load_key(struct cli *cli, struct shown_key *key)
{
    struct tally_diag diag = {""};
    struct public_file file;

    if (text_ends(cli_text(cli, "key"), ".pub")) {
        const enum tally_err err = public_file_load(cli_text(cli, "key"), &file, &diag);

        if (err != TALLY_OK) return cli_fail(cli, err, &diag);
        key->name = region_strdup(cli->region, file.name);
        pubkey_id(pubkey_bytes(&file.key), &key->id);
        return TALLY_OK;
    }
    const enum tally_err err = options_load_key(cli);

    key->name = cli->key.name;
    if (err == TALLY_OK) pubkey_id(pubkey_unwrap(cli->key.signer.public_key), &key->id);
    return err;
}

static bool has_expired(const struct identity_role *role)
{
    return role->expires_ms != 0 && role->expires_ms <= clock_wall_ms();
}

static enum tally_err print_json(struct cli *cli, const struct shown_key *key)
{
    const struct identity *identity = &key->identity;
    json_t *roles = json_array();

    for (size_t i = 0; i < identity->roles_count; i++) {
        const struct identity_role *role = &identity->roles[i];

        out_push_pack(roles, "{s:s, s:s?, s:o, s:b}", "role", role->name, "scope",
                      text_or_null(role->scope), "expires",
                      out_json_time_or_null(role->expires_ms), "expired", has_expired(role));
    }
    return cli_json(cli, "{s:s, s:o, s:s, s:b, s:b, s:o, s:b}", "name", key->name, "key_id",
                    out_json_hash(key->id.bytes), "owner", identity->owner, "revoked",
                    identity->ended_index != 0, "suspended", identity->is_suspended, "roles",
                    roles, "verified", false);
}

static void print_role(struct cli *cli, const struct identity_role *role)
{
    char line[OUTPUT_MESSAGE_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, "%s", role->name);
    if (role->scope[0] != '\0') text_put(&text, " for %s", role->scope);
    if (role->expires_ms != 0)
        text_put(&text, ", %s %s", has_expired(role) ? "ended at" : "until",
                 OUT_TIME_MS(role->expires_ms));
    cli_line(cli, has_expired(role) ? "expired" : "role", "%s", line);
}

static void print_text(struct cli *cli, const struct shown_key *key)
{
    const struct identity *identity = &key->identity;
    const bool is_root = text_same(identity->owner, IDENTITY_ROOT);

    if (identity->ended_index != 0)
        cli_line(cli, NULL,
                 "This key of %s can no longer sign: record %llu revoked or replaced it "
                 "(unverified).",
                 identity->owner, (unsigned long long)identity->ended_index);
    else if (is_root)
        cli_line(cli, NULL,
                 "This is a root key of the ledger (unverified). It signs with --as-root.");
    else
        cli_line(cli, NULL, "This key signs as %s%s (unverified).", identity->owner,
                 identity->is_suspended ? ", who is suspended" : "");
    for (size_t i = 0; i < identity->roles_count; i++) print_role(cli, &identity->roles[i]);
    if (identity->roles_count == 0 && !is_root)
        cli_line(cli, "role", "none; an admin adds one with 'tally role grant'");
    cli_detail(cli, "key", "%s", cli_text(cli, "key"));
    cli_line(cli, "key id", "%s", OUT_HEX(key->id.bytes));
}

/* Returns the endpoint of a gate's context, if the key belongs to it and is admitted there. */
static const char *admitted_endpoint(struct cli *cli)
{
    const struct tally_serving_result *serving = NULL;
    struct tally_replica_settings settings;

    if (cli->saved == NULL ||
        tally_replica_settings_find(cli->saved->folder, cli_text(cli, "key"), NULL, &settings,
                                    NULL) != TALLY_OK)
        return NULL;
    const struct tally_serving_query query = {
        .endpoint = region_printf(cli->region, "endpoint/%s", settings.endpoint),
        .without_answers = true};
    const enum tally_err err =
        tally_client_serving(cli->cluster.client, &query, &serving, NULL);

    tally_client_result_free(serving);
    return err == TALLY_OK ? query.endpoint : NULL;
}

static enum tally_err describe_gate(struct cli *cli, const struct shown_key *key,
                                    const char *endpoint)
{
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:o, s:s, s:s, s:b}", "name", key->name, "key_id",
                        out_json_hash(key->id.bytes), "access", "gate", "endpoint", endpoint,
                        "verified", false);
    cli_line(cli, NULL, "This key reads as a gate of %s, so it cannot look up its roles.",
             endpoint);
    cli_line(cli, "name", "%s", key->name);
    cli_line(cli, "key", "%s", cli_text(cli, "key"));
    cli_line(cli, "key id", "%s", OUT_HEX(key->id.bytes));
    return TALLY_OK;
}

static enum tally_err describe_owner(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct shown_key key = {.name = ""};

    if (!cli_flag(cli, "key"))
        cli_note(cli, "no key is given; pass FILE or --key=FILE, or set $TALLY_KEY");
    if (!cli_flag(cli, "cluster"))
        cli_note(cli, "--cluster=URL[,URL] is missing; give the option or set $TALLY_CLUSTER");
    if (!cli_flag(cli, "key") || !cli_flag(cli, "cluster")) return (enum tally_err)CLI_USAGE;
    enum tally_err err = load_key(cli, &key);

    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err != TALLY_OK) return err;
    err = identity_read(cli->cluster, &key.id, cli->region, &key.identity, &diag);
    const char *endpoint = err == TALLY_E_ACCESS ? admitted_endpoint(cli) : NULL;

    if (endpoint != NULL) return describe_gate(cli, &key, endpoint);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    const char *owner = key.identity.owner;

    if (owner == NULL)
        return cli_failf(cli, TALLY_E_UNKNOWN_KEY,
                         "%s; give its public key file to an admin for 'tally principal "
                         "onboard' or 'tally key enrol'",
                         cli_text(cli, "key"));
    if (!text_same(owner, IDENTITY_ROOT) && !text_same(text_last_segment(owner), key.name))
        cli_note(cli,
                 "warning: the key is named '%s', so commands act as principal/%s and are "
                 "refused; enrol a key that is named '%s'",
                 key.name, key.name, text_last_segment(owner));
    if (key.identity.has_compromises)
        cli_note(
            cli,
            "warning: a key of this ledger was declared compromised, and what depends on it "
            "does not count; 'tally report access' marks such keys, roles and reinstatements");
    if (cli_flag(cli, "json")) return print_json(cli, &key);
    print_text(cli, &key);
    return TALLY_OK;
}

/* ---- the command ---- */

static enum tally_err run_show(struct cli *cli)
{
    if (cli->arguments_count == 0) return describe_owner(cli);
    const enum tally_err err = describe_file(cli);

    if (err == TALLY_E_MALFORMED)
        cli_note(cli, "for a secret key, run 'tally whoami --key=FILE'");
    return err;
}

static const struct cli_option show_options[] = {
    OPTION_TEXT("key", "FILE", "the secret key or FILE.pub whose owner and roles are shown",
                .variable = "TALLY_KEY"),
    CLI_CLUSTER_AS(.from_trust = true),
    CLI_CLIENT,
};
static const struct cli_exit show_exits[] = {
    {TALLY_E_MALFORMED, "the file is not a public key file, or is damaged"},
    {TALLY_E_NOT_FOUND, "the file does not exist"},
    {TALLY_E_UNKNOWN_KEY, "the key of --key is not enrolled"},
};
const struct cli_command command_key_show = {
    .name = "key show",
    .arguments = "[FILE]",
    CLI_OPTIONS(show_options),
    .summary = "show whom a key signs as and with which roles, or describe a public key file",
    .description =
        "Without FILE, the command asks a node for the owner of --key and for the owner's "
        "roles. The output is one node's unverified response, which 'tally report access' "
        "verifies. 'tally whoami' is another name for this "
        "command. A gate's key cannot read roles, so the command shows its endpoint.\n\n"
        "With FILE, it works offline, and prints the type, id and code of that public key. "
        "The code is the start of the key id, in groups that are easy to read aloud. Before "
        "you enrol a key, ask its owner for the code by a channel other than the one that "
        "brought the file. For a passkey, also check that the origin is your console's.",
    .examples = "tally key show\n"
                "tally key show --key=bob.pub\n"
                "tally key show p7f3.pub",
    CLI_EXITS(show_exits),
    .run = run_show,
};
