/* `tally console`: the preset of the server that serves the web console, and its links. */

#include "base/os/clock.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "command/options.h"
#include "crypto/keys/keyfile.h"
#include "server/console/pages.h"
#include "server/console/readers.h"
#include "server/serve/server.h"
#include "submit/submit_receipt.h"
#include "wire/http/url.h"

/* Returns whether anyone who can reach the console from another machine can read it. */
static bool is_public(const struct server_settings *settings)
{
    return settings->access.links_by == NULL && settings->access.proxy_secret_file == NULL &&
           (!http_address_is_loopback(settings->listen.address) ||
            settings->listen.public_url != NULL);
}

static enum tally_err check_options(struct cli *cli, const struct server_settings *settings)
{
    const struct http_listen *web = &settings->listen;
    const char *linkers = settings->access.links_by;

    if (!cli_flag(cli, "cluster"))
        return cli_invalid(cli,
                           "no nodes are specified; pass --cluster=URL or set $TALLY_CLUSTER");
    if ((web->certificate == NULL) != (web->key == NULL))
        return cli_invalid(cli, "--tls-cert and --tls-key must be given together");
    if (linkers != NULL && web->certificate == NULL &&
        (web->public_url == NULL || !text_begins(web->public_url, "https://")))
        return cli_invalid(cli, "--links-by requires --tls-cert and --tls-key, or an https "
                                "--public-url, because browsers store "
                                "an access link only over HTTPS");
    if (cli_flag(cli, "cert") && is_public(settings))
        return cli_invalid(cli,
                           "with a reader certificate, this console would show a restricted "
                           "ledger to everyone who can reach it; add --links-by or "
                           "--proxy-secret-file");
    if (cli_flag(cli, "documents") && is_public(settings))
        return cli_invalid(cli,
                           "with --documents, this console would show reports, comments and "
                           "names to everyone who can reach it; add --links-by or "
                           "--proxy-secret-file");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const char *file = cli_text(cli, "save-verifier");
    struct server_settings settings = options_server(cli, "127.0.0.1:7700");
    struct tally_diag diag = {""};

    if (file != NULL) {
        if (receipt_file_protect(cli->output, file, true) != TALLY_OK) return TALLY_E_CONFLICT;
        return cli_status(cli, page_save_verifier(file, &diag), &diag);
    }
    settings.console = true;
    settings.api.documents = cli_text(cli, "documents");
    settings.access.proxy_secret_file = cli_text(cli, "proxy-secret-file");
    settings.read_only = cli_flag(cli, "read-only");
    settings.access.links_by = cli_text(cli, "links-by");
    settings.access.anonymous = settings.access.links_by == NULL ? ACCESS_FULL : ACCESS_NONE;
    settings.access.proxy = settings.access.anonymous;
    settings.access.ignores_tokens = true;
    settings.access.secret_path =
        cli_flag(cli, "cert") && !cli_any(cli, "links-by", "proxy-secret-file");
    const enum tally_err err = check_options(cli, &settings);

    return err == TALLY_OK ? server_run(cli->output, &settings) : err;
}

static const struct cli_option options[] = {
    HTTP_OPTION_LISTEN("127.0.0.1:7700"),
    OPTION_TEXT(
        "tls-cert", "FILE",
        "serve HTTPS with this PEM certificate chain, which browsers must trust; the file "
        "is reloaded when it changes"),
    OPTION_TEXT("tls-key", "FILE", "private key of the certificate, in PEM format"),
    OPTION_TEXT("links-by", "FILE[,FILE]",
                "require an access link signed by one of these public keys, such as alice.pub "
                "(default: anyone who can connect may read an open ledger)"),
    OPTION_TEXT("documents", "DIR",
                "show the model cards, reports, comments and names in this document store to "
                "every reader of the console (default: none); serving other machines then "
                "requires --links-by or --proxy-secret-file"),
    OPTION_FLAG("read-only",
                "do not forward signed events to the ledger, and store no comments"),
    HTTP_OPTION_PUBLIC_URL,
    HTTP_OPTION_PROXY_SECRET,
    RUNTIME_OPTIONS,
    OPTION_TEXT("save-verifier", "FILE",
                "write the receipt verifier as a self-contained HTML file, and exit"),
    CLI_CLUSTER_AS(.required = false),
    CLI_CA,
    CLI_TRUST("trust file of the ledger, which the console offers to browsers for verifying "
              "receipts"),
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a non-local address has no usable certificate, or the nodes or their "
                      "certificates are not specified"},
    {TALLY_E_NOT_FOUND,
     "a path in --links-by, --documents or --proxy-secret-file does not exist"},
    {TALLY_E_IO, "the address cannot be bound, or a file cannot be read or written"},
    {TALLY_E_CONFLICT, "--save-verifier names a key, a trust file or a receipt"},
};
const struct cli_command command_console = {
    .name = "console",
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "serve a web console for the ledger",
    .description =
        "Prints the URL of the console and serves it until you press Ctrl-C. The console shows "
        "pending requests, live deployments and the history of each model. The browser "
        "verifies the receipts of the displayed records against the trust file. With a reader "
        "certificate, the URL contains a secret, without which the console shows nothing of a "
        "restricted ledger.\n\n"
        "People can approve, reject, quarantine and revoke with their passkeys. The console "
        "holds no signing key, and only forwards the events that they sign. With --read-only, "
        "or without a trust file, it forwards nothing.\n\n"
        "To serve other machines, pass --tls-cert and --tls-key. Users must then open the "
        "console by a host name that is in the certificate. To restrict access, pass "
        "--links-by and create access links with 'tally console link'.\n\n"
        "Behind a reverse proxy, pass --public-url. If the proxy authenticates users, also "
        "pass --proxy-secret-file, so that nobody can bypass it.\n\n"
        "The file that --save-verifier writes verifies receipts in any browser, without a node "
        "or a network connection.",
    .examples = "tally console\n"
                "tally console --listen=0.0.0.0:7700 --tls-cert=console.crt "
                "--tls-key=console.key --links-by=alice.pub\n"
                "tally console --public-url=https://acme.example/tally/ "
                "--proxy-secret-file=proxy.secret\n"
                "tally console --save-verifier=verifier.html",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- access links ------------------------------------------------------------------------ */

/* `tally console link`: creates a signed access link for a console that requires one. */

static enum tally_err run_link(struct cli *cli)
{
    const char *url = cli->arguments[0], *name = cli_text(cli, "for");
    struct http_url parsed;
    struct link link = {.until_s = 0};
    struct tally_diag diag = {""};
    uint64_t until_ms = 0;
    char text[LINK_TEXT_SIZE];

    if (!http_url_parse_base(url, &parsed) || !parsed.tls)
        return cli_invalid(
            cli, "'%s' is not a valid console URL; use the form https://console.example:7700/",
            url);
    if (!keyfile_name_valid(name))
        return cli_invalid(
            cli, "--for=%s is not a valid name; use only the characters a-z 0-9 . _ -%s", name,
            NAME_REMEDY(name));
    if (cli_flag(cli, "scope") &&
        scope_read(cli_text(cli, "scope"), link.scope, &diag) != TALLY_OK)
        return cli_fail(cli, TALLY_E_INVALID, &diag);
    enum tally_err err = cli_time(cli, "until", &until_ms);

    if (err == TALLY_OK) err = options_load_key(cli);
    if (err != TALLY_OK) return err;
    (void)snprintf(link.name, sizeof link.name, "%s", name);
    link.until_s = until_ms / 1000;
    link.issued_ms = clock_wall_ms();
    err = link_sign(&link, parsed.host, &cli->key.signer, text, &diag);
    keyfile_user_wipe(&cli->key);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    cli_printf(cli, "https://%s%s?link=%s\n", parsed.authority, parsed.target, text);
    return TALLY_OK;
}

static const struct cli_option link_options[] = {
    OPTION_TEXT("key", "FILE",
                "secret key whose public key is listed in the console's --links-by option",
                .required = true, .variable = "TALLY_KEY"),
    OPTION_TEXT("for", "NAME",
                "name of the person who receives the link; use the principal's name, so that a "
                "suspension ends the link",
                .required = true),
    OPTION_TEXT("until", "TIME",
                "expiry of the link: a date such as 2027-12-31, or a duration such as 30d",
                .required = true),
    OPTION_TEXT("scope", "SCOPE[,...]", SCOPE_HELP),
};
static const struct cli_exit link_exits[] = {
    {TALLY_E_INVALID, "the URL is not an HTTPS address, the name or the scope is invalid, or "
                      "the expiry is in the past"},
    {TALLY_E_NOT_FOUND, "the key file does not exist"},
};
const struct cli_command command_console_link = {
    .name = "console link",
    .arguments = "URL",
    CLI_OPTIONS(link_options),
    .summary = "create an access link for a console",
    .description =
        "Prints a signed URL. Anyone who opens the URL can read that console until "
        "the link expires, so send it as carefully as a password. The command works "
        "offline: it contacts neither the console nor a node.\n\n"
        "A single link cannot be revoked. Removing your key from the console's "
        "--links-by option invalidates all the links that you signed. The server "
        "also refuses a link while its holder or its signer is suspended, and for good "
        "if either is later suspended for a compromise or the signing key is declared "
        "compromised.",
    .examples = "tally console link --key=alice --for=carol --until=30d "
                "https://console.acme.example:7700/",
    CLI_EXITS(link_exits),
    .run = run_link,
};
