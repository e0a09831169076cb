#include "command/audit/export_steps.h"

#include <jansson.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/text/out_values.h"
#include "command/options.h"
#include "log/export/fork.h"
#include "log/recoveries.h"
#include "output/out.h"

/* Returns the number of records that the directory had before. */
static uint64_t resumed(const struct export_job *job)
{
    return job->old == NULL ? 0 : job->old->size;
}

/* Creates the directory, or reads the checkpoint of an earlier export into `old`. */
static enum tally_err prepare(struct export_job *job, struct arena *arena,
                              struct export_checkpoint *old, struct tally_diag *diag)
{
    struct bytes foreign = {0};
    char latest[DISK_PATH_MAX];
    enum tally_err err = export_dir_make(job->directory, diag);

    if (err != TALLY_OK) return err;
    (void)snprintf(latest, sizeof latest, "%s/latest", job->directory);
    if (access(latest, F_OK) == 0)
        return fail(diag, TALLY_E_INVALID,
                    "'%s' belongs to a tile server or a witness, which keeps it up to date; "
                    "use another directory",
                    job->directory);
    err = export_checkpoint_read(job->directory, arena, old, diag);
    if (err == TALLY_OK) job->old = &old->checkpoint;
    if (err != TALLY_E_NOT_FOUND) return err;
    err = export_dir_foreign(job->directory, arena, &foreign, diag);
    if (err != TALLY_OK || foreign.data == NULL) return err;
    return fail(diag, TALLY_E_INVALID,
                "'%s' is not an export directory and contains '%s'; use an empty directory",
                job->directory, (const char *)foreign.data);
}

enum tally_err export_steps_prepare(struct export_steps *steps)
{
    struct cli *cli = steps->cli;
    struct tally_diag diag = {""};

    steps->job =
        (struct export_job){.directory = cli->arguments[0],
                            .source = &steps->source,
                            .reuse = true,
                            .progress = cli_flag(cli, "json") ? NULL : cli->output->err};
    const enum tally_err err = prepare(&steps->job, cli->arena, &steps->old, &diag);
    return err == TALLY_OK ? err : cli_fail(cli, err, &diag);
}

enum tally_err export_steps_extend(struct export_steps *steps)
{
    struct export_job *job = &steps->job;
    struct tally_diag diag = {""};
    enum tally_err err = export_extend(job, &diag);

    if ((err == TALLY_E_SPLIT_VIEW || err == TALLY_E_STALE) && job->old != NULL)
        err = export_fork(steps->cli->output, &steps->source, job->directory, &steps->old, err,
                          &diag);
    steps->recoveries = json_array();
    if (err == TALLY_OK) err = source_recoveries(&steps->source, steps->recoveries, &diag);
    return err == TALLY_OK ? err : cli_fail(steps->cli, err, &diag);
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
    return err == TALLY_OK ? err : cli_fail(steps->cli, err, &diag);
}

enum tally_err export_steps_print(const struct export_steps *steps,
                                  const struct reconcile_changes *changes,
                                  const struct snapshot_manifest *manifest)
{
    struct cli *cli = steps->cli;
    const struct export_job *job = &steps->job;
    const struct checkpoint *checkpoint = &job->source->checkpoint.checkpoint;
    const bool checked = job->source->trust != NULL;
    const bool unwitnessed = job->source->found.unwitnessed;

    if (cli_flag(cli, "json")) {
        json_t *object =
            json_pack("{s:s, s:s%, s:o, s:o, s:o, s:o, s:o, s:b, s:o*, s:o*, s:O}", "directory",
                      job->directory, "origin", (const char *)checkpoint->origin.data,
                      checkpoint->origin.size, "size", out_json_number(checkpoint->size),
                      "root", out_json_hex(checkpoint->root.bytes, 32), "added",
                      out_json_number(checkpoint->size - resumed(job)), "reused",
                      out_json_number(job->reused), "bytes_written",
                      out_json_number(job->written), "checkpoint_checked",
                      checked && !unwitnessed, "unwitnessed", unwitnessed ? json_true() : NULL,
                      "documents", changes != NULL ? reconcile_json_changes(changes) : NULL,
                      "recoveries", steps->recoveries);

        return out_json(cli->output,
                        manifest == NULL ? object : snapshot_manifest_json(manifest, object));
    }
    out_line(cli->output, "ledger", "%.*s", (int)checkpoint->origin.size,
             (const char *)checkpoint->origin.data);
    out_line(cli->output, "records", "%llu, of which %llu are new",
             (unsigned long long)checkpoint->size,
             (unsigned long long)(checkpoint->size - resumed(job)));
    recoveries_print(cli->output->out, steps->recoveries);
    out_line(cli->output, "root", "%s", OUT_HEX(checkpoint->root.bytes));
    out_line(cli->output, "signatures", "%s",
             unwitnessed ? SOURCE_UNWITNESSED
             : checked   ? "the checkpoint satisfies the trust file"
                         : "not checked (no --trust)");
    if (changes != NULL) reconcile_print_changes(cli->output, changes);
    if (manifest != NULL) snapshot_manifest_print(cli->output, manifest);
    out_line(cli->output, "next", "tally %s%s%s",
             manifest == NULL ? "audit --from-log=" : "snapshot status ", job->directory,
             checked ? " --trust=..." : "");
    return TALLY_OK;
}

void export_steps_close(struct export_steps *steps)
{
    json_decref(steps->recoveries);
    source_close(&steps->source);
}
