/* `tally gateway`: the preset of the server that serves the HTTP API, and its tokens. */
#include <jansson.h>

#include "base/os/clock.h"
#include "base/text/text.h"
#include "command/options.h"
#include "crypto/secret.h"
#include "server/api/routes.h"
#include "server/api/tokens.h"
#include "server/serve/server.h"
#include "wire/http/url.h"

enum { MIB = 1024 * 1024 };

static enum tally_err check_needs(struct cli *cli, const char *address)
{
    static const char *const needs[][2] = {{"tls-cert", "tls-key"},
                                           {"tls-key", "tls-cert"},
                                           {"client-ca", "tls-cert"},
                                           {"full-clients", "client-ca"},
                                           {"gate-clients", "client-ca"},
                                           {"proxy-access", "proxy-secret-file"},
                                           {"upload-quota", "documents"},
                                           {"upload-size", "upload-quota"},
                                           {"key", "state"},
                                           {"state", "key"},
                                           {"key", "tokens"},
                                           {"key", "trust"}};
    enum tally_err err = TALLY_OK;

    if (!cli_flag(cli, "cluster"))
        err = cli_invalid(cli,
                          "no nodes are specified; pass --cluster=URL or set $TALLY_CLUSTER");
    for (size_t i = 0; i < COUNT(needs); i++)
        if (cli_flag(cli, needs[i][0]) && !cli_flag(cli, needs[i][1]))
            err = cli_invalid(cli, "--%s requires --%s", needs[i][0], needs[i][1]);
    if (err != TALLY_OK) return err;
    if (!http_address_is_loopback(address) && !cli_flag(cli, "tls-cert"))
        return cli_invalid(
            cli,
            "--listen=%s is not a loopback ADDRESS:PORT, so it requires HTTPS; add "
            "--tls-cert=FILE --tls-key=FILE",
            address);
    return TALLY_OK;
}

static enum tally_err read_access(struct cli *cli, const char *option, enum access *ret_access)
{
    const char *text = cli_text(cli, option);

    *ret_access = text == NULL ? ACCESS_NONE : access_named(text);
    if (text == NULL || *ret_access != ACCESS_NONE) return TALLY_OK;
    return cli_invalid(cli, "--%s=%s: the value must be gate or full", option, text);
}

static enum tally_err read_callers(struct cli *cli, const char *address,
                                   struct access_settings *callers)
{
    enum tally_err err = read_access(cli, "proxy-access", &callers->proxy);

    if (err == TALLY_OK) err = read_access(cli, "anonymous", &callers->anonymous);
    if (err != TALLY_OK) return err;
    callers->tokens = cli_text(cli, "tokens");
    callers->client_ca = cli_text(cli, "client-ca");
    callers->full_clients = cli_text(cli, "full-clients");
    callers->gate_clients = cli_text(cli, "gate-clients");
    const bool certificates = callers->full_clients != NULL || callers->gate_clients != NULL;

    if (callers->client_ca != NULL && !certificates)
        return cli_invalid(cli, "--client-ca requires --full-clients or --gate-clients");
    if (callers->tokens == NULL && !certificates && callers->proxy == ACCESS_NONE &&
        callers->anonymous == ACCESS_NONE)
        return cli_invalid(
            cli, "no caller would have access; create a token with 'tally gateway token' "
                 "and pass --tokens=FILE, or use --client-ca, --proxy-access or --anonymous");
    if (callers->anonymous == ACCESS_FULL &&
        (!http_address_is_loopback(address) || cli_any(cli, "public-url", "upload-quota")))
        return cli_invalid(
            cli, "--anonymous=full requires a loopback address, and cannot be used with "
                 "--public-url or --upload-quota; use --tokens instead");
    return TALLY_OK;
}

/* Every caller with full access can sign as the service, so only a local token may grant it. */
static enum tally_err check_sidecar(struct cli *cli, const char *address)
{
    const char *excluded = cli_first_given(cli, "public-url", "full-clients", "proxy-access");
    const char *anonymous = cli_text(cli, "anonymous");

    if (!cli_flag(cli, "key")) return TALLY_OK;
    if (!http_address_is_loopback(address))
        return cli_invalid(cli,
                           "--key requires a loopback address, but --listen is %s; other "
                           "machines can sign for themselves with /v1/drafts and /v1/batches",
                           address);
    if (excluded != NULL)
        return cli_invalid(cli,
                           "--key cannot be used with --%s, because only local callers with "
                           "a token may sign",
                           excluded);
    if (anonymous != NULL && access_named(anonymous) == ACCESS_FULL)
        return cli_invalid(cli,
                           "--key cannot be used with --anonymous=full, because only callers "
                           "with a token may sign");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct server_settings settings = options_server(cli, "127.0.0.1:7800");

    if (cli_flag(cli, "openapi")) return out_json(cli->output, openapi_describe(false));
    settings.gateway = true;
    settings.api.documents = cli_text(cli, "documents");
    settings.access.proxy_secret_file = cli_text(cli, "proxy-secret-file");
    settings.connections = (unsigned)cli_number(cli, "connections", SERVER_CONNECTIONS);
    settings.upload_quota = cli_number(cli, "upload-quota", 0) * MIB;
    settings.upload_size = (size_t)cli_number(cli, "upload-size", SERVER_UPLOAD_MIB) * MIB;
    settings.key_access = cli_flag(cli, "enrolled-keys");
    settings.keys_read_all = cli_flag(cli, "keys-read-all");
    settings.sidecar_key = cli_text(cli, "key");
    settings.sidecar_state = cli_text(cli, "state");
    enum tally_err err = check_needs(cli, settings.listen.address);

    if (err == TALLY_OK) err = check_sidecar(cli, settings.listen.address);
    if (err == TALLY_OK) err = read_callers(cli, settings.listen.address, &settings.access);
    return err == TALLY_OK ? server_run(cli->output, &settings) : err;
}

static const struct cli_option options[] = {
    HTTP_OPTION_LISTEN("127.0.0.1:7800"),
    HTTP_OPTION_TLS_CERT,
    HTTP_OPTION_TLS_KEY,
    OPTION_TEXT(
        "tokens", "FILE",
        "accept the bearer tokens in this file of 'tally gateway token'; it is reloaded "
        "when it changes"),
    OPTION_TEXT("client-ca", "FILE", "PEM file with the issuers of callers' certificates"),
    OPTION_TEXT("full-clients", "NAME[,NAME]",
                "give full access to certificates with one of these subject alternative names"),
    OPTION_TEXT("gate-clients", "NAME[,NAME]",
                "give the access level gate to certificates with one of these names"),
    HTTP_OPTION_PUBLIC_URL,
    HTTP_OPTION_PROXY_SECRET,
    OPTION_TEXT(
        "proxy-access", "gate|full",
        "access level of a request that has the proxy's secret but no token (default: none)"),
    OPTION_TEXT(
        "anonymous", "gate|full",
        "access level of a request without credentials (default: none); full requires a "
        "loopback address. On a restricted ledger, such a request can only check"),
    OPTION_TEXT("documents", "DIR", "serve the documents of this store (default: none)"),
    OPTION_FLAG("enrolled-keys",
                "let every person or service with an enrolled key use the documents without a "
                "token; it reads those of the subjects that its roles cover"),
    OPTION_FLAG(
        "keys-read-all",
        "with --enrolled-keys, let every key read all documents, whatever its roles are"),
    OPTION_NUMBER("upload-quota", "MIB", 1, SERVER_QUOTA_MIB_MAX,
                  "let each caller with full access upload this many MiB of documents a day "
                  "(default: no uploads)"),
    OPTION_NUMBER("upload-size", "MIB", 1, DOCUMENT_SIZE_MAX / MIB,
                  "size limit of an uploaded document (default 16)"),
    OPTION_TEXT("key", "FILE",
                "act as a service's sidecar, and sign the commands of callers with this key; "
                "requires --state, --tokens and a loopback address"),
    OPTION_TEXT("state", "DIR",
                "folder in which a sidecar keeps its events for a day, so that retries are "
                "idempotent"),
    OPTION_NUMBER(
        "connections", "N", 2, SERVER_CONNECTIONS_MAX,
        "serve this many connections at once, of which half may wait for records (default "
        "256)"),
    RUNTIME_OPTIONS,
    OPTION_FLAG("openapi", "print the OpenAPI 3.1 description, and exit"),
    CLI_CLUSTER_AS(.required = false),
    CLI_CA,
    CLI_TRUST(
        "trust file against which the gateway verifies proofs; it is reloaded when it changes"),
    OPTION_DURATION("timeout", "DURATION", 1, 60,
                    "give up on a request to the nodes after this time (default 10s)"),
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "the options would give nobody access, or would expose the ledger to a network"},
    {TALLY_E_MALFORMED, "a line of the token file is invalid"},
    {TALLY_E_NOT_FOUND, "the token file, the trust file or the document store does not exist"},
    {TALLY_E_BUSY, "another gateway is using the folder of --state"},
    {TALLY_E_IO, "the address cannot be bound, or a file cannot be read"},
};
const struct cli_command command_gateway = {
    .name = "gateway",
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "serve the ledger as a JSON API over HTTP",
    .description =
        "Prints the URL of the API and serves it until you press Ctrl-C. Programs in any "
        "language can then check artifacts, read and follow the log, and submit events. GET "
        "/v1/openapi.json describes the routes.\n\n"
        "A caller has a bearer token or a client certificate, or comes through a proxy. The "
        "access level gate permits checks, and full permits everything. Nobody has access "
        "unless an option grants it. With --documents and --enrolled-keys, an enrolled key "
        "gives access to the documents.",
    .examples = "tally gateway --tokens=gateway.tokens\n"
                "tally gateway --listen=0.0.0.0:7800 --tls-cert=gateway.crt "
                "--tls-key=gateway.key --tokens=gateway.tokens\n"
                "tally gateway --tokens=gateway.tokens --key=ci --state=gateway-state\n"
                "tally gateway --openapi",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- tokens ------------------------------------------------------------------------------ */

/* `tally gateway token`: creates or revokes a bearer token. */

static enum tally_err revoke_token(struct cli *cli)
{
    const char *name = cli_text(cli, "name");
    struct tally_diag diag = {""};

    if (cli_any(cli, "access", "expires", "scope", "for"))
        return cli_invalid(
            cli, "--revoke cannot be used with --for, --access, --expires or --scope");
    const enum tally_err err = tokens_revoke(cli_text(cli, "tokens"), name, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:b}", "name", name, "revoked", true);
    cli_line(cli, NULL, "Revoked the token %s.", name);
    return TALLY_OK;
}

/* The result is 0 for a token that never expires. */
static enum tally_err choose_expiry(struct cli *cli, uint64_t *ret_ms)
{
    struct tally_diag diag = {""};

    if (cli_flag(cli, "expires")) return cli_time(cli, "expires", ret_ms);
    const enum tally_err err = tokens_lifetime(cli_text(cli, "tokens"), ret_ms, &diag);

    if (*ret_ms != 0) *ret_ms += clock_wall_ms();
    return cli_status(cli, err, &diag);
}

static enum tally_err run_token(struct cli *cli)
{
    const char *name = cli_text(cli, "name"), *level = cli_text(cli, "access");
    const enum access access = level == NULL ? ACCESS_NONE : access_named(level);
    struct tally_diag diag = {""};
    char token[TOKEN_SIZE], scope[SCOPE_SIZE] = "";
    char person[LIMIT_NAME_SIZE + 1];
    uint64_t expires_ms = 0;

    if (cli_flag(cli, "revoke")) return revoke_token(cli);
    if (access == ACCESS_NONE)
        return cli_invalid(
            cli,
            "give --access=gate for a caller that only checks artifacts, or --access=full");
    enum tally_err err = choose_expiry(cli, &expires_ms);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "scope") && scope_read(cli_text(cli, "scope"), scope, &diag) != TALLY_OK)
        return cli_fail(cli, TALLY_E_INVALID, &diag);
    if (options_person(cli, person) != TALLY_OK) return TALLY_E_INVALID;
    expires_ms -= expires_ms % 1000;
    err = tokens_add(cli_text(cli, "tokens"), name, person, access, scope, expires_ms, token,
                     &diag);
    if (err != TALLY_OK)
        (void)cli_fail(cli, err, &diag);
    else if (cli_flag(cli, "json"))
        err = cli_json(cli, "{s:s, s:s, s:s, s:s*, s:s*, s:o*}", "name", name, "access", level,
                       "token", token, "person", text_or_null(person), "scope",
                       text_or_null(scope), "expires",
                       expires_ms == 0 ? NULL : out_json_time(expires_ms));
    else
        cli_printf(cli, "%s\n", token);
    if (err == TALLY_OK && expires_ms != 0 && !cli_any(cli, "expires", "json"))
        cli_note(cli, "the token expires at %s, after the file's default lifetime",
                 OUT_TIME_MS(expires_ms));
    if (err == TALLY_OK && person[0] != '\0' && !cli_flag(cli, "json"))
        cli_note(cli,
                 "'%s' must be exactly the principal's name, or a suspension will not stop the "
                 "token; this command does not check the name",
                 person);
    secret_wipe(token, sizeof token);
    return err;
}

static const struct cli_option token_options[] = {
    OPTION_TEXT("tokens", "FILE",
                "token file of the gateway; it is created if it does not exist",
                .required = true),
    OPTION_TEXT("name", "NAME", "name of the token, such as the service that uses it",
                .required = true),
    OPTION_TEXT(
        "access", "gate|full",
        "access level: gate checks artifacts; full also reads the log and submits events"),
    OPTION_TEXT("expires", "WHEN",
                "date such as 2027-12-31, or duration such as 90d (default: the duration in "
                "the file's line '" TOKENS_LIFETIME "', or else never)"),
    OPTION_TEXT("scope", "SCOPE[,...]", SCOPE_HELP),
    OPTION_TEXT("for", "PERSON",
                "exact name of the principal to whom the token belongs; the server refuses the "
                "token while that principal is suspended"),
    OPTION_FLAG("revoke", "revoke the token with this name instead"),
    CLI_JSON,
};
static const struct cli_exit token_exits[] = {
    {TALLY_E_INVALID, "an option is invalid, or anyone may write to the file"},
    {TALLY_E_MALFORMED, "a line of the file is invalid"},
    {TALLY_E_NOT_FOUND, "with --revoke: the file has no such token"},
    {TALLY_E_IO, "the file cannot be read or written"},
    {TALLY_E_CONFLICT, "the file already has a token with this name"},
};
const struct cli_command command_gateway_token = {
    .name = "gateway token",
    CLI_OPTIONS(token_options),
    .summary = "create or revoke a bearer token for the gateway",
    .description = "Prints a new token, and adds its hash to the token file. The token is not "
                   "stored, so it cannot be "
                   "shown again. A running gateway applies a change from its next request on.",
    .examples =
        "tally gateway token --tokens=gateway.tokens --name=serving --access=gate --scope=none "
        ">serving.token\n"
        "tally gateway token --tokens=gateway.tokens --name=serving --revoke",
    CLI_EXITS(token_exits),
    .run = run_token,
};
