/* `tally export`: writes the log of a running ledger to files that others can verify. */
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/export/fork.h"
#include "auditor/log/recoveries.h"
#include "base/fail.h"
#include "command/audit/export_steps.h"
#include "command/options.h"
#include "command/shell_word.h"
#include "command/snapshot/server_state.h"
#include "command/snapshot/waiting_state.h"
#include "command/typed_options.h"

/* ---- the steps, which `tally snapshot save` shares --------------------------------------- */

enum tally_err export_steps_prepare(struct export_steps *steps)
{
    struct cli *cli = steps->cli;
    const char *directory = cli->arguments[0];
    char latest[DISK_PATH_MAX];
    struct tally_diag diag = {""};

    steps->job =
        (struct export_job){.directory = directory,
                            .source = &steps->source,
                            .reuse = true,
                            .progress = cli_flag(cli, "json") ? NULL : cli->output->err};
    enum tally_err err = export_dir_make(directory, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    (void)snprintf(latest, sizeof latest, "%s/latest", directory);
    if (access(latest, F_OK) == 0)
        err = fail(&diag, TALLY_E_INVALID,
                   "'%s' belongs to a tile server or a witness, which keeps it up to date; "
                   "use another directory",
                   directory);
    if (err == TALLY_OK)
        err = export_checkpoint_read(directory, cli->arena, &steps->old, &diag);
    if (err == TALLY_OK) steps->job.old = &steps->old.checkpoint;
    if (err == TALLY_E_NOT_FOUND) err = export_dir_check(directory, &diag);
    return cli_status(cli, err, &diag);
}

enum tally_err export_steps_extend(struct export_steps *steps)
{
    struct export_job *job = &steps->job;
    struct tally_diag diag = {""};
    enum tally_err err = export_extend(job, &diag);

    if ((err == TALLY_E_SPLIT_VIEW || err == TALLY_E_STALE) && job->old != NULL)
        err = export_fork(steps->cli->output, &steps->source, job->directory, &steps->old, err,
                          &diag);
    steps->recoveries = (struct recoveries){.region = steps->cli->region};
    if (err == TALLY_OK) err = source_recoveries(&steps->source, &steps->recoveries, &diag);
    return cli_status(steps->cli, err, &diag);
}

enum tally_err export_steps_audit(struct export_steps *steps, struct inventory *inventory,
                                  struct tally_hash *ret_ledger_id)
{
    const struct source *source = &steps->source;
    /* It borrows everything, and is not closed. */
    struct source files = {.directory = steps->job.directory,
                           .arena = source->arena,
                           .checkpoint = source->checkpoint,
                           .trust_file = source->trust_file,
                           .chain = source->chain,
                           .trust = source->trust,
                           .followed = source->followed,
                           .found = source->found};

    return reconcile_read_log(steps->cli->output, &files, options_threads(steps->cli),
                              inventory, ret_ledger_id);
}

enum tally_err export_steps_commit(struct export_steps *steps)
{
    const struct bytes note = steps->source.checkpoint.note;
    struct tally_diag diag = {""};
    const enum tally_err err =
        export_file_write_synced(steps->job.directory, "checkpoint", note, &diag);

    steps->job.written += note.size;
    return cli_status(steps->cli, err, &diag);
}

static void print_text(const struct export_steps *steps, uint64_t added,
                       const struct reconcile_changes *changes,
                       const struct snapshot_manifest *manifest, const json_t *waiting)
{
    struct cli *cli = steps->cli;
    const struct source *source = steps->job.source;
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;
    const bool verbose = cli->output->verbose;
    const char *server = manifest == NULL       ? ""
                         : manifest->server > 0 ? ", with a server's state"
                                                : ", without a server's state";

    cli_line(cli, NULL, "%s %llu record%s (%llu new)%s to %s%s.",
             manifest == NULL ? "Exported" : "Saved", (unsigned long long)checkpoint->size,
             checkpoint->size == 1 ? "" : "s", (unsigned long long)added,
             changes == NULL ? "" : " and the documents", steps->job.directory, server);
    cli_detail(cli, "ledger", "%.*s", (int)checkpoint->origin.size,
               (const char *)checkpoint->origin.data);
    recoveries_print(cli->output->out, &steps->recoveries);
    cli_detail(cli, "root", "%s", OUT_HEX(checkpoint->root.bytes));
    if (source->found.unwitnessed)
        cli_line(cli, "signatures", SOURCE_UNWITNESSED);
    else if (source->trust == NULL)
        cli_line(cli, "signatures", "not checked (no --trust)");
    else
        cli_detail(cli, "signatures", "the checkpoint satisfies the trust file");
    if (changes != NULL && (verbose || changes->deleted > 0 || changes->missing > 0))
        reconcile_print_changes(cli->output, changes);
    if (manifest != NULL) snapshot_manifest_print_losses(cli->output, manifest);
    if (verbose) waiting_state_print(cli->output, waiting);
    cli_next(cli, "tally %s%s%s", manifest == NULL ? "audit --from-log=" : "snapshot status ",
             shell_word(cli->region, steps->job.directory), typed_options(cli, "trust"));
}

enum tally_err export_steps_print(const struct export_steps *steps,
                                  const struct reconcile_changes *changes,
                                  const struct snapshot_manifest *manifest)
{
    struct cli *cli = steps->cli;
    const struct export_job *job = &steps->job;
    const struct checkpoint *checkpoint = &job->source->checkpoint.checkpoint;
    const uint64_t added = checkpoint->size - (job->old == NULL ? 0 : job->old->size);
    const bool checked = job->source->trust != NULL;
    const bool unwitnessed = job->source->found.unwitnessed;
    json_t *waiting =
        manifest == NULL ? NULL : cli_keep(cli, server_state_waiting(job->directory, manifest));

    if (cli_flag(cli, "json")) {
        json_t *object =
            json_pack("{s:s, s:s%, s:o, s:o, s:o, s:o, s:o, s:b, s:o*, s:o*, s:o}", "directory",
                      job->directory, "origin", (const char *)checkpoint->origin.data,
                      checkpoint->origin.size, "size", out_json_number(checkpoint->size),
                      "root", out_json_hash(checkpoint->root.bytes), "added",
                      out_json_number(added), "reused", out_json_number(job->reused),
                      "bytes_written", out_json_number(job->written), "checkpoint_checked",
                      checked && !unwitnessed, "unwitnessed", unwitnessed ? json_true() : NULL,
                      "documents", changes != NULL ? reconcile_json_changes(changes) : NULL,
                      "recoveries", recoveries_json(&steps->recoveries));

        out_put(object, "waiting", json_incref(waiting));
        return out_json(cli->output,
                        manifest == NULL ? object : snapshot_manifest_json(manifest, object));
    }
    print_text(steps, added, changes, manifest, waiting);
    return TALLY_OK;
}

/* ---- the command ------------------------------------------------------------------------- */

/* Audits a finished export, and updates its store from that of --documents. */
static enum tally_err export_documents(struct export_steps *steps,
                                       struct reconcile_changes *ret_changes)
{
    struct cli *cli = steps->cli;
    struct inventory inventory = {0};
    struct documents from, to;
    struct tally_hash ledger_id;

    /* The folder's existence makes later exports update it. */
    if (!reconcile_open_export(cli->arguments[0], &to) && mkdir(to.path, 0700) != 0)
        return cli_failf(cli, TALLY_E_IO, "cannot create '%s': %s", to.path, strerror(errno));
    enum tally_err err = export_steps_audit(steps, &inventory, &ledger_id);
    if (err == TALLY_OK)
        err =
            reconcile_open_store(&cli->context, cli_text(cli, "documents"), &ledger_id, &from);
    if (err == TALLY_OK)
        err = reconcile_update(cli->output, &inventory, &from, &to, ret_changes);
    inventory_close(&inventory);
    return err;
}

static enum tally_err run(struct cli *cli)
{
    struct export_steps steps = {.cli = cli};
    struct reconcile_changes changes;
    struct documents store;
    const bool has_documents =
        reconcile_open_export(cli->arguments[0], &store) || cli_flag(cli, "with-documents");
    enum tally_err err =
        options_open_source(cli, source_open_url, cli_text(cli, "cluster"), &steps.source);

    if (err == TALLY_OK) err = export_steps_prepare(&steps);
    if (err == TALLY_OK) err = export_steps_extend(&steps);
    if (err == TALLY_OK) err = export_steps_commit(&steps);
    if (err == TALLY_OK && has_documents) err = export_documents(&steps, &changes);
    if (err == TALLY_OK)
        err = export_steps_print(&steps, has_documents ? &changes : NULL, NULL);
    source_close(&steps.source);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,           SOURCE_TRUST, EXPORT_WITH_DOCUMENTS,
    CLI_DOCUMENTS_AND_KEY, AUDIT_JOBS,   CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "DIR contains files that are not part of an export"},
    {TALLY_E_MALFORMED, "a file in DIR, the trust file or the node's response is malformed"},
    {TALLY_E_PROOF, "the node's records do not match its checkpoint"},
    {TALLY_E_SIGNATURE, "the checkpoint is not signed by a key in the trust file"},
    {TALLY_E_SPLIT_VIEW, "the node's log conflicts with the log in DIR or with the trust file; "
                         "keep DIR, and its fork proof DIR/fork.tally-fork, as evidence"},
    {TALLY_E_CORRUPT, "the last files in DIR are damaged; export to an empty directory"},
    {TALLY_E_NOT_FOUND, "a file in DIR is missing, or no checkpoint has been published yet"},
    {TALLY_E_BUSY, "the HTTP server is overloaded or not ready"},
    {TALLY_E_TIMEOUT,
     "no node or tile server responded before the timeout; run the command again to resume"},
    {TALLY_E_IO,
     "a file cannot be written, or an HTTP server is unreachable or sent a damaged copy"},
    {TALLY_E_QUORUM, "the cosignatures that the trust file requires did not arrive in time"},
    {TALLY_E_STALE, "the node's checkpoint is older than the one in DIR or in the trust file"},
    {TALLY_E_WRONG_LEDGER, "DIR contains the log of another ledger"},
    {TALLY_E_LOST, "DIR has records that a recovery dropped; keep it, and use a new directory"},
};
const struct cli_command command_export = {
    .name = "export",
    .arguments = "DIR",
    CLI_OPTIONS(options),
    .summary = "export the log of a running ledger to files that others can verify",
    .description =
        "Writes the newest published checkpoint, every record that it covers and the Merkle "
        "tree hashes to DIR, in the C2SP tlog-tiles format. The command hashes the records "
        "that it receives and checks them against the root hash of the checkpoint. With "
        "--trust, the checkpoint must also satisfy the trust file. Run 'tally audit' to verify "
        "the events' signatures and decisions.\n\n"
        "Exporting again to the same directory downloads only the new records, and verifies "
        "that the current log extends the exported one. The checkpoint is written last. If an "
        "export is interrupted, the same command resumes it.\n\n"
        "--cluster may also be the https:// URL of a log, which 'tally tiles' or a witness "
        "serves.",
    .examples = "tally export --trust=acme.trust acme-log\n"
                "tally audit --from-log=acme-log --trust=acme.trust",
    CLI_EXITS(exits),
    .run = run,
};
