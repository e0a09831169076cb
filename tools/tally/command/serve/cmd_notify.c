/* The command 'tally notify', which sends messages about a ledger to webhooks and commands. */
#include <jansson.h>
#include <limits.h>

#include "base/text/text.h"
#include "command/options.h"
#include "server/notify/notifier.h"
#include "server/serve/server.h"

static enum tally_err print_targets(struct cli *cli, const struct notify_settings *settings)
{
    json_t *rows = cli_keep(cli, json_array());

    for (size_t i = 0; i < settings->targets.count; i++) {
        const struct notify_target *target = notify_target_at(settings, i);
        const char *kind = target->delivery.command.count > 0 ? "command" : "webhook";
        json_t *types = json_array();
        char list[NOTIFY_TYPES * 32];
        struct text text = text_begin(list, sizeof list);

        for (enum notify_type type = 0; type < NOTIFY_TYPES; type++) {
            if (!notify_wants_type(target, type)) continue;
            text_put(&text, "%s%s", text.at == 0 ? "" : ", ", notify_type_names[type]);
            out_push(types, json_string(notify_type_names[type]));
        }
        out_push_pack(rows, "{s:s, s:s, s:o}", "name", target->delivery.name.text, "kind", kind,
                      "types", types);
        if (!cli_flag(cli, "json"))
            cli_line(cli, "target", "%s: a %s for %s", target->delivery.name.text, kind, list);
    }
    return cli_flag(cli, "json") ? cli_json(cli, "{s:O}", "targets", rows) : TALLY_OK;
}

static enum tally_err serve(struct cli *cli, const struct notify_settings *notify)
{
    const struct source_options log = options_source(cli, cli_text(cli, "cluster"));
    const struct notifier_options notifier = {.settings = notify, .trust_file = log.trust_file};
    char folder[PATH_MAX];
    const struct server_settings settings = {
        .runtime.monitoring = notify->metrics.text,
        .api.cluster = source_cluster(&log),
        .copy = {.folder = {.directory = folder, .threads = options_threads(cli)},
                 .follower = {.log = log, .interval_ms = NOTIFIER_INTERVAL_MS, .renew = true}},
        .notifier = &notifier};

    /* No target can have the name of the subfolder. */
    (void)snprintf(folder, sizeof folder, "%s/log.mirror", notify->state.text);
    return server_run(cli->output, &settings);
}

static enum tally_err run(struct cli *cli)
{
    struct notify_settings settings;
    enum tally_err err = notify_settings_load(cli->output, cli_text(cli, "config"), &settings);

    if (err == TALLY_OK && cli_flag(cli, "test"))
        err = notify_send_test(cli->output, &settings, cli_text(cli, "test"));
    else if (err == TALLY_OK)
        err = cli_flag(cli, "check") ? print_targets(cli, &settings) : serve(cli, &settings);
    notify_settings_close(&settings);
    return err;
}

static const char *const offline[] = {"check", "test", NULL};
static const struct cli_option options[] = {
    OPTION_TEXT("config", "FILE", "YAML file with the state folder and the targets",
                .required = true),
    OPTION_FLAG("check",
                "validate the file and the secrets that it names, list the targets, and exit"),
    OPTION_TEXT("test", "TARGET",
                "send one test message to the target with this name, and exit"),
    CLI_CLUSTER_AS(.unless = offline),
    CLI_TRUST("trust file against which the log is verified", .unless = offline),
    CLI_CA,
    OPTION_DURATION("timeout", "DURATION", 1, 3600,
                    "time limit for each request to the nodes (default 30s)"),
    AUDIT_JOBS,
    OPTION_FLAG("json", "print the result of --check or --test as JSON"),
};
static const struct cli_exit exits[] = {
    {TALLY_E_MALFORMED, "the configuration is invalid"},
    {TALLY_E_SPLIT_VIEW, "the log differs from the one that was processed before"},
    {TALLY_E_CORRUPT, "a file in the state folder is damaged"},
    {TALLY_E_NOT_FOUND, "a file or the target of --test does not exist"},
    {TALLY_E_BUSY, "another process is using the state folder"},
    {TALLY_E_TIMEOUT, "the target of --test did not answer in time"},
    {TALLY_E_IO, "the state cannot be written, or the test message was not delivered"},
    {TALLY_E_WRONG_LEDGER, "the state folder belongs to another ledger"},
};
const struct cli_command command_notify = {
    .name = "notify",
    .needs_nodes = true,
    CLI_OPTIONS(options),
    .summary = "send messages about requests, findings and deadlines to webhooks and commands",
    .description =
        "The command verifies the log as it grows, and sends messages about approval requests, "
        "revocations and other findings, serving artifacts that may no longer run, failed "
        "evaluations, monitoring breaches, endpoints that serve something other than what was "
        "deployed, denials, deadlines and recoveries. It runs until it receives SIGTERM or "
        "SIGINT.\n\n"
        "The state folder has a verified copy of the log. Each target has its own queue there, "
        "and receives its messages in order and at least once. A failed delivery is repeated, "
        "with pauses of up to five minutes, until it succeeds. A new target starts at the end "
        "of the log, unless it has 'start: beginning'. Webhooks are signed according to the "
        "Standard Webhooks specification.\n\n"
        "A message is a hint: a receiver must run 'tally check' before it acts on one. "
        "docs/guides/notify.md describes the file and the messages.",
    .examples = "tally notify --config=notify.yaml --check\n"
                "tally notify --config=notify.yaml --test=chat\n"
                "tally notify --config=notify.yaml",
    CLI_EXITS(exits),
    .run = run,
};
