#include "gate/enforcement/schedule.h"

#include <string.h>

#include "base/fail.h"
#include "base/text/lines.h"
#include "base/text/moment.h"

enum { LINE_SIZE = 128 }; /* without a comment */

static const char blanks[] = " \t\r";

_Static_assert(TALLY_ENFORCE < TALLY_FAIL_OPEN && TALLY_FAIL_OPEN < TALLY_REPORT,
               "a stricter mode has a smaller number");

static enum tally_enforcement stricter(enum tally_enforcement a, enum tally_enforcement b)
{
    return a < b ? a : b;
}

bool schedule_parse_mode(const char *name, enum tally_enforcement *ret_mode)
{
    for (int mode = TALLY_ENFORCE; mode <= TALLY_REPORT; mode++) {
        if (strcmp(name, tally_enforcement_name((enum tally_enforcement)mode)) != 0) continue;
        *ret_mode = (enum tally_enforcement)mode;
        return true;
    }
    return false;
}

/* Copies a line without its comment and its trailing blanks. */
static bool copy_line(struct bytes line, char to[LINE_SIZE])
{
    const uint8_t *comment = memchr(line.data, '#', line.size);
    size_t size = comment == NULL ? line.size : (size_t)(comment - line.data);

    if (memchr(line.data, '\0', size) != NULL) return false;
    while (size > 0 && strchr(blanks, line.data[size - 1]) != NULL) size--;
    if (size >= LINE_SIZE) return false;
    memcpy(to, line.data, size);
    to[size] = '\0';
    return true;
}

/* Returns NULL, or what is wrong with the line. */
static const char *take_line(struct bytes line, struct schedule *to, bool *has_permanent)
{
    char text[LINE_SIZE], *rest = NULL;
    enum tally_enforcement mode = TALLY_ENFORCE;

    if (!copy_line(line, text)) return "is too long, or is not text";
    const char *name = strtok_r(text, blanks, &rest);

    if (name == NULL) return NULL;
    if (!schedule_parse_mode(name, &mode))
        return "must begin with enforce, fail-open or report";
    const char *word = strtok_r(NULL, blanks, &rest);

    if (word == NULL) {
        if (*has_permanent) return "is the second one without an end; remove one of them";
        *has_permanent = true;
        to->permanent = mode;
        return NULL;
    }
    if (to->until_ms != 0) return "is the second one with an end; remove one of them";
    if (strcmp(word, "until") != 0 || rest == NULL ||
        !moment_parse(rest + strspn(rest, blanks), &to->until_ms) || to->until_ms == 0)
        return "must give its end like 'until 2030-01-31T18:00Z'";
    to->temporary = mode;
    return NULL;
}

enum tally_err schedule_read(struct schedule *schedule, enum tally_enforcement start,
                             struct bytes content, struct tally_diag *diag)
{
    struct schedule read = {.permanent = stricter(start, schedule->permanent)};
    bool has_permanent = false;

    if (lines_utf8(&content, diag) != TALLY_OK) return TALLY_E_MALFORMED;
    for (unsigned number = 1; content.size > 0; number++) {
        struct bytes line = content;

        if (!lines_take(&content, &line)) content.size = 0;
        const char *fault = take_line(line, &read, &has_permanent);

        if (fault != NULL) return fail(diag, TALLY_E_MALFORMED, "line %u %s", number, fault);
    }
    if (!has_permanent && read.until_ms == 0)
        return fail(diag, TALLY_E_NOT_FOUND, "it names no mode");
    *schedule = read;
    return TALLY_OK;
}

void schedule_lose(struct schedule *schedule, enum tally_enforcement start, uint64_t now_ms)
{
    schedule->temporary = stricter(start, schedule_mode(schedule, now_ms));
    schedule->permanent = stricter(schedule->permanent, schedule->temporary);
    if (schedule->temporary == schedule->permanent) schedule->until_ms = 0;
}

enum tally_enforcement schedule_mode(const struct schedule *schedule, uint64_t now_ms)
{
    return now_ms < schedule->until_ms ? schedule->temporary : schedule->permanent;
}
