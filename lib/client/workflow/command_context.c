#include "client/workflow/command_context.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/text/decimal.h"

enum { LINE_SIZE = 1024 };

const char *talk_text(const struct talk *talk, const char *name)
{
    for (size_t i = 0; i < talk->options_count; i++)
        if (talk->options[i].value != NULL && strcmp(talk->options[i].name, name) == 0)
            return talk->options[i].value;
    return NULL;
}

bool talk_flag(const struct talk *talk, const char *name)
{
    return talk_text(talk, name) != NULL;
}

uint64_t talk_number(const struct talk *talk, const char *name, uint64_t absent)
{
    const char *text = talk_text(talk, name);
    uint64_t number = absent;

    if (text != NULL && !decimal_parse(text, strlen(text), UINT64_MAX, &number))
        UNREACHABLE("the caller validated the number");
    return number;
}

enum tally_err talk_fail(const struct talk *talk, enum tally_err err,
                         const struct tally_diag *diag)
{
    talk->say(talk->context, err, diag == NULL ? "" : diag->text);
    return err;
}

enum tally_err talk_failf(const struct talk *talk, enum tally_err err, const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    talk->say(talk->context, err, line);
    return err;
}

void talk_note(const struct talk *talk, const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    talk->say(talk->context, TALLY_OK, line);
}
