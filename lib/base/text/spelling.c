#include "base/text/spelling.h"

#include <stdio.h>
#include <string.h>

#include "base/text/redact.h"
#include "base/text/text.h"

static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789._-";

static bool may_be_secret(const char *text)
{
    enum { SEED_DIGITS = 64 };
    size_t digits = 0;

    for (const char *c = text; *c != '\0' && digits < SEED_DIGITS; c++)
        digits = strchr("0123456789abcdefABCDEF", *c) == NULL ? 0 : digits + 1;
    return digits == SEED_DIGITS || redact_find(text) != NULL;
}

/* Returns the allowed character for the one at *at, or 0 if there is none, and advances *at. */
static char next_character(const char **at)
{
    /* U+00C0 to U+00FF, whose UTF-8 is 0xC3 and a byte from 0x80 to 0xBF. */
    static const char latin[] = "aaaaaaaceeeeiiiidnooooo-ouuuuyts"
                                "aaaaaaaceeeeiiiidnooooo-ouuuuyty";
    const char c = *(*at)++;
    const unsigned char second = (unsigned char)**at;

    if ((unsigned char)c == 0xC3 && second >= 0x80 && second <= 0xBF) {
        (*at)++;
        return latin[second - 0x80];
    }
    if (c >= 'A' && c <= 'Z') return (char)(c - 'A' + 'a');
    return strchr(allowed, c) == NULL ? '\0' : c;
}

static bool respell(const char *text, const char *end, char ret_name[LIMIT_NAME_SIZE + 1])
{
    size_t size = 0;
    bool has_gap = false;

    while (text < end && size < LIMIT_NAME_SIZE) {
        const char c = next_character(&text);
        const bool is_separator = c == '.' || c == '-';

        if (c == '\0') has_gap = true;
        if (c == '\0' || (size == 0 && is_separator)) continue;
        if (has_gap && size > 0 && !is_separator && strchr(".-", ret_name[size - 1]) == NULL) {
            if (size + 1 == LIMIT_NAME_SIZE) break;
            ret_name[size++] = '-';
        }
        ret_name[size++] = c;
        has_gap = false;
    }
    ret_name[size] = '\0';
    return size > 0;
}

bool spelling_of_name(const char *text, char ret_name[LIMIT_NAME_SIZE + 1])
{
    return !may_be_secret(text) && respell(text, text + strlen(text), ret_name);
}

static bool is_segment(const char *text, size_t size)
{
    const bool is_dots = size <= 2 && strspn(text, ".") == size; /* or empty */

    return !is_dots && size <= LIMIT_NAME_SIZE && strspn(text, allowed) == size;
}

bool spelling_of_path(const char *text, char ret_path[LIMIT_SUBJECT_SIZE + 1])
{
    struct text path = text_begin(ret_path, LIMIT_SUBJECT_SIZE + 1);

    if (may_be_secret(text)) return false;
    for (const char *at = text;; at++) {
        const size_t size = strcspn(at, "/");
        char name[LIMIT_NAME_SIZE + 1];

        if (is_segment(at, size))
            (void)snprintf(name, sizeof name, "%.*s", (int)size, at);
        else if (!respell(at, at + size, name))
            return false;
        at += size;
        if (path.at + strlen(name) + (*at == '/') > LIMIT_SUBJECT_SIZE) return false;
        text_put(&path, "%s%s", name, *at == '/' ? "/" : "");
        if (*at == '\0') return true;
    }
}

const char *spelling_remedy(const char *spelling, char to[SPELLING_REMEDY_SIZE])
{
    (void)snprintf(to, SPELLING_REMEDY_SIZE, "; write '%s' instead", spelling);
    return to;
}

const char *spelling_name_remedy(const char *text, char to[SPELLING_REMEDY_SIZE])
{
    char name[LIMIT_NAME_SIZE + 1];

    if (text == NULL || !spelling_of_name(text, name) || text_same(name, text)) return "";
    return spelling_remedy(name, to);
}
