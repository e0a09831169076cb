#include "command/typed_options.h"

#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "cli/cli_help.h"
#include "command/shell_word.h"
#include "wire/http/server_address.h"

/* Returns the value that the next command would use without the option, or NULL. */
static const char *default_of(const struct cli *cli, const struct cli_option *option)
{
    if (option->variable == nullptr) return nullptr;
    /* The parser copies these options to their variables. */
    if (text_begins(option->variable, "TALLY_CERT"))
        return saved_context_value(cli->saved, option->variable);
    const char *value = setting(option->variable);

    return value == nullptr && text_same(option->name, "ca") ? setting("TALLY_TRUST") : value;
}

const char *typed_options(const struct cli *cli, const char *names)
{
    const char *words = "";

    if (cli->context_option != nullptr)
        words = region_printf(cli->region, " --context=%s",
                              shell_word(cli->region, cli->context_option));
    for (char name[CLI_SYNTAX_SIZE]; text_part(&names, name, sizeof name);) {
        const struct cli_option *option = cli_option_named(cli->command, name);
        const char *value = cli_text_if_any(cli, name);

        /* The trust file may have supplied the address. */
        if (value == nullptr || text_same(value, default_of(cli, option)) ||
            text_begins(value, SERVER_FROM_TRUST))
            continue;
        words = option->type == CLI_FLAG ? region_printf(cli->region, "%s --%s", words, name)
                                         : region_printf(cli->region, "%s --%s=%s", words, name,
                                                         shell_word(cli->region, value));
    }
    return words;
}
