#include "command/contexts/link.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "command/options.h"
#include "formats/note/trust_edit.h"
#include "server/serve/invitation.h"
#include "wire/http/key_login.h"

enum tally_err link_parse(struct cli *cli, const char *text, struct join_link *ret_link,
                          struct tally_diag *diag)
{
    text += strspn(text, " \t");
    text = region_printf(cli->region, "%.*s", (int)strcspn(text, " \t"), text);
    const char *hex = text_last_segment(text);
    const char *head = region_printf(cli->region, "%.*s", (int)(hex - text), text);

    if (!server_is_address(text) || !text_ends(head, INVITATION_PATH) ||
        !bytes_unhex(hex, strlen(hex), ret_link->fingerprint.bytes, TALLY_HASH_BYTES))
        return fail(diag, TALLY_E_INVALID,
                    "the link must be https://SERVER" INVITATION_PATH
                    " and 64 digits; copy all "
                    "of it from the output of 'tally invite'");
    return server_address_parse(
        region_printf(cli->region, "%.*s", (int)(strlen(head) - strlen(INVITATION_PATH)), head),
        &ret_link->server, diag);
}

const char *link_text(struct cli *cli, const struct join_link *link)
{
    return region_printf(cli->region, "%s" INVITATION_PATH "%s", link->server.text,
                         OUT_HEX(link->fingerprint.bytes));
}

const char *link_code(struct cli *cli, const struct join_link *link)
{
    return public_code_of(&link->fingerprint, region_alloc(cli->region, PUBLIC_FILE_CODE_SIZE));
}

/* `call` says how the server is verified. */
static enum tally_err get(struct cli *cli, struct join_link *link, struct http_call call,
                          struct bytes *ret_text, struct tally_diag *diag)
{
    struct http_reply reply;
    struct tally_hash hash;
    bool untrusted = false;

    call.method = "GET";
    call.url = link_text(cli, link);
    call.timeout_ms = options_timeout_ms(cli, CLUSTER_TIMEOUT_S);
    call.ret_untrusted = &untrusted;
    const enum tally_err err = http_call(&call, &reply, diag);

    if (untrusted)
        return fail(diag, TALLY_E_MISMATCH, "the certificate of %.80s is not verified by %s",
                    link->server.url.authority,
                    link->certificate.size > 0
                        ? "the one that the link names; ask for a new link"
                        : "this system's authorities; whoever invites must set TALLY_LOG_CA to "
                          "the private one");
    if (err != TALLY_OK) return err;
    *ret_text = region_copy(cli->region, bytes_of(reply.body, reply.size));
    link->keys_read = http_reply_header(&reply, READ_CREDENTIAL_OFFER) != nullptr;
    free(reply.body);
    if (reply.status != 200)
        return fail(
            diag, reply.status == 404 ? TALLY_E_NOT_FOUND : TALLY_E_IO, "%.80s answered %u: %s",
            link->server.text, reply.status,
            reply.status == 404
                ? "the link is outdated or was changed; ask for a new one from 'tally invite'"
                : "check that it runs Tally 0.9.0 or later, without a proxy that demands a "
                  "sign-in");
    hash_sha256(ret_text->data, ret_text->size, &hash);
    if (hash_equal(&hash, &link->fingerprint)) return TALLY_OK;
    return fail(
        diag, TALLY_E_MISMATCH,
        "the reply of %.80s does not match the link; tell an administrator of the ledger",
        link->server.text);
}

static enum tally_err verify_server(struct cli *cli, struct join_link *link,
                                    struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    struct bytes text;

    if (link->certificate.size == 0) return get(cli, link, (struct http_call){}, &text, diag);
    const int fd = scratch_named_file(scratch_directory(), path);

    if (fd < 0) return scratch_failed("it cannot be created", diag);
    const enum tally_err err =
        file_write_on(fd, link->certificate)
            ? get(cli, link, (struct http_call){.ca_file = path}, &text, diag)
            : scratch_failed("it cannot be written", diag);

    (void)close(fd);
    (void)unlink(path);
    return err;
}

/* The fingerprint does not cover the link's address, but it covers the trust file's. */
static bool names_server(struct cli *cli, const struct join_link *link)
{
    struct server_address *named = region_alloc(cli->region, sizeof *named);
    char url[TRUST_URL_MAX + 1];

    return trust_documents_url(link->trust_text, url, nullptr) == TALLY_OK &&
           server_address_has_origin(url, &link->server.url, named) &&
           text_same(named->url.target, link->server.url.target);
}

/* The first request cannot verify the server, because its reply has the certificate. */
enum tally_err link_download(struct cli *cli, struct join_link *link, struct tally_diag *diag)
{
    struct bytes text;

    TRY(get(cli, link, (struct http_call){.trusts_anyone = true}, &text, diag));
    invitation_split(text, &link->trust_text, &link->certificate);
    TRY(trust_parse(link->trust_text.data, link->trust_text.size, &link->trust, diag));
    if (!link->trust.has_ledger || !names_server(cli, link))
        return fail(
            diag, TALLY_E_MISMATCH,
            "the ledger's trust file does not name the server %.80s; ask for a new link "
            "from 'tally invite'",
            link->server.text);
    return verify_server(cli, link, diag);
}
