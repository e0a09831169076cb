/* The command 'tally login'.
 *
 * The person signs in with a browser, which may be on another machine, and pastes the token
 * that the server then shows. The token is saved only after the server has accepted it. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "command/options.h"
#include "crypto/keys/passphrase.h"
#include "crypto/secret.h"
#include "server/sign_in/sign_in.h"
#include "wire/http/client.h"
#include "wire/http/saved_login.h"
#include "wire/http/server_address.h"
#include "wire/http/server_credential.h"

enum { TYPED_SIZE = PASSPHRASE_SIZE_MAX + 1 };

/* Asks the server about the caller with this token, which may be NULL. The result is kept by
 * the command, and is NULL if the reply is not the server's status. */
static enum tally_err ask_status(struct cli *cli, const struct server_address *server,
                                 const char *token, const json_t **ret_status)
{
    char authorization[sizeof "Bearer " + TYPED_SIZE];
    const struct http_field header = {"Authorization", authorization};
    bool untrusted = false;
    const struct http_call call = {
        .method = "GET",
        .url = region_printf(cli->region, "%s" SIGN_IN_STATUS_PATH, server->text),
        .headers = {&header, token == NULL ? 0 : 1},
        .ca_file = server_authority(&server->url),
        .timeout_ms = options_timeout_ms(cli, CLUSTER_TIMEOUT_S),
        .ret_untrusted = &untrusted};
    struct tally_diag diag = {""};
    struct http_reply reply;

    (void)snprintf(authorization, sizeof authorization, "Bearer %s",
                   token == NULL ? "" : token);
    const enum tally_err err = http_call(&call, &reply, &diag);

    secret_wipe(authorization, sizeof authorization);
    if (err != TALLY_OK)
        return cli_failf(cli, err, "cannot ask %s: %s%s", server->text, diag.text,
                         untrusted ? "; set TALLY_LOG_CA to trust a private authority" : "");
    *ret_status =
        reply.status == 200 ? cli_keep(cli, json_loadb(reply.body, reply.size, 0, NULL)) : NULL;
    free(reply.body);
    if (reply.status < 500 && reply.status != 429) return TALLY_OK;
    return cli_failf(cli, TALLY_E_BUSY, "%s cannot answer now (status %u); try again",
                     server->text, reply.status);
}

static enum tally_err check_server(struct cli *cli, const struct server_address *server)
{
    const json_t *status = NULL;
    const enum tally_err err = ask_status(cli, server, NULL, &status);

    if (err != TALLY_OK || out_true_in(status, "login")) return err;
    return cli_invalid(
        cli,
        "%s offers no sign-in with a provider; ask its operator, or use a reader "
        "certificate or TALLY_TOKEN",
        server->text);
}

/* Anything else that was pasted, such as a password, is not sent to the server. */
static enum tally_err read_token(struct cli *cli, char ret_token[TYPED_SIZE])
{
    struct tally_diag diag = {""};
    struct passphrase typed = {.size = 0};

    if (!isatty(STDIN_FILENO)) {
        if (fgets(ret_token, TYPED_SIZE, stdin) == NULL) ret_token[0] = '\0';
    } else if (passphrase_ask("Token: ", &typed, &diag) == TALLY_OK) {
        (void)snprintf(ret_token, TYPED_SIZE, "%.*s", (int)typed.size,
                       (const char *)typed.data);
    }
    secret_wipe(&typed, sizeof typed);
    const char *start = ret_token + strspn(ret_token, " \t");

    memmove(ret_token, start, strlen(start) + 1);
    ret_token[strcspn(ret_token, " \t\r\n")] = '\0';
    if (saved_login_is_token(ret_token)) return TALLY_OK;
    return cli_invalid(cli, "no token was given; copy the whole line that begins with '%s'",
                       LOGIN_TOKEN_PREFIX);
}

static enum tally_err save(struct cli *cli, const struct server_address *server,
                           const char *token)
{
    const json_t *status = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = ask_status(cli, server, token, &status);

    if (err != TALLY_OK) return err;
    const char *name = out_text_or_null(status, "name");
    const char *refusal = out_text_or_null(status, "refusal");
    const long long expires_ms = out_number_in(status, "expires_ms");

    if (!out_true_in(status, "admitted") || name == NULL || expires_ms <= 0)
        return cli_failf(cli, TALLY_E_ACCESS, "nothing was saved: %s",
                         refusal != NULL ? refusal : "the server does not accept the token");
    err = saved_login_write(&server->url, NULL, token, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    json_t *account = json_object_get(status, "account");

    if (cli->output->json)
        return cli_json(cli, "{s:s, s:s, s:O*, s:o, s:o}", "server", server->text, "name", name,
                        "account", account, "expires", out_json_time((uint64_t)expires_ms),
                        "expires_ms", out_json_number((uint64_t)expires_ms));
    cli_line(cli, NULL, "Signed in to %s as %s until %s.", server->text, name,
             OUT_TIME_S((uint64_t)expires_ms / 1000));
    if (account != NULL)
        cli_line(cli, NULL, "Your account has the issuer %s and the sub %s (%s).",
                 out_text_in(account, "issuer"), out_text_in(account, "sub"),
                 out_true_in(account, "bound") ? "bound to that principal"
                                               : "bound to no principal");
    return TALLY_OK;
}

static enum tally_err forget(struct cli *cli, const struct server_address *server)
{
    struct tally_diag diag = {""};
    const enum tally_err err = saved_login_remove(&server->url, NULL, &diag);

    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return cli_fail(cli, err, &diag);
    if (cli->output->json)
        return cli_json(cli, "{s:s, s:b}", "server", server->text, "removed", err == TALLY_OK);
    cli_line(cli, NULL,
             err == TALLY_OK ? "Removed the token for %s." : "No token for %s is saved.",
             server->text);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    static const char *const earlier[] = {"TALLY_TOKEN", "TALLY_TOKEN_FILE", "TALLY_CERT"};
    const char *address = cli_text(cli, "cluster");
    struct tally_diag diag = {""};
    struct server_address server;
    char token[TYPED_SIZE] = "";

    if (!server_is_address(address))
        return cli_invalid(cli, "a sign-in works only with the server's address, and not with "
                                "the nodes'; set TALLY_CLUSTER=https://HOST");
    enum tally_err err = server_address_parse(address, &server, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "forget")) return forget(cli, &server);
    err = check_server(cli, &server);
    if (err != TALLY_OK) return err;
    cli_note(cli,
             "open %s" SIGN_IN_TOKEN_PATH " in a browser, sign in, and paste the token here",
             server.text);
    err = read_token(cli, token);
    if (err == TALLY_OK) err = save(cli, &server, token);
    secret_wipe(token, sizeof token);
    for (size_t i = 0; err == TALLY_OK && i < COUNT(earlier); i++)
        if (text_or_null(getenv(earlier[i])) != NULL)
            cli_note(cli, "warning: %s takes precedence over this sign-in; unset it",
                     earlier[i]);
    return err;
}

static const struct cli_option options[] = {
    OPTION_URLS("cluster", "URL", "the server's address (default: the one in the trust file)",
                .required = true, .variable = "TALLY_CLUSTER"),
    CLI_TRUST("trust file that names the server"),
    OPTION_FLAG("forget", "remove the saved token; a copy of it stays valid until it expires"),
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the server offers no sign-in, or the input is not a token"},
    {TALLY_E_BUSY, "the server cannot answer now"},
    {TALLY_E_IO, "the server cannot be reached, or the token cannot be saved"},
    {TALLY_E_ACCESS, "the server does not accept the token"},
};
const struct cli_command command_login = {
    .name = "login",
    CLI_OPTIONS(options),
    .summary = "sign in to the server with your identity provider",
    .description =
        "Prints an address to open in a browser, on this machine or another. After you have "
        "signed in there, the server shows a token. The command reads that token from the "
        "terminal or from its standard input, has the server confirm it, and saves it in "
        "~/.local/share/tally/logins.\n\n"
        "Commands and libraries that use this server's address then need no reader "
        "certificate. "
        "The token gives the access of a session in the console, and lasts as long. It signs "
        "nothing, so events still need your key.",
    .examples = "tally login\n"
                "tally login --cluster=https://tally.acme.example\n"
                "tally login --forget",
    CLI_EXITS(exits),
    .run = run,
};
