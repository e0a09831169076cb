/* The commands 'tally account bind', 'erase' and 'block', which change a server's accounts file
 * (server/sign_in/accounts.h). They take its path and the issuers from the server's
 * configuration, so that they write nothing that the server would never use. */
#include <jansson.h>
#include <string.h>

#include "base/os/own_file.h"
#include "base/scoped.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/readers/bindings.h"
#include "command/shell_word.h"
#include "server/serve/config.h"
#include "server/serve/restored_tokens.h"
#include "server/sign_in/accounts.h"
#include "server/sign_in/settings.h"

extern const struct cli_command command_account_bind, command_account_erase,
    command_account_block;

struct edit {
    struct cli *cli;
    const struct sign_in_settings *oidc;
    const char *principal;    /* without "principal/"; or NULL */
    const char *issuer, *sub; /* both NULL without --sub */
    char digest[ACCOUNT_DIGEST_SIZE];
    json_t *accounts;
    size_t changed;     /* entries */
    const char *result; /* a sentence for the user */
};

/* Changes the accounts in memory, and sets the result. Errors are printed. */
typedef enum tally_err edit_step(struct edit *edit);

/* ---- options ---- */

static bool is_valid_sub(const char *sub)
{
    const size_t size = strlen(sub);

    for (struct bytes rest = text_bytes(sub); rest.size > 0;)
        if (inert_is_active(inert_take(&rest))) return false;
    return size > 0 && size <= ACCOUNT_SUB_MAX && sub[0] != ' ' && sub[size - 1] != ' ';
}

static enum tally_err take_account(struct edit *edit)
{
    struct cli *cli = edit->cli;
    const struct issuer_settings *issuers = edit->oidc->issuers.items;
    const uint32_t count = edit->oidc->issuers.count;
    const char *given = cli_text(cli, "issuer"), *all = "";

    edit->sub = cli_text(cli, "sub");
    if (edit->sub == NULL) return TALLY_OK;
    if (!is_valid_sub(edit->sub))
        return cli_invalid(cli,
                           "--sub must be one line of UTF-8 with at most %d bytes and no space "
                           "at either end; copy it from the console or from 'tally login'",
                           ACCOUNT_SUB_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const char *issuer = issuers[i].issuer.text;

        if (given != NULL ? text_same(given, issuer)
                          : count == 1 || issuers[i].client_id.text != NULL)
            edit->issuer = issuer;
        all = region_printf(cli->region, "%s %s", all, issuer);
    }
    /* The binding may be older than a change of the issuer. */
    if (given != NULL && cli->command == &command_account_erase) edit->issuer = given;
    if (edit->issuer == NULL)
        return cli_invalid(cli, "--issuer must be one of the server's issuers:%s", all);
    (void)account_digest(edit->issuer, edit->sub, edit->digest);
    return TALLY_OK;
}

/* No suspension would end the access of an account that is bound to a mistyped name. Root on
 * the server's machine has no connection of its own, so the server's is used. */
static enum tally_err check_principal(struct cli *cli, const struct server_settings *server,
                                      const char *subject)
{
    const struct tally_subject_result *state = NULL;
    struct api *nodes = api_open(cli->output, &server->api);
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = api_take_client(nodes, &client, &diag);

    if (err == TALLY_OK) err = cluster_calls->subject(client, subject, &state, &diag);
    cluster_calls->free_result(state);
    api_return_client(nodes, client);
    api_close(nodes);
    if (client == NULL || err != TALLY_E_NOT_FOUND) return cli_status(cli, err, &diag);
    return cli_failf(cli, err,
                     "the ledger has no %s; check the id, or use 'tally account block' to end "
                     "the access of a reader who is no principal",
                     subject);
}

/* ---- the file ---- */

static enum tally_err change_file(struct edit *edit, const char *config, edit_step *step)
{
    const char *path = edit->oidc->accounts.text;
    struct tally_diag diag = {""};
    int lock = -1;
    enum tally_err err = accounts_lock(path, &lock, &diag);

    if (err != TALLY_OK) return cli_fail(edit->cli, err, &diag);
    err = accounts_read(path, &edit->accounts, &diag);
    (void)cli_keep(edit->cli, edit->accounts);
    err = err == TALLY_OK || err == TALLY_E_NOT_FOUND ? step(edit)
                                                      : cli_fail(edit->cli, err, &diag);
    if (err == TALLY_OK && edit->changed > 0) {
        accounts_presume_covered(edit->accounts, edit->accounts, edit->oidc);
        err = cli_status(edit->cli, accounts_write(path, config, edit->accounts, &diag), &diag);
    }
    own_file_close(lock);
    return err;
}

static enum tally_err print_result(const struct edit *edit, const char *config)
{
    struct cli *cli = edit->cli;
    const char *path = edit->oidc->accounts.text;

    if (!disk_exists(edit->oidc->folder))
        cli_note(cli,
                 "warning: no server seems to have used %s on this machine; a server elsewhere "
                 "needs a copy of %s",
                 config, path);
    if (cli->output->json)
        return cli_json(cli, "{s:s, s:s?, s:s?, s:s?, s:o}", "file", path, "principal",
                        edit->principal, "issuer", edit->issuer, "sub", edit->sub, "changed",
                        out_json_number(edit->changed));
    cli_line(cli, NULL, "%s", edit->result);
    if (edit->changed > 0)
        cli_line(cli, NULL,
                 "This applies at once to each server that reads %s. Copy the file to any "
                 "replica that does not share it.",
                 path);
    return TALLY_OK;
}

static enum tally_err confirm_tokens(struct cli *cli, const struct server_settings *server)
{
    struct tally_diag diag = {""};

    if (server->access.tokens == NULL) return TALLY_OK;
    TRY(cli_status(cli, restored_tokens_confirm(server->api.state, &diag), &diag));
    if (!cli->output->json)
        cli_line(cli, NULL, "The token file is confirmed, so its tokens have their access.");
    return TALLY_OK;
}

static enum tally_err run_edit(struct cli *cli, const char *subject, edit_step *step)
{
    const char *path = cli_text_or(cli, "server-config", bindings_default_config());
    struct edit edit = {cli, .principal = subject == NULL ? NULL : text_last_segment(subject)};
    struct server_config *config = NULL;

    if (!disk_exists(path))
        return cli_failf(cli, TALLY_E_NOT_FOUND,
                         "cannot find the server's configuration '%s'; run the command on the "
                         "server's machine, as root for a service, or pass --server-config",
                         path);
    enum tally_err err = server_config_load(cli->output, path, &config);
    const bool confirms = cli->command == &command_account_block && cli_flag(cli, "confirm");

    if (err == TALLY_OK && confirms) err = confirm_tokens(cli, server_config_settings(config));
    if (err == TALLY_OK) edit.oidc = server_config_settings(config)->access.oidc;
    if (edit.oidc == NULL) {
        server_config_close(config);
        if (err != TALLY_OK) return err;
        if (confirms)
            return cli->output->json ? cli_json(cli, "{s:i}", "changed", 0) : TALLY_OK;
        return cli_invalid(
            cli, "'%s' has no sign-in, so there are no accounts; add 'access.oidc'", path);
    }
    err = take_account(&edit);
    if (err == TALLY_OK && cli->command == &command_account_bind)
        err = check_principal(cli, server_config_settings(config), subject);
    if (err == TALLY_OK) err = change_file(&edit, path, step);
    if (err == TALLY_OK) err = print_result(&edit, path);
    server_config_close(config);
    return err;
}

static void set(struct edit *edit, const char *digest, struct account account)
{
    accounts_set(edit->accounts, digest, account);
    edit->changed++;
}

/* ---- bind ---- */

static enum tally_err bind_account(struct edit *edit)
{
    struct region *region = edit->cli->region;
    const struct account old = accounts_get(edit->accounts, edit->digest);

    if (old.state == ACCOUNT_BOUND && !text_same(old.principal, edit->principal))
        return cli_failf(
            edit->cli, TALLY_E_CONFLICT,
            "the account is bound to %s; to move it, first run 'tally account erase "
            "--issuer=%s --sub=%s'",
            old.principal, shell_word(region, edit->issuer), shell_word(region, edit->sub));
    if (old.state != ACCOUNT_BOUND || old.sub == NULL)
        set(edit, edit->digest,
            (struct account){.state = ACCOUNT_BOUND,
                             .principal = edit->principal,
                             .issuer = edit->issuer,
                             .sub = edit->sub});
    edit->result = region_printf(
        region, "The account %s of %s is bound to %s, whose suspension ends its access.%s",
        edit->sub, edit->issuer, edit->principal,
        account_is_refused(&old) ? " It is no longer blocked, and must sign in again." : "");
    return TALLY_OK;
}

static enum tally_err run_bind(struct cli *cli)
{
    const char *subject = NULL;
    const enum tally_err err = cli_subject(cli, SUBJECT_PRINCIPAL, &subject);

    return err == TALLY_OK ? run_edit(cli, subject, bind_account) : err;
}

/* ---- erase and block ---- */

static enum tally_err erase_bindings(struct edit *edit)
{
    json_t *all = cli_keep(edit->cli, json_deep_copy(edit->accounts));

    for (void *at = json_object_iter(all); at != NULL; at = json_object_iter_next(all, at)) {
        const char *digest = json_object_iter_key(at);
        const struct account one = accounts_get(all, digest);

        if (one.state == ACCOUNT_BOUND &&
            (edit->sub == NULL || text_same(digest, edit->digest)) &&
            (edit->principal == NULL || text_same(one.principal, edit->principal)))
            set(edit, digest, (struct account){.state = ACCOUNT_ERASED});
    }
    edit->result =
        edit->changed == 0
            ? "The file has no such binding, so nothing was erased or blocked."
            : region_printf(
                  edit->cli->region,
                  "Erased %zu binding%s. Only a digest of each account remains, which "
                  "blocks the account until it is bound again.",
                  edit->changed, edit->changed == 1 ? "" : "s");
    return TALLY_OK;
}

static enum tally_err run_erase(struct cli *cli)
{
    const char *subject = NULL;
    const enum tally_err err = cli_subject(cli, SUBJECT_PRINCIPAL, &subject);

    if (err != TALLY_OK) return err;
    if (!cli_flag(cli, "sub") && (subject == NULL || cli_flag(cli, "issuer")))
        return cli_usage(cli, "give --principal alone, or name one account with --sub");
    return run_edit(cli, subject, erase_bindings);
}

static enum tally_err block_account(struct edit *edit)
{
    const struct account old = accounts_get(edit->accounts, edit->digest);
    const bool bound = old.state == ACCOUNT_BOUND;

    if (!account_is_refused(&old))
        set(edit, edit->digest,
            (struct account){.state = bound ? ACCOUNT_ERASED : ACCOUNT_BLOCKED});
    edit->result = region_printf(
        edit->cli->region,
        "The account %s of %s is blocked, which ends its sessions, tokens and sign-ins.%s",
        edit->sub, edit->issuer, bound ? " Its binding is erased." : "");
    return TALLY_OK;
}

static enum tally_err lift_block(struct edit *edit)
{
    const struct account old = accounts_get(edit->accounts, edit->digest);

    if (old.state == ACCOUNT_ERASED)
        return cli_failf(edit->cli, TALLY_E_CONFLICT,
                         "the account is blocked because its binding was erased; only 'tally "
                         "account bind' gives it access again");
    if (old.state == ACCOUNT_BLOCKED)
        set(edit, edit->digest, (struct account){.state = ACCOUNT_OPEN});
    edit->result = edit->changed > 0 ? "The account can sign in again."
                                     : "The file does not block this account.";
    return TALLY_OK;
}

static enum tally_err confirm_entries(struct edit *edit)
{
    accounts_cover(edit->accounts, edit->oidc);
    edit->changed++;
    edit->result = "The blocks and bindings are confirmed, so all other accounts can sign in.";
    return TALLY_OK;
}

static enum tally_err run_block(struct cli *cli)
{
    if (cli_flag(cli, "confirm") ? cli_any(cli, "sub", "issuer", "lift")
                                 : !cli_flag(cli, "sub"))
        return cli_usage(cli, "name one account with --sub, or give --confirm alone");
    if (cli_flag(cli, "confirm")) return run_edit(cli, NULL, confirm_entries);
    return run_edit(cli, NULL, cli_flag(cli, "lift") ? lift_block : block_account);
}

/* ---- tables ---- */

#define ACCOUNT_OPTIONS(sub_required)                                                          \
    OPTION_TEXT("sub", "TEXT", "the account's claim 'sub'", .required = (sub_required)),       \
        OPTION_TEXT("issuer", "URL",                                                           \
                    "the account's issuer (default: the console's, or the only one)"),         \
        OPTION_TEXT("server-config", "FILE",                                                   \
                    "the server's configuration (default: /etc/tally-server/server.yaml if "   \
                    "it exists, or else server/server.yaml)"),                                 \
        CLI_JSON
#define EXIT_INVALID {TALLY_E_INVALID, "the server has no such issuer, or --sub is invalid"}
#define EXIT_CORRUPT {TALLY_E_CORRUPT, "the accounts file is damaged"}
#define EXIT_IO      {TALLY_E_IO, "the accounts file cannot be read or written"}

static const struct cli_option bind_options[] = {
    OPTION_TEXT("principal", "NAME", "the principal to whom the account belongs",
                .required = true),
    ACCOUNT_OPTIONS(true),
};
static const struct cli_exit bind_exits[] = {
    EXIT_INVALID,
    EXIT_CORRUPT,
    {TALLY_E_NOT_FOUND, "the ledger has no such principal, or the configuration is missing"},
    EXIT_IO,
    {TALLY_E_CONFLICT, "the account is bound to another principal"},
};
const struct cli_command command_account_bind = {
    .name = "account bind",
    CLI_OPTIONS(bind_options),
    .summary = "bind an account of the identity provider to its principal",
    .description =
        "The server then treats the account as that principal, whatever its user name is, so a "
        "suspension ends its sessions, tokens and sign-ins. A binding gives no access that the "
        "server's rules do not give. The person sees the issuer and the sub under 'Account' in "
        "the console and in the output of 'tally login'.\n\n"
        "Run the command on the server's machine. It asks the server's nodes whether the "
        "principal "
        "exists, and changes the server's accounts file, which needs no restart. Nothing is "
        "recorded in the ledger.",
    .examples = "tally account bind --principal=p7f3 --sub=4711",
    CLI_EXITS(bind_exits),
    .run = run_bind,
};

static const struct cli_option erase_options[] = {
    OPTION_TEXT("principal", "NAME", "erase the bindings of this principal"),
    ACCOUNT_OPTIONS(false),
};
static const struct cli_exit erase_exits[] = {EXIT_INVALID, EXIT_CORRUPT, EXIT_IO};
const struct cli_command command_account_erase = {
    .name = "account erase",
    CLI_OPTIONS(erase_options),
    .summary = "erase the binding of an account, and keep the account blocked",
    .description = "Removes the issuer, the sub and the principal from the server's accounts "
                   "file. A digest "
                   "of the account remains, with which the server refuses it until it is bound "
                   "again, even "
                   "if the principal is active or is reinstated.",
    .examples = "tally account erase --principal=p7f3",
    CLI_EXITS(erase_exits),
    .run = run_erase,
};

static const struct cli_option block_options[] = {
    OPTION_FLAG("lift", "let a blocked account sign in again"),
    OPTION_FLAG("confirm",
                "confirm that no block or binding is missing, and admit the other accounts"),
    ACCOUNT_OPTIONS(false),
};
static const struct cli_exit block_exits[] = {
    EXIT_INVALID,
    EXIT_CORRUPT,
    EXIT_IO,
    {TALLY_E_CONFLICT, "--lift names an account whose binding was erased"},
};
const struct cli_command command_account_block = {
    .name = "account block",
    CLI_OPTIONS(block_options),
    .summary = "end the access of one account, such as a reader who is no principal",
    .description =
        "Ends the account's sessions and tokens, and refuses its sign-ins. The server needs no "
        "restart, and everybody else stays signed in. If the account is bound, its binding is "
        "erased. The server's log has the sub of each sign-in after the word 'subject'.\n\n"
        "After 'tally snapshot restore', or when the configuration gets a new issuer, the "
        "server "
        "cannot know whom to refuse, so accounts wait. Repeat the missing blocks and bindings, "
        "and then pass --confirm. After a restore, it also admits the older tokens with full "
        "access, even on a server without sign-in, so first repeat their revocations.\n\n"
        "Run the command on the server's machine. It needs no node, and cannot tell whether "
        "the "
        "provider has such an account.",
    .examples = "tally account block --sub=4712\n"
                "tally account block --sub=4712 --lift\n"
                "tally account block --confirm",
    CLI_EXITS(block_exits),
    .run = run_block,
};
