/* The command 'tally diff', which shows how two registered versions differ. */
#include <jansson.h>

#include "auditor/diff/diff.h"
#include "auditor/diff/diff_print.h"
#include "auditor/log/rehearsal.h"
#include "auditor/review/dossier_compare.h"
#include "base/text/text.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/rehearsed.h"

struct versions {
    char from[LIMIT_SUBJECT_SIZE + 1]; /* "": nothing */
    char to[LIMIT_SUBJECT_SIZE + 1];
};

static enum tally_err compare(struct cli *cli, const void *context, bool is_rehearsal)
{
    const struct versions *versions = context;
    const bool restricted = cli_flag(cli, "no-documents");
    const struct documents *store = NULL;
    struct tally_diag diag = {""};
    struct documents chosen;
    json_t *diff = NULL;
    enum tally_err err = TALLY_OK;

    if (!restricted)
        err = diff_choose_store(cli->cluster.client, cli->context.documents,
                                cli_text(cli, "documents"), &chosen, &store, &diag);
    if (err == TALLY_OK)
        err = dossier_diff(cli->cluster.client, text_or_null(versions->from), versions->to,
                           rehearsal_store(cli->cluster, store), restricted, &diff, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (is_rehearsal) {
        json_decref(diff);
        return TALLY_OK;
    }
    if (cli_flag(cli, "json")) return out_json(cli->output, diff);
    const json_t *from = json_object_get(cli_keep(cli, diff), "from");

    cli_line(cli, "version", "%s, compared with %s",
             out_text_in(json_object_get(diff, "to"), "version"),
             from == NULL ? "nothing" : out_text_in(from, "version"));
    diff_print(cli->output, diff, cli_flag(cli, "lines") ? DIFF_LINES : DIFF_WHOLE);
    diff_print_origins(cli->output, diff, DIFF_WHOLE);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const uint32_t count = cli->arguments_count;
    struct versions versions = {"", ""};
    enum tally_err err = options_use_key(cli);

    for (uint32_t i = 0; err == TALLY_OK && i < count; i++)
        err = workflow_subject(&cli->context, "version", SUBJECT_VERSION, cli->arguments[i],
                               i + 1 < count ? versions.from : versions.to);
    if (err == TALLY_OK) err = options_connect(cli, true);
    return err == TALLY_OK ? rehearsed_run(cli, compare, &versions) : err;
}

static const struct cli_option options[] = {
    OPTION_FLAG("lines", "compare JSON files by line instead of by key"),
    OPTION_TEXT("key", "FILE", "the secret key that opens the document store's server"),
    CLI_DOCUMENTS,
    OPTION_FLAG("no-documents", "do not read the document store, and compare only the records"),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the key file does not exist, or a version is not registered"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
const struct cli_command command_diff = {
    .name = "diff",
    .arguments = "[OLD] NEW",
    CLI_OPTIONS(options),
    .summary = "show everything that differs between two registered versions",
    .description =
        "OLD and NEW have the form MODEL/VERSION. Without OLD, everything is shown as "
        "added, and only --verbose lists the tensors.\n\n"
        "The command says whether the weights are the same, and names each added, changed and "
        "removed file. It compares text files by line, and JSON files and the metadata of "
        "tensor files by key. Where a document is missing, damaged or erased, it says that it "
        "cannot tell. The exit status is 0 whether or not the versions differ.\n\n"
        "Each line of a file follows a '|'. An invisible character appears as a marker, such "
        "as <U+202E> or <CR>.\n\n"
        "The registrations are unverified responses from one node. The file lists and the "
        "texts are verified against them.",
    .examples = "tally diff support/1 support/2\ntally diff --lines support/1 support/2",
    CLI_EXITS(exits),
    .run = run,
};
