/* Goal: a request has one form, and a response yields only a verified cosignature. Method:
 * tables with one thing changed per row; an accepted request is written again and compared. */
#include "formats/note/add_checkpoint.h"
#include "support/check_main.h"
#include <check.h>
#include <string.h>

#define HASH       "Aippeebat6pa5MPl5F9+l3ESp+Y1k4INvsHsc4ok+Tw=\n"
#define TEXT       "ledger.example/a\n1\n" HASH
#define OTHER_LINE "\xE2\x80\x94 other.example AAAAAAAA\n"
#define B(text)    bytes_of(text, strlen(text))

static const struct {
    const char *text;
    bool good;
} requests[] = {
    {"old 0\n\n" TEXT, true},
    {"old 5\n" HASH HASH "\n" TEXT "\n" OTHER_LINE, true},
    {"old 9223372036854775807\n\n" TEXT, true},
    {"old 9223372036854775808\n\n" TEXT, false},
    {"old 05\n\n" TEXT, false},
    {"old -5\n\n" TEXT, false},
    {"old \n\n" TEXT, false},
    {"old 5\r\n\r\n" TEXT, false},
    {"new 5\n\n" TEXT, false},
    {"old 5\nZm9v\n\n" TEXT, false},
    {"old 5\n" HASH TEXT, false},
    {"old 5\n" HASH "\n", false},
    {"old 5\n" HASH, false},
    {"old 5", false},
    {"", false},
};

START_TEST(request_has_one_form)
{
    const struct bytes body = B(requests[_i].text);
    struct add_checkpoint request;
    uint8_t again[512];
    struct bytes_writer writer = bytes_writer(again, sizeof again);

    ck_assert_int_eq(add_checkpoint_parse(body, &request, NULL),
                     requests[_i].good ? TALLY_OK : TALLY_E_MALFORMED);
    if (!requests[_i].good) return;
    add_checkpoint_put(&writer, &request);
    ck_assert(bytes_equal(bytes_of(again, writer.at), body));
}
END_TEST

START_TEST(request_limits)
{
    static uint8_t body[ADD_CHECKPOINT_BODY_MAX + 1];
    struct add_checkpoint request;

    for (int hashes = 63; hashes <= 64; hashes++) {
        struct bytes_writer writer = bytes_writer(body, sizeof body);

        bytes_put_text(&writer, "old 1\n");
        for (int i = 0; i < hashes; i++) bytes_put_text(&writer, HASH);
        bytes_put_text(&writer, "\n" TEXT);
        ck_assert_int_eq(add_checkpoint_parse(bytes_of(body, sizeof body - 1), &request, NULL),
                         hashes == 63 ? TALLY_OK : TALLY_E_TOO_LARGE);
        ck_assert_int_eq(add_checkpoint_parse(bytes_of(body, sizeof body), &request, NULL),
                         TALLY_E_TOO_LARGE);
    }
}
END_TEST

START_TEST(size_of_a_conflict)
{
    static const char *const bad[] = {"",      "7",    "07\n",
                                      "7\n\n", "7 \n", "9223372036854775808\n"};
    uint64_t size = 0;

    ck_assert(add_checkpoint_size_parse(B("70\n"), &size));
    ck_assert_uint_eq(size, 70);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        ck_assert(!add_checkpoint_size_parse(B(bad[i]), &size));
}
END_TEST

static struct sign_key secret;
static struct vkey key;

static void make_key(void)
{
    sign_keypair_from_seed((uint8_t[SIGN_SEED_BYTES]){1}, &secret);
    ck_assert_int_eq(vkey_make("w.example", VKEY_COSIGNATURE, secret.public_key, &key),
                     TALLY_OK);
}

static void put_cosignature(struct bytes_writer *writer, const char *text, uint64_t time_s)
{
    uint8_t signature[COSIGNATURE_BYTES];

    cosignature_sign(&secret, B(text), time_s, signature);
    note_put_line(writer, &key, signature, sizeof signature);
}

START_TEST(only_verified_lines_count)
{
    struct add_checkpoint_cosignature found;
    uint8_t body[1024];
    struct bytes_writer writer = bytes_writer(body, sizeof body);

    bytes_put_text(&writer, OTHER_LINE "not a signature\n\n");
    ck_assert_int_eq(
        add_checkpoint_cosignature(bytes_of(body, writer.at), B(TEXT), &key, &found),
        TALLY_E_NOT_FOUND);
    put_cosignature(&writer, "another checkpoint\n", 99);
    ck_assert_int_eq(
        add_checkpoint_cosignature(bytes_of(body, writer.at), B(TEXT), &key, &found),
        TALLY_E_SIGNATURE);
    put_cosignature(&writer, TEXT, 7);
    put_cosignature(&writer, TEXT, 9);
    put_cosignature(&writer, TEXT, 8);
    put_cosignature(&writer, "another checkpoint\n", 99);
    ck_assert_int_eq(
        add_checkpoint_cosignature(bytes_of(body, writer.at), B(TEXT), &key, &found), TALLY_OK);
    ck_assert_uint_eq(found.time_s, 9);
    ck_assert_int_eq(
        cosignature_verify(key.public_key, B(TEXT), found.bytes, sizeof found.bytes, NULL),
        TALLY_OK);
}
END_TEST

START_TEST(a_new_line_replaces_the_old)
{
    uint8_t before[512], expected[512], got[512], signature[COSIGNATURE_BYTES];
    struct bytes_writer old = bytes_writer(before, sizeof before);
    struct bytes_writer want = bytes_writer(expected, sizeof expected);
    struct bytes_writer writer = bytes_writer(got, sizeof got);
    struct note note;

    note_put_text(&old, B(TEXT));
    put_cosignature(&old, TEXT, 1);
    bytes_put_text(&old, OTHER_LINE);
    bytes_put_text(&want, TEXT "\n" OTHER_LINE);
    put_cosignature(&want, TEXT, 2);
    ck_assert_int_eq(note_parse(before, old.at, &note, NULL), TALLY_OK);
    cosignature_sign(&secret, B(TEXT), 2, signature);
    note_put_cosigned(&writer, &note, &key, signature, sizeof signature);
    ck_assert(bytes_equal(bytes_of(got, writer.at), bytes_of(expected, want.at)));
}
END_TEST

int main(void)
{
    if (sign_init() != TALLY_OK) return 1;
    Suite *suite = suite_create("add_checkpoint");
    TCase *tc = tcase_create("add_checkpoint");

    tcase_add_unchecked_fixture(tc, make_key, NULL);
    tcase_add_loop_test(tc, request_has_one_form, 0, sizeof requests / sizeof requests[0]);
    tcase_add_test(tc, request_limits);
    tcase_add_test(tc, size_of_a_conflict);
    tcase_add_test(tc, only_verified_lines_count);
    tcase_add_test(tc, a_new_line_replaces_the_old);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
