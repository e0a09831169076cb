#include "cli/cli_context.h"

#include <string.h>

#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "wire/http/key_login.h"

bool cli_takes_context(const struct cli_command *command)
{
    static const char *const variables[] = {"TALLY_CLUSTER", "TALLY_TRUST", "TALLY_KEY"};

    for (size_t i = 0; i < command->options_count; i++) {
        const char *variable = command->options[i].variable;

        if (variable != nullptr && text_among(variable, variables, COUNT(variables)))
            return true;
    }
    return false;
}

/* In place of an address, --from-log can name a folder, which may be a copy of any ledger. A
 * server's file has an address and a trust file. */
static bool names_ledger(const struct cli *cli)
{
    for (size_t i = 0; i < cli->command->options_count; i++) {
        const char *value = cli->options[i].value,
                   *variable = cli->command->options[i].variable;

        if (value != nullptr &&
            (text_same(variable, "TALLY_TRUST") ||
             (text_same(variable, "TALLY_CLUSTER") && strstr(value, "://") != nullptr)))
            return true;
    }
    return cli_any(cli, "server-config");
}

enum tally_err cli_context_select(struct cli *cli)
{
    struct tally_diag diag = {""};
    const enum tally_err err =
        cli_takes_context(cli->command)
            ? saved_context_read(cli->context_option, names_ledger(cli), &cli->saved, &diag)
            : TALLY_OK;

    setting_use(cli->saved, nullptr);
    return cli_status(cli, err, &diag);
}

/* Root keys are not enrolled, and `sign` can get one of them, or a key that has yet to be
 * enrolled. */
void cli_context_take_key(const struct cli *cli)
{
    const bool prefers_own =
        text_same(cli->command->name, "sign") && setting("TALLY_KEY") != nullptr;

    if (cli->command->runs_long || cli_any(cli, "watch")) key_login_ignore_saved();
    if (!cli_any(cli, "as-root") && !prefers_own)
        setting_use(cli->saved, cli_text_if_any(cli, "key"));
}
