#include "base/text/inert.h"

#include <string.h>
#include <utf8proc.h>

uint32_t inert_take(struct bytes *rest)
{
    int32_t character;
    const utf8proc_ssize_t length =
        utf8proc_iterate(rest->data, (utf8proc_ssize_t)rest->size, &character);
    const size_t size = length < 0 ? 1 : (size_t)length;

    *rest = bytes_of(rest->data + size, rest->size - size);
    return length < 0 || character == 0 ? INERT_INVALID : (uint32_t)character;
}

bool inert_is_active(uint32_t c)
{
    return c < 0x20 || (c >= 0x7f && c < 0xa0) || c == 0x61c || c == 0x200e || c == 0x200f ||
           (c >= 0x2028 && c <= 0x202e) || (c >= 0x2066 && c <= 0x2069) || c == INERT_INVALID;
}

size_t inert_copy(struct bytes text, bool lines, char *to)
{
    size_t at = 0;

    while (text.size > 0) {
        const uint8_t *start = text.data;
        const uint32_t c = inert_take(&text);

        if (lines && c == '\r' && text.size > 0 && text.data[0] == '\n') continue;
        if (lines && (c == '\n' || c == '\t')) {
            to[at++] = c == '\n' ? '\n' : ' ';
        } else if (inert_is_active(c)) {
            to[at++] = '?';
        } else {
            memmove(to + at, start, (size_t)(text.data - start));
            at += (size_t)(text.data - start);
        }
    }
    to[at] = '\0';
    return at;
}

void inert_hold(char *to, size_t size, const char *text)
{
    (void)inert_copy(bytes_of(text, text == NULL ? 0 : strnlen(text, size - 1)), false, to);
}
