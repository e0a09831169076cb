#include "auditor/evidence/page/html.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/count.h"

/* Decodes the character at *at and advances past it; returns 0 at the end. Each byte of invalid
 * UTF-8 becomes U+FFFD. Unlike utf8proc, it accepts overlong forms and surrogates. The pages of
 * released editions depend on that, and on the table below. */
static uint32_t next(const char **at)
{
    const unsigned char *from = (const unsigned char *)*at;
    const uint32_t size = from[0] < 0xc0 ? 1 : from[0] < 0xe0 ? 2 : from[0] < 0xf0 ? 3 : 4;
    uint32_t character = size == 1 ? from[0] : from[0] & (0x7fu >> size);

    if (from[0] == 0) return 0;
    for (uint32_t i = 1; i < size; i++) {
        if ((from[i] & 0xc0) != 0x80) {
            *at += 1;
            return 0xfffd;
        }
        character = character << 6 | (from[i] & 0x3fu);
    }
    *at += size;
    return size == 1 && from[0] >= 0x80 ? 0xfffd : character;
}

/* Returns true for control, zero-width and bidirectional formatting characters. */
static bool hides(uint32_t character)
{
    static const uint32_t ranges[][2] = {
        {0x01, 0x1f},       {0x7f, 0x9f},     {0xad, 0xad},     {0x34f, 0x34f},
        {0x61c, 0x61c},     {0x115f, 0x1160}, {0x17b4, 0x17b5}, {0x180b, 0x180f},
        {0x200b, 0x200f},   {0x2028, 0x202e}, {0x2060, 0x206f}, {0x3164, 0x3164},
        {0xfe00, 0xfe0f},   {0xfeff, 0xfeff}, {0xffa0, 0xffa0}, {0xfff0, 0xfffb},
        {0xe0000, 0xe0fff},
    };

    for (size_t i = 0; i < COUNT(ranges); i++)
        if (character >= ranges[i][0] && character <= ranges[i][1]) return true;
    return false;
}

static void put(FILE *to, const char *from, const char *end, uint32_t character)
{
    static const char *const entities[] = {
        ['&'] = "&amp;", ['<'] = "&lt;", ['>'] = "&gt;", ['"'] = "&quot;", ['\''] = "&#39;"};

    if (character < COUNT(entities) && entities[character] != NULL)
        (void)fputs(entities[character], to);
    else if (hides(character) || character == 0xfffd)
        (void)fprintf(to, "[U+%04X]", (unsigned)character);
    else
        (void)fwrite(from, 1, (size_t)(end - from), to);
}

/* Returns true for the ASCII characters that put() would copy. */
static bool is_plain(unsigned char c)
{
    return c >= ' ' && c <= '~' && c != '&' && c != '<' && c != '>' && c != '"' && c != '\'';
}

void html_text(FILE *to, const char *text)
{
    for (const char *at = text; *at != '\0';) {
        const char *from = at;

        while (is_plain((unsigned char)*at)) at++;
        if (at > from) {
            (void)fwrite(from, 1, (size_t)(at - from), to);
            continue;
        }
        const uint32_t character = next(&at);

        if (character == 0) return; /* an overlong form also ends the text */
        put(to, from, at, character);
    }
}

void html_word(FILE *to, const char *text)
{
    (void)fputs("<bdi>", to);
    html_text(to, text);
    (void)fputs("</bdi>", to);
}

void html_brief(FILE *to, const char *text, size_t max)
{
    const char *at = text;
    size_t count = 0;

    if (strlen(text) <= max) {
        html_text(to, text);
        return;
    }
    while (next(&at) != 0) count++;
    const size_t whole = count > max ? max - 1 : count;
    at = text;
    for (size_t i = 0; i < whole; i++) {
        const char *from = at;
        const uint32_t character = next(&at);

        put(to, from, at, character);
    }
    if (count > max) (void)fputs("\xe2\x80\xa6", to);
}

size_t html_lines(FILE *to, const char *text, size_t max)
{
    const char *at = text;

    while (*at != '\0' && (size_t)(at - text) < max) {
        const char *from = at;
        const uint32_t character = next(&at);

        if ((character == 0xfeff && from == text) || (character == '\r' && *at == '\n') ||
            (character == '\n' && *at == '\0'))
            continue;
        if (character == '\n' || character == '\t')
            (void)fputc((int)character, to);
        else
            put(to, from, at, character);
    }
    return (size_t)(at - text);
}

void html_between(FILE *to, const char *before, const char *word, const char *after)
{
    (void)fputs(before, to);
    html_word(to, word);
    (void)fputs(after, to);
}
