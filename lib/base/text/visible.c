#include "base/text/visible.h"

#include <stdio.h>
#include <string.h>

#include "base/text/inert.h"

enum { MARKER_SIZE = 16, FIRST_WIDE = 0x1100 };

/* Unicode's format, default-ignorable and private-use characters, its other spaces, and the
 * blank Braille pattern. The pages of packs depend on this table and the next two, so they must
 * not follow the version of Unicode that utf8proc has. */
static bool is_hidden(uint32_t c)
{
    static const uint32_t ranges[][2] = {
        {0xa0, 0xa0},       {0xad, 0xad},       {0x34f, 0x34f},     {0x600, 0x605},
        {0x6dd, 0x6dd},     {0x70f, 0x70f},     {0x890, 0x891},     {0x8e2, 0x8e2},
        {0x115f, 0x1160},   {0x1680, 0x1680},   {0x17b4, 0x17b5},   {0x180b, 0x180f},
        {0x2000, 0x200f},   {0x2028, 0x202f},   {0x205f, 0x206f},   {0x2800, 0x2800},
        {0x3000, 0x3000},   {0x3164, 0x3164},   {0xe000, 0xf8ff},   {0xfdd0, 0xfdef},
        {0xfe00, 0xfe0f},   {0xfeff, 0xfeff},   {0xffa0, 0xffa0},   {0xfff0, 0xfffc},
        {0xfffe, 0xffff},   {0x110bd, 0x110bd}, {0x110cd, 0x110cd}, {0x13430, 0x1343f},
        {0x1bca0, 0x1bca3}, {0x1d173, 0x1d17a}, {0xe0000, 0x10ffff}};

    for (size_t i = 0; i < sizeof ranges / sizeof ranges[0] && ranges[i][0] <= c; i++)
        if (c <= ranges[i][1]) return true;
    return inert_is_active(c);
}

static bool is_emoji(uint32_t c)
{
    return (c >= 0x2190 && c <= 0x2bff) || (c >= 0x1f000 && c <= 0x1faff) || c == 0xa9 ||
           c == 0xae || c == 0x203c || c == 0x2049 || c == 0x2122 || c == 0x2139;
}

/* The scripts from Arabic to Sinhala, and Myanmar, Khmer and Mongolian. */
static bool has_joiners(uint32_t c)
{
    return (c >= 0x620 && c <= 0xdff) || (c >= 0x1000 && c <= 0x109f) ||
           (c >= 0x1780 && c <= 0x18af);
}

/* Is a hidden character ordinary spelling between these two? It never is after another one. */
static bool is_spelling(uint32_t before, uint32_t c, struct bytes rest)
{
    const uint32_t next = rest.size == 0 ? 0 : inert_take(&rest);

    if (c == 0x200d && (is_emoji(before) || before == 0xfe0f)) return is_emoji(next);
    if (c == 0x200c || c == 0x200d) return has_joiners(before) && !is_hidden(before);
    if (c == 0xfe0e || c == 0xfe0f)
        return is_emoji(before) || (before != 0 && before < 0x80 && next == 0x20e3);
    if (c >= 0x180b && c <= 0x180f) return before >= 0x1820 && before <= 0x18af;
    if ((c >= 0x600 && c <= 0x605) || c == 0x6dd) return next >= 0x660 && next <= 0x6f9;
    return c == 0x3000 && next > 0x3000 && next <= 0x9fff; /* before kana or an ideograph */
}

bool visible_is_hidden(uint32_t before, uint32_t character, struct bytes rest)
{
    return is_hidden(character) && !is_spelling(before, character, rest);
}

/* Kana, ideographs, Hangul, full-width forms and emoji. utf8proc_charwidth() would add 330 KB
 * of tables to the WebAssembly module. */
static bool is_wide(uint32_t c)
{
    return (c >= 0x2e80 && c <= 0xa4cf) || (c >= 0xac00 && c <= 0xd7a3) ||
           (c >= 0xff01 && c <= 0xff60) || (c >= 0x1f300 && c <= 0x3ffff);
}

size_t visible_columns(struct bytes text)
{
    size_t columns = 0;

    while (text.size > 0) columns += is_wide(inert_take(&text)) ? 2 : 1;
    return columns;
}

/* Would a "<" before this text look like a marker? */
static bool continues_marker(struct bytes rest)
{
    static const char *const starts[] = {"U+", "TAB>", "CR>", "ESC>", "SPACE>"};

    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++)
        if (rest.size >= strlen(starts[i]) &&
            memcmp(rest.data, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

/* Cuts one character, writes how it is shown, and returns the most columns that this needs. */
static size_t take_one(struct visible *line, char shown[MARKER_SIZE])
{
    const struct bytes before = line->rest;
    const uint32_t c = inert_take(&line->rest);
    const char *name = c == '\t'                       ? "TAB"
                       : c == '\r'                     ? "CR"
                       : c == 0x1b                     ? "ESC"
                       : before.size <= line->trailing ? "SPACE"
                                                       : NULL;
    const bool marked = c == '<' ? continues_marker(line->rest)
                                 : visible_is_hidden(line->before, c, line->rest);

    line->before = marked ? 0 : c;
    if (name != NULL) return (size_t)snprintf(shown, MARKER_SIZE, "<%s>", name);
    if (marked) return (size_t)snprintf(shown, MARKER_SIZE, "<U+%04X>", (unsigned)c);
    memcpy(shown, before.data, before.size - line->rest.size);
    shown[before.size - line->rest.size] = '\0';
    return c < FIRST_WIDE ? 1 : 2;
}

struct visible visible_begin(struct bytes line)
{
    size_t trailing = 0;

    while (trailing < line.size && line.data[line.size - 1 - trailing] == ' ') trailing++;
    return (struct visible){line, trailing, 0};
}

/* A row ends before a space, which would be invisible at its end. */
void visible_take(struct visible *line, size_t columns, char *row)
{
    struct visible word = *line; /* the rest from the last spaces in the row's second half */
    size_t size = 0, word_at = 0;

    for (size_t used = 0; line->rest.size > 0;) {
        const struct visible before = *line;
        char shown[MARKER_SIZE];

        used += take_one(line, shown);
        if (shown[0] == ' ' && used > columns / 2 && row[size - 1] != ' ') {
            word = before;
            word_at = size;
        }
        if (used > columns) {
            *line = word_at > 0 ? word : before;
            size = word_at > 0 ? word_at : size;
            break;
        }
        memcpy(row + size, shown, strlen(shown) + 1);
        size += strlen(shown);
    }
    row[size] = '\0';
}
