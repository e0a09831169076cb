#include "formats/note/trust_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/text/lines.h"
#include "formats/note/trust.h"

bool trust_take_line(struct bytes *rest, struct bytes *ret_line)
{
    if (rest->size == 0) return false;
    if (lines_take(rest, ret_line)) return true;
    *ret_line = *rest;
    rest->size = 0;
    return true;
}

struct bytes trust_take_word(struct bytes *line)
{
    *line = trust_unindent(*line);
    struct bytes word = bytes_of(line->data, 0);

    while (word.size < line->size && word.data[word.size] != ' ' &&
           word.data[word.size] != '\t')
        word.size++;
    if (word.size > 0) *line = bytes_of(word.data + word.size, line->size - word.size);
    return word;
}

void trust_printf(struct bytes_writer *writer, const char *format, ...)
{
    char text[1024];
    va_list arguments;

    va_start(arguments, format);
    const int size = vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (size < 0 || (size_t)size >= sizeof text) writer->bad = true;
    bytes_put_text(writer, text);
}

void trust_put_line(struct bytes_writer *writer, struct bytes line)
{
    bytes_put(writer, line.data, line.size);
    bytes_put_text(writer, "\n");
}

void trust_put_key(struct bytes_writer *writer, const struct vkey *key, const char *url)
{
    char text[VKEY_TEXT_MAX];

    vkey_format(key, text);
    trust_printf(writer, " %s%s", text, url[0] == '\0' ? "" : " ");
    bytes_put_text(writer, url);
}
