/* utf8proc reads and writes UTF-8, but has no other encoding. iconv() has them in modules that
 * the static program cannot load. */
#include "base/text/encoding.h"

#include <string.h>
#include <utf8proc.h>

#include "base/text/inert.h"

/* The UTF-8 that a decoder has written. */
struct decoded {
    char *end;
    bool has_replacements;
};

static void put(struct decoded *decoded, uint32_t character)
{
    constexpr int32_t replacement = 0xfffd;
    const bool is_valid = character != 0 && utf8proc_codepoint_valid((int32_t)character);

    decoded->end += utf8proc_encode_char(is_valid ? (int32_t)character : replacement,
                                         (uint8_t *)decoded->end);
    decoded->has_replacements |= !is_valid;
}

static uint32_t unit_at(struct bytes file, size_t at, bool big)
{
    return (uint32_t)file.data[at + (big ? 0 : 1)] << 8 | file.data[at + (big ? 1 : 0)];
}

static void put_utf16(struct decoded *decoded, struct bytes file, const char *encoding)
{
    const bool big = strcmp(encoding, "UTF-16BE") == 0;

    for (size_t at = 0; at + 1 < file.size; at += 2) {
        uint32_t character = unit_at(file, at, big);
        const uint32_t next = at + 3 < file.size ? unit_at(file, at + 2, big) : 0;

        if ((character & 0xfc00) == 0xd800 && (next & 0xfc00) == 0xdc00) {
            character = 0x10000 + ((character & 0x3ff) << 10) + (next & 0x3ff);
            at += 2;
        }
        put(decoded, character);
    }
    if (file.size % 2 != 0) put(decoded, INERT_INVALID);
}

const char *encoding_of_mark(struct bytes file)
{
    if (bytes_begin_with(file, bytes_of("\xff\xfe\0\0", 4))) return nullptr; /* UTF-32LE */
    if (bytes_begin_with(file, text_bytes("\xff\xfe"))) return "UTF-16LE";
    return bytes_begin_with(file, text_bytes("\xfe\xff")) ? "UTF-16BE" : nullptr;
}

bool encoding_is_known(struct bytes file)
{
    return encoding_of_mark(file) != nullptr || bytes_utf8(file.data, file.size);
}

const char *encoding_decode(struct bytes file, char *to)
{
    const char *utf16 = encoding_of_mark(file);
    struct decoded decoded = {.end = to};

    if (utf16 != nullptr)
        put_utf16(&decoded, file, utf16);
    else
        while (file.size > 0) put(&decoded, inert_take(&file));
    *decoded.end = '\0';
    if (decoded.has_replacements) return nullptr;
    return utf16 != nullptr ? utf16 : "UTF-8";
}

/* ---- stored texts ------------------------------------------------------------------------ */

static void put_windows_1252(struct decoded *decoded, struct bytes file)
{
    static const uint16_t from_0x80[32] = {
        0x20ac, 0,      0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021, 0x2c6,  0x2030, 0x160,
        0x2039, 0x152,  0,      0x17d,  0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
        0x2013, 0x2014, 0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0,      0x17e,  0x178};

    for (const uint8_t *at = file.data; at < file.data + file.size; at++)
        put(decoded, *at >= 0x80 && *at < 0xa0 ? from_0x80[*at - 0x80] : *at);
}

static bool has_binary_controls(const char *text)
{
    for (struct bytes rest = text_bytes(text); rest.size > 0;) {
        const uint32_t c = inert_take(&rest);

        if (c <= 0x08 || (c >= 0x0e && c <= 0x1a) || (c >= 0x80 && c <= 0x9f)) return true;
    }
    return false;
}

const char *encoding_decode_stored(struct bytes file, char *to)
{
    if (bytes_utf8(file.data, file.size)) return encoding_decode(file, to);
    const char *utf16 = encoding_of_mark(file);
    struct decoded decoded = {.end = to};

    if (utf16 == nullptr && file.size >= 2 && file.data[1] == 0) utf16 = "UTF-16LE";
    if (utf16 == nullptr && file.data[0] == 0) utf16 = "UTF-16BE";
    if (utf16 != nullptr)
        put_utf16(&decoded, file, utf16);
    else
        put_windows_1252(&decoded, file);
    *decoded.end = '\0';
    if (decoded.has_replacements || has_binary_controls(to)) return nullptr;
    return utf16 != nullptr ? utf16 : "Windows-1252";
}
