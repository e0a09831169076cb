/* `tally gateway token`: creates or revokes a bearer token. */
#include <jansson.h>

#include "base/text/text.h"
#include "cli/cli.h"
#include "crypto/secret.h"
#include "output/out.h"
#include "server/api/tokens.h"

static enum tally_err revoke_token(struct cli *cli)
{
    const char *name = cli_text(cli, "name");
    struct tally_diag diag = {""};

    if (cli_text(cli, "access") != NULL || cli_text(cli, "expires") != NULL ||
        cli_text(cli, "scope") != NULL)
        return cli_invalid(cli, "--revoke cannot be used with --access, --expires or --scope");
    const enum tally_err err = tokens_revoke(cli_text(cli, "tokens"), name, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:b}", "name", name, "revoked", true);
    cli_line(cli, "revoked", "%s", name);
    return TALLY_OK;
}

static enum tally_err create_token(struct cli *cli)
{
    const char *name = cli_text(cli, "name"), *level = cli_text(cli, "access");
    const enum access access = level == NULL ? ACCESS_NONE : access_named(level);
    struct tally_diag diag = {""};
    char token[TOKEN_SIZE], scope[SCOPE_SIZE] = "";
    uint64_t expires_ms = 0;

    if (access == ACCESS_NONE)
        return cli_invalid(
            cli,
            "give --access=gate for a caller that only checks artifacts, or --access=full");
    if (cli_text(cli, "expires") != NULL && cli_time(cli, "expires", &expires_ms) != TALLY_OK)
        return TALLY_E_INVALID;
    if (cli_text(cli, "scope") != NULL &&
        scope_read(cli_text(cli, "scope"), scope, &diag) != TALLY_OK)
        return cli_fail(cli, TALLY_E_INVALID, &diag);
    expires_ms -= expires_ms % 1000;
    enum tally_err err =
        tokens_add(cli_text(cli, "tokens"), name, access, scope, expires_ms, token, &diag);
    if (err != TALLY_OK)
        (void)cli_fail(cli, err, &diag);
    else if (cli_flag(cli, "json"))
        err = cli_json(cli, "{s:s, s:s, s:s, s:s*, s:o*}", "name", name, "access", level,
                       "token", token, "scope", text_or_null(scope), "expires",
                       expires_ms == 0 ? NULL : out_json_time(expires_ms));
    else
        (void)fprintf(cli->output->out, "%s\n", token);
    secret_wipe(token, sizeof token);
    return err;
}

static enum tally_err run(struct cli *cli)
{
    return cli_flag(cli, "revoke") ? revoke_token(cli) : create_token(cli);
}

static const struct cli_option options[] = {
    OPTION_TEXT("tokens", "FILE",
                "token file of the gateway; it is created if it does not exist",
                .required = true),
    OPTION_TEXT("name", "NAME", "name of the token, such as the service that uses it",
                .required = true),
    OPTION_TEXT(
        "access", "gate|full",
        "access level: gate checks artifacts; full also reads the log and submits events"),
    OPTION_TEXT("expires", "WHEN",
                "date such as 2027-12-31, or duration such as 90d (default: never)"),
    OPTION_TEXT("scope", "SCOPE[,...]", SCOPE_HELP),
    OPTION_FLAG("revoke", "revoke the token with this name instead"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an option is invalid, or anyone may write to the file"},
    {TALLY_E_MALFORMED, "a line of the file is invalid"},
    {TALLY_E_NOT_FOUND, "with --revoke: the file has no such token"},
    {TALLY_E_IO, "the file cannot be read or written"},
    {TALLY_E_CONFLICT, "the file already has a token with this name"},
};
const struct cli_command command_gateway_token = {
    .name = "gateway token",
    .arguments = "",
    CLI_OPTIONS(options),
    .summary = "create or revoke a bearer token for the gateway",
    .description = "Prints a new token, and adds its hash to the token file. The token is not "
                   "stored, so it cannot be "
                   "shown again. A running gateway applies a change from its next request on.",
    .examples =
        "tally gateway token --tokens=gateway.tokens --name=serving --access=gate --scope=none "
        ">serving.token\n"
        "tally gateway token --tokens=gateway.tokens --name=serving --revoke",
    CLI_EXITS(exits),
    .run = run,
};
