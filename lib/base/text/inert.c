#include "base/text/inert.h"

#include <string.h>

uint32_t inert_take(struct bytes *rest)
{
    const uint8_t lead = rest->data[0];
    size_t size = lead < 0xc0 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    uint32_t character = size == 1 ? lead : lead & (0x7fU >> size);

    if (size > rest->size || !bytes_utf8(rest->data, size)) {
        size = 1;
        character = INERT_INVALID;
    }
    for (size_t i = 1; i < size; i++) character = character << 6 | (rest->data[i] & 0x3fU);
    *rest = bytes_of(rest->data + size, rest->size - size);
    return character;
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
