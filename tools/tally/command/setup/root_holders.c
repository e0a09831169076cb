#include "command/setup/root_holders.h"

#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "command/readers/reader_folder.h"
#include "crypto/hash.h"
#include "crypto/keys/key_spec.h"
#include "crypto/keys/keyfile.h"
#include "crypto/secret.h"

/* ---- the options ---- */

const struct root_holder *root_holders_find(const struct root_holders *holders,
                                            const uint8_t key[SIGN_PUBLIC_BYTES])
{
    for (uint32_t i = 0; i < holders->count; i++)
        if (memcmp(holders->items[i].key.public_key, key, SIGN_PUBLIC_BYTES) == 0)
            return &holders->items[i];
    return NULL;
}

static enum tally_err check_protected(const char *path, struct tally_diag *diag)
{
    struct key_spec spec = {.name = ""};
    const enum tally_err err = key_spec_read(path, &spec, diag);

    secret_wipe(spec.secret, sizeof spec.secret);
    if (err != TALLY_OK || spec.custody != KEY_PLAIN) return err;
    return fail(diag, TALLY_E_INVALID,
                "the root key '%.80s' is not encrypted; encrypt it with 'tally key "
                "passphrase', or name its .pub file and sign elsewhere",
                path);
}

enum tally_err root_holders_add(struct cli *cli, struct root_holders *holders, const char *path)
{
    const bool here = !text_ends(path, ".pub");
    struct root_holder holder = {.secret_path = ""};
    struct tally_diag diag = {""};

    if (holders->count == LIMIT_GENESIS_SIGNERS)
        return cli_invalid(cli, "--root-keys lists too many keys; a ledger has at most %d",
                           LIMIT_GENESIS_SIGNERS);
    (void)snprintf(holder.public_path, sizeof holder.public_path, "%s%s", path,
                   here ? ".pub" : "");
    if (here) (void)snprintf(holder.secret_path, sizeof holder.secret_path, "%s", path);
    enum tally_err err = keyfile_user_public_load(holder.public_path, &holder.key, &diag);

    if (err == TALLY_OK && here && cli_flag(cli, "production"))
        err = check_protected(path, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "--root-keys: %s", diag.text);
    const struct root_holder *same = root_holders_find(holders, holder.key.public_key);

    if (same != NULL)
        return cli_invalid(cli, "--root-keys: '%s' is the same key as '%s'; list each key once",
                           path, same->public_path);
    holders->items[holders->count++] = holder;
    return TALLY_OK;
}

enum tally_err root_holders_read(struct cli *cli, struct root_holders *ret_holders)
{
    const char *paths = cli_text(cli, "root-keys");
    const uint32_t threshold = (uint32_t)cli_number(cli, "root-threshold", 0);
    char path[ROOT_PATH_SIZE];

    *ret_holders = (struct root_holders){.threshold = threshold};
    while (text_part(&paths, path, sizeof path)) {
        const enum tally_err err = root_holders_add(cli, ret_holders, path);

        if (err != TALLY_OK) return err;
    }
    const uint32_t count = ret_holders->count;
    const bool is_founders = cli_flag(cli, "founder") && count < 2;

    if (cli_flag(cli, "production") && !is_founders && (count < 2 || threshold < 2))
        return cli_invalid(cli, "--production requires several root keys, of which at least "
                                "two must sign together; each holder runs 'tally keygen "
                                "--passphrase', and you pass, for example, "
                                "--root-keys=a.pub,b.pub,c.pub --root-threshold=2");
    if ((count == 0) != (threshold == 0))
        return cli_invalid(cli, "--root-keys and --root-threshold must be given together");
    if (threshold > count)
        return cli_invalid(cli,
                           "--root-threshold=%u exceeds the number of root keys (%u); lower "
                           "it, or add keys",
                           threshold, count);
    if (count > 1 && threshold == count)
        cli_note(cli,
                 "warning: all %u root keys must sign together, so the ledger cannot be "
                 "recovered if one is lost",
                 count);
    return TALLY_OK;
}

/* ---- the draft ---- */

static enum tally_err load(struct cli *cli, const char *path, struct genesis *ret_genesis,
                           struct bytes *ret_file)
{
    struct tally_diag diag = {""};
    enum tally_err err = disk_read(path, LIMIT_GENESIS_SIZE, cli->arena, ret_file, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = genesis_decode(*ret_file, cli->arena, ret_genesis, &diag);
    return err == TALLY_OK ? err : cli_failf(cli, err, "%s: %s", path, diag.text);
}

/* Gives `genesis` the parts of `original` that differ in each run: the time and the log key. */
static enum tally_err align(struct cli *cli, struct genesis *genesis,
                            const struct genesis *original)
{
    const struct event_genesis *facts = &genesis->event.genesis;
    const struct genesis_spec spec = {
        .name = facts->name,
        .time_ms = original->time_ms,
        .feature_level = facts->feature_level,
        .config = &genesis->config,
        .policy = facts->policy,
        .sealed_log_key = original->event.genesis.sealed_log_key,
        .reader_authorities = facts->reader_authorities,
        .leader_site = genesis->leader_site,
        .root_threshold = facts->root_threshold,
        .stolen_keys = facts->stolen_keys,
        .root_keys_count = facts->root_keys_count,
        .root_keys = facts->root_keys,
        .principals_count = facts->principals_count,
        .principals = facts->principals,
    };
    struct tally_diag diag = {""};
    struct bytes file = {0};

    memcpy(genesis->config.log_key, original->config.log_key, SIGN_PUBLIC_BYTES);
    const enum tally_err err = genesis_new(&spec, cli->arena, &file, &diag);

    return err == TALLY_OK ? genesis_decode(file, cli->arena, genesis, &diag) : err;
}

static bool is_same(const struct genesis *a, const struct genesis *b)
{
    return a->time_ms == b->time_ms && hash_equal(&a->event.hash, &b->event.hash);
}

enum tally_err root_holders_resume(struct cli *cli, struct genesis *genesis, struct bytes *file)
{
    struct genesis original = {0};
    enum tally_err err = load(cli, DRAFT_ORIGINAL, &original, file);

    if (err != TALLY_OK) return err;
    err = align(cli, genesis, &original);
    if (err == TALLY_E_NO_MEMORY) return cli_fail(cli, err, NULL);
    if (err != TALLY_OK || !is_same(genesis, &original))
        return cli_failf(cli, TALLY_E_CONFLICT,
                         DRAFT_FILE " was written for other options, keys or nodes; repeat the "
                                    "first command, or delete " DRAFT_FILE "* and any folder "
                                    "'" READER_FOLDER "' to start again");
    err = load(cli, disk_exists(DRAFT_FILE) ? DRAFT_FILE : DRAFT_ORIGINAL, genesis, file);
    if (err != TALLY_OK || is_same(genesis, &original)) return err;
    return cli_failf(cli, TALLY_E_CONFLICT,
                     DRAFT_FILE " is not the genesis that this command wrote; delete it, "
                                "repeat the command, and collect the signatures again");
}

/* ---- signatures ---- */

static bool is_missing(const struct genesis *genesis, const struct root_holder *holder)
{
    uint32_t missing[LIMIT_GENESIS_SIGNERS];
    const uint32_t count = genesis_missing(genesis, missing);

    for (uint32_t i = 0; i < count; i++)
        if (memcmp(genesis->event.genesis.root_keys[missing[i]], holder->key.public_key,
                   SIGN_PUBLIC_BYTES) == 0)
            return true;
    return false;
}

enum tally_err root_holders_sign(struct cli *cli, const struct root_holders *holders,
                                 struct genesis *genesis, struct bytes *file)
{
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < holders->count && err == TALLY_OK; i++) {
        const struct root_holder *holder = &holders->items[i];
        struct user_key key = {.name = ""};

        if (holder->secret_path[0] == '\0' || !is_missing(genesis, holder)) continue;
        err = keyfile_user_load(holder->secret_path, &key, &diag);
        if (err == TALLY_OK) err = genesis_sign(genesis, &key.signer, cli->arena, file, &diag);
        keyfile_user_wipe(&key);
        if (err == TALLY_E_SIGNERS)
            err = fail(&diag, TALLY_E_INVALID,
                       "--root-keys: the key '%.80s' does not match the .pub file beside it",
                       holder->secret_path);
        if (err == TALLY_OK) err = genesis_decode(*file, cli->arena, genesis, &diag);
    }
    return cli_status(cli, err, &diag);
}

enum tally_err root_holders_ask(struct cli *cli, const struct root_holders *holders,
                                const struct genesis *genesis)
{
    json_t *missing = cli_keep(cli, json_array());

    for (uint32_t i = 0; i < holders->count; i++) {
        const struct root_holder *holder = &holders->items[i];
        struct tally_hash id;

        if (!is_missing(genesis, holder)) continue;
        sign_key_id(holder->key.public_key, &id);
        out_push(missing, out_json_hash(id.bytes));
        if (!cli_flag(cli, "json"))
            cli_line(cli, "missing", "signature of %s", holder->public_path);
    }
    if (cli_flag(cli, "json")) {
        const enum tally_err err =
            cli_json(cli, "{s:s, s:o, s:O}", "draft", DRAFT_FILE, "event_hash",
                     out_json_hash(genesis->event.hash.bytes), "missing", missing);

        return err == TALLY_OK ? TALLY_E_SIGNERS : err;
    }
    cli_line(cli, "draft", DRAFT_FILE " (the genesis, not yet fully signed)");
    cli_line(cli, "event", "%s", OUT_HEX(genesis->event.hash.bytes));
    cli_line(cli, NULL, "Every root key must sign the genesis. Each holder in turn runs:");
    cli_line(cli, NULL, "    tally genesis sign --key=ROOT_KEY " DRAFT_FILE);
    cli_line(cli, NULL, "Then put the signed file back, and repeat this command.");
    return TALLY_E_SIGNERS;
}
