/* Goal: a text is either read exactly or refused, and nothing that stored data depend on varies
 * with the release or with utf8proc's version of Unicode.
 * Method: seeded texts in each encoding; and digests of answers that release 0.8.0 gave. */
#include <check.h>
#include <string.h>
#include <utf8proc.h>

#include "base/count.h"
#include "base/text/encoding.h"
#include "base/text/inert.h"
#include "base/text/lines.h"
#include "base/text/visible.h"
#include "crypto/hash.h"
#include "crypto/vkey.h"
#include "support/check_main.h"

#define REPLACED "\xef\xbf\xbd"

constexpr size_t LENGTH_MAX = 24;
constexpr size_t FILE_MAX = 4 * (LENGTH_MAX + 1);

static uint64_t seed = 1;

static uint32_t draw(size_t count)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)((seed >> 33) % count);
}

/* Appends a character in units of `width` bytes, and returns the new end. */
static uint8_t *save(uint8_t *to, uint32_t c, size_t width, bool big)
{
    if (width == 1) return to + utf8proc_encode_char((int32_t)c, to);
    if (width == 2 && c >= 0x10000) {
        to = save(to, 0xd800 + ((c - 0x10000) >> 10), width, big);
        c = 0xdc00 + (c & 0x3ff);
    }
    for (size_t i = 0; i < width; i++) *to++ = (uint8_t)(c >> 8 * (big ? width - 1 - i : i));
    return to;
}

static const struct {
    size_t width;
    bool big, has_mark;
    const char *name; /* NULL: it is refused */
} forms[] = {
    {1, false, false, "UTF-8"},  {1, false, true, "UTF-8"},  {2, false, true, "UTF-16LE"},
    {2, true, true, "UTF-16BE"}, {2, false, false, nullptr}, {2, true, false, nullptr},
    {4, false, true, nullptr},   {4, true, true, nullptr},   {4, false, false, nullptr},
    {4, true, false, nullptr},
};

START_TEST(a_text_is_read_exactly_or_refused)
{
    static const uint32_t characters[] = {'a',    '\n',   0xe9,   0x100,   0x20ac,
                                          0x4e00, 0xd7ff, 0xfffd, 0x1f600, 0x10ffff};

    for (int round = 0; round < 500; round++) {
        uint8_t file[FILE_MAX], text[FILE_MAX + 1] = {}, *end = file, *text_end = text;
        char decoded[ENCODING_DECODED_SIZE(FILE_MAX)];

        for (size_t i = forms[_i].has_mark ? 0 : 1, length = 2 + draw(LENGTH_MAX); i < length;
             i++) {
            const uint32_t c = i == 0   ? 0xfeff
                               : i == 1 ? '{'
                                        : characters[draw(COUNT(characters))];

            end = save(end, c, forms[_i].width, forms[_i].big);
            text_end = save(text_end, c, 1, false);
        }
        struct bytes saved = bytes_of(file, (size_t)(end - file));

        ck_assert_pstr_eq(encoding_decode(saved, decoded), forms[_i].name);
        if (forms[_i].name != nullptr)
            ck_assert_str_eq(decoded, (const char *)text);
        else
            ck_assert_ptr_nonnull(strstr(decoded, REPLACED));
        ck_assert_int_eq(lines_utf8(&saved, nullptr) == TALLY_OK, forms[_i].width == 1);
    }
}
END_TEST

static const struct {
    const char *file;
    size_t size;
    const char *shown;
} invalid[] = {
    {"caf\xe9 \xc3\xa9", 7, "caf" REPLACED " \xc3\xa9"},
    {"a\0", 2, "a" REPLACED},
    {"\xfe\xff\0a\xd8\0\0b", 8, "\xef\xbb\xbf\x61" REPLACED "b"},
    {"\xfe\xff\0a\0", 5, "\xef\xbb\xbf\x61" REPLACED},
};

START_TEST(invalid_bytes_are_replaced)
{
    char decoded[ENCODING_DECODED_SIZE(8)];

    ck_assert_ptr_null(encoding_decode(bytes_of(invalid[_i].file, invalid[_i].size), decoded));
    ck_assert_str_eq(decoded, invalid[_i].shown);
}
END_TEST

static void expect_digest(struct hash_state *state, const char *expected)
{
    struct tally_hash digest;
    char hex[2 * sizeof digest.bytes + 1];

    hash_finish(state, &digest);
    bytes_hex(digest.bytes, sizeof digest.bytes, hex);
    ck_assert_str_eq(hex, expected);
}

START_TEST(stored_texts_decode_as_released)
{
    static const uint8_t edges[] = {0,    0,    0,    8,    9,    0x0d, 0x0e, 0x1a, 0x1b, 'a',
                                    'a',  0x7f, 0x80, 0x81, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0,
                                    0xc2, 0xd8, 0xdc, 0xe0, 0xed, 0xf0, 0xf4, 0xfe, 0xff};
    struct hash_state state;

    seed = 1;
    hash_begin(&state);
    for (uint32_t n = 0; n < 200000; n++) {
        uint8_t file[8] = {(uint8_t)(n % 2 == 0 ? 0xff : 0xfe)};
        char decoded[ENCODING_DECODED_SIZE(sizeof file)];
        const size_t size = draw(sizeof file + 1);

        file[1] = (uint8_t)(file[0] ^ 1);
        for (size_t i = n % 5 == 0 ? 2 : 0; i < size; i++)
            file[i] = n % 7 == 0 ? (uint8_t)draw(256) : edges[draw(COUNT(edges))];
        const char *name = encoding_decode_stored(bytes_of(file, size), decoded);

        hash_update(&state, name == nullptr ? "" : name, name == nullptr ? 1 : strlen(name));
        if (name != nullptr) hash_update(&state, decoded, strlen(decoded) + 1);
    }
    expect_digest(&state, "5c8570a44585d8abe4486d9529b48add306fc276a4e4d71f137c21d0f93b2de4");
}
END_TEST

/* The rules, the formats and the pages of packs depend on these answers. */
START_TEST(characters_are_classified_as_released)
{
    struct hash_state state;

    hash_begin(&state);
    for (uint32_t c = 0; c <= 0x10ffff; c++) {
        uint8_t text[4];
        const struct bytes one = bytes_of(text, (size_t)(save(text, c, 1, false) - text));
        struct bytes rest = one;
        const bool answers[] = {bytes_utf8(one.data, one.size),
                                inert_take(&rest) == c,
                                inert_is_active(c),
                                vkey_name_valid((const char *)one.data, one.size),
                                visible_is_hidden(0, c, rest),
                                visible_is_hidden(c, 0x200d, one),
                                visible_is_hidden(c, 0xfe0f, rest)};

        hash_update(&state, answers, sizeof answers);
    }
    expect_digest(&state, "849e05700245797cc56647f4198df6eb578885576fc4d2da8fe773ee94d5fc02");
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("encoding");
    TCase *all = tcase_create("encoding");

    tcase_add_loop_test(all, a_text_is_read_exactly_or_refused, 0, COUNT(forms));
    tcase_add_loop_test(all, invalid_bytes_are_replaced, 0, COUNT(invalid));
    tcase_add_test(all, stored_texts_decode_as_released);
    tcase_add_test(all, characters_are_classified_as_released);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
