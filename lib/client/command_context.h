/* command_context - The context of a command: its options, and callbacks for messages and
 * progress.
 *
 * `tally` fills it from the command line and tally_workflow_make() from its arguments, so the
 * same code serves both and prints nothing itself. In lib/client/workflow, "Errors, reported"
 * means that a function has already passed its error message to this context. One thread. */
#ifndef CLIENT_COMMAND_CONTEXT_H
#define CLIENT_COMMAND_CONTEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>
#include <tally/workflow.h>

struct command_remote;
struct documents_client;

struct command_context {
    const struct tally_option *options; /* a NULL value means that the option is absent */
    size_t options_count;
    const char *directory; /* the positional argument, or NULL */
    /* Receives one line for the user: an error message, or a note if `err` is TALLY_OK.
     * NULL discards the lines. */
    void (*say)(void *context, enum tally_err err, const char *text);
    /* Receives the routine notes in place of `say`, unless either is NULL. */
    tally_note *say_routine;
    tally_manifest_progress *progress; /* of hashing, 0 of 0 at the end; or NULL */
    void *context;                     /* passed to these callbacks */
    /* Set if the options come from another machine and must not name files; see remote.h. */
    const struct command_remote *remote;
    struct documents_client *documents; /* NULL: the document store must be a folder */
    /* Puts a question to a person, and returns whether the answer is yes. It receives
     * `context`. NULL: nobody can be asked, so a warning must suffice. */
    bool (*ask)(void *context, const char *question);
};

/* Return the value of an option, or NULL if it is absent. */
const char *context_text(const struct command_context *context, const char *name);
bool context_flag(const struct command_context *context, const char *name);
/* Return the value of an option that was already validated as a number, or `absent`. */
uint64_t context_number(const struct command_context *context, const char *name,
                        uint64_t absent);

/* Report an error and return `err`. `diag` may be NULL. */
enum tally_err context_fail(const struct command_context *context, enum tally_err err,
                            const struct tally_diag *diag);
/* Like context_fail(), with a printf format. */
enum tally_err context_failf(const struct command_context *context, enum tally_err err,
                             const char *format, ...) __attribute__((format(printf, 3, 4)));

enum note_level {
    NOTE_ATTENTION, /* the user should read it, whether or not it begins with "warning:" */
    NOTE_ROUTINE,   /* it only confirms what was done */
};

/* Report a note. */
void context_tell(const struct command_context *context, enum note_level level,
                  const char *format, ...) __attribute__((format(printf, 3, 4)));
#define context_note(context, ...)    context_tell(context, NOTE_ATTENTION, __VA_ARGS__)
#define context_routine(context, ...) context_tell(context, NOTE_ROUTINE, __VA_ARGS__)

/* A note that is a warning begins with this label. It is the note's severity and no part of its
 * sentence, and it never changes (docs/reference/compatibility.md). */
#define NOTE_WARNING_LABEL "warning: "
bool note_is_warning(const char *note);

/* ---- option words ---------------------------------------------------------------------- */

/* Names the options in a message as its reader gave them: as flags, or as the
 * members of a request to the HTTP API. */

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
