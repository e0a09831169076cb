/* `tally invite`: prints the link with which others join the caller's ledger. */
#include <jansson.h>

#include "base/fail.h"
#include "base/scoped.h"
#include "command/contexts/link.h"
#include "crypto/hash.h"
#include "server/serve/invitation.h"
#include "wire/http/server_credential.h"

/* Finds the first invitation that a newcomer could use. */
static enum tally_err find_link(struct cli *cli, struct bytes trust, struct join_link *link,
                                struct tally_diag *diag)
{
    struct invitations all = {};
    enum tally_err err = TALLY_E_NOT_FOUND;
    bool has_trust = false;

    invitations_add_pinned(&all, trust, server_authority(&link->server.url), cli->region);
    invitations_add_plain(&all, trust, cli->region);
    for (uint32_t i = 0; i < all.count && (err == TALLY_E_NOT_FOUND || err == TALLY_E_MISMATCH);
         i++) {
        hash_sha256(all.texts[i].data, all.texts[i].size, &link->fingerprint);
        err = link_download(cli, link, diag);
        has_trust = err != TALLY_E_NOT_FOUND;
    }
    if (!has_trust)
        return fail(diag, err,
                    "the server has another trust file than yours; run 'tally trust update' on "
                    "the older "
                    "one, or give the server a copy of yours");
    if (err == TALLY_E_MISMATCH && link->trust_text.size > 0)
        return fail(diag, TALLY_E_INVALID,
                    "a newcomer could not verify the server's certificate; set TALLY_LOG_CA to "
                    "its authority, and 'log_ca' in server.yaml too");
    return err;
}

static enum tally_err run(struct cli *cli)
{
    struct join_link *link = region_zalloc(cli->region, 1, sizeof *link);
    char address[LIMIT_URL_SIZE + 1];
    struct tally_diag diag = {""};
    struct bytes trust;

    TRY(cli_status(cli,
                   disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, cli->arena,
                                   &trust, &diag),
                   &diag));
    if (!server_address_of_trust(cli_text(cli, "trust"), address))
        return cli_invalid(
            cli, "the trust file names no server, through which people join; set one up with "
                 "'tally serve init', and name it with 'tally trust documents URL'");
    TRY(cli_status(cli, server_address_parse(address, &link->server, &diag), &diag));
    TRY(cli_status(cli, find_link(cli, trust, link, &diag), &diag));
    if (!link->keys_read)
        cli_note(cli,
                 "warning: the server does not let enrolled keys read; set 'enrolled_keys: "
                 "true' in the section 'access' of server.yaml");
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:s}", "link", link_text(cli, link), "link_code",
                        link_code(cli, link));
    cli_line(cli, nullptr, "%s", link_text(cli, link));
    (void)fflush(cli->output->out);
    cli_note(cli,
             "a newcomer runs 'tally join LINK --as=NAME', and compares this code with you: %s",
             link_code(cli, link));
    return TALLY_OK;
}

static const struct cli_option options[] = {
    CLI_TRUST("the ledger's trust file", .required = true),
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the trust file names no server, or a newcomer could not verify it"},
    {TALLY_E_NOT_FOUND, "your trust file is missing, or the server has another one"},
    {TALLY_E_IO, "the server cannot be reached"},
};
const struct cli_command command_invite = {
    .name = "invite",
    CLI_OPTIONS(options),
    .summary = "print the link with which a person or a service joins the ledger",
    .description =
        "The link has the server's address, and a fingerprint of your trust file and of the "
        "server's private certificate, if any. The command tries it first. One link serves "
        "everybody, until one of those files changes.\n\n"
        "The link is no secret. It gives only the trust file, and admits nobody: the "
        "administrators do that with 'tally principal onboard'.",
    .examples = "tally invite",
    CLI_EXITS(exits),
    .run = run,
};
