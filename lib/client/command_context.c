#include "client/command_context.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/text/decimal.h"
#include "base/text/text.h"

/* ---- names of options in messages ---- */

/* Returns the size of the option name at `at`, which may be a conversion such as %.64s. */
static size_t name_size(const char *at)
{
    if (at[0] != '%') return strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-");
    const size_t size = 1 + strspn(at + 1, ".0123456789");

    return at[size] == 's' ? size + 1 : 0;
}

/* Returns the size of a command line, or of a flag without a member, that begins at `at`. */
static size_t verbatim_size(const char *at)
{
    if (text_begins(at, "'tally ")) return 1 + strcspn(at + 1, "'");
    if (text_begins(at, "run: tally ")) return strlen(at);
    if (text_begins(at, "--documents") ||
        (text_begins(at, "--commit") && !text_begins(at, "--commitments")))
        return 2 + name_size(at + 2);
    return 0;
}

/* Writes the member for the flag at `at`, and returns the text after it. */
static const char *put_member(struct text *text, const char *at)
{
    /* These placeholders are left out, because no member names a file. */
    static const char *const paths[] = {"=FILE", "=DIR", "=POLICY"};
    const size_t size = name_size(at + 2);

    text_put(text, "'%.*s'", (int)size, at + 2);
    at += 2 + size;
    for (size_t i = 0; i < COUNT(paths); i++)
        if (text_begins(at, paths[i])) return at + strlen(paths[i]);
    if (*at != '=') return at;
    text_put(text, " = ");
    return at + 1;
}

const char *option_words(const struct command_context *context, const char *text,
                         char to[OPTION_WORDS_SIZE])
{
    if (context->remote == NULL) return text;
    struct text copy = text_begin(to, OPTION_WORDS_SIZE);

    for (const char *at = text; *at != '\0';) {
        const size_t kept = verbatim_size(at), size = kept > 0 ? kept : 1;

        if (kept == 0 && text_begins(at, "--") && name_size(at + 2) > 0) {
            at = put_member(&copy, at);
        } else {
            text_put(&copy, "%.*s", (int)size, at);
            at += size;
        }
    }
    /* A truncated format could end inside a conversion. */
    return strlen(to) < OPTION_WORDS_SIZE - 1 ? to : text;
}

/* ---- options and messages ---- */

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
    if (context->say != NULL)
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
    if (context->say != NULL) context->say(context->context, err, line);
    return err;
}

void context_tell(const struct command_context *context, enum note_level level,
                  const char *format, ...)
{
    char line[LINE_SIZE];
    va_list arguments;

    if (context->say == NULL) return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, OPTION_WORDS(context, format), arguments);
    va_end(arguments);
    if (level == NOTE_ROUTINE && context->say_routine != NULL)
        context->say_routine(context->context, line);
    else
        context->say(context->context, TALLY_OK, line);
}

bool note_is_warning(const char *note)
{
    return text_begins(note, NOTE_WARNING_LABEL);
}
