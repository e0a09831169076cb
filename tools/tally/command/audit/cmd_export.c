/* `tally export`: writes the log of a running ledger to files that others can verify. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "command/audit/export_steps.h"
#include "command/options.h"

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
    export_steps_close(&steps);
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
     "no server responded before the timeout; run the command again to resume"},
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
