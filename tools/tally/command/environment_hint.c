/* Suggests an environment after any command whose --environment names none.
 *
 * The hint is a note after the command has ended, so it changes no result and no exit status. A
 * node is asked only after a status that a mistyped name can cause. Reports and 'tally verify'
 * work offline, and take their suggestion from the log or the proof. */
#include "auditor/status/registered_names.h"
#include "base/text/text.h"
#include "cli/cli_help.h"
#include "client/workflow/workflow.h"
#include "command/options.h"

enum { TIMEOUT_MS = 1000 };

static bool may_be_mistyped(const struct cli *cli, enum tally_err err)
{
    if (text_same(cli->command->name, "environment register")) return false;
    if (err == TALLY_E_DENIED) return cli_any(cli, "list"); /* a single denial has the hint */
    return err == TALLY_E_NOT_FOUND || err == TALLY_E_INVALID || err == TALLY_E_MALFORMED;
}

void cli_hint(struct cli *cli, enum tally_err err)
{
    if (!cli_any(cli, "environment") || !cli_any(cli, "cluster") || !may_be_mistyped(cli, err))
        return;
    struct likeness likeness = {.typed = workflow_environment(&cli->context)};
    struct cluster_options options = options_cluster(cli);
    struct tally_diag diag = {""};
    struct tally_client *client = NULL;

    options.timeout_ms = TIMEOUT_MS;
    if (cluster_connect(&options, false, &client, &diag) != TALLY_OK) return;
    (void)fflush(cli->output->out);
    if (registered_names_offer(cluster_of(client), SUBJECT_ENVIRONMENT, &likeness) == TALLY_OK)
        likeness_note_environment(cli->output, &likeness);
    cluster_calls->close(client);
}
