/* `tally keygen` and `tally key passphrase`: create a user's key file, and change the
 * encryption of any key file. */
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/file_replace.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "command/people/new_key.h"
#include "crypto/keys/key_source.h"
#include "crypto/keys/keyfile.h"
#include "crypto/keys/log_key_file.h"
#include "crypto/keys/passphrase.h"
#include "crypto/keys/public_file.h"
#include "crypto/keys/ssh_agent.h"
#include "crypto/secret.h"

enum { SSH_FILE_SIZE_MAX = 16 * 1024 };

static const char *const custody_names[] = {[KEY_PLAIN] = "file",
                                            [KEY_ENCRYPTED] = "encrypted-file",
                                            [KEY_SSH_AGENT] = "ssh-agent",
                                            [KEY_PROGRAM] = "signer"};

/* ---- keygen -------------------------------------------------------------------------- */

static enum tally_err print_key(struct cli *cli, const char *path, const char *public_path,
                                const struct key_spec *spec)
{
    const struct bytes key = pubkey_bytes(&spec->key);
    const char *type = pubkey_type_name(pubkey_type(key));
    char text[VKEY_TEXT_MAX], key_hex[2 * PUBKEY_SIZE_MAX + 1], code[PUBLIC_FILE_CODE_SIZE];
    struct tally_hash key_id;
    struct vkey vkey;
    const bool has_vkey = pubkey_type(key) == PUBKEY_ED25519 &&
                          vkey_make(spec->name, VKEY_ED25519, key.data, &vkey) == TALLY_OK;

    if (has_vkey) vkey_format(&vkey, text);
    pubkey_id(key, &key_id);
    bytes_hex(key.data, key.size, key_hex);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s, s:s, s:s?, s:o, s:s, s:s, s:s}", "name", spec->name,
                        "key", path, "public", public_path, "vkey", has_vkey ? text : NULL,
                        "key_id", out_json_hash(key_id.bytes), "public_key", key_hex, "type",
                        type, "held_by", custody_names[spec->custody]);
    if (spec->custody == KEY_PLAIN || spec->custody == KEY_ENCRYPTED)
        cli_line(cli, NULL,
                 "Created the secret key %s. Keep it safe, because it cannot be recovered.",
                 path);
    else
        cli_line(cli, NULL, "Created the key file %s. The secret stays with %s%s.", path,
                 spec->custody == KEY_PROGRAM ? "tally-signer-" : "ssh-agent",
                 spec->program.name);
    (void)public_file_code(&(struct public_file){.key = spec->key}, code);
    cli_line(cli, NULL, "Send %s to the administrators, and read them its code: %s",
             public_path, code);
    if (has_vkey)
        cli_detail(cli, "vkey", "%s", text);
    else
        cli_line(cli, "type", "%s (needs feature level 4; cannot be a root key)", type);
    cli_detail(cli, "key id", "%s", OUT_HEX(key_id.bytes));
    return TALLY_OK;
}

static enum tally_err check_options(const struct cli *cli, struct tally_diag *diag)
{
    const char *type = cli_text(cli, "type");
    const bool here = type != NULL || cli_flag(cli, "passphrase");
    const bool agent = cli_flag(cli, "ssh-agent");
    const bool program = cli_flag(cli, "signer");

    if (program != cli_flag(cli, "uri"))
        tally_diag_set(diag, "--signer and --uri must be given together");
    else if (agent && program)
        tally_diag_set(diag, "give either --ssh-agent or --signer, but not both");
    else if (here && (agent || program))
        tally_diag_set(diag, "--type and --passphrase apply only to a new key in a file, not "
                             "to --ssh-agent or --signer");
    else if (type != NULL && strcmp(type, "ed25519") != 0 && strcmp(type, "p256") != 0)
        tally_diag_set(diag, "--type=%.40s is invalid; use 'ed25519' or 'p256'", type);
    else
        return keyfile_name_check(cli_text(cli, "name"), diag);
    return TALLY_E_INVALID;
}

static enum tally_err from_agent(const char *path, struct key_spec *spec,
                                 struct tally_diag *diag)
{
    struct tally_diag detail = {""};
    uint8_t *text = NULL;
    size_t size = 0;
    enum tally_err err = file_read_input(path, SSH_FILE_SIZE_MAX, &text, &size, diag);

    if (err != TALLY_OK) return err;
    spec->custody = KEY_SSH_AGENT;
    err = ssh_agent_parse_key(bytes_of(text, size), &spec->key, &detail);
    if (err != TALLY_OK) tally_diag_set(diag, "%.80s: %s", path, detail.text);
    secret_wipe(text, size); /* the user may have named the private key */
    free(text);
    return err;
}

static enum tally_err from_program(const char *name, const char *uri, struct key_spec *spec,
                                   struct tally_diag *diag)
{
    const enum tally_err err =
        signer_program_make(text_bytes(name), text_bytes(uri), &spec->program, diag);

    if (err != TALLY_OK) return err;
    spec->custody = KEY_PROGRAM;
    return signer_program_public(&spec->program, key_source_deadline_ms(), &spec->key, diag);
}

/* Signs a text that is not valid as any other Tally message. */
static enum tally_err test_signer(const struct key_spec *spec, const char *path,
                                  struct tally_diag *diag)
{
    static const char text[] = "tally/keygen/v1\nThis message only tests the key.";
    uint8_t signature[SIGN_SIGNATURE_BYTES];
    struct tally_signer signer = {0};
    enum tally_err err = key_source_open(spec, path, &signer);

    if (err == TALLY_OK)
        err = signer.sign(signer.context, (const uint8_t *)text, strlen(text), signature, diag);
    key_source_close(&signer);
    return err;
}

static enum tally_err make_key(struct cli *cli, struct key_spec *spec, struct tally_diag *diag)
{
    const char *agent = cli_text(cli, "ssh-agent"), *program = cli_text(cli, "signer");
    const bool p256 = text_same(cli_text(cli, "type"), "p256");
    enum tally_err err;

    (void)snprintf(spec->name, sizeof spec->name, "%s", cli_text(cli, "name"));
    if (agent != NULL || program != NULL) {
        err = agent != NULL ? from_agent(agent, spec, diag)
                            : from_program(program, cli_text(cli, "uri"), spec, diag);
        if (err != TALLY_OK || cli_flag(cli, "no-test")) return err;
        return test_signer(spec, cli_text(cli, "out"), diag);
    }
    err = key_spec_generate(spec, p256 ? PUBKEY_P256 : PUBKEY_ED25519);
    if (err != TALLY_OK || !cli_flag(cli, "passphrase")) return err;
    return new_key_encrypt(spec, getenv("TALLY_PASSPHRASE_FILE"),
                           "set TALLY_PASSPHRASE_FILE to a file that contains it", diag);
}

static enum tally_err run(struct cli *cli)
{
    const char *path = cli_text(cli, "out");
    char public_path[DISK_PATH_MAX];
    struct tally_diag diag = {""};
    struct key_spec spec = {.name = ""};

    (void)snprintf(public_path, sizeof public_path, "%s.pub", path);
    enum tally_err err = check_options(cli, &diag);
    if (err == TALLY_OK) err = make_key(cli, &spec, &diag);
    if (err == TALLY_OK) err = key_spec_create(path, &spec, &diag);
    secret_wipe(spec.secret, sizeof spec.secret);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    return print_key(cli, path, public_path, &spec);
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "name", "NAME",
        "name of the key (a-z 0-9 . _ -); by default the key signs events as principal/NAME",
        .required = true),
    OPTION_TEXT("out", "FILE",
                "file to write the secret key to; the public key is written to FILE.pub",
                .required = true),
    OPTION_TEXT("type", "TYPE", "ed25519 (default), or p256, which needs feature level 4"),
    OPTION_FLAG("passphrase", "encrypt the key with a passphrase, which is read from the file "
                              "$TALLY_PASSPHRASE_FILE or else from the terminal"),
    OPTION_TEXT("ssh-agent", "FILE", "use a key in ssh-agent; FILE is its OpenSSH public key"),
    OPTION_TEXT(
        "signer", "NAME",
        "use an existing key through the program tally-signer-NAME: pkcs11, vault, aws, "
        "gcp, azure or your own"),
    OPTION_TEXT("uri", "URI", "the name by which the program of --signer knows the key"),
    OPTION_FLAG("no-test", "do not request a test signature from the agent or signer"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the name, an option or the passphrase is invalid"},
    {TALLY_E_SIGNATURE, "the test signature does not verify with the public key"},
    {TALLY_E_IO, "the files cannot be written, or the agent or signer failed"},
    {TALLY_E_CONFLICT, "FILE or FILE.pub already exists; a key is never overwritten"},
};
const struct cli_command command_keygen = {
    .name = "keygen",
    CLI_OPTIONS(options),
    .summary = "generate a signing key for a person or a service",
    .description = "Writes the secret key to FILE with mode 0600, and the public key to "
                   "FILE.pub. The public key is registered in the genesis "
                   "or with a key.enrolled event.\n\n"
                   "With --ssh-agent or --signer, the secret stays in an agent, a token or a "
                   "key service, and FILE only refers to it. Every command accepts such a file "
                   "in place of a secret key.\n\n"
                   "To generate the keys of a node, run 'tallyd keygen' on that node.",
    .examples = "tally keygen alice --out=alice\n"
                "tally keygen bob --out=bob --passphrase\n"
                "tally keygen carol --out=carol --ssh-agent=id_ed25519.pub\n"
                "tally keygen ci --out=ci --signer=vault --uri=transit/ci/1",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- key passphrase ------------------------------------------------------------------ */

static enum tally_err replace_file(const char *path, const struct key_spec *spec,
                                   struct tally_diag *diag)
{
    struct key_text text;

    key_spec_format(spec, &text);
    const enum tally_err err = file_replace(path, bytes_of(text.data, text.size), diag);
    secret_wipe(&text, sizeof text);
    return err;
}

/* Also converts `log.key` in the data directory. In this order, an interruption leaves it
 * plain, which log_key_file_protect() repairs if the node key is encrypted. */
static enum tally_err replace_in_data(const char *data, const char *path,
                                      const struct key_spec *spec, const struct sign_key *own,
                                      struct tally_diag *diag)
{
    const bool sealed = spec->custody == KEY_ENCRYPTED;
    struct tally_diag why = {""};
    int lock = -1;
    enum tally_err err = log_key_file_lock(data, &lock, diag);

    if (err != TALLY_OK) return err;
    if (!sealed) err = log_key_file_convert(data, own, false, diag);
    if (err == TALLY_OK) err = replace_file(path, spec, diag);
    if (err == TALLY_OK && sealed && log_key_file_convert(data, own, true, &why) != TALLY_OK)
        err = fail(diag, TALLY_E_IO,
                   "node.key has the new passphrase, but log.key could not be encrypted: %s",
                   why.text);
    close(lock);
    return err;
}

/* Stores the plain key `spec` as the options say. `real` is its path without symbolic links. */
static enum tally_err rewrite(struct cli *cli, const char *real, struct key_spec *spec,
                              struct tally_diag *diag)
{
    const char *given = cli->arguments[0];
    const char *named = text_same(text_last_segment(given), "node.key") ? given : real;
    const bool in_data =
        spec->incarnation != 0 && text_same(text_last_segment(named), "node.key");
    struct node_keys keys = {.name = ""};
    enum tally_err err = TALLY_OK;
    char data[PATH_MAX];

    (void)snprintf(data, sizeof data, "%s", named);
    if (in_data) keyfile_node_derive(spec->name, spec->incarnation, spec->secret, &keys);
    if (!cli_flag(cli, "remove"))
        err = new_key_encrypt(spec, cli_text(cli, "new-passphrase-file"),
                              "use --new-passphrase-file", diag);
    if (err == TALLY_OK)
        err = in_data ? replace_in_data(dirname(data), real, spec, &keys.log, diag)
                      : replace_file(real, spec, diag);
    keyfile_node_wipe(&keys);
    return err;
}

static enum tally_err change(struct cli *cli, struct key_spec *spec, struct tally_diag *diag)
{
    const char *path = cli->arguments[0];
    char real[PATH_MAX];
    struct stat status;
    enum tally_err err = key_spec_read_kind(path, KEY_OF_ANY, spec, diag);

    if (err != TALLY_OK) return err;
    /* Find the file behind symbolic links, because replacing a link would leave the old key. */
    if (realpath(path, real) == NULL || stat(real, &status) != 0 || !S_ISREG(status.st_mode))
        return fail(diag, TALLY_E_INVALID, "%.120s: only a regular file can be rewritten",
                    path);
    if (status.st_nlink > 1)
        return fail(diag, TALLY_E_INVALID,
                    "%.120s: the file has other hard links, which would keep the old "
                    "contents; remove them first",
                    path);
    if (spec->custody != KEY_PLAIN && spec->custody != KEY_ENCRYPTED)
        return fail(diag, TALLY_E_INVALID,
                    "%.120s: the file contains no secret to encrypt; change the passphrase "
                    "or PIN where the key is held",
                    path);
    if (spec->custody == KEY_ENCRYPTED)
        err = key_source_decrypt(spec, path, bytes_of(NULL, 0), diag);
    return err == TALLY_OK ? rewrite(cli, real, spec, diag) : err;
}

static enum tally_err run_passphrase(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct key_spec spec = {.name = ""};

    if (cli_flag(cli, "remove") && cli_flag(cli, "new-passphrase-file"))
        return cli_invalid(cli, "give either --remove or --new-passphrase-file, but not both");
    enum tally_err err = change(cli, &spec, &diag);
    secret_wipe(spec.secret, sizeof spec.secret);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s, s:s}", "name", spec.name, "key", cli->arguments[0],
                        "held_by", custody_names[spec.custody]);
    cli_line(cli, NULL,
             spec.custody == KEY_PLAIN
                 ? "The key %s is now not encrypted."
                 : "Encrypted the key %s. Earlier copies and backups are unchanged.",
             cli->arguments[0]);
    if (spec.incarnation != 0 && spec.custody == KEY_ENCRYPTED)
        cli_line(cli, NULL,
                 "The next start needs this passphrase, from --passphrase-file or "
                 "TALLY_PASSPHRASE_FILE.");
    return TALLY_OK;
}

static const struct cli_option passphrase_options[] = {
    OPTION_TEXT("new-passphrase-file", "FILE",
                "read the new passphrase from the first line of this file instead of the "
                "terminal"),
    OPTION_FLAG("remove", "store the key without encryption"),
    CLI_JSON,
};
static const struct cli_exit passphrase_exits[] = {
    {TALLY_E_INVALID, "a passphrase is missing or wrong, or the file contains no secret"},
    {TALLY_E_IO, "the file cannot be replaced"},
};
const struct cli_command command_key_passphrase = {
    .name = "key passphrase",
    .arguments = "FILE",
    CLI_OPTIONS(passphrase_options),
    .summary = "add, change or remove the passphrase of a key file",
    .description = "Replaces FILE atomically, and keeps its owner and mode. The key itself "
                   "does not change, so the command records nothing. The current passphrase is "
                   "read from the file $TALLY_PASSPHRASE_FILE, or else from the terminal.\n\n"
                   "FILE may also be the key of a node or witness, which may be running. With "
                   "node.key in a data directory, the command also converts log.key.",
    .examples = "tally key passphrase alice\n"
                "tally key passphrase n1.data/node.key --new-passphrase-file=passphrase",
    CLI_EXITS(passphrase_exits),
    .run = run_passphrase,
};
