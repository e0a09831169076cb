#include "base/text/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct text text_begin(char *to, size_t size)
{
    to[0] = '\0';
    return (struct text){to, size, 0};
}

void text_put(struct text *text, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const int size = vsnprintf(text->to + text->at, text->size - text->at, format, arguments);
    va_end(arguments);
    if (size > 0) text->at += (size_t)size;
    if (text->at > text->size - 1) text->at = text->size - 1;
}

void text_put_percent(struct text *text, const char *data, size_t size, const char *kept)
{
    for (size_t i = 0; i < size; i++) {
        const unsigned char c = (unsigned char)data[i];
        const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                           (c >= '0' && c <= '9') || (c != 0 && strchr(kept, c) != NULL);

        text_put(text, plain ? "%c" : "%%%02X", c);
    }
}

bool text_begins(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool text_ends(const char *text, const char *suffix)
{
    const size_t size = strlen(text), suffix_size = strlen(suffix);

    return size >= suffix_size && strcmp(text + size - suffix_size, suffix) == 0;
}

bool text_is_below(const char *subject, const char *top)
{
    const size_t size = strlen(top);

    return strncmp(subject, top, size) == 0 && (subject[size] == '\0' || subject[size] == '/');
}

bool text_same(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

bool text_among(const char *text, const char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(text, texts[i]) == 0) return true;
    return false;
}

bool text_word_in(const char *words, const char *word, size_t size)
{
    for (const char *at = words; *at != '\0'; at += strspn(at, " ")) {
        const size_t length = strcspn(at, " ");

        if (length == size && strncasecmp(at, word, size) == 0) return true;
        at += length;
    }
    return false;
}

const char *text_or_null(const char *text)
{
    return text == NULL || text[0] == '\0' ? NULL : text;
}

const char *text_last_segment(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

int text_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

bool text_part(const char **at, char *to, size_t size)
{
    if (*at == NULL || **at == '\0') return false;
    const size_t length = strcspn(*at, ",");

    (void)snprintf(to, size, "%.*s", (int)length, *at);
    *at += length + ((*at)[length] == ',' ? 1 : 0);
    return true;
}

void text_cut_end(char *text)
{
    size_t size = strlen(text);

    while (size > 0 && (text[size - 1] == '\n' || text[size - 1] == '\r')) size--;
    text[size] = '\0';
}

void text_unquote(char *text)
{
    const size_t size = strlen(text);

    if (size < 2 || strchr("\"'", text[0]) == NULL || text[size - 1] != text[0]) return;
    memmove(text, text + 1, size - 2);
    text[size - 2] = '\0';
}

void text_tidy_list(char *text)
{
    size_t at = 0;
    bool between = false;

    for (const char *from = text; *from != '\0'; from++) {
        if (strchr(", ;\t\r\n", *from) != NULL) {
            between = at > 0;
        } else if (*from != '"' && *from != '\'') {
            if (between) text[at++] = ',';
            between = false;
            text[at++] = *from;
        }
    }
    text[at] = '\0';
}

size_t text_distance(const char *a, const char *b, size_t limit)
{
    const size_t a_size = strlen(a), b_size = strlen(b);
    size_t row[TEXT_DISTANCE_SIZE_MAX + 1];

    if (b_size > TEXT_DISTANCE_SIZE_MAX ||
        (a_size > b_size ? a_size - b_size : b_size - a_size) >= limit)
        return limit;
    for (size_t k = 0; k <= b_size; k++) row[k] = k;
    for (size_t i = 1; i <= a_size; i++) {
        size_t diagonal = row[0];

        row[0] = i;
        for (size_t k = 1; k <= b_size; k++) {
            const size_t change = diagonal + (a[i - 1] == b[k - 1] ? 0 : 1);
            const size_t shorter = row[k] < row[k - 1] ? row[k] : row[k - 1];

            diagonal = row[k];
            row[k] = change < shorter + 1 ? change : shorter + 1;
        }
    }
    return row[b_size] < limit ? row[b_size] : limit;
}

const char *text_variable(const char *name, char *ret_value, size_t size)
{
    const char *value = getenv(name);

    (void)snprintf(ret_value, size, "%s", value == NULL ? "" : value);
    text_cut_end(ret_value);
    text_unquote(ret_value);
    return ret_value[0] == '\0' ? NULL : ret_value;
}
