#include "base/text/text.h"

#include <stdarg.h>
#include <stdio.h>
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
