#include "client/command_context.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/decimal.h"
#include "client/option_words.h"

enum { LINE_SIZE = 1024 };

const char *context_text(const struct command_context *context, const char *name)
{
    for (size_t i = 0; i < context->options_count; i++)
        if (context->options[i].value != NULL && strcmp(context->options[i].name, name) == 0)
            return context->options[i].value;
    return NULL;
}

bool context_flag(const struct command_context *context, const char *name)
{
    return context_text(context, name) != NULL;
}

uint64_t context_number(const struct command_context *context, const char *name,
                        uint64_t absent)
{
    const char *text = context_text(context, name);
    uint64_t number = absent;

    if (text != NULL && !decimal_parse(text, strlen(text), UINT64_MAX, &number))
        UNREACHABLE("the caller validated the number");
    return number;
}

enum tally_err context_fail(const struct command_context *context, enum tally_err err,
                            const struct tally_diag *diag)
{
    context->say(context->context, err, diag == NULL ? "" : diag->text);
    return err;
}

enum tally_err context_failf(const struct command_context *context, enum tally_err err,
                             const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, OPTION_WORDS(context, format), arguments);
    va_end(arguments);
    context->say(context->context, err, line);
    return err;
}

void context_note(const struct command_context *context, const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, OPTION_WORDS(context, format), arguments);
    va_end(arguments);
    context->say(context->context, TALLY_OK, line);
}
