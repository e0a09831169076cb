/* `tally console`: serves the read-only web console. */
#include <string.h>

#include "command/commands.h"
#include "console/ask.h"
#include "console/pages.h"
#include "console/readers.h"
#include "console/web.h"
#include "log/cluster.h"

static const char default_address[] = "127.0.0.1:7700";

struct console {
    struct cli *cli;
    struct readers *readers; /* NULL: anyone who can connect has access */
};

/* Serves a static page or refuses access. Returns false if the request is for neither. */
static bool answer_now(void *context, const struct web_request *request,
                       struct web_answer *ret_answer)
{
    const struct console *console = context;
    const char *path = request->path;
    const struct page *page = page_named(strcmp(path, "/") == 0 ? "index.html" : path + 1);

    if (console->readers != NULL && !readers_admit(console->readers, request, ret_answer))
        return true;
    if (page != NULL) *ret_answer = web_answer_copy(page->type, page->text);
    return page != NULL;
}

/* Handles an API request from a page. */
static void answer(void *context, const struct web_request *request,
                   struct web_answer *ret_answer)
{
    const struct console *console = context;

    *ret_answer = ask(console->cli, request->path, request->query);
}

static void tell(void *context, const char *url)
{
    const struct console *console = context;

    (void)fprintf(console->cli->out, "%s\n", url);
    (void)fflush(console->cli->out);
}

static void warn(void *context, const char *text)
{
    const struct console *console = context;

    cli_note(console->cli,
             "cannot reload the certificate, so the previous one stays in use: %s", text);
}

static enum tally_err run(struct cli *cli)
{
    const char *file = cli_text(cli, "save-verifier"), *address = cli_text(cli, "listen"),
               *linkers = cli_text(cli, "links-by");
    struct console console = {.cli = cli};
    const struct web_options web = {
        .address = address == NULL ? default_address : address,
        .certificate = cli_text(cli, "certificate"),
        .key = cli_text(cli, "key"),
        .answer_now = answer_now,
        .answer = answer,
        .begun = tell,
        .warn = warn,
        .context = &console,
    };
    struct tally_diag diag = {""};
    enum tally_err err;

    if (file != NULL) {
        err = page_save_verifier(file, &diag);
        return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
    }
    if (cli_text(cli, "cluster") == NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "no nodes are specified; pass --cluster=URL or set $TALLY_CLUSTER");
    if ((web.certificate == NULL) != (web.key == NULL))
        return cli_failf(cli, TALLY_E_INVALID,
                         "--certificate and --key must be given together");
    if (linkers != NULL && web.certificate == NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "--links-by requires --certificate and --key, because browsers store "
                         "an access link only over HTTPS");
    err = ask_open(cli);
    if (err != TALLY_OK) return err;
    if (linkers != NULL) err = readers_open(linkers, &console.readers, &diag);
    if (err == TALLY_OK) err = web_run(&web, &diag);
    return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
}

static const struct cli_option options[] = {
    {.name = "listen",
     .type = CLI_TEXT,
     .argument = "ADDRESS:PORT",
     .text = "address to listen on (default 127.0.0.1:7700); serving other machines requires "
             "--certificate"},
    {.name = "certificate",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "serve HTTPS with this PEM certificate chain, which browsers must trust; the file "
             "is reloaded when it changes"},
    {.name = "key",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "private key of the certificate, in PEM format"},
    {.name = "links-by",
     .type = CLI_TEXT,
     .argument = "FILE[,FILE]",
     .text = "require an access link signed by one of these public keys, such as alice.pub "
             "(default: anyone who can connect has access)"},
    {.name = "save-verifier",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "write the receipt verifier as a self-contained HTML file, and exit"},
    {.name = "cluster",
     .type = CLI_URLS,
     .argument = "URL[,URL]",
     .text = "client URLs of one or more nodes, such as tls+tcp://host:port",
     .variable = "TALLY_CLUSTER"},
    CLI_CA,
    {.name = "trust",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "trust file of the ledger, which the console offers to browsers for verifying "
             "receipts",
     .variable = "TALLY_TRUST"},
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a non-local address has no usable certificate, or the nodes or their "
                      "certificates are not specified"},
    {TALLY_E_NOT_FOUND, "a file named in --links-by does not exist"},
    {TALLY_E_IO, "the address cannot be bound, or a file cannot be read or written"},
};
const struct cli_command command_console = {
    .name = "console",
    .arguments = "",
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "serve a read-only web console for the ledger",
    .description =
        "Prints the URL of the console and serves it until you press Ctrl-C. The console shows "
        "pending requests, live deployments and the history of each model. It is read-only. "
        "The browser verifies the receipts of the displayed records against the trust file.\n\n"
        "To serve other machines, pass --certificate and --key. Users must then open the "
        "console by a host name that is in the certificate. To restrict access, pass "
        "--links-by and create access links with 'tally console link'.\n\n"
        "The file that --save-verifier writes verifies receipts in any browser, without a node "
        "or a network connection.",
    .examples = "tally console\n"
                "tally console --listen=0.0.0.0:7700 --certificate=console.crt "
                "--key=console.key --links-by=alice.pub\n"
                "tally console --save-verifier=verifier.html",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
