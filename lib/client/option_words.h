/* option_words - Names the options in a message as its reader gave them: as flags, or as the
 * members of a request to the HTTP API. */
#ifndef CLIENT_OPTION_WORDS_H
#define CLIENT_OPTION_WORDS_H

#include "client/command_context.h"

enum { OPTION_WORDS_SIZE = 1024 };

/* Return `text` itself unless the context is remote. Otherwise return a copy in `to`, in which
 * --name has become 'name', and --name=value has become 'name' = value. Command lines that
 * begin with "'tally " or "run: tally " keep their flags, as do --commit and --documents, which
 * no request has.
 *
 * `text` must not contain a user's text. It may be a printf format, whose conversions are
 * kept. */
const char *option_words(const struct command_context *context, const char *text,
                         char to[OPTION_WORDS_SIZE]) __attribute__((format_arg(2)));

/* Like option_words(). The result is valid until the end of the enclosing block. */
#define OPTION_WORDS(context, text) option_words(context, text, (char[OPTION_WORDS_SIZE]){""})

#endif
