/* cli_context - Selects the saved context of a command line (base/os/saved_context.h). Internal
 * to the parser. */
#ifndef CLI_CLI_CONTEXT_H
#define CLI_CLI_CONTEXT_H

#include "cli/cli.h"

/* Can a context supply one of the command's options? The command then also takes --context. */
bool cli_takes_context(const struct cli_command *command);
/* Sets cli->saved, and makes it the context of the process. Call it before any option gets a
 * default. Errors, printed: those of saved_context_read(). */
TALLY_NODISCARD enum tally_err cli_context_select(struct cli *cli);
/* Makes --key the key with which the process reads through a server. */
void cli_context_take_key(const struct cli *cli);

#endif
