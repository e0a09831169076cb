/* The digests of others: each name is the algorithm that everybody means by it. Known answers
 * for "abc", from FIPS 180-4, FIPS 202, RFC 7693 and
 * the blake3 package of PyPI. */
#include <check.h>
#include <string.h>

#include "base/bytes.h"
#include "crypto/digest.h"
#include "support/check_main.h"

static const struct {
    const char *name, *hex;
} rows[] = {
    {"sha256", "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"},
    {"sha512", "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a"
               "2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f"},
    {"sha384", "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed"
               "8086072ba1e7cc2358baeca134c825a7"},
    {"blake2b", "ba80a53f981c4d0d6a2797b69f12f6e94c212f14685ac4b74b12bb6fdbffa2d1"
                "7d87c5392aab792dc252d5de4533cc9518d38aa8dbf1925ab92386edd4009923"},
    {"sha3_256", "3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532"},
    {"sha3_384", "ec01498288516fc926459f58e2c6ad8df9b473cb0fc08c2596da7cf0e49be4b2"
                 "98d88cea927ac7f539f1edf228376d25"},
    {"sha3_512", "b751850b1a57168a5693cd924b6b096e08f621827444f70d884f5d0240d2712e"
                 "10e116e9192af3c91a7ec57647e3934057340b4cf408d5a56592f8274eec53f0"},
    {"sha512_256", "53048e2681941ef99b2e29b76b4c7dabe4c2d0c634fc6d46e0e2f13107e7af23"},
    {"blake2s", "508c5e8c327c14e2e1a72ba34eeb452f37458b209ed63a294d999b4c86675982"},
    {"blake3", "6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85"},
};

START_TEST(known_answers)
{
    const struct digest_kind *kind = digest_kind(rows[_i].name, strlen(rows[_i].name));
    uint8_t digest[DIGEST_SIZE_MAX];
    char hex[2 * DIGEST_SIZE_MAX + 1];

    ck_assert_msg(kind != NULL && kind == digest_kind_at((size_t)_i), "%s", rows[_i].name);
    struct digest *state = digest_open(kind);
    ck_assert_ptr_nonnull(state);
    for (int again = 0; again < 2; again++) {
        digest_update(state, "a", 1);
        digest_update(state, "bc", 2);
        ck_assert_int_eq(digest_finish(state, digest), TALLY_OK);
        bytes_hex(digest, digest_size(kind), hex);
        ck_assert_str_eq(hex, rows[_i].hex);
    }
    digest_close(state);
}
END_TEST

START_TEST(others_are_none)
{
    ck_assert_ptr_null(digest_kind("sha1", 4));
    ck_assert_ptr_null(digest_kind("sha25", 5));
    ck_assert_ptr_null(digest_kind("", 0));
    ck_assert_ptr_null(digest_kind_at(sizeof rows / sizeof rows[0]));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("digest");
    TCase *tcase = tcase_create("digest");

    tcase_add_loop_test(tcase, known_answers, 0, sizeof rows / sizeof rows[0]);
    tcase_add_test(tcase, others_are_none);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
