/* output - The destination of a command's results, errors, notes and progress.
 *
 * The code below command/ receives it in place of the command line. Several threads may print
 * errors and notes at once, and each is one whole line. Only one may show progress. */
#ifndef OUTPUT_OUTPUT_H
#define OUTPUT_OUTPUT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <tally/err.h>

#include "client/command_context.h"

/* ---- progress -------------------------------------------------------------------------- */

/* A one-line progress indicator, redrawn up to ten times a second.
 *
 * It prints nothing if the stream is not a terminal, and nothing in the first 300 ms. A struct
 * progress must be used by one thread at a time. */

enum progress_of { PROGRESS_BYTES, PROGRESS_RECORDS };

struct progress {
    FILE *to; /* NULL: the indicator is disabled */
    enum progress_of of;
    uint64_t first; /* the count at the start, which the rate excludes */
    uint64_t started_ms, shown_ms;
    bool shown;
};

/* Starts an indicator. `wanted` is false for commands that print JSON. */
struct progress progress_begin(FILE *to, bool wanted, enum progress_of of, uint64_t first,
                               uint64_t now_ms);
/* Reports that `done` of `total` units are complete at `now_ms` on the monotonic clock. */
void progress_at(struct progress *progress, uint64_t done, uint64_t total, uint64_t now_ms);
/* Calls progress_at() with the current time. It has the type tally_manifest_progress. */
void progress_show(void *progress, uint64_t done, uint64_t total);
/* Erases the progress line. */
void progress_end(struct progress *progress);

/* ---- output ---------------------------------------------------------------------------- */

enum { OUTPUT_MESSAGE_SIZE = 1024 }; /* in bytes; a longer message is truncated */

/* Returned in place of an error by a step that has completed the command, such as a dry run.
 * Its callers stop as they do after an error, and the exit status is 0. */
enum { OUTPUT_DONE = 256 };

/* The streams and the name are borrowed. */
struct output {
    FILE *out;           /* for results */
    FILE *err;           /* for errors, notes and progress */
    const char *command; /* the name in messages, such as "genesis new"; or NULL */
    bool json;           /* print results as JSON, and show no progress */
    bool json_lines;     /* print each JSON result on one line */
    bool quiet;          /* do not print the answer of a check (status/answer.h) */
    bool verbose;        /* also print details and routine notes */
    /* Why the result may be out of date (log/confirm.h), or NULL. out_json() reports it. */
    const char *unconfirmed;
    /* The fingerprint of the trust file that a verdict rests on, or NULL. out_json() reports
     * it. */
    const char *trust;
    /* `verify` sets it to a static name for a circumstance that its exit status does not tell,
     * such as "not_a_pack"; or leaves it NULL. docs/reference/wasm.md lists the names. */
    const char *cause;
    /* Shortens, in place, the parts of a message that may repeat a secret input; or NULL. */
    void (*shorten)(const void *context, char *text);
    const void *shorten_context;
    /* Rewrites each text of out_line() in its buffer of `size` bytes; or NULL. */
    void (*rewrite)(void *context, char *text, size_t size);
    void *rewrite_context;

    /* For the functions of lib/client/workflow that only report. It has no options. */
    struct command_context reporter;
    struct progress progress; /* shown while the reporter's user hashes files */
};

/* Sets `reporter`, after the fields before it are set. The output must not move afterwards. */
void output_begin(struct output *output);
/* Starts an indicator on `err` that counts from 0, unless results are printed as JSON. */
struct progress output_progress(const struct output *output, enum progress_of of);

/* Prints "tally COMMAND: <text of err>: <diag>" and returns `err`. The text of `err` is left
 * out for codes that have many causes. Control characters and secret keys are replaced. */
enum tally_err output_fail(struct output *output, enum tally_err err,
                           const struct tally_diag *diag);
/* The same with a printf format. */
enum tally_err output_failf(struct output *output, enum tally_err err, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Prints a note that is not an error to `err`: "tally COMMAND: <text>". */
void output_note(struct output *output, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* The same for a note that only confirms what was done. It is printed only with --verbose. */
#define output_routine(output, ...)                                                            \
    ((output)->verbose ? output_note(output, __VA_ARGS__) : (void)0)

/* ---- colour ---------------------------------------------------------------------------- */

/* Returns `word` for printing on `stream`. The words "yes", "no" and "warning" get their colour
 * if the stream is a terminal, unless $NO_COLOR is set or $TERM is "dumb". */
const char *output_coloured(FILE *stream, const char *word);

#endif
