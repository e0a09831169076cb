#include "command/typed_options.h"

#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "command/shell_word.h"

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
    for (size_t i = 0; i < cli->command->options_count; i++) {
        const struct cli_option *option = &cli->command->options[i];
        const char *value = cli->options[i].value, *rest = names;
        char name[LIMIT_NAME_SIZE + 1];

        if (value == nullptr || text_same(value, default_of(cli, option))) continue;
        while (text_part(&rest, name, sizeof name))
            if (text_same(name, option->name))
                words = option->type == CLI_FLAG
                            ? region_printf(cli->region, "%s --%s", words, name)
                            : region_printf(cli->region, "%s --%s=%s", words, name,
                                            shell_word(cli->region, value));
    }
    return words;
}
