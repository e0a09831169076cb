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

const char *schedule_parse_line(struct bytes line, struct schedule_line *ret_line)
{
    char text[LINE_SIZE], *rest = NULL;
    struct schedule_line parsed = {.has_mode = false};

    if (!copy_line(line, text)) return "is too long, or is not text";
    const char *name = strtok_r(text, blanks, &rest);

    parsed.has_mode = name != NULL;
    if (parsed.has_mode && !schedule_parse_mode(name, &parsed.mode))
        return "must begin with enforce, fail-open or report";
    const char *word = parsed.has_mode ? strtok_r(NULL, blanks, &rest) : NULL;

    if (word != NULL &&
        (strcmp(word, "until") != 0 || rest == NULL ||
         !moment_parse(rest + strspn(rest, blanks), &parsed.until_ms) || parsed.until_ms == 0))
        return "must give its end like 'until 2030-01-31T18:00Z'";
    *ret_line = parsed;
    return NULL;
}

/* Returns NULL, or what is wrong with the line. */
static const char *take_line(struct bytes text, struct schedule *to, bool *has_permanent)
{
    struct schedule_line line = {.has_mode = false};
    const char *fault = schedule_parse_line(text, &line);

    if (fault != NULL || !line.has_mode) return fault;
    if (line.until_ms == 0) {
        if (*has_permanent) return "is the second one without an end; remove one of them";
        *has_permanent = true;
        to->permanent = line.mode;
        return NULL;
    }
    if (to->until_ms != 0) return "is the second one with an end; remove one of them";
    to->temporary = line.mode;
    to->until_ms = line.until_ms;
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

void schedule_fault(struct schedule *schedule, enum tally_enforcement start, uint64_t now_ms)
{
    if (now_ms < schedule->until_ms && schedule->temporary == TALLY_FAIL_OPEN &&
        start == TALLY_ENFORCE)
        schedule->permanent = start;
    else
        schedule_lose(schedule, start, now_ms); /* a more tolerant start keeps fail-open too */
}

enum tally_enforcement schedule_mode(const struct schedule *schedule, uint64_t now_ms)
{
    return now_ms < schedule->until_ms ? schedule->temporary : schedule->permanent;
}
