/* `tally snapshot save`: an export that is confirmed to be current, with the documents and the
 * server's state. Everything else is durable before the checkpoint and the manifest are
 * replaced, so a failed run leaves the earlier snapshot as it was. `restore` is the reverse. */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/cluster/cluster_view.h"
#include "auditor/log/audit/reconcile.h"
#include "auditor/log/snapshot_tail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/own_file.h"
#include "base/os/state_folder.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "command/audit/export_steps.h"
#include "command/options.h"
#include "command/snapshot/accounts_state.h"
#include "command/snapshot/server_state.h"
#include "command/snapshot/waiting_state.h"
#include "crypto/hash.h"
#include "server/api/tokens.h"
#include "server/serve/config.h"
#include "server/serve/restored_tokens.h"
#include "server/sign_in/accounts.h"
#include "submit/submit_receipt.h"

enum { STATUS_MS = 2000 };

struct save {
    struct export_steps export;
    struct cli *cli;
    const char *directory;
    bool strict;
    int lock;
    const struct server_settings *server; /* or NULL */
    struct cluster_options nodes;
    char newest_url[LIMIT_URL_SIZE + 1]; /* of the node that the source borrows, or "" */
    struct snapshot_manifest manifest;
    struct tally_hash named_lost[SNAPSHOT_LOST_MAX]; /* by --lost-documents */
    uint32_t named_lost_count;
    struct inventory inventory;
    bool has_documents;
    struct documents documents; /* the snapshot's store */
    struct reconcile_changes changes;
};

/* ---- before the log ------------------------------------------------------------------ */

static enum tally_err read_named_lost(struct save *save)
{
    const char *list = cli_text(save->cli, "lost-documents");
    char hex[2 * OUT_HEX_SIZE];

    while (text_part(&list, hex, sizeof hex))
        if (save->named_lost_count == SNAPSHOT_LOST_MAX ||
            !bytes_unhex(hex, strlen(hex), save->named_lost[save->named_lost_count++].bytes,
                         TALLY_HASH_BYTES))
            return cli_invalid(
                save->cli,
                "--lost-documents cannot take '%s'; list at most %d hashes of 64 "
                "lower-case hex digits",
                hex, SNAPSHOT_LOST_MAX);
    return TALLY_OK;
}

/* The server's state is copied before the log, so that it refers to no record beyond it. */
static enum tally_err begin(struct save *save)
{
    struct tally_diag diag = {""};
    enum tally_err err = export_dir_make(save->directory, &diag);

    /* A file system without locks still gets its snapshots. */
    if (err == TALLY_OK &&
        state_folder_lock(save->directory, NULL, &save->lock, &diag) == TALLY_E_BUSY)
        err = TALLY_E_BUSY;
    if (err != TALLY_OK) return cli_fail(save->cli, err, &diag);
    err = export_steps_prepare(&save->export);
    if (err != TALLY_OK) return err;
    err = snapshot_manifest_read(save->directory, &save->export.old.checkpoint, &save->manifest,
                                 &diag);
    if (err == TALLY_OK && save->server != NULL)
        err = server_state_save(save->cli->output, save->server, save->directory,
                                &save->manifest, &diag);
    if (err != TALLY_OK) return cli_fail(save->cli, err, &diag);
    if (save->server == NULL && save->manifest.server > 0)
        cli_note(save->cli,
                 "warning: the server's state in the snapshot is not updated without "
                 "--server-config");
    return TALLY_OK;
}

/* Sets `newest_url` if a listed node reports a larger checkpoint than the source has. */
static enum tally_err find_newest_node(struct save *save)
{
    const struct checkpoint *opened = &save->export.source.checkpoint.checkpoint;
    struct nodes nodes = nodes_named(&save->nodes, STATUS_MS);
    uint64_t size = opened->size;
    const enum tally_err err = nodes.count > 1 ? nodes_ask(&nodes) : TALLY_OK;

    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *node = &nodes.list[i];

        if (node->status == NULL || node->status->published <= size ||
            !bytes_equal(text_bytes(node->status->origin), opened->origin))
            continue;
        size = node->status->published;
        (void)snprintf(save->newest_url, sizeof save->newest_url, "%.*s", (int)node->url_size,
                       node->url);
    }
    nodes_free(&nodes);
    return err;
}

/* Without a quorum, the node that happened to respond may lack records that another has. After
 * a disaster any copy is better than none, so the source falls back to all nodes. */
static enum tally_err move_to_newest_node(struct save *save, struct source_options options)
{
    struct source *source = &save->export.source;
    const struct source closed = {
        .asked = source->asked, .fresh = source->fresh, .latest = source->latest};
    const char *urls = options.location;
    const enum tally_err err = find_newest_node(save);

    if (err != TALLY_OK || save->newest_url[0] == '\0') return err;
    cli_note(save->cli, "%s has a larger checkpoint, so the log is read from that node",
             save->newest_url);
    source_close(source);
    *source = closed;
    options.location = save->newest_url;
    if (source_open_nodes(save->cli->output, &options, source) == TALLY_OK) return TALLY_OK;
    cli_note(save->cli,
             "warning: the log is read from any node instead, so the snapshot may lack "
             "records that %s has",
             save->newest_url);
    source_close(source);
    *source = closed;
    options.location = urls;
    return source_open_nodes(save->cli->output, &options, source);
}

static enum tally_err open_source(struct save *save)
{
    struct source_options options = options_source(save->cli, cli_text(save->cli, "cluster"));
    const uint64_t began_ms = clock_wall_ms();

    if (save->server != NULL) {
        const struct cluster_options *nodes = &save->server->api.cluster;

        if (options.location == NULL) options.location = nodes->urls;
        if (options.trust_file == NULL) options.trust_file = nodes->trust_file;
        if (options.ca_file == NULL) options.ca_file = nodes->ca_file;
        if (!cli_flag(save->cli, "cert")) options.certificate = nodes->certificate;
    }
    save->nodes = source_cluster(&options);
    enum tally_err err = source_open_url(save->cli->output, &options, &save->export.source);

    if (err == TALLY_OK && !save->strict && save->export.source.client != NULL &&
        !source_is_current(&save->export.source))
        err = move_to_newest_node(save, options);
    if (err != TALLY_OK) return err;
    save->manifest.confirmed = source_is_current(&save->export.source);
    if (save->manifest.confirmed) save->manifest.current_ms = began_ms;
    if (save->manifest.confirmed || !save->strict) return TALLY_OK;
    /* The general text of the code names cosignatures, which are not the cause. */
    cli_note(save->cli,
             "no quorum confirmed that the log is current, so the snapshot was not "
             "changed; list all nodes in --cluster, and check 'tally cluster status'. To "
             "save what is left after a disaster, omit --strict and --metrics");
    return TALLY_E_QUORUM;
}

/* ---- documents ----------------------------------------------------------------------- */

static uint64_t count_absent(const struct save *save)
{
    uint64_t count = 0;

    for (uint32_t i = 0; i < save->inventory.count; i++)
        count += snapshot_needs(&save->documents, &save->inventory.entries[i]);
    return count;
}

/* An acknowledgement lasts only while its document is missing, so a second loss is noticed. */
static void acknowledge_lost(struct save *save)
{
    struct snapshot_manifest *manifest = &save->manifest;
    const struct snapshot_manifest earlier = *manifest;

    manifest->lost_count = 0;
    for (uint32_t i = 0; i < save->inventory.count && manifest->lost_count < SNAPSHOT_LOST_MAX;
         i++) {
        const struct inventory_entry *entry = &save->inventory.entries[i];
        const struct tally_hash *hash = &entry->id.hash;

        if ((hash_among(hash, earlier.lost, earlier.lost_count) ||
             hash_among(hash, save->named_lost, save->named_lost_count)) &&
            snapshot_needs(&save->documents, entry))
            manifest->lost[manifest->lost_count++] = *hash;
    }
    for (uint32_t i = 0; i < save->named_lost_count; i++)
        if (!hash_among(&save->named_lost[i], manifest->lost, manifest->lost_count))
            cli_note(save->cli,
                     "warning: --lost-documents names %s, which is not missing, or exceeds the "
                     "limit of %d; remove it from the option",
                     OUT_HEX(save->named_lost[i].bytes), SNAPSHOT_LOST_MAX);
}

static enum tally_err refuse_missing(const struct save *save, unsigned long long missing)
{
    enum { SHOWN_MAX = 10 };
    const struct snapshot_manifest *manifest = &save->manifest;

    for (uint32_t i = 0, shown = 0; i < save->inventory.count && shown < SHOWN_MAX; i++) {
        const struct inventory_entry *entry = &save->inventory.entries[i];

        if (hash_among(&entry->id.hash, manifest->lost, manifest->lost_count) ||
            !snapshot_needs(&save->documents, entry))
            continue;
        cli_note(save->cli, "missing %s: %s in record %llu, of %s",
                 OUT_HEX(entry->id.hash.bytes), entry->role, (unsigned long long)entry->index,
                 entry->subject);
        shown++;
    }
    return cli_failf(
        save->cli, TALLY_E_NOT_FOUND,
        "%llu of the documents that the log names could not be copied, so the "
        "snapshot was not changed; 'tally documents check' lists them. Supply them, or "
        "correct --documents. If one is lost for good, acknowledge that once with "
        "--lost-documents=HASH",
        missing);
}

/* Copies the documents if they are asked for, or if anything names their store. */
static enum tally_err copy_documents(struct save *save, const struct tally_hash *ledger_id)
{
    struct cli *cli = save->cli;
    const char *location = cli_text(cli, "documents");
    struct documents from = {.configured = false};
    struct tally_diag diag = {""};
    const bool exists = reconcile_open_export(save->directory, &save->documents);

    const enum tally_err err =
        location == NULL && save->server != NULL && save->server->api.documents != NULL
            ? api_store_open(&save->server->api, &from, &diag)
            : documents_choose(cli->context.documents, location, ledger_id, &from, &diag);

    save->has_documents =
        exists || save->strict || cli_flag(cli, "with-documents") || from.configured;
    if (!save->has_documents) return TALLY_OK;
    /* The folder's existence makes later runs update it. */
    if (!exists && mkdir(save->documents.path, 0700) != 0)
        return cli_failf(cli, TALLY_E_IO, "cannot create '%s': %s", save->documents.path,
                         strerror(errno));
    if (err != TALLY_OK) return count_absent(save) == 0 ? TALLY_OK : cli_fail(cli, err, &diag);
    return reconcile_copy(cli->output, &save->inventory, &from, &save->documents,
                          &save->changes);
}

/* After a disaster the store may be gone too, which must not prevent saving the records. */
static enum tally_err save_documents(struct save *save)
{
    struct cli *cli = save->cli;
    const bool tolerant = cli_flag(cli, "allow-missing-documents") || !save->manifest.confirmed;
    struct tally_hash ledger_id;
    enum tally_err err = export_steps_audit(&save->export, &save->inventory, &ledger_id);

    if (err != TALLY_OK) return err;
    err = copy_documents(save, &ledger_id);
    if (err != TALLY_OK || !save->has_documents) save->changes.missing = count_absent(save);
    acknowledge_lost(save);
    const unsigned long long missing = save->changes.missing - save->manifest.lost_count;

    save->manifest.documents_missing = save->changes.missing;
    /* A scheduled backup that allows a lost document must still notice a broken store. */
    if (tolerant && save->strict && err != TALLY_OK)
        return cli_failf(cli, err,
                         "copying the documents failed, so the snapshot was not changed; "
                         "correct the error above");
    if (!tolerant && err == TALLY_E_ACCESS) { /* the text of this code would blame a node */
        cli_note(cli,
                 "the snapshot was not changed, because the caller is refused or a document is "
                 "outside the scope; use a key with a global role, or --server-config");
        return err;
    }
    if (!tolerant && save->has_documents && err == TALLY_OK && missing > 0)
        return refuse_missing(save, missing);
    if (!tolerant && save->has_documents && err != TALLY_OK)
        return cli_failf(cli, err,
                         "%llu of the documents that the log names could not be copied, so the "
                         "snapshot was not changed; 'tally documents check' lists them. Supply "
                         "them, correct --documents, or add --allow-missing-documents",
                         missing);
    if (err != TALLY_OK && missing > 0 && !save->manifest.confirmed && save->server == NULL)
        cli_note(cli, "the documents may still exist: without a quorum, a server sends none to "
                      "an enrolled key; save again on the server's machine with "
                      "--server-config=FILE, which reads its store");
    if (missing > 0)
        cli_note(cli,
                 "warning: the snapshot lacks %llu of the documents that the log names; %s",
                 missing,
                 save->has_documents ? "'tally snapshot status' lists them"
                                     : "name their store with --documents");
    return TALLY_OK;
}

/* ---- the tail ------------------------------------------------------------------------ */

/* Returns the node with the most records, or NULL unless some node is stuck. */
static const struct node *furthest_if_stuck(const struct nodes *nodes)
{
    const struct node *furthest = NULL;
    bool stuck = false;

    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct node *node = &nodes->list[i];

        if (node->status == NULL) continue;
        stuck |= node->status->trouble_kind == TALLY_TROUBLE_APPLY_FAILED;
        if (furthest == NULL || node->status->records > furthest->status->records)
            furthest = node;
    }
    return stuck ? furthest : NULL;
}

/* A tail that an earlier run has saved is replaced only by a longer one. */
static enum tally_err fetch_tail(struct save *save, const struct node *node,
                                 struct tally_diag *diag)
{
    const struct source *source = &save->export.source;
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;
    const uint64_t size = node->status->records;
    struct tally_client *client = NULL;
    struct snapshot_tail saved;
    enum tally_err err = snapshot_tail_read(save->directory, checkpoint, checkpoint->size,
                                            source->arena, &saved, diag);

    if (err != TALLY_OK || size <= checkpoint->size + saved.count) return err;
    err = cluster_open_one(&save->nodes, node->url, node->url_size, save->nodes.timeout_ms,
                           &client, diag);
    if (err == TALLY_OK)
        err = snapshot_tail_save(save->directory, checkpoint, client, size, diag);
    tally_client_close(client);
    if (err == TALLY_OK)
        cli_note(save->cli,
                 "a node is stuck, so the records after the checkpoint (%llu) were saved too; "
                 "'tally cluster recover' keeps them",
                 (unsigned long long)(size - checkpoint->size));
    return err;
}

static void warn_of_absent(struct cli *cli, const struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->count + nodes->others; i++)
        if (nodes->list[i].status == NULL)
            cli_note(cli,
                     "warning: %.*s did not report its status, and may have acknowledged "
                     "events that the snapshot lacks; save it again while that node runs",
                     (int)nodes->list[i].url_size, nodes->list[i].url);
}

static enum tally_err save_tail(struct save *save)
{
    struct tally_diag diag = {""};

    if (save->manifest.confirmed)
        return cli_status(save->cli, snapshot_tail_remove(save->directory, &diag), &diag);
    if (save->export.source.client == NULL) return TALLY_OK;
    struct nodes nodes = nodes_named(&save->nodes, STATUS_MS);
    enum tally_err err = nodes_ask(&nodes);
    const struct node *furthest = furthest_if_stuck(&nodes);

    if (furthest != NULL) {
        warn_of_absent(save->cli, &nodes);
        err = fetch_tail(save, furthest, &diag);
    }
    nodes_free(&nodes);
    return cli_status(save->cli, err, &diag);
}

/* ---- finishing ----------------------------------------------------------------------- */

static enum tally_err commit(struct save *save)
{
    struct reconcile_changes erased = {0};
    struct tally_diag diag = {""};
    enum tally_err err =
        save->server == NULL ? TALLY_OK : export_dir_sync(save->directory, &diag);

    if (err != TALLY_OK) return cli_fail(save->cli, err, &diag);
    err = export_steps_commit(&save->export);
    if (err != TALLY_OK) return err;
    err = snapshot_manifest_write(save->directory, &save->export.source.checkpoint.checkpoint,
                                  &save->manifest, &diag);
    if (err != TALLY_OK) return cli_fail(save->cli, err, &diag);
    server_state_prune(save->directory, save->manifest.server);
    if (save->has_documents)
        err = reconcile_update(save->cli->output, &save->inventory, NULL, &save->documents,
                               &erased);
    save->changes.deleted = erased.deleted;
    return err;
}

static enum tally_err write_metrics(const struct save *save, const char *path)
{
    struct tally_diag diag = {""};
    char text[1024];
    const int size = snprintf(
        text, sizeof text,
        "# HELP tally_snapshot_last_success_timestamp_seconds When the last successful save "
        "was confirmed to be current.\n"
        "# TYPE tally_snapshot_last_success_timestamp_seconds gauge\n"
        "tally_snapshot_last_success_timestamp_seconds %llu\n",
        (unsigned long long)save->manifest.current_ms / 1000);

    return cli_status(save->cli, file_write(path, bytes_of(text, (size_t)size), 0644, &diag),
                      &diag);
}

static enum tally_err run(struct cli *cli)
{
    const char *metrics = cli_text(cli, "metrics"), *server = cli_text(cli, "server-config");
    struct save save = {.export = {.cli = cli},
                        .cli = cli,
                        .directory = cli->arguments[0],
                        .strict = cli_flag(cli, "strict") || metrics != NULL,
                        .lock = -1};
    struct server_config *config = NULL;

    if (server == NULL && !cli_flag(cli, "cluster"))
        return cli_usage(
            cli, "no node is named; pass --cluster or --server-config, or set TALLY_CLUSTER");
    enum tally_err err = read_named_lost(&save);

    if (err == TALLY_OK && server != NULL)
        err = server_config_load(cli->output, server, &config);
    if (config != NULL) save.server = server_config_settings(config);
    if (err == TALLY_OK) err = begin(&save);
    if (err == TALLY_OK) err = open_source(&save);
    if (err == TALLY_OK) err = export_steps_extend(&save.export);
    if (err == TALLY_OK) err = save_documents(&save);
    if (err == TALLY_OK) err = commit(&save);
    if (err == TALLY_OK) err = save_tail(&save);
    if (err == TALLY_OK && metrics != NULL)
        err = receipt_file_protect(cli->output, metrics, true);
    if (err == TALLY_OK && metrics != NULL) err = write_metrics(&save, metrics);
    if (err == TALLY_OK) snapshot_manifest_warn(cli->output, &save.manifest);
    if (err == TALLY_OK)
        err = export_steps_print(&save.export, save.has_documents ? &save.changes : NULL,
                                 &save.manifest);
    inventory_close(&save.inventory);
    source_close(&save.export.source);
    if (config != NULL) server_config_close(config);
    own_file_close(save.lock);
    return err;
}

static const struct cli_option save_options[] = {
    OPTION_TEXT("cluster", "URL[,URL]",
                "client URLs of the nodes; required without --server-config",
                .variable = "TALLY_CLUSTER"),
    SOURCE_TRUST,
    OPTION_FLAG("strict",
                "fail unless a quorum confirms that the log is current and all documents are "
                "saved; use it for every scheduled backup"),
    OPTION_TEXT("server-config", "FILE",
                "also save the state of the server on this machine that FILE configures; FILE "
                "supplies the nodes, the credentials and the documents unless options do"),
    OPTION_TEXT("metrics", "FILE",
                "after a success, write its time to FILE for Prometheus; implies --strict"),
    OPTION_TEXT(
        "lost-documents", "HASH[,HASH]",
        "acknowledge that these documents are lost for good; DIR remembers them, and any "
        "other missing document still fails the command"),
    OPTION_FLAG("allow-missing-documents",
                "only warn of missing documents and, without --strict, of a failing store"),
    EXPORT_WITH_DOCUMENTS,
    CLI_DOCUMENTS_AND_KEY,
    AUDIT_JOBS,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "DIR contains files that are not part of a snapshot"},
    {TALLY_E_MALFORMED, "a file in DIR, the trust file or the node's response is malformed"},
    {TALLY_E_PROOF, "the records do not match the checkpoint"},
    {TALLY_E_SIGNATURE, "the checkpoint is not signed by a key in the trust file"},
    {TALLY_E_SPLIT_VIEW, "the node's log conflicts with the log in DIR or with the trust file; "
                         "keep DIR, and its fork proof DIR/fork.tally-fork, as evidence"},
    {TALLY_E_CORRUPT, "files in DIR are damaged; save to an empty directory"},
    {TALLY_E_NOT_FOUND, "a document, a folder of the server or a file in DIR is missing, or no "
                        "checkpoint has been published yet"},
    {TALLY_E_BUSY, "another process is saving to DIR, or the HTTP server is not ready"},
    {TALLY_E_TIMEOUT, "no node responded before the timeout; run the command again to resume"},
    {TALLY_E_IO, "a file cannot be read or written, or an HTTP server is unreachable"},
    {TALLY_E_CONFLICT, "--metrics names a key, a trust file or a receipt"},
    {TALLY_E_QUORUM, "with --strict, no quorum confirmed that the log is current; or the "
                     "cosignatures that the trust file requires did not arrive in time"},
    {TALLY_E_STALE, "the node's checkpoint is older than the one in DIR or in the trust file"},
    {TALLY_E_WRONG_LEDGER, "DIR contains the log of another ledger"},
    {TALLY_E_LOST, "DIR has records that a recovery dropped; keep it, and use a new directory"},
};
const struct cli_command command_snapshot_save = {
    .name = "snapshot save",
    .needs_nodes = true,
    .arguments = "DIR",
    CLI_OPTIONS(save_options),
    .summary = "save a backup of the whole ledger to a directory, or update it",
    .description =
        "A snapshot is an export (see 'tally help export') from which 'tally cluster recover' "
        "continues the ledger on new nodes. Each run downloads the new records, audits the "
        "whole log, and copies the documents if an option, a variable or the trust file names "
        "their store. A run that fails or is interrupted leaves the earlier snapshot as it was."
        "\n\n"
        "The command finds a node that is current, and has a quorum confirm that the snapshot "
        "contains every record that was committed when it started. If none does, as after the "
        "loss of a majority, it saves what the node has, warns, and marks the snapshot as "
        "unconfirmed. With --strict it fails instead.",
    .examples = "tally snapshot save acme-snapshot --strict\n"
                "tally snapshot save acme-snapshot --strict --server-config=server.yaml",
    CLI_EXITS(exits),
    .run = run,
};

/* ---- restore ----------------------------------------------------------------------------- */

/* `tally snapshot restore`: puts a server's state and the documents back from a snapshot. */

struct restored {
    struct reconcile_changes changes;
    uint64_t unacknowledged; /* of the missing documents */
    size_t waiting;          /* the events that wait for a signature again */
};

static enum tally_err put_back(struct cli *cli, struct server_config *config,
                               struct source *snapshot,
                               const struct snapshot_manifest *manifest,
                               struct restored *ret_restored)
{
    const struct server_settings *server = server_config_settings(config);
    struct inventory inventory = {0};
    struct tally_diag diag = {""};
    struct tally_hash ledger_id;
    struct documents from, to;
    char copy[DISK_PATH_MAX];
    enum tally_err err =
        reconcile_read_log(cli->output, snapshot, options_threads(cli), &inventory, &ledger_id);

    if (err == TALLY_OK) err = server_config_make_folders(cli->output, config);
    if (err == TALLY_OK) err = cli_status(cli, server_state_check_absent(server, &diag), &diag);
    if (err == TALLY_OK)
        err = accounts_state_restore(cli->output, server_state_folder(snapshot, manifest, copy),
                                     server, cli_text(cli, "server-config"));
    if (err == TALLY_OK) {
        err = server_state_restore(snapshot, manifest, server, &diag);
        if (err == TALLY_OK) err = restored_tokens_hold(server->api.state, &diag);
        if (err == TALLY_OK && server->api.documents != NULL)
            err = api_store_open(&server->api, &to, &diag);
        if (err != TALLY_OK) (void)cli_fail(cli, err, &diag);
    }
    (void)reconcile_open_export(snapshot->directory, &from);
    if (err == TALLY_OK && server->api.documents != NULL) {
        err = reconcile_update(cli->output, &inventory, &from, &to, &ret_restored->changes);
        ret_restored->unacknowledged =
            snapshot_unacknowledged(manifest, &inventory, &to, ret_restored->changes.missing);
    }
    if (err == TALLY_OK)
        err = waiting_state_restore(cli->output, server_state_folder(snapshot, manifest, copy),
                                    server, &inventory, &ret_restored->waiting);
    inventory_close(&inventory);
    return err;
}

/* A file that cannot be read now may still arrive from a backup. */
static bool may_have_full_tokens(const char *path)
{
    struct token *tokens = NULL;
    struct tally_diag diag = {""};
    size_t count = 0;
    bool found = path != NULL && tokens_list(path, &tokens, &count, &diag) != TALLY_OK;

    for (size_t i = 0; i < count; i++) found |= tokens[i].access == ACCESS_FULL;
    free(tokens);
    return found;
}

static enum tally_err restore(struct cli *cli, struct server_config *config,
                              struct source *snapshot)
{
    const char *trust_file = server_config_settings(config)->api.cluster.trust_file;
    const struct source_options options = {.location = cli->arguments[0],
                                           .trust_file = trust_file};
    struct snapshot_manifest manifest = {0};
    struct restored restored = {0};
    enum tally_err err = source_open_directory(cli->output, &options, snapshot);

    if (err == TALLY_OK) err = server_state_open(cli->output, snapshot, &manifest);
    if (err == TALLY_OK && manifest.server == 0)
        return cli_failf(cli, TALLY_E_NOT_FOUND,
                         "the snapshot '%s' was saved without --server-config; restore only "
                         "its documents with 'tally documents restore'",
                         options.location);
    if (err == TALLY_OK) err = put_back(cli, config, snapshot, &manifest, &restored);
    if (err != TALLY_OK) return err;
    if (!manifest.has_waiting)
        cli_note(cli,
                 "warning: the snapshot lacks the events that waited for a signature, such "
                 "as revocations; ask their first signers to start them again");
    if (restored.unacknowledged > snapshot_tolerated(&manifest))
        return cli_failf(cli, TALLY_E_NOT_FOUND,
                         "the server's state was restored, but %llu documents are missing or "
                         "damaged; run 'tally documents restore' with another snapshot",
                         (unsigned long long)restored.unacknowledged);
    if (cli_flag(cli, "json")) {
        json_t *object =
            json_pack("{s:o, s:o}", "documents", reconcile_json_changes(&restored.changes),
                      "signature_requests", out_json_number(restored.waiting));

        return out_json(cli->output, snapshot_manifest_json(&manifest, object));
    }
    cli_line(cli, NULL,
             "Restored the server's state of %s, but not its configuration, keys and tokens.",
             OUT_TIME_S(manifest.server_ms / 1000));
    snapshot_manifest_print_losses(cli->output, &manifest);
    snapshot_manifest_warn(cli->output, &manifest);
    if (cli->output->verbose || restored.changes.missing > 0)
        reconcile_print_changes(cli->output, &restored.changes);
    if (manifest.has_waiting)
        cli_line(
            cli, "signatures",
            "events that wait for one: %zu restored; any that were started after the snapshot "
            "are lost",
            restored.waiting);
    if (server_config_settings(config)->access.oidc != NULL)
        cli_line(cli, "accounts",
                 "nobody can sign in until you repeat the blocks and bindings that came after "
                 "the snapshot, and run " ACCOUNTS_CONFIRM);
    if (may_have_full_tokens(server_config_settings(config)->access.tokens))
        cli_line(cli, "tokens",
                 "those with full access can only check and stop until you repeat the "
                 "revocations that the token file lacks, and run " ACCOUNTS_CONFIRM);
    cli_detail(cli, "omitted", "uploads that no event names, and who uploaded a document");
    cli_next(cli, "start the server, and run 'tally documents purge'");
    return TALLY_OK;
}

static enum tally_err run_restore(struct cli *cli)
{
    struct server_config *config = NULL;
    struct source snapshot = {.asked = SOURCE_EARLIER};
    enum tally_err err =
        server_config_load(cli->output, cli_text(cli, "server-config"), &config);

    if (err == TALLY_OK) err = restore(cli, config, &snapshot);
    source_close(&snapshot);
    server_config_close(config);
    return err;
}

static const struct cli_option restore_options[] = {
    OPTION_TEXT(
        "server-config", "FILE",
        "configuration file of 'tally serve', which names the folders and the trust file",
        .required = true),
    AUDIT_JOBS,
    CLI_JSON,
};
static const struct cli_exit restore_exits[] = {
    {TALLY_E_CORRUPT, "the server's state in the snapshot is damaged"},
    {TALLY_E_NOT_FOUND, "the snapshot has no state of a server, or has lost documents"},
    {TALLY_E_IO, "a file cannot be read or written"},
    {TALLY_E_CONFLICT, "the server's folder for the log or for the notifier is not empty"},
    {TALLY_E_LOST, "the snapshot has records that a recovery dropped"},
};
const struct cli_command command_snapshot_restore = {
    .name = "snapshot restore",
    .arguments = "SNAPSHOT",
    CLI_OPTIONS(restore_options),
    .summary = "put a server's state and the documents back from a snapshot",
    .description =
        "Audits the snapshot, and fills the folders of a server that is shut down with the "
        "documents, the notifier's queues and positions, the log with the witnesses' "
        "cosignatures, the evidence of conflicts, and the events that wait for a signature. "
        "Run it as the server's user. It contacts "
        "no node; 'tally cluster recover' restores the ledger itself.\n\n"
        "The notifier then continues from the saved positions, so it repeats the messages that "
        "it sent after the snapshot. Documents that were erased after the snapshot return "
        "until you run 'tally documents purge'.",
    .examples = "tally snapshot restore acme-snapshot --server-config=server.yaml",
    CLI_EXITS(restore_exits),
    .run = run_restore,
};
