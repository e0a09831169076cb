/* `tally serve`: serves the console, the API, documents, tiles and notifications. */
#include <jansson.h>

#include "base/trap.h"
#include "cli/cli.h"
#include "server/notify/notifier.h"
#include "server/serve/config.h"
#include "server/serve/server.h"

static enum tally_err print_parts(struct cli *cli, const struct server_settings *settings)
{
    const struct {
        const char *name;
        bool enabled;
    } parts[] = {{"console", settings->console},
                 {"api", settings->gateway},
                 {"documents", settings->api.documents != NULL},
                 {"tiles", settings->tiles != NULL},
                 {"notify", settings->notifier != NULL}};
    json_t *object = cli_keep(cli, json_object());

    for (size_t i = 0; i < COUNT(parts); i++) {
        out_put(object, parts[i].name, json_boolean(parts[i].enabled));
        if (!cli_flag(cli, "json"))
            cli_line(cli, parts[i].name, "%s", parts[i].enabled ? "on" : "off");
    }
    const char *probe = cli_flag(cli, "probe") ? "passed" : NULL;

    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:O, s:s*}", "parts", object, "probe", probe);
    if (probe != NULL) cli_line(cli, "probe", "written, read, listed and deleted");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const bool probes = cli_flag(cli, "probe");
    const char *monitoring = cli_text(cli, "monitoring");

    if (probes && (!cli_flag(cli, "check") || cli_flag(cli, "test")))
        return cli_invalid(cli, "--probe needs --check, and cannot be used with --test");
    if (monitoring != NULL && (cli_flag(cli, "check") || cli_flag(cli, "test")))
        return cli_invalid(cli, "--monitoring cannot be used with --check or --test");
    struct server_config *config = NULL;
    enum tally_err err = server_config_load(cli->output, cli_text(cli, "config"), &config);
    struct server_settings *settings = server_config_settings(config);

    if (err == TALLY_OK && monitoring != NULL) settings->runtime.monitoring = monitoring;
    if (cli_flag(cli, "test")) {
        if (err == TALLY_OK && settings->notifier == NULL)
            err = cli_failf(cli, TALLY_E_NOT_FOUND,
                            "this server sends no notifications; add 'notify' with 'targets'");
        else if (err == TALLY_OK)
            err = notify_send_test(cli->output, settings->notifier->settings,
                                   cli_text(cli, "test"));
    } else if (cli_flag(cli, "check")) {
        if (err == TALLY_OK && probes && settings->api.bucket == NULL)
            err = cli_failf(cli, TALLY_E_NOT_FOUND,
                            "this server has no bucket to probe; set 'bucket' in 'documents', "
                            "or omit --probe");
        if (err == TALLY_OK) err = server_check(cli->output, settings, probes);
        if (err == TALLY_OK) err = print_parts(cli, settings);
    } else {
        trap_setup_server();
        if (err == TALLY_OK) err = server_config_make_folders(cli->output, config);
        if (err == TALLY_OK) err = server_run(cli->output, settings);
    }
    server_config_close(config);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT("config", "FILE",
                "YAML file of the server, such as the one that 'tally setup --server' writes",
                .required = true),
    OPTION_TEXT("monitoring", "ADDRESS:PORT",
                "serve /livez, /readyz and /metrics at this address, in place of the file's "
                "'monitoring'"),
    OPTION_FLAG("check",
                "validate the file and the files that it names, list the parts, and exit"),
    OPTION_FLAG("probe",
                "with --check, write, read, list and delete a small object in the bucket"),
    OPTION_TEXT("test", "TARGET",
                "send one test message to the notification target with this name, and exit"),
    OPTION_FLAG("json", "print the result of --check or --test as JSON"),
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a certificate or a secret is unusable, or the tiles are public although "
                      "the nodes restrict readers"},
    {TALLY_E_MALFORMED, "the configuration is invalid or names a path that does not exist, or "
                        "the trust file or the token file is invalid"},
    {TALLY_E_NOT_FOUND,
     "the configuration file, the target of --test or a bucket for --probe does not exist"},
    {TALLY_E_BUSY, "another process is using the state folder"},
    {TALLY_E_IO, "an address cannot be bound, a file cannot be read or written, the probe "
                 "failed, or the test message was not delivered"},
};
const struct cli_command command_serve = {
    .name = "serve",
    CLI_OPTIONS(options),
    .summary = "serve the console, the HTTP API, documents, tiles and notifications",
    .description =
        "Prints the server's URL, and serves all parts on one port. The server keeps a "
        "verified copy of the log in its state folder, and holds no signing key. It notices "
        "when the trust file, a token file or a certificate changes. On SIGTERM or SIGINT, it "
        "answers the open requests and exits with 0.\n\n"
        "The commands 'console', 'gateway', 'notify' and 'tiles' each run one part of this "
        "server, from options. docs/reference/server.md describes the file.",
    .examples = "tally serve --config=server.yaml --check\n"
                "tally serve --config=server.yaml",
    CLI_EXITS(exits),
    .run = run,
};
