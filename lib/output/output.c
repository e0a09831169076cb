/* Errors, notes and progress on standard error.
 *
 * Every message passes through output_note(), which removes secret keys and characters that
 * a terminal would act on, and writes the line with one call. */
#include "output/output.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/redact.h"
#include "base/text/text.h"

static bool is_terminal(FILE *stream)
{
    return isatty(fileno(stream)) == 1; /* fileno() gives -1 for a memory stream */
}

/* ---- progress -------------------------------------------------------------------------- */

enum { QUIET_MS = 300, EVERY_MS = 100 };

struct progress progress_begin(FILE *to, bool wanted, enum progress_of of, uint64_t first,
                               uint64_t now_ms)
{
    return (struct progress){.to = wanted && is_terminal(to) ? to : NULL,
                             .of = of,
                             .first = first,
                             .started_ms = now_ms,
                             .shown_ms = now_ms};
}

struct progress output_progress(const struct output *output, enum progress_of of)
{
    return progress_begin(output->err, !output->json, of, 0, clock_monotonic_ms());
}

void progress_at(struct progress *progress, uint64_t done, uint64_t total, uint64_t now_ms)
{
    const uint64_t passed_ms = now_ms - progress->started_ms;

    if (progress->to == NULL || passed_ms < QUIET_MS) return;
    if (progress->shown && now_ms - progress->shown_ms < EVERY_MS) return;
    const bool bytes = progress->of == PROGRESS_BYTES;
    const double rate =
        (double)(done - progress->first) / (double)passed_ms * 1000; /* per second */
    const double left_s = rate > 0 && total > done ? (double)(total - done) / rate : 0;

    (void)fprintf(progress->to, "\r%3d %% of %.0f %s, %.0f%s/s, %.0f s left\033[K",
                  total == 0 ? 100 : (int)((double)done / (double)total * 100),
                  bytes ? (double)total / 1e6 : (double)total, bytes ? "MB" : "records",
                  bytes ? rate / 1e6 : rate, bytes ? " MB" : "", left_s);
    (void)fflush(progress->to);
    progress->shown = true;
    progress->shown_ms = now_ms;
}

void progress_show(void *progress, uint64_t done, uint64_t total)
{
    progress_at(progress, done, total, clock_monotonic_ms());
}

void progress_end(struct progress *progress)
{
    if (!progress->shown) return;
    (void)fputs("\r\033[K", progress->to);
    (void)fflush(progress->to);
    progress->shown = false;
}

/* ---- colour ---------------------------------------------------------------------------- */

static bool shows_colour(FILE *stream)
{
    return text_or_null(getenv("NO_COLOR")) == NULL && !text_same(getenv("TERM"), "dumb") &&
           is_terminal(stream);
}

const char *output_coloured(FILE *stream, const char *word)
{
    static const struct {
        const char *plain, *coloured;
    } words[] = {
        {"yes", "\033[32myes\033[m"},
        {"no", "\033[31mno\033[m"},
        {"warning", "\033[33mwarning\033[m"},
    };

    for (size_t i = 0; i < COUNT(words); i++)
        if (text_same(word, words[i].plain) && shows_colour(stream)) return words[i].coloured;
    return word;
}

/* ---- errors and notes ------------------------------------------------------------------ */

/* These codes have many causes, so their general text adds nothing to a detailed message. The
 * value of an option is not "malformed data" either. */
static bool says_little(enum tally_err err, const char *text)
{
    if (err == TALLY_E_MALFORMED) return text_begins(text, "--");
    if (err == TALLY_E_FAULT) return text_begins(text, "event "); /* a trial gives its cause */
    if (err == TALLY_E_ACCESS) return text_begins(text, "the server ");
    return err == TALLY_E_INVALID || err == TALLY_E_NOT_FOUND || err == TALLY_E_IO ||
           err == TALLY_E_CONFLICT || err == TALLY_E_SIGNERS;
}

enum tally_err output_fail(struct output *output, enum tally_err err,
                           const struct tally_diag *diag)
{
    return output_failf(output, err, "%s", diag == NULL ? "" : diag->text);
}

enum tally_err output_failf(struct output *output, enum tally_err err, const char *format, ...)
{
    char text[OUTPUT_MESSAGE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const bool general = text[0] != '\0' && says_little(err, text);

    output_note(output, "%s%s%s", general ? "" : tally_err_text(err),
                general || text[0] == '\0' ? "" : ": ", text);
    return err;
}

/* One write holds the line, so that no other process's output can divide it. Since glibc 2.37,
 * fprintf() writes to an unbuffered stream in pieces of 128 bytes. */
static void write_line(const struct output *output, const char *text)
{
    enum { COMMAND_LENGTH_MAX = 64, COLOUR_SIZE = 16 };
    const char *command = output->command == NULL ? "" : output->command;
    const char *label = note_is_warning(text) ? "warning" : "";
    char line[sizeof "tally : \n" + COMMAND_LENGTH_MAX + COLOUR_SIZE + OUTPUT_MESSAGE_SIZE];

    (void)snprintf(line, sizeof line, "tally%s%.*s: %s%s\n", output->command == NULL ? "" : " ",
                   COMMAND_LENGTH_MAX, command, output_coloured(output->err, label),
                   text + strlen(label));
    (void)fputs(line, output->err);
}

void output_note(struct output *output, const char *format, ...)
{
    char text[OUTPUT_MESSAGE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    redact(text, sizeof text);
    if (output->shorten != NULL) output->shorten(output->shorten_context, text);
    /* Replace control characters: the text may come from an untrusted file. */
    (void)inert_copy(bytes_of(text, strlen(text)), false, text);
    write_line(output, text);
}

/* ---- callbacks for lib/client/workflow, which prints nothing itself ---- */

static void report_line(void *context, enum tally_err err, const char *text)
{
    if (err == TALLY_OK)
        output_note(context, "%s", text);
    else
        (void)output_failf(context, err, "%s", text);
}

static void report_progress(void *context, uint64_t done, uint64_t total)
{
    struct output *output = context;

    if (total == 0) {
        progress_end(&output->progress);
        output->progress.to = NULL;
        return;
    }
    if (output->progress.to == NULL) output->progress = output_progress(output, PROGRESS_BYTES);
    progress_show(&output->progress, done, total);
}

void output_begin(struct output *output)
{
    const bool watched = output_progress(output, PROGRESS_BYTES).to != NULL;

    output->reporter = (struct command_context){
        .say = report_line, .progress = watched ? report_progress : NULL, .context = output};
}
