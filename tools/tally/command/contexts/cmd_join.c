/* `tally join`: saves a context for the ledger of a link, with a new or an existing key.
 *
 * It writes nothing before the link is verified, and it replaces a key only after the ledger
 * has recorded its rotation. Every step can be repeated. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/staff.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/home.h"
#include "base/os/scratch.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "command/contexts/context_folder.h"
#include "command/contexts/link.h"
#include "command/contexts/restore.h"
#include "command/options.h"
#include "command/people/new_key.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "governance/policy/policy_words.h"
#include "server/serve/invitation.h"
#include "submit/confirm.h"

struct joining {
    struct cli *cli;
    struct join_link link;
    const char *person;                 /* NULL until it is known */
    struct key_spec given;              /* of --key or --restore; secret */
    const struct saved_context *former; /* of this person on this ledger, or NULL */
    const char *folder, *key_file;
    const char *endpoint; /* the name of a gate's, or NULL */
    bool key_is_new;      /* this run has created it */
    bool replaced_trust;  /* this run has replaced the trust file or the certificate */
    struct tally_diag diag;
};

/* ---- the person and the context ---- */

static enum tally_err find_person(struct joining *joining)
{
    struct cli *cli = joining->cli;
    const char *option = cli_first_given(cli, "key", "restore");

    joining->person = cli_text(cli, "as");
    if (cli_flag(cli, "key") && cli_flag(cli, "restore"))
        return fail(&joining->diag, TALLY_E_INVALID,
                    "give --key to keep using a key, or --restore to replace it");
    if (cli_flag(cli, "with") && !cli_flag(cli, "restore"))
        return fail(&joining->diag, TALLY_E_INVALID, "--with requires --restore");
    if (option == nullptr)
        return joining->person == nullptr ? TALLY_OK
                                          : keyfile_name_check(joining->person, &joining->diag);
    TRY(key_spec_read(cli_text(cli, option), &joining->given, &joining->diag));
    if (joining->person != nullptr && !text_same(joining->person, joining->given.name))
        return fail(&joining->diag, TALLY_E_INVALID, "the key of --%s belongs to %s; omit --as",
                    option, joining->given.name);
    joining->person = joining->given.name;
    return cli_flag(cli, "restore") ? restore_unlock(cli_text(cli, "restore"), &joining->diag)
                                    : TALLY_OK;
}

/* Returns the text of a context's file, or an empty one. */
static struct bytes read_saved(struct cli *cli, const struct saved_context *context,
                               const char *name)
{
    const char *path = saved_context_value(context, name);
    struct bytes text;

    return path != nullptr && disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, cli->arena, &text,
                                              nullptr) == TALLY_OK
               ? text
               : (struct bytes){};
}

static bool is_own(const struct joining *joining, const struct saved_context *context)
{
    const struct bytes text = read_saved(joining->cli, context, "TALLY_TRUST");
    const char *person = context_person(joining->cli, context);
    const char *line = region_printf(joining->cli->region, "# tally ledger %s",
                                     OUT_HEX(joining->link.trust.ledger_id.bytes));

    return bytes_contain(text, line) && (joining->person == nullptr || person == nullptr ||
                                         text_same(person, joining->person));
}

static enum tally_err find_named(struct joining *joining, const char *choice)
{
    char named[PATH_MAX];

    if (choice[0] != '/' && (!saved_context_is_name(choice) || !home_config(choice, named)))
        return fail(&joining->diag, TALLY_E_INVALID,
                    "--context or TALLY_CONTEXT must be an absolute folder, or a name of the "
                    "characters a-z 0-9 . _ -");
    joining->folder = region_strdup(joining->cli->region, choice[0] == '/' ? choice : named);
    if (!disk_exists(
            region_printf(joining->cli->region, "%s/" SAVED_CONTEXT_SETTINGS, joining->folder)))
        return TALLY_OK;
    TRY(saved_context_read(choice, false, &joining->former, &joining->diag));
    if (is_own(joining, joining->former)) return TALLY_OK;
    return fail(
        &joining->diag, TALLY_E_CONFLICT,
        "the context %.100s is for another ledger or principal; choose another with --context",
        choice);
}

static enum tally_err find_context(struct joining *joining)
{
    struct cli *cli = joining->cli;

    if (cli_flag(cli, "context")) return find_named(joining, cli_text(cli, "context"));
    for (const char *const *name = context_names(cli); *name != nullptr; name++) {
        const struct saved_context *context = nullptr;

        TRY(saved_context_read(*name, false, &context,
                               &joining->diag)); /* it may be this one */
        if (!is_own(joining, context)) continue;
        if (joining->former != nullptr)
            return fail(&joining->diag, TALLY_E_INVALID,
                        "several contexts are for this ledger; choose one with --context=NAME");
        joining->former = context;
        joining->folder = context->folder;
    }
    return TALLY_OK;
}

/* ---- an existing context ---- */

static bool has_changed(const struct joining *joining)
{
    struct cli *cli = joining->cli;
    struct invitations saved = {};

    invitations_add_plain(&saved, read_saved(cli, joining->former, "TALLY_TRUST"), cli->region);
    invitations_add_pinned(&saved, saved.texts[0],
                           saved_context_value(joining->former, "TALLY_LOG_CA"), cli->region);
    if (saved.count > 1 && joining->link.certificate.size == 0) return true;
    for (uint32_t i = 0; i < saved.count; i++) {
        struct tally_hash hash;

        hash_sha256(saved.texts[i].data, saved.texts[i].size, &hash);
        if (hash_equal(&hash, &joining->link.fingerprint)) return false;
    }
    return true;
}

/* Anybody can make a link with this ledger's id, and the trust file decides what a yes is. */
static enum tally_err confirm_change(struct joining *joining)
{
    struct cli *cli = joining->cli;
    const char *code = link_code(cli, &joining->link);

    if (cli_flag(cli, "replace")) return TALLY_OK;
    confirm_offer(cli->output, &cli->context);
    if (cli->context.ask != nullptr &&
        cli->context.ask(
            cli->output,
            region_printf(cli->region,
                          "The link replaces your trust file or the server's certificate. Has "
                          "an administrator read you its code %s?",
                          code)))
        return TALLY_OK;
    return fail(&joining->diag, TALLY_E_CONFLICT,
                "the link would replace your trust file or the server's certificate; compare "
                "its code %s with an "
                "administrator, and then add --replace",
                code);
}

static bool holds_given(const struct joining *joining, const char *key_file)
{
    struct key_spec held;
    const bool same = key_spec_read(key_file, &held, nullptr) == TALLY_OK &&
                      bytes_equal(pubkey_bytes(&held.key), pubkey_bytes(&joining->given.key));

    secret_wipe(&held, sizeof held);
    return same;
}

/* ---- saving ---- */

static enum tally_err make_key(struct joining *joining, struct key_spec *ret_spec)
{
    struct cli *cli = joining->cli;
    const bool is_plain = cli_any(cli, "service", "endpoint");

    *ret_spec = joining->given;
    if (cli_flag(cli, "key")) return TALLY_OK;
    if (joining->person == nullptr)
        return fail(&joining->diag, TALLY_E_INVALID,
                    "--as=NAME is missing; give the id that the ledger will know you by");
    *ret_spec = (struct key_spec){};
    (void)snprintf(ret_spec->name, sizeof ret_spec->name, "%s", joining->person);
    TRY(key_spec_generate(ret_spec, PUBKEY_ED25519));
    return is_plain ? TALLY_OK
                    : new_key_encrypt(
                          ret_spec, getenv("TALLY_PASSPHRASE_FILE"),
                          "set TALLY_PASSPHRASE_FILE, or add --service for a program's key",
                          &joining->diag);
}

/* The passphrase is asked for first, so that an interruption leaves no folder. */
static enum tally_err save_key(struct joining *joining, const char *name)
{
    struct cli *cli = joining->cli;
    const char *origin = joining->link.trust.logs[0].key.name;
    struct key_spec spec;
    enum tally_err err = make_key(joining, &spec);

    if (err == TALLY_OK && joining->folder == nullptr)
        err = context_claim(
            cli, region_printf(cli->region, "%.*s", (int)strcspn(origin, "/"), origin),
            &joining->folder, &joining->diag);
    if (err == TALLY_OK) {
        joining->key_file = region_printf(cli->region, "%s/%s", joining->folder, name);
        file_make_parents(joining->key_file);
        err = key_spec_create(joining->key_file, &spec, &joining->diag);
        joining->key_is_new = err == TALLY_OK;
    }
    secret_wipe(&spec, sizeof spec);
    return err;
}

static enum tally_err write_context(struct joining *joining, const struct saved_context *former,
                                    const char *endpoint)
{
    const char *cluster = saved_context_value(former, "TALLY_CLUSTER");

    return context_write(
        joining->cli, joining->folder,
        &(struct context_content){
            /* Whoever has a reader certificate for the nodes keeps using them. */
            .cluster = cluster == nullptr || server_is_address(cluster)
                           ? joining->link.server.text
                           : cluster,
            .trust = joining->link.trust_text,
            .authority = joining->link.certificate,
            .key = joining->key_file,
            .cert = saved_context_value(former, "TALLY_CERT"),
            .endpoint = endpoint,
            .former = former},
        &joining->diag);
}

static enum tally_err save(struct joining *joining)
{
    const struct saved_context *former = joining->former;
    const bool is_current = former != nullptr && !has_changed(joining);

    joining->key_file = saved_context_value(former, "TALLY_KEY");
    if (joining->key_file != nullptr && cli_flag(joining->cli, "key") &&
        !holds_given(joining, joining->key_file))
        return fail(&joining->diag, TALLY_E_CONFLICT,
                    "the context %.100s has another key, which is never replaced; choose a new "
                    "context with --context=NAME",
                    context_word(joining->folder));
    if (former != nullptr && !is_current) TRY(confirm_change(joining));
    joining->replaced_trust = former != nullptr && !is_current;
    if (is_current && joining->key_file != nullptr) return TALLY_OK;
    if (joining->key_file == nullptr) TRY(save_key(joining, CONTEXT_KEY));
    return write_context(joining, former, nullptr);
}

/* ---- a gate ---- */

/* Call it once the context is saved, which has the server's certificate. */
static enum tally_err connect_with_key(struct joining *joining,
                                       struct tally_client **ret_client)
{
    const struct tally_client_options options = {
        .urls = joining->link.server.text,
        .timeout_ms = options_timeout_ms(joining->cli, CLUSTER_TIMEOUT_S),
        .fresh = true};

    return tally_client_open_as(&options,
                                &(struct tally_certificate){.key_file = joining->key_file},
                                ret_client, &joining->diag);
}

/* The server refuses the lookup for a gate's key, and for one that is not enrolled yet. */
static enum tally_err read_kind(struct joining *joining, const char *name, uint32_t *ret_kind)
{
    struct cli *cli = joining->cli;
    struct tally_client *client = nullptr;
    struct staff_principal principal = {};

    TRY(connect_with_key(joining, &client));
    const enum tally_err err =
        staff_read_one(cluster_of(client), region_printf(cli->region, "principal/%s", name),
                       cli->region, &principal, &joining->diag);

    tally_client_close(client);
    *ret_kind = principal.kind;
    return err == TALLY_E_ACCESS ? TALLY_OK : err;
}

/* A gate signs without being asked, which must never happen in the name of a person. */
static enum tally_err refuse_person(struct joining *joining)
{
    struct key_spec *key = &joining->given;
    uint32_t kind = 0;

    TRY(key_spec_read(joining->key_file, key, &joining->diag));
    if (key->custody != KEY_ENCRYPTED) TRY(read_kind(joining, key->name, &kind));
    if (key->custody != KEY_ENCRYPTED && kind != POLICY_ACTOR_HUMAN) return TALLY_OK;
    return fail(&joining->diag, TALLY_E_INVALID,
                "the key of %s belongs to a person or has a passphrase, so the context %.100s "
                "cannot be a gate's; give the gate a key of its own with --as=NAME",
                key->name, context_word(joining->folder));
}

static enum tally_err save_endpoint(struct joining *joining)
{
    const struct saved_context *saved = nullptr;

    TRY(saved_context_read(joining->folder, false, &saved, &joining->diag));
    const char *present = saved_context_value(saved, "TALLY_ENDPOINT");

    if (joining->endpoint == nullptr) joining->endpoint = present;
    if (text_same(joining->endpoint, present)) return TALLY_OK;
    if (!joining->key_is_new || cli_flag(joining->cli, "key")) TRY(refuse_person(joining));
    return write_context(joining, saved, joining->endpoint);
}

/* ---- restoring ---- */

/* A context that still has the old key keeps it until the ledger has the new one. */
static enum tally_err restore(struct joining *joining)
{
    struct cli *cli = joining->cli;
    const char *old_file = joining->key_file;
    const bool in_place = holds_given(joining, old_file);

    if (in_place) {
        joining->key_file =
            region_printf(cli->region, "%s/" CONTEXT_KEY ".new", joining->folder);
        if (!disk_exists(joining->key_file))
            TRY(cli_status(cli, save_key(joining, CONTEXT_KEY ".new"), &joining->diag));
    }
    /* Nobody may remember the passphrase of a key that an earlier run has left. */
    if (!joining->key_is_new)
        TRY(cli_status(cli, restore_unlock(joining->key_file, &joining->diag), &joining->diag));
    const enum tally_err err =
        restore_rotate(cli, joining->folder, joining->key_file, joining->key_is_new);

    if (err != TALLY_OK || !in_place) return err;
    const char *new_file = joining->key_file;

    joining->key_file = old_file;
    if (rename(new_file, old_file) != 0)
        return cli_failf(cli, TALLY_E_IO, "cannot rename %s to %s: %s", new_file, old_file,
                         strerror(errno));
    (void)rename(region_printf(cli->region, "%s.pub", new_file),
                 region_printf(cli->region, "%s.pub", old_file));
    return cli_status(cli, file_sync_directory(old_file, &joining->diag), &joining->diag);
}

/* ---- the result ---- */

/* A key that this run did not create may have been replaced or revoked, for example from
 * another computer. Warns if the server refuses it, or cannot tell. */
static bool confirm_enrolled(struct joining *joining)
{
    const struct tally_key_result *key = nullptr;
    const struct tally_status_result *status = nullptr;
    struct tally_client *client = nullptr;
    struct tally_hash id;

    pubkey_id(pubkey_bytes(&joining->given.key), &id);
    enum tally_err err = connect_with_key(joining, &client);

    if (err == TALLY_OK) err = tally_client_key(client, id.bytes, &key, &joining->diag);
    if (err == TALLY_OK && key->revoked)
        err = fail(&joining->diag, TALLY_E_CONFLICT, "it was replaced or revoked");
    /* A valid key without a role cannot look itself up, but it gets the status. */
    const bool is_admitted =
        err == TALLY_OK || (err == TALLY_E_ACCESS && client != nullptr &&
                            tally_client_status(client, &status, nullptr) == TALLY_OK);

    tally_client_result_free(status);
    tally_client_result_free(key);
    tally_client_close(client);
    if (!is_admitted)
        cli_note(joining->cli, "warning: cannot confirm that your key is valid: %s",
                 joining->diag.text);
    return err == TALLY_OK;
}

/* What the user must send is the last line, and stands alone. */
static void print_message(const struct joining *joining, const char *line,
                          const char *gate_command)
{
    struct cli *cli = joining->cli;
    const bool is_first = joining->key_is_new && !cli_flag(cli, "key");

    if (gate_command != nullptr)
        cli_line(cli, nullptr,
                 "%s this command to an administrator, who adds --with=SECOND_ADMIN, and "
                 "--environment=NAME if the endpoint is new:",
                 is_first ? "Send" : "Unless your key is enrolled already, send");
    else if (cli_flag(cli, "restore"))
        cli_line(cli, nullptr,
                 "Your old key no longer signs or reads. If it may have been used, or its "
                 "computer had other "
                 "credentials, send this line to an administrator:");
    else if (is_first)
        cli_line(cli, nullptr,
                 "Keep a copy of %s elsewhere, and send this line to an administrator:",
                 joining->key_file);
    else
        cli_line(cli, nullptr,
                 "If your key was never enrolled, send this line to an administrator:");
    cli_line(cli, nullptr, "%s", gate_command != nullptr ? gate_command : line);
}

static enum tally_err print_result(struct joining *joining)
{
    struct cli *cli = joining->cli;
    char line[PUBLIC_FILE_TEXT_MAX], code[PUBLIC_FILE_CODE_SIZE];
    struct key_spec *spec = &joining->given;

    TRY(cli_status(cli, key_spec_read(joining->key_file, spec, &joining->diag),
                   &joining->diag));
    (void)public_file_format(spec->name, pubkey_bytes(&spec->key), line);
    (void)public_file_code(&(struct public_file){.key = spec->key}, code);
    text_cut_end(line);
    const char *advice = context_offer(cli, joining->folder);
    const char *gate_command =
        joining->endpoint == nullptr
            ? nullptr
            : region_printf(cli->region,
                            "tally principal onboard %s --public-key=%s --endpoint=%s",
                            spec->name, line, joining->endpoint);

    const bool is_enrolled = (!joining->key_is_new || cli_flag(cli, "key")) &&
                             !cli_flag(cli, "restore") && gate_command == nullptr &&
                             confirm_enrolled(joining);

    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s, s:b, s:s, s:s, s:s, s:s, s:s, s:s*, s:s*}", "context",
                        context_word(joining->folder), "folder", joining->folder, "in_use",
                        advice == nullptr, "principal", spec->name, "key", joining->key_file,
                        "public_key", line, "key_code", code, "link_code",
                        link_code(cli, &joining->link), "endpoint", joining->endpoint, "next",
                        gate_command);
    cli_line(cli, nullptr, "Joined %s as %s, in the context %s.", joining->link.server.text,
             spec->name, context_word(joining->folder));
    if (joining->replaced_trust)
        cli_line(cli, nullptr,
                 "The link has replaced your trust file or the server's certificate.");
    if (advice != nullptr) cli_line(cli, nullptr, "%s", advice);
    if (is_enrolled && !cli->output->verbose) {
        cli_line(cli, nullptr,
                 "Your key is enrolled (unverified). Compare the link's code with an "
                 "administrator by "
                 "telephone: %s",
                 link_code(cli, &joining->link));
        return TALLY_OK;
    }
    cli_line(cli, nullptr,
             "Compare with the administrators by telephone. Link code: %s. Key code: %s.",
             link_code(cli, &joining->link), code);
    if (cli_flag(cli, "restore"))
        cli_line(cli, nullptr, "Keep a copy of the new key %s elsewhere.", joining->key_file);
    print_message(joining, line, gate_command);
    return TALLY_OK;
}

static enum tally_err join(struct joining *joining)
{
    TRY(link_parse(joining->cli, joining->cli->arguments[0], &joining->link, &joining->diag));
    TRY(find_person(joining));
    TRY(link_download(joining->cli, &joining->link, &joining->diag));
    TRY(find_context(joining));
    TRY(save(joining));
    return save_endpoint(joining);
}

static enum tally_err run(struct cli *cli)
{
    struct joining *joining = region_zalloc(cli->region, 1, sizeof *joining);
    const char *endpoint = nullptr;

    TRY(cli_subject(cli, SUBJECT_ENDPOINT, &endpoint));
    if (endpoint != nullptr && cli_flag(cli, "restore"))
        return cli_invalid(cli, "a gate's key cannot be restored; join under a new name");
    joining->cli = cli;
    joining->endpoint = endpoint == nullptr ? nullptr : text_last_segment(endpoint);
    enum tally_err err = cli_status(cli, join(joining), &joining->diag);

    if (err == TALLY_OK && cli_flag(cli, "restore")) err = restore(joining);
    /* After any other error, the ledger may yet record the new key. */
    if (joining->former == nullptr && joining->key_is_new &&
        (err == TALLY_E_ACCESS || err == TALLY_E_DENIED) && !cli_flag(cli, "context"))
        scratch_remove(joining->folder);
    if (err == TALLY_OK) err = print_result(joining);
    secret_wipe(&joining->given, sizeof joining->given);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("as", "NAME",
                "your id in the ledger (a-z 0-9 . _ -), which can never be removed from it"),
    OPTION_FLAG("service", "create a key without a passphrase, for a program"),
    OPTION_TEXT("endpoint", "NAME",
                "join as a gate, a service that records what it runs at this endpoint"),
    OPTION_TEXT("key", "FILE", "use a copy of this existing key, and create none"),
    OPTION_TEXT(
        "restore", "FILE",
        "a copy of your enrolled key, which the command replaces with a new one in the ledger"),
    OPTION_TEXT("with", "WHO[,...]",
                "with --restore, further signers; a service needs NAME:responsibility of its "
                "responsible person"),
    OPTION_TEXT("context", "NAME|DIR", "the context to save (default: the ledger's name)",
                .variable = "TALLY_CONTEXT"),
    OPTION_FLAG("replace", "let the link replace the trust file and the certificate of your "
                           "context, without a question"),
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the link, the name, a key or the passphrase is invalid"},
    {TALLY_E_NOT_FOUND, "the server does not know the link, or a key file is missing"},
    {TALLY_E_IO, "the server cannot be reached, or the context cannot be written"},
    {TALLY_E_CONFLICT, "the context has another ledger, key, trust file or certificate"},
    {TALLY_E_MISMATCH,
     "the server's reply or certificate does not match the link; nothing was saved"},
    {TALLY_E_DENIED, "the ledger denied the replacement of the key"},
    {TALLY_E_SIGNERS,
     "the replacement waits for the signers of --with; repeat the command afterwards"},
    {TALLY_E_ACCESS, "the server refuses the key of --restore"},
};
const struct cli_command command_join = {
    .name = "join",
    .arguments = "LINK",
    CLI_OPTIONS(options),
    .summary = "save a ledger's settings from an invitation, and create your key",
    .description =
        "Downloads the trust file, verifies it and the server against the link of 'tally "
        "invite', creates your key, and saves them as a context. It prints one line, with "
        "which "
        "the administrators run 'tally principal onboard'. Your key then opens the ledger.\n\n"
        "With --endpoint, the context is a gate's. Under it, 'tally exec', 'tally check "
        "--watch', Python's watch() and the vLLM plugin record what they run.\n\n"
        "Compare two codes by telephone: the link's with the person who invited you, and your "
        "key's with each administrator who signs. Otherwise, whoever can change your messages "
        "could substitute another ledger or another key.\n\n"
        "Repeat the command with a new link to get a new trust file or certificate. It keeps "
        "your key.\n\nKeep a copy of the key elsewhere, such as in a password manager. After "
        "the loss of a computer, --restore uses that copy to replace the key.",
    .examples = "tally join LINK --as=carol\n"
                "tally join LINK --as=registry --service\n"
                "tally join LINK --as=chat-gate --endpoint=chat\n"
                "tally join LINK --restore=copy-of-key",
    CLI_EXITS(exits),
    .run = run,
};
