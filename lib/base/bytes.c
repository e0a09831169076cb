#include "base/bytes.h"

#include <string.h>
#include <utf8proc.h>

int bytes_compare(struct bytes a, struct bytes b)
{
    const size_t common = a.size < b.size ? a.size : b.size;
    const int order = common == 0 ? 0 : memcmp(a.data, b.data, common);

    if (order != 0) return order;
    return (a.size > b.size) - (a.size < b.size);
}

bool bytes_contain(struct bytes bytes, const char *text)
{
    return memmem(bytes.data, bytes.size, text, strlen(text)) != NULL;
}

bool bytes_skip(struct bytes *rest, struct bytes prefix)
{
    if (!bytes_begin_with(*rest, prefix)) return false;
    *rest = bytes_of(rest->data + prefix.size, rest->size - prefix.size);
    return true;
}

void bytes_get_copy(struct bytes_reader *reader, void *to, size_t size)
{
    const uint8_t *from = bytes_get(reader, size);

    if (size == 0) return;
    if (from == NULL) {
        memset(to, 0, size);
    } else {
        memcpy(to, from, size);
    }
}

void bytes_put_sized(struct bytes_writer *writer, struct bytes bytes, size_t number_size)
{
    bytes_put_number(writer, bytes.size, number_size);
    bytes_put(writer, bytes.data, bytes.size);
}

struct bytes bytes_get_sized(struct bytes_reader *reader, size_t number_size)
{
    const size_t size = (size_t)bytes_get_number(reader, number_size);
    const uint8_t *data = bytes_get(reader, size);

    return bytes_of(data, reader->bad ? 0 : size);
}

bool bytes_reader_done(const struct bytes_reader *reader)
{
    return !reader->bad && reader->at == reader->size;
}

void bytes_hex(const void *data, size_t size, char *to)
{
    static const char digits[] = "0123456789abcdef";
    const uint8_t *from = data;

    for (size_t i = 0; i < size; i++) {
        to[2 * i] = digits[from[i] >> 4];
        to[2 * i + 1] = digits[from[i] & 15];
    }
    to[2 * size] = '\0';
}

static int digit_value(char digit)
{
    if (digit >= '0' && digit <= '9') return digit - '0';
    if (digit >= 'a' && digit <= 'f') return digit - 'a' + 10;
    return -1;
}

bool bytes_unhex(const char *hex, size_t hex_size, void *to, size_t size)
{
    uint8_t *out = to;

    if (hex_size != 2 * size) return false;
    for (size_t i = 0; i < size; i++) {
        const int high = digit_value(hex[2 * i]), low = digit_value(hex[2 * i + 1]);

        if (high < 0 || low < 0) return false;
        out[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

/* Fast path for eight ASCII characters without a NUL. A byte that is 0 or above 0x7f sets its
 * highest bit either in the word, or in the word minus 1 in each byte. */
static bool is_plain(const uint8_t *text)
{
    uint64_t word;

    memcpy(&word, text, sizeof word);
    return ((word | (word - UINT64_C(0x0101010101010101))) & UINT64_C(0x8080808080808080)) == 0;
}

bool bytes_utf8(const void *data, size_t size)
{
    const uint8_t *text = data;

    for (size_t at = 0; at < size;) {
        int32_t character;

        if (size - at >= 8 && is_plain(text + at)) {
            at += 8;
        } else if (text[at] > 0 && text[at] < 0x80) {
            at++;
        } else {
            const utf8proc_ssize_t length =
                utf8proc_iterate(text + at, (utf8proc_ssize_t)(size - at), &character);

            if (length < 0 || character == 0) return false;
            at += (size_t)length;
        }
    }
    return true;
}
