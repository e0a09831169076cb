/* `tally context`: lists the saved contexts, or makes one the current one. */
#include <jansson.h>

#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "command/contexts/context_folder.h"

static void warn_of_variables(struct cli *cli)
{
    static const char *const variables[] = {"TALLY_CONTEXT", "TALLY_CLUSTER", "TALLY_GATEWAY",
                                            "TALLY_TRUST"};

    for (size_t i = 0; i < COUNT(variables); i++) {
        if (setting(variables[i]) == nullptr) continue;
        cli_note(cli,
                 "warning: $%s is set, so commands in this shell ignore the current context",
                 variables[i]);
        return;
    }
}

static json_t *describe(struct cli *cli, const char *name, bool is_current)
{
    const struct saved_context *context = nullptr;
    struct tally_diag diag = {""};

    if (saved_context_read(name, false, &context, &diag) != TALLY_OK)
        cli_note(cli, "warning: %s", diag.text);
    return json_pack("{s:s, s:b, s:s?, s:s?, s:s?}", "name", name, "current", is_current,
                     "principal", context_person(cli, context), "address",
                     saved_context_value(context, "TALLY_CLUSTER"), "folder",
                     context == nullptr ? nullptr : context->folder);
}

static enum tally_err list(struct cli *cli)
{
    json_t *contexts = cli_keep(cli, json_array());
    char current[SAVED_CONTEXT_NAME_MAX + 1];
    struct tally_diag diag = {""};

    if (saved_context_current(current, &diag) != TALLY_OK)
        cli_note(cli, "warning: %s", diag.text);
    for (const char *const *name = context_names(cli); *name != nullptr; name++)
        out_push(contexts, describe(cli, *name, text_same(*name, current)));
    if (cli_flag(cli, "json")) return cli_json(cli, "{s:O}", "contexts", contexts);
    if (json_array_size(contexts) == 0)
        cli_line(cli, nullptr,
                 "No context is saved. Ask a colleague for the link of 'tally invite'.");
    JSON_EACH (contexts, context) {
        const char *person = out_text_or_null(context, "principal");
        const char *address = out_text_or_null(context, "address");

        cli_line(cli, nullptr, "%c %-16s %-12s %s",
                 json_is_true(json_object_get(context, "current")) ? '*' : ' ',
                 out_text_or_null(context, "name"), person == nullptr ? "-" : person,
                 address == nullptr ? "-" : address);
    }
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const struct saved_context *context = nullptr;
    const char *name = cli->arguments[0];
    struct tally_diag diag = {""};

    warn_of_variables(cli);
    if (name == nullptr) return list(cli);
    if (name[0] == '/')
        return cli_invalid(cli,
                           "a folder cannot be the current context; set TALLY_CONTEXT to it");
    TRY(cli_status(cli, saved_context_read(name, false, &context, &diag), &diag));
    TRY(cli_status(cli, context_switch(context == nullptr ? "" : name, &diag), &diag));
    if (cli_flag(cli, "json")) return list(cli);
    cli_line(cli, nullptr, "The current context is %s.", name);
    return TALLY_OK;
}

static const struct cli_option options[] = {CLI_JSON};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the context does not exist, is malformed, or others can change it"},
    {TALLY_E_IO, "the choice cannot be saved"},
};
const struct cli_command command_context = {
    .name = "context",
    .arguments = "[NAME]",
    CLI_OPTIONS(options),
    .summary = "list your saved settings for ledgers, or switch between them",
    .description =
        "A context is a folder in ~/.config/tally with a ledger's address, its trust file and "
        "your key. 'tally join' and 'tally setup' create one. The command, Python, Go and C "
        "use "
        "the current context, unless an option or a variable gives an address or a trust "
        "file.\n\n"
        "Without NAME, the command lists the contexts and marks the current one. The name "
        "'none' "
        "selects no context. To delete one, remove its folder, which may hold the only copy of "
        "your key.",
    .examples = "tally context\n"
                "tally context acme",
    CLI_EXITS(exits),
    .run = run,
};
