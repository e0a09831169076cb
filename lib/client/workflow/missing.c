/* Implements missing.h. */
#include "client/workflow/missing.h"

#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "client/workflow/register/register.h"
#include "client/workflow/remote.h"

/* The options that are needed unless one of the others is given. */
static const struct {
    const char *command, *option, *unless;
} conditional[] = {
    {"register", "base", "merges quantises converts prompts-for"},
    {"evaluate", "suite", "report"},
    {"evaluate", "tests", "report"},
    {"evaluate", "result", "report metrics"},
    {"ask", "comment", "comment-file"},
    {"answer", "comment", "comment-file"},
    {"deploy activate", "root", "hosted"},
    {"observe", "root", "hosted stopped older-than"},
    {"observe", "method", "stopped older-than"},
};

static bool has_any(const struct command_context *context, const char *names)
{
    for (size_t i = 0; i < context->options_count; i++)
        if (context->options[i].value != NULL &&
            workflow_word_in(names, context->options[i].name))
            return true;
    return false;
}

bool missing_is_needed(const struct command_context *context, const struct workflow *row,
                       const char *option)
{
    for (size_t i = 0; i < COUNT(conditional); i++)
        if (text_same(conditional[i].command, row->name) &&
            text_same(conditional[i].option, option))
            return !has_any(context, conditional[i].unless);
    return false;
}

/* Such a caller signs a draft without reading the note that names an inferred environment. */
bool missing_is_required_remotely(const struct workflow *row,
                                  const struct workflow_option *option)
{
    return option->required ||
           (row->type == EVENT_STAGE_TRANSITIONED && text_same(option->name, "environment"));
}

bool missing_directory(const struct command_context *context, const struct workflow *row)
{
    return event_type_info(row->type)->artifact != NULL && context->remote == NULL &&
           context->directory == NULL && !register_is_hosted(context);
}

static bool is_required(const struct command_context *context, const struct workflow *row,
                        const struct workflow_option *option)
{
    return remote_is_confined(context) ? missing_is_required_remotely(row, option)
                                       : option->required;
}

static bool is_missing(const struct command_context *context, const struct workflow *row,
                       const struct workflow_option *option)
{
    return !context_flag(context, option->name) &&
           (is_required(context, row, option) || missing_is_needed(context, row, option->name));
}

enum tally_err missing_check(const struct command_context *context, const struct workflow *row)
{
    const bool lacks_directory = missing_directory(context, row);
    struct workflow_option option;
    char names[OPTION_WORDS_SIZE / 2];
    struct text text = text_begin(names, sizeof names);
    size_t count = 0, listed = 0;
    bool fails = lacks_directory;

    for (size_t n = 0; workflow_option_at(row, n, &option); n++) {
        if (!is_missing(context, row, &option)) continue;
        fails |= is_required(context, row, &option);
        count++;
    }
    if (!fails) return TALLY_OK;
    if (count == 0)
        return context_failf(context, TALLY_E_INVALID, "%s needs a directory", row->name);
    for (size_t n = 0; workflow_option_at(row, n, &option); n++) {
        if (!is_missing(context, row, &option)) continue;
        listed++;
        text_put(&text, "%s--%s",
                 listed == 1       ? ""
                 : listed == count ? " and "
                                   : ", ",
                 option.name);
    }
    const char *list = OPTION_WORDS(context, names), *verb = count == 1 ? "is" : "are";

    if (lacks_directory)
        return context_failf(context, TALLY_E_INVALID,
                             "%s %s missing, and %s needs a directory", list, verb, row->name);
    return context_failf(context, TALLY_E_INVALID, "%s %s missing", list, verb);
}
