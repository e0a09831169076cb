#include "output/output.h"

#include <stdarg.h>
#include <string.h>

#include "base/os/clock.h"
#include "base/text/redact.h"

/* These codes have many causes, so their general text adds nothing to a detailed message. The
 * value of an option is not "malformed data" either. */
static bool says_little(enum tally_err err, const char *text)
{
    if (err == TALLY_E_MALFORMED) return strncmp(text, "--", 2) == 0;
    return err == TALLY_E_INVALID || err == TALLY_E_NOT_FOUND || err == TALLY_E_IO ||
           err == TALLY_E_CONFLICT || err == TALLY_E_SIGNERS;
}

const char *output_describe(enum tally_err err, const char *text, char to[OUTPUT_MESSAGE_SIZE])
{
    const bool general = text[0] != '\0' && says_little(err, text);

    (void)snprintf(to, OUTPUT_MESSAGE_SIZE, "%s%s%s", general ? "" : tally_err_text(err),
                   general || text[0] == '\0' ? "" : ": ", text);
    return to;
}

enum tally_err output_fail(struct output *output, enum tally_err err,
                           const struct tally_diag *diag)
{
    if (diag == NULL || diag->text[0] == '\0') return output_failf(output, err, "%s", "");
    return output_failf(output, err, "%s", diag->text);
}

enum tally_err output_failf(struct output *output, enum tally_err err, const char *format, ...)
{
    char text[OUTPUT_MESSAGE_SIZE], message[OUTPUT_MESSAGE_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    output_note(output, "%s", output_describe(err, text, message));
    return err;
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
    for (char *at = text; *at != '\0'; at++)
        if ((unsigned char)*at < 0x20 || *at == 0x7f) *at = '?';
    /* One call writes the line, so that no other thread's note can divide it. */
    (void)fprintf(output->err, "tally%s%s: %s\n", output->command == NULL ? "" : " ",
                  output->command == NULL ? "" : output->command, text);
}

/* ---- callbacks for lib/client/workflow, which prints nothing itself ---- */

static void say(void *context, enum tally_err err, const char *text)
{
    if (err == TALLY_OK)
        output_note(context, "%s", text);
    else
        (void)output_failf(context, err, "%s", text);
}

static struct progress begin_progress(const struct output *output)
{
    return progress_begin(output->err, !output->json, PROGRESS_BYTES, 0, clock_monotonic_ms());
}

static void show(void *context, uint64_t done, uint64_t total)
{
    struct output *output = context;

    if (total == 0) {
        progress_end(&output->progress);
        output->progress.to = NULL;
        return;
    }
    if (output->progress.to == NULL) output->progress = begin_progress(output);
    progress_show(&output->progress, done, total);
}

void output_begin(struct output *output)
{
    const bool watched = begin_progress(output).to != NULL;

    output->reporter = (struct command_context){
        .say = say, .progress = watched ? show : NULL, .context = output};
}
