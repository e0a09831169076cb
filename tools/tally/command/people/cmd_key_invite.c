/* `tally key invite`: the first step before a passkey is enrolled. */
#include <jansson.h>
#include <string.h>

#include "base/text/spelling.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/workflow/workflow.h"
#include "crypto/keys/keyfile.h"
#include "crypto/webauthn.h"
#include "wire/http/url.h"

/* ---- key invite ---------------------------------------------------------------------- */

/* Browsers treat a host as an IP address if its last label is a number. */
static bool is_ip_address(const char *host)
{
    const char *dot = strrchr(host, '.'), *last = dot == NULL ? host : dot + 1;

    return strchr(host, ':') != NULL || text_begins(last, "0x") ||
           (last[0] != '\0' && strspn(last, "0123456789") == strlen(last));
}

/* Returns why passkeys cannot work at this address, or NULL if they can. */
static const char *obstacle(const struct http_url *url)
{
    char origin[HTTP_AUTHORITY_SIZE + sizeof "https://"];

    if (is_ip_address(url->host))
        return http_host_is_loopback(url->host)
                   ? "browsers refuse them at an IP address; use the host name localhost"
                   : "browsers refuse them at an IP address; use the console's host name";
    if (!url->tls && strcmp(url->host, "localhost") != 0)
        return "browsers allow them only over HTTPS; start the console with --tls-cert, or "
               "put it behind an HTTPS proxy";
    (void)snprintf(origin, sizeof origin, "%s://%s", url->tls ? "https" : "http",
                   url->authority);
    if (!webauthn_origin_valid(text_bytes(origin)))
        return "the ledger accepts only https://HOST[:PORT] and http://localhost:PORT, with at "
               "most 128 characters and an ASCII host name";
    return NULL;
}

static enum tally_err run_invite(struct cli *cli)
{
    const char *text = cli->arguments[0];
    const char *principal = workflow_bare_name(SUBJECT_PRINCIPAL, cli_text(cli, "principal"));
    char link[HTTP_AUTHORITY_SIZE + HTTP_URL_SIZE + LIMIT_NAME_SIZE + 32];
    struct http_url url;

    if (!keyfile_name_valid(principal))
        return cli_invalid(
            cli,
            "--principal=%.80s is not a valid id; use at most %d of the characters "
            "a-z 0-9 . _ -%s",
            principal, LIMIT_NAME_SIZE, NAME_REMEDY(principal));
    /* An access link has a query. It is a secret, so the messages do not repeat the URL. */
    if (!(strchr(text, '?') != NULL ? http_url_parse : http_url_parse_base)(text, &url))
        return cli_invalid(
            cli, "the console's URL is not valid; use the address that 'tally console' "
                 "prints, such as https://console.example:7700/");
    const char *reason = obstacle(&url);
    if (reason != NULL)
        return cli_invalid(cli, "passkeys cannot work at %.140s: %s", url.authority, reason);
    (void)snprintf(link, sizeof link, "%s://%s%s#/enrol/%s", url.tls ? "https" : "http",
                   url.authority, url.target, principal);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s}", "principal", principal, "link", link);
    cli_printf(cli, "%s\n", link);
    cli_note(cli,
             "send this link to the person, and compare their code with that of 'tally key "
             "show %s.pub' before you enrol the key",
             principal);
    return TALLY_OK;
}

static const struct cli_option invite_options[] = {
    OPTION_TEXT("principal", "NAME", "id of the principal who will sign with the passkey",
                .required = true),
    CLI_JSON,
};
static const struct cli_exit invite_exits[] = {
    {TALLY_E_INVALID, "the id or the URL is invalid, or passkeys cannot work at that address"},
};
const struct cli_command command_key_invite = {
    .name = "key invite",
    .arguments = "URL",
    CLI_OPTIONS(invite_options),
    .summary = "print a link at which a person creates a passkey",
    .description =
        "URL is the address at which the person opens the console. A passkey works only at the "
        "address where it was created, which must be https://HOST[:PORT] or "
        "http://localhost:PORT. If the console requires access links, pass the person's link "
        "from 'tally console link' as URL.\n\n"
        "The invitation grants nothing, and the command contacts neither the console nor a "
        "node. The page saves the file NAME.pub. The passkey can sign only after an "
        "administrator has enrolled that file with 'tally principal onboard' or 'tally key "
        "enrol'. The person need not be registered yet.",
    .examples = "tally key invite p7f3 https://console.acme.example:7700/",
    CLI_EXITS(invite_exits),
    .run = run_invite,
};
