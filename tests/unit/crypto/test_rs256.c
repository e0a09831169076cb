/* RS256: the verdicts, and their independence from failed allocations. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <check.h>
#include <openssl/bn.h>
#include <openssl/rsa.h>
#include <string.h>

#include "crypto/hash.h"
#include "crypto/rs256.h"
#include "support/check_main.h"
#include "support/faulty_libcrypto.h"

enum form { VALID, OTHER_DIGEST, NO_NULL_PARAMETER, EMPTY, OTHER_PADDING, FORMS };

/* Signs an encoded message of that form, as the owner of a key can. */
static void sign(RSA *key, struct bytes message, enum form form,
                 uint8_t ret_signature[RS256_BYTES])
{
    static const uint8_t usual[] = {0x30, 0x31, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01,
                                    0x65, 0x03, 0x04, 0x02, 0x01, 0x05, 0x00, 0x04, 0x20};
    static const uint8_t no_null[] = {0x30, 0x2f, 0x30, 0x0b, 0x06, 0x09, 0x60, 0x86, 0x48,
                                      0x01, 0x65, 0x03, 0x04, 0x02, 0x01, 0x04, 0x20};
    const struct bytes start = form == NO_NULL_PARAMETER ? bytes_of(no_null, sizeof no_null)
                                                         : bytes_of(usual, sizeof usual);
    uint8_t encoded[RS256_BYTES], *at = encoded + RS256_BYTES;
    struct tally_hash digest;

    hash_sha256(message.data, message.size, &digest);
    if (form == OTHER_DIGEST) digest.bytes[0] ^= 1;
    memset(encoded, 0xff, sizeof encoded);
    encoded[0] = 0;
    encoded[1] = form == OTHER_PADDING ? 2 : 1;
    if (form != EMPTY) {
        at -= start.size + sizeof digest.bytes;
        memcpy(at, start.data, start.size);
        memcpy(at + start.size, digest.bytes, sizeof digest.bytes);
    }
    at[-1] = 0;
    ck_assert_int_eq(
        RSA_private_encrypt(RS256_BYTES, encoded, ret_signature, key, RSA_NO_PADDING),
        RS256_BYTES);
}

/* A failed allocation may prevent a verdict, but must not change it. */
static void expect(const uint8_t modulus[RS256_BYTES], struct bytes message,
                   struct bytes signature, enum tally_err verdict)
{
    allocations = 0;
    ck_assert_int_eq(rs256_verify(modulus, message, signature), verdict);
    const long needed = allocations;

    for (long i = 0; i < 2 * needed; i++) {
        fail_at = i / 2;
        fail_rest = i % 2 == 1;
        allocations = 0;
        const enum tally_err err = rs256_verify(modulus, message, signature);

        fail_at = -1;
        ck_assert_msg(err == verdict || err == TALLY_E_NO_MEMORY, "allocation %ld: error %d",
                      i / 2, err);
    }
}

START_TEST(verdicts)
{
    const struct bytes message = bytes_of("message", 7);
    uint8_t modulus[RS256_BYTES], signature[RS256_BYTES];
    RSA *key = RSA_new();
    BIGNUM *exponent = BN_new();

    ck_assert(key != NULL && exponent != NULL && BN_set_word(exponent, RSA_F4) == 1);
    ck_assert_int_eq(RSA_generate_key_ex(key, 8 * RS256_BYTES, exponent, NULL), 1);
    ck_assert_int_eq(BN_bn2binpad(RSA_get0_n(key), modulus, RS256_BYTES), RS256_BYTES);
    for (enum form form = VALID; form < FORMS; form++) {
        sign(key, message, form, signature);
        expect(modulus, message, bytes_of(signature, RS256_BYTES),
               form == VALID ? TALLY_OK : TALLY_E_SIGNATURE);
    }
    expect(modulus, message, bytes_of(signature, RS256_BYTES - 1), TALLY_E_SIGNATURE);
    expect(modulus, message, bytes_of(modulus, RS256_BYTES), TALLY_E_SIGNATURE);
    memset(signature, 0, sizeof signature);
    expect(modulus, message, bytes_of(signature, RS256_BYTES), TALLY_E_SIGNATURE);
    BN_free(exponent);
    RSA_free(key);
}
END_TEST

int main(void)
{
    if (!faulty_libcrypto_install()) return EXIT_FAILURE;
    Suite *suite = suite_create("rs256");
    TCase *tc = tcase_create("all");

    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, verdicts);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
