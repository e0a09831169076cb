#include "command/enforcement/mode_lines.h"

#include <string.h>

#include "base/text/lines.h"
#include "base/text/out_values.h"

/* Two mistyped lines have fewer bytes than this. A key, a trust file or a model has more. */
enum { MISTYPED_SIZE_MAX = 80 };

static struct bytes without_mark(struct bytes content)
{
    struct bytes rest = content;

    return lines_utf8(&rest, NULL) == TALLY_OK ? rest : content;
}

/* Unlike lines_take(), it also takes a last line that has no newline. */
static bool next_line(struct bytes *rest, struct bytes *ret_line)
{
    if (rest->size == 0) return false;
    if (lines_take(rest, ret_line)) return true;
    *ret_line = *rest;
    rest->size = 0;
    return true;
}

/* ---- reading ---- */

static bool has_ended(const struct schedule_line *line, uint64_t now_ms)
{
    return line->until_ms != 0 && line->until_ms <= now_ms;
}

static bool outranks(const struct schedule_line *line, const struct schedule_line *other,
                     uint64_t now_ms)
{
    if (!other->has_mode) return true;
    if (has_ended(line, now_ms) != has_ended(other, now_ms)) return has_ended(other, now_ms);
    if (line->mode != other->mode) return line->mode < other->mode;
    return line->until_ms > other->until_ms;
}

/* UTF-16 and a crash both leave NUL bytes, which say nothing about the kind of file. */
static size_t size_without_nul(struct bytes text)
{
    size_t size = 0;

    for (size_t at = 0; at < text.size; at++) size += text.data[at] != '\0';
    return size;
}

struct mode_lines mode_lines_read(struct bytes content, uint64_t now_ms)
{
    struct mode_lines found = {.foreign = false};
    struct bytes rest = without_mark(content), text = rest;
    size_t invalid_size = 0;

    while (next_line(&rest, &text)) {
        struct schedule_line line = {.has_mode = false};

        if (schedule_parse_line(text, &line) != NULL) invalid_size += size_without_nul(text);
        struct schedule_line *best = line.until_ms == 0 ? &found.permanent : &found.temporary;

        if (line.has_mode && outranks(&line, best, now_ms)) *best = line;
    }
    found.foreign = !found.permanent.has_mode && !found.temporary.has_mode &&
                    invalid_size > MISTYPED_SIZE_MAX;
    return found;
}

/* ---- writing ---- */

struct draft {
    uint8_t *to;
    size_t size; /* beyond SCHEDULE_SIZE_MAX, nothing is written */
};

static void put(struct draft *draft, struct bytes text)
{
    if (text.size > 0 && draft->size + text.size <= SCHEDULE_SIZE_MAX)
        memcpy(draft->to + draft->size, text.data, text.size);
    draft->size += text.size;
}

static void put_line(struct draft *draft, const char *prefix, struct bytes text)
{
    put(draft, text_bytes(prefix));
    put(draft, text);
    put(draft, text_bytes("\n"));
}

static void put_mode(struct draft *draft, const struct schedule_line *line)
{
    if (!line->has_mode) return;
    put(draft, text_bytes(tally_enforcement_name(line->mode)));
    if (line->until_ms == 0)
        put(draft, text_bytes("\n"));
    else
        put_line(draft, " until ", text_bytes(OUT_TIME_S(line->until_ms / 1000)));
}

/* Copies a line, unless it is not text or has an unwanted mode. A mode that it copies is no
 * longer `missing`. */
static void copy_line(struct draft *draft, struct bytes text, struct mode_lines *missing)
{
    struct schedule_line line = {.has_mode = false};

    if (schedule_parse_line(text, &line) != NULL) {
        if (size_without_nul(text) == text.size) put_line(draft, "# invalid: ", text);
        return;
    }
    struct schedule_line *wanted =
        line.until_ms == 0 ? &missing->permanent : &missing->temporary;

    if (line.has_mode) {
        if (!wanted->has_mode || wanted->mode != line.mode) return;
        if (wanted->until_ms != line.until_ms) return;
        wanted->has_mode = false;
    }
    put_line(draft, "", text);
}

bool mode_lines_write(struct bytes content, const struct mode_lines *wanted, uint8_t *to,
                      size_t *ret_size)
{
    struct mode_lines missing = *wanted;
    struct bytes rest = without_mark(content), text = rest;
    struct draft draft = {.size = 0};

    draft.to = to;
    while (next_line(&rest, &text)) copy_line(&draft, text, &missing);
    put_mode(&draft, &missing.permanent);
    put_mode(&draft, &missing.temporary);
    if (draft.size > SCHEDULE_SIZE_MAX) return false;
    *ret_size = draft.size;
    return true;
}
