/* `tally serve init`: writes the server's folder for a ledger that already exists. */
#include <jansson.h>

#include "base/os/disk.h"
#include "base/text/text.h"
#include "cli/cli.h"
#include "client/documents/documents_client.h"
#include "command/readers/reader_folder.h"
#include "command/setup/server_files.h"
#include "formats/receipt/trust_chain.h"
#include "output/out.h"
#include "wire/wire.h"

static enum tally_err read_ledger(struct cli *cli, struct server_files *files,
                                  struct tally_diag *diag)
{
    const char *cluster = files->cluster;
    struct trust_chain *chain = NULL;
    char url[2 * LIMIT_URL_SIZE];
    enum tally_err err = disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE,
                                         cli->arena, &files->trust, diag);

    if (err == TALLY_OK) err = trust_chain_open(files->trust, &chain, diag);
    trust_chain_close(chain);
    while (err == TALLY_OK && text_part(&cluster, url, sizeof url))
        err = wire_url_check(url, diag);
    return err;
}

static enum tally_err print(struct cli *cli, const struct server_files *files)
{
    struct documents store;
    const bool has_store =
        documents_choose(cli->context.documents, NULL, NULL, &store, NULL) == TALLY_OK &&
        (store.configured || disk_exists(store.path));

    if (has_store)
        cli_note(cli,
                 "the new server starts without the documents in %s; copy their folder with "
                 "'tally documents restore %s --unreferenced --server-config=%s/server.yaml'",
                 store.path, store.server == NULL ? store.path : "DIR", files->folder);
    cli_note(cli, "if it replaces 'tally gateway', 'console', 'notify' or 'tiles', move their "
                  "tokens and queues before you start it; see docs/operations/upgrade.md");
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s+, s:s, s:s*}", "config", files->folder, "/server.yaml",
                        "server", files->url, "authority", files->authority);
    cli_line(cli, "server", "%s/server.yaml (for %s)", files->folder, files->url);
    if (files->authority != NULL)
        cli_line(cli, "reader", "%s/reader.pem (issued by the authority in %s)", files->folder,
                 files->authority);
    else
        cli_line(cli, "reader",
                 "no certificate; if the nodes restrict reading, set reader_certificate");
    (void)fputc('\n', cli->output->out);
    server_files_print_steps(files, cli->output);
    cli_line(cli, NULL, "Then name the server in the trust file, and distribute it:");
    cli_line(cli, NULL, "    tally trust documents --trust=%s %s", cli_text(cli, "trust"),
             files->url);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct server_files files = {.folder = cli_text_or(cli, "out", SERVER_FOLDER),
                                 .url = cli_text(cli, "server"),
                                 .certificate = cli_text(cli, "tls-cert"),
                                 .key = cli_text(cli, "tls-key"),
                                 .cluster = cli_text(cli, "cluster"),
                                 .linkers = cli_text(cli, "links-by"),
                                 .authority = cli_text(cli, "authority")};
    struct tally_diag diag = {""};

    if (files.authority == NULL && disk_exists(READER_FOLDER)) files.authority = READER_FOLDER;
    enum tally_err err = read_ledger(cli, &files, &diag);

    if (err == TALLY_OK) err = server_files_check(&files, &diag);
    if (err == TALLY_OK) err = server_files_write(&files, &diag);
    return err == TALLY_OK ? print(cli, &files) : cli_fail(cli, err, &diag);
}

static const struct cli_option options[] = {
    OPTION_TEXT("server", "URL",
                "address at which people will reach the server, such as https://tally.example/",
                .required = true),
    OPTION_TEXT("cluster", "URL[,URL]",
                "client addresses of the nodes, as the server reaches them", .required = true,
                .variable = "TALLY_CLUSTER"),
    CLI_TRUST("the ledger's trust file", .required = true),
    SERVER_FILES_TLS,
    OPTION_TEXT("links-by", "FILE[,FILE]",
                "public keys of the people who may sign access links for the console"),
    OPTION_TEXT("authority", "DIR",
                "certificate authority that issues the server's reader certificate "
                "(default: " READER_FOLDER ", if it exists)"),
    OPTION_TEXT("out", "DIR", "the folder to create (default: " SERVER_FOLDER ")"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a URL is invalid, or the certificate does not match it or its key"},
    {TALLY_E_NOT_FOUND, "the trust file, a public key or the authority does not exist"},
    {TALLY_E_CONFLICT, "the folder already exists"},
};
const struct cli_command command_serve_init = {
    .name = "serve init",
    .arguments = "",
    CLI_OPTIONS(options),
    .summary = "write the configuration of a server for an existing ledger",
    .description =
        "Creates a folder with the configuration server.yaml and the files that it names, and "
        "prints the commands that start the server. The command contacts no node. 'tally setup "
        "--server' does the same for a new ledger.\n\nThe server listens on the port of its "
        "URL. Obtain its HTTPS certificate from an authority that your browsers trust.",
    .examples = "tally serve init --server=https://tally.acme.example/ --tls-cert=https.crt "
                "--tls-key=https.key --links-by=alice.pub,bob.pub",
    CLI_EXITS(exits),
    .run = run,
};
