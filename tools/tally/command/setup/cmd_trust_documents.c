/* The command 'tally trust documents', which names the document store in a trust file. */
#include <jansson.h>

#include "base/os/file.h"
#include "cli/cli.h"
#include "client/documents/documents_client.h"
#include "formats/note/trust_edit.h"
#include "output/out.h"

static enum tally_err change(const char *path, const char *url, struct arena *arena,
                             struct tally_diag *diag)
{
    uint8_t *space = arena_alloc(arena, LIMIT_TRUST_FILE_SIZE);
    struct trust *trust = arena_alloc(arena, sizeof *trust);
    struct bytes old = {0};

    if (space == NULL || trust == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    enum tally_err err = url[0] == '\0' ? TALLY_OK : documents_url_check(url, diag);

    if (err == TALLY_OK) err = disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, arena, &old, diag);
    if (err == TALLY_OK) err = trust_parse(old.data, old.size, trust, diag);
    if (err == TALLY_OK)
        err = trust_edit(old, trust, &(struct trust_edit){.documents_url = url}, &writer, diag);
    if (err == TALLY_OK) err = trust_parse(space, writer.at, trust, diag);
    return err == TALLY_OK ? file_write(path, bytes_of(space, writer.at), 0644, diag) : err;
}

static enum tally_err run(struct cli *cli)
{
    const char *path = cli_text(cli, "trust"), *url = cli->arguments[0];
    struct tally_diag diag = {""};

    if ((url == NULL) != cli_flag(cli, "remove"))
        return cli_failf(cli, TALLY_E_INVALID, "give either the server's URL or --remove");
    const enum tally_err err = change(path, url == NULL ? "" : url, cli->arena, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return out_json(cli->output, json_pack("{s:s, s:s?}", "trust", path, "documents", url));
    out_line(cli->output, "trust", "%s", path);
    out_line(cli->output, "documents", "%s", url == NULL ? "the file names no store" : url);
    if (url != NULL)
        out_line(cli->output, "next",
                 "give the file to all authors and approvers; 'tally documents upload' sends "
                 "the documents that they already have");
    return TALLY_OK;
}

static const struct cli_option options[] = {
    OPTION_TEXT("trust", "FILE", "trust file to change", .required = true,
                .variable = "TALLY_TRUST"),
    OPTION_FLAG("remove", "remove the URL from the file"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "URL is not valid, or uses http:// for another machine"},
    {TALLY_E_MALFORMED, "the file is not a valid trust file"},
    {TALLY_E_NOT_FOUND, "the file does not exist"},
};
const struct cli_command command_trust_documents = {
    .name = "trust documents",
    .arguments = "[URL]",
    CLI_OPTIONS(options),
    .summary = "name the server that stores the documents in a trust file",
    .description =
        "Commands that use the file then store and read documents on the server at URL, unless "
        "--documents or $TALLY_DOCUMENTS names another store. They authenticate with the "
        "user's enrolled key.\n\nThe command contacts no server. Programs of release 8c4dfcb "
        "and earlier ignore the line that it adds.",
    .examples = "tally trust documents --trust=acme.trust https://tally.example/",
    CLI_EXITS(exits),
    .run = run,
};
