/* `tally tiles`: the preset of the server that serves the log in the C2SP tlog-tiles format. */
#include "command/options.h"
#include "server/serve/server.h"
#include "server/tiles/cosigning_policy.h"
#include "server/tiles/read.h"

static enum tally_err run(struct cli *cli)
{
    struct server_settings settings = options_server(cli, "127.0.0.1:7900");
    struct tiles_settings tiles = {.is_private = cli_flag(cli, "token-file"),
                                   .witness_ca_file = cli_text(cli, "witness-ca"),
                                   .witness_timeout_ms = COSIGNING_TIMEOUT_MS,
                                   .resubmit_ms = COSIGNING_RESUBMIT_MS};

    settings.copy = (struct copy_settings){
        .folder = {.directory = cli->arguments[0], .shared = true},
        .follower = {.log = options_source(cli, cli_text(cli, "cluster")),
                     .interval_ms = TILES_INTERVAL_MS}};
    enum tally_err err =
        options_period(cli, "interval", "1h", &settings.copy.follower.interval_ms);

    if (err == TALLY_OK)
        err = options_period(cli, "witness-timeout", "1h", &tiles.witness_timeout_ms);
    if (err == TALLY_OK) err = options_period(cli, "resubmit", "1h", &tiles.resubmit_ms);
    settings.tiles = &tiles;
    settings.connections = TILES_CONNECTIONS;
    settings.access.token_file = cli_text(cli, "token-file");
    return err == TALLY_OK ? server_run(cli->output, &settings) : err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_TRUST("trust file that the served checkpoints must satisfy", .required = true),
    HTTP_OPTION_LISTEN("127.0.0.1:7900"),
    HTTP_OPTION_TLS_CERT,
    HTTP_OPTION_TLS_KEY,
    OPTION_TEXT(
        "token-file", "FILE",
        "serve only requests whose bearer token is a line in this file, which is reloaded "
        "when it changes; required if the nodes restrict readers"),
    HTTP_OPTION_PUBLIC_URL,
    OPTION_TEXT("interval", "DURATION",
                "pause between requests for new records, from 10ms to 1h (default 10s)"),
    OPTION_TEXT("witness-timeout", "DURATION",
                "time limit of a request to an outside witness, from 10ms to 1h (default 5s)"),
    OPTION_TEXT(
        "resubmit", "DURATION",
        "pause before the witnesses are sent an unchanged checkpoint again, from 10ms to "
        "1h (default 10m)"),
    OPTION_TEXT(
        "witness-ca", "FILE",
        "PEM certificates that replace the system's authorities for https:// witnesses"),
    RUNTIME_OPTIONS,
    CLI_CA,
    CLI_TIMEOUT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "an option is unusable, DIR contains other files, or the nodes restrict "
                      "readers and there is no --token-file"},
    {TALLY_E_MALFORMED, "the trust file or a note in DIR is malformed"},
    {TALLY_E_NOT_FOUND, "the trust file or the token file does not exist"},
    {TALLY_E_BUSY, "another process is using DIR"},
    {TALLY_E_IO, "the address cannot be bound, or DIR cannot be used"},
};
const struct cli_command command_tiles = {
    .name = "tiles",
    .needs_nodes = true,
    .arguments = "DIR",
    CLI_OPTIONS(options),
    .summary = "serve the log over HTTP to auditors and witnesses",
    .description =
        "Copies the log to DIR as it grows, prints the server's URL, and serves the copy in "
        "the C2SP tlog-tiles format until you press Ctrl-C. /latest is the newest checkpoint "
        "of the members, and /checkpoint is the newest one that satisfies the whole trust "
        "file. The server has no signing key. It submits each new checkpoint to the outside "
        "witnesses that have a URL in the trust file, and collects their cosignatures.\n\n"
        "The server discloses every record, so it listens on a loopback address by default. "
        "While the nodes are down, it serves what it has. If their log does not extend the "
        "copy, it reports a conflict and stops advancing. docs/operations/open-log.md "
        "describes the operation, and docs/reference/witness.md the paths.",
    .examples = "tally tiles log\n"
                "tally tiles --listen=0.0.0.0:7900 --tls-cert=log.crt "
                "--tls-key=log.key --token-file=log.token log",
    CLI_EXITS(exits),
    .run = run,
};
