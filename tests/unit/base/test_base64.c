/* base64, decimal numbers and lines: the three text primitives whose canonical form the
 * note formats rest on. */
#include "base/text/base64.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "support/check_main.h"
#include <check.h>
#include <stdlib.h>
#include <string.h>

/* RFC 4648 section 10. */
static const struct {
    const char *plain, *text;
} known[] = {
    {"", ""},
    {"f", "Zg=="},
    {"fo", "Zm8="},
    {"foo", "Zm9v"},
    {"foob", "Zm9vYg=="},
    {"fooba", "Zm9vYmE="},
    {"foobar", "Zm9vYmFy"},
    {"\xFB\xFF\xBF", "+/+/"},
};

START_TEST(known_answers)
{
    char text[16];
    char plain[16];
    const size_t size = strlen(known[_i].plain);
    const size_t text_size = strlen(known[_i].text);

    ck_assert_uint_eq(BASE64_TEXT_SIZE(size), text_size);
    base64_encode(known[_i].plain, size, text);
    ck_assert_mem_eq(text, known[_i].text, text_size);
    ck_assert_uint_eq(base64_decoded_size(text, text_size), size);
    ck_assert(base64_decode(text, text_size, NULL));
    ck_assert(base64_decode(text, text_size, plain));
    ck_assert_mem_eq(plain, known[_i].plain, size);
}
END_TEST

/* Texts that some decoders take, and that would give one value two texts. */
static const char *const refused[] = {
    "Zg",   "Zg=",  "Zh==",     "Zm9=", "Zg==\n",   "Zm 9",  "Zm-_",       "====",
    "A===", "Z===", "Zg==Zg==", "=Zg=", "Zg==AAAA", "AAAAA", "\xC3\xA9g=",
};

START_TEST(refuses)
{
    char plain[16];

    ck_assert_msg(!base64_decode(refused[_i], strlen(refused[_i]), plain), "%s", refused[_i]);
}
END_TEST

static const char alphabet[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* Longer than two of the pieces in which base64.c encodes. */
constexpr size_t DATA_SIZE_MAX = 1600;
constexpr size_t TEXT_SIZE_MAX = BASE64_TEXT_SIZE(DATA_SIZE_MAX);

/* The grammar of RFC 4648 section 4, with the zero bits of section 3.5. */
static bool follows_grammar(const char *text, size_t size)
{
    size_t digits = 0;

    while (digits < size && memchr(alphabet, text[digits], 64) != nullptr) digits++;
    const size_t padding = size - digits;

    if (size % 4 != 0 || padding > 2 || memcmp(text + digits, "==", padding) != 0) return false;
    if (padding == 0) return true;
    return (strchr(alphabet, text[digits - 1]) - alphabet) % (padding == 1 ? 4 : 16) == 0;
}

/* Is the text accepted exactly if it follows the grammar, and then as its value's only text? */
static bool is_judged_correctly(const char *text, size_t size)
{
    const bool is_valid = follows_grammar(text, size);
    uint8_t data[TEXT_SIZE_MAX];
    char again[TEXT_SIZE_MAX];

    if (base64_decode(text, size, nullptr) != is_valid) return false;
    if (base64_decode(text, size, data) != is_valid) return false;
    if (!is_valid) return true;
    base64_encode(data, base64_decoded_size(text, size), again);
    return memcmp(again, text, size) == 0;
}

START_TEST(only_the_canonical_text_survives_a_changed_byte)
{
    const size_t size = strlen(known[_i].text);
    char text[16];

    for (size_t at = 0; at <= size; at++)
        for (int byte = 0; byte < 256; byte++) {
            strcpy(text, known[_i].text);
            text[at] = (char)byte;
            ck_assert_msg(is_judged_correctly(text, at < size ? size : size + 1),
                          "byte %d at %zu of '%s'", byte, at, known[_i].text);
        }
}
END_TEST

START_TEST(padding_is_valid_only_at_the_end)
{
    char text[TEXT_SIZE_MAX];

    for (size_t at = 0; at < sizeof text; at += 4) {
        memset(text, 'A', sizeof text);
        text[at + 3] = '=';
        ck_assert_msg(is_judged_correctly(text, sizeof text), "padding at %zu", at + 3);
    }
}
END_TEST

START_TEST(random_data_round_trips_and_random_changes_are_judged_correctly)
{
    unsigned seed = 1;

    for (size_t size = 1; size <= DATA_SIZE_MAX; size++) {
        const size_t text_size = BASE64_TEXT_SIZE(size);
        uint8_t data[DATA_SIZE_MAX], back[DATA_SIZE_MAX];
        char text[TEXT_SIZE_MAX + 1];

        for (size_t i = 0; i < size; i++) data[i] = (uint8_t)rand_r(&seed);
        text[text_size] = '!';
        base64_encode(data, size, text);
        ck_assert_msg(text[text_size] == '!', "size %zu: a byte too many is written", size);
        ck_assert_uint_eq(base64_decoded_size(text, text_size), size);
        ck_assert(base64_decode(text, text_size, back));
        ck_assert_mem_eq(data, back, size);
        const size_t at = (size_t)rand_r(&seed) % text_size;

        text[at] = (char)rand_r(&seed);
        ck_assert_msg(is_judged_correctly(text, text_size), "size %zu, at %zu", size, at);
    }
}
END_TEST

static const struct {
    const char *text;
    uint64_t max;
    bool good;
    uint64_t value;
} numbers[] = {
    {"0", UINT64_MAX, true, 0},
    {"10", 10, true, 10},
    {"11", 10, false, 0},
    {"9", 8, false, 0},
    {"18446744073709551615", UINT64_MAX, true, UINT64_MAX},
    {"18446744073709551616", UINT64_MAX, false, 0},
    {"99999999999999999999", UINT64_MAX, false, 0},
    {"9223372036854775807", INT64_MAX, true, INT64_MAX},
    {"9223372036854775808", INT64_MAX, false, 0},
    {"", UINT64_MAX, false, 0},
    {"00", UINT64_MAX, false, 0},
    {"01", UINT64_MAX, false, 0},
    {"+1", UINT64_MAX, false, 0},
    {"-1", UINT64_MAX, false, 0},
    {" 1", UINT64_MAX, false, 0},
    {"1 ", UINT64_MAX, false, 0},
    {"1e3", UINT64_MAX, false, 0},
};

START_TEST(decimal_numbers)
{
    uint64_t value = 0;
    char digits[DECIMAL_TEXT_MAX];
    const size_t size = strlen(numbers[_i].text);
    const bool good = decimal_parse(numbers[_i].text, size, numbers[_i].max, &value);

    ck_assert_msg(good == numbers[_i].good, "'%s'", numbers[_i].text);
    if (!good) return;
    ck_assert_uint_eq(value, numbers[_i].value);
    ck_assert_uint_eq(decimal_format(value, digits), size);
    ck_assert_mem_eq(digits, numbers[_i].text, size);
}
END_TEST

START_TEST(lines_end_with_newlines)
{
    struct bytes rest = bytes_of("a\n\nlast", 7);
    struct bytes line = {0};

    ck_assert(lines_take(&rest, &line));
    ck_assert(bytes_equal(line, bytes_of("a", 1)));
    ck_assert(lines_take(&rest, &line));
    ck_assert_uint_eq(line.size, 0);
    ck_assert(!lines_take(&rest, &line));
    ck_assert(bytes_equal(rest, bytes_of("last", 4)));
    rest = bytes_of(NULL, 0);
    ck_assert(!lines_take(&rest, &line));
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("base64");
    TCase *tc = tcase_create("base64");

    tcase_add_loop_test(tc, known_answers, 0, sizeof known / sizeof known[0]);
    tcase_add_loop_test(tc, refuses, 0, sizeof refused / sizeof refused[0]);
    tcase_add_loop_test(tc, only_the_canonical_text_survives_a_changed_byte, 0,
                        sizeof known / sizeof known[0]);
    tcase_add_test(tc, padding_is_valid_only_at_the_end);
    tcase_add_test(tc, random_data_round_trips_and_random_changes_are_judged_correctly);
    tcase_add_loop_test(tc, decimal_numbers, 0, sizeof numbers / sizeof numbers[0]);
    tcase_add_test(tc, lines_end_with_newlines);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
