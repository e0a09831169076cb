/* `tally snapshot restore`: puts a server's state and the documents back from a snapshot. */
#include <jansson.h>

#include "command/options.h"
#include "command/snapshot/server_state.h"
#include "log/audit/reconcile.h"
#include "output/out.h"
#include "server/serve/config.h"

struct restore {
    struct cli *cli;
    const char *snapshot;
    struct server_config *config;
    struct source source;
    struct snapshot_manifest manifest;
};

static enum tally_err open_snapshot(struct restore *restore)
{
    struct cli *cli = restore->cli;
    const struct source_options options = {
        .location = restore->snapshot,
        .trust_file = server_config_settings(restore->config)->api.cluster.trust_file};

    restore->source.asked = SOURCE_EARLIER;
    enum tally_err err = source_open_directory(cli->output, &options, &restore->source);

    if (err == TALLY_OK)
        err = server_state_open(cli->output, &restore->source, &restore->manifest);
    if (err != TALLY_OK || restore->manifest.server > 0) return err;
    return cli_failf(
        cli, TALLY_E_NOT_FOUND,
        "the snapshot '%s' was saved without --server-config; restore only its documents "
        "with 'tally documents restore'",
        restore->snapshot);
}

static enum tally_err put_back(struct restore *restore, struct reconcile_changes *ret_changes)
{
    const struct server_settings *server = server_config_settings(restore->config);
    struct cli *cli = restore->cli;
    struct inventory inventory = {0};
    struct tally_diag diag = {""};
    struct tally_hash ledger_id;
    struct documents from, to;
    enum tally_err err = reconcile_read_log(cli->output, &restore->source, options_threads(cli),
                                            &inventory, &ledger_id);

    if (err == TALLY_OK) err = server_config_make_folders(cli->output, restore->config);
    if (err == TALLY_OK) {
        err = server_state_restore(restore->snapshot, &restore->manifest,
                                   restore->source.checkpoint.note, server, &diag);
        if (err == TALLY_OK && server->api.documents != NULL)
            err = api_store_open(&server->api, &to, &diag);
        if (err != TALLY_OK) (void)cli_fail(cli, err, &diag);
    }
    (void)reconcile_open_export(restore->snapshot, &from);
    if (err == TALLY_OK && server->api.documents != NULL)
        err = reconcile_update(cli->output, &inventory, &from, &to, ret_changes);
    inventory_close(&inventory);
    return err;
}

static enum tally_err print(const struct restore *restore,
                            const struct reconcile_changes *changes)
{
    struct output *output = restore->cli->output;

    if (changes->missing > restore->manifest.documents_missing)
        return cli_failf(restore->cli, TALLY_E_NOT_FOUND,
                         "the server's state was restored, but %llu documents are missing or "
                         "damaged; run 'tally documents restore' with another snapshot",
                         (unsigned long long)changes->missing);
    if (cli_flag(restore->cli, "json"))
        return out_json(output,
                        snapshot_manifest_json(
                            &restore->manifest,
                            json_pack("{s:o}", "documents", reconcile_json_changes(changes))));
    snapshot_manifest_print(output, &restore->manifest);
    reconcile_print_changes(output, changes);
    out_line(output, "next", "start the server, and run 'tally documents purge'");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct restore restore = {.cli = cli, .snapshot = cli->arguments[0]};
    struct reconcile_changes changes = {0};
    enum tally_err err =
        server_config_load(cli->output, cli_text(cli, "server-config"), &restore.config);

    if (err == TALLY_OK) err = open_snapshot(&restore);
    if (err == TALLY_OK) err = put_back(&restore, &changes);
    if (err == TALLY_OK) err = print(&restore, &changes);
    source_close(&restore.source);
    if (restore.config != NULL) server_config_close(restore.config);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "server-config", "FILE",
        "configuration file of 'tally serve', which names the folders and the trust file",
        .required = true),
    AUDIT_JOBS,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_CORRUPT, "the server's state in the snapshot is damaged"},
    {TALLY_E_NOT_FOUND, "the snapshot has no state of a server, or has lost documents"},
    {TALLY_E_IO, "a file cannot be read or written"},
    {TALLY_E_CONFLICT, "the server's folder for the log or for the notifier is not empty"},
};
const struct cli_command command_snapshot_restore = {
    .name = "snapshot restore",
    .arguments = "SNAPSHOT",
    CLI_OPTIONS(options),
    .summary = "put a server's state and the documents back from a snapshot",
    .description =
        "Audits the snapshot, and fills the folders of a stopped server with the documents, "
        "the notifier's queues and positions, the log with the witnesses' cosignatures, and "
        "the evidence of conflicts. Run it as the server's user. It contacts no node; 'tally "
        "cluster recover' restores the ledger itself.\n\n"
        "The notifier then continues from the saved positions, so it repeats the messages that "
        "it sent after the snapshot. Documents that were erased after the snapshot return "
        "until you run 'tally documents purge'.",
    .examples = "tally snapshot restore acme-snapshot --server-config=server.yaml",
    CLI_EXITS(exits),
    .run = run,
};
