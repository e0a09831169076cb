/* cmd_import - Starts the importer of the Python package, which has the same options. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/saved_context.h"
#include "cli/cli.h"

static enum tally_err run(struct cli *cli)
{
    const char *words[CLI_OPTIONS_MAX + 4] = {"tally-import"};
    size_t count = 1;
    char self[PATH_MAX + sizeof "/tally-import"];

    for (size_t i = 0; i < cli->command->options_count; i++) {
        const struct cli_option *option = &cli->command->options[i];
        const char *value = cli->options[i].value;

        if (value == NULL) continue;
        words[count] = option->type == CLI_FLAG
                           ? arena_printf(cli->arena, "--%s", option->name)
                           : arena_printf(cli->arena, "--%s=%s", option->name, value);
        if (words[count++] == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    }
    words[count++] = "--";
    words[count] = cli->arguments[0];
    /* The context also has settings that are no options. */
    if (setenv("TALLY_CONTEXT", cli->saved == NULL ? SAVED_CONTEXT_NONE : cli->saved->folder,
               1) != 0)
        return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    /* A wheel installs both programs in one folder, which need not be on PATH. */
    if (realpath("/proc/self/exe", self) != NULL) {
        memcpy(strrchr(self, '/'), "/tally-import", sizeof "/tally-import");
        (void)execv(self, (char *const *)words);
    }
    (void)execvp(words[0], (char *const *)words);
    return cli_failf(cli, TALLY_E_NOT_FOUND,
                     "cannot start %s: %s; install Tally's Python package", words[0],
                     strerror(errno));
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "from", "SOURCE",
        "add and compare a folder tree, a CSV file (- for standard input) or mlflow:URI"),
    OPTION_FLAG("apply", "record the rows of the plan that are not recorded yet"),
    OPTION_TEXT("owner", "NAME", "the owner of every model that has none in the plan"),
    OPTION_TEXT("risk-tier", "WORD", "the same for the risk tier: low, medium or high"),
    OPTION_TEXT("base", "BASE", "the base of every version whose files name none"),
    OPTION_TEXT("live", "NAME=ENVIRONMENT[,...]", "the environments of aliases and stages"),
    OPTION_TEXT("authors", "PRINCIPAL[,...]",
                "further authors of every new version, which a service's key needs"),
    OPTION_TEXT("withhold", "PATTERN[,...]", "files to keep out of the document store"),
    OPTION_FLAG("excel", "write the plan in the form that Excel opens correctly in any locale"),
    OPTION_TEXT("key", "FILE", "key of the author, for --apply", .variable = "TALLY_KEY"),
    OPTION_TEXT("trust", "FILE", "trust file of the ledger", .variable = "TALLY_TRUST"),
    CLI_CLUSTER,
    CLI_CA,
    CLI_DOCUMENTS,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the plan cannot be applied, or a row has failed or changed"},
    {(enum tally_err)130, "the import was interrupted; run the command again to continue"},
};
const struct cli_command command_import = {
    .name = "import",
    .arguments = "PLAN",
    CLI_OPTIONS(options),
    .summary = "import existing models, by a plan that you edit in a spreadsheet",
    .description = "Creates or updates the CSV file PLAN, and records nothing without --apply. "
                   "It needs the Python package.",
    .examples = "tally import --from=./adapters plan.csv\n"
                "tally import --apply --key=alice plan.csv",
    CLI_EXITS(exits),
    .run = run,
};
