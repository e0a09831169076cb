#include "base/text/base64.h"

#include <sodium.h>
#include <stdint.h>

#include "base/count.h"

/* A piece is a multiple of 3 bytes, so that no piece but the last is padded. */
constexpr size_t PIECE_SIZE = 768;

/* libsodium appends a NUL, for which the callers have no space. */
void base64_put(struct bytes_writer *writer, struct bytes data)
{
    char text[BASE64_TEXT_SIZE(PIECE_SIZE) + 1];

    for (size_t at = 0; at < data.size; at += PIECE_SIZE) {
        const size_t size = (size_t)min_u64(data.size - at, PIECE_SIZE);
        const size_t text_size = BASE64_TEXT_SIZE(size);

        (void)sodium_bin2base64(text, text_size + 1, data.data + at, size,
                                sodium_base64_VARIANT_ORIGINAL);
        bytes_put(writer, text, text_size);
        sodium_memzero(text, text_size); /* the data may be a password */
    }
}

void base64_encode(const void *data, size_t size, char *to)
{
    struct bytes_writer writer = bytes_writer(to, BASE64_TEXT_SIZE(size));

    base64_put(&writer, bytes_of(data, size));
}

size_t base64_decoded_size(const char *text, size_t text_size)
{
    if (text_size == 0 || text_size % 4 != 0) return 0;
    size_t size = text_size / 4 * 3;
    if (text[text_size - 1] == '=') size--;
    if (text[text_size - 2] == '=') size--;
    return size;
}

/* The loop has no early exit, so that the compiler vectorises it. */
static bool are_digits(const char *text, size_t size)
{
    uint8_t all = 1;

    for (size_t i = 0; i < size; i++) {
        const char c = text[i];

        all &= (c >= 'A' && c <= 'Z') | (c >= 'a' && c <= 'z') | (c >= '0' && c <= '9') |
               (c == '+') | (c == '/');
    }
    return all;
}

static bool decode(const char *text, size_t text_size, uint8_t *to)
{
    return sodium_base642bin(to, base64_decoded_size(text, text_size), text, text_size, nullptr,
                             nullptr, nullptr, sodium_base64_VARIANT_ORIGINAL) == 0;
}

bool base64_decode(const char *text, size_t text_size, void *to)
{
    if (text_size == 0) return true;
    if (text_size % 4 != 0) return false;
    const size_t padding = text_size / 4 * 3 - base64_decoded_size(text, text_size);
    uint8_t last_group[3];

    /* Where `char` is signed, libsodium 1.0.18 reads each byte above 127 as the digit '/'. */
    if (!are_digits(text, text_size - padding)) return false;
    if (to != nullptr) return decode(text, text_size, to);
    /* Decoding is slow, and only the last group can still have a fault. */
    return decode(text + text_size - 4, 4, last_group);
}
