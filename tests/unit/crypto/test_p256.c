/* P-256 keys: the acceptance set, its independence from failed allocations, and conversions.
 * TALLY_P256_VECTORS names another file of vectors in the format of p256_vectors.txt. */
#include <check.h>
#include <openssl/crypto.h>
#include <openssl/pem.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/keys/public_file.h"
#include "support/check_main.h"
#include "support/faulty_libcrypto.h"

struct vector {
    char line[2048];
    uint8_t key_data[128], message_data[256], signature[64];
    struct bytes key, message;
    enum tally_err verdict;
};

static struct bytes from_hex(const char *hex, uint8_t *to, size_t capacity)
{
    const size_t size = strlen(hex) / 2;

    ck_assert(size <= capacity && (size == 0 || bytes_unhex(hex, strlen(hex), to, size)));
    return bytes_of(to, size);
}

static FILE *open_vectors(void)
{
    const char *path = getenv("TALLY_P256_VECTORS");
    FILE *file = fopen(path != NULL ? path : "tests/unit/crypto/p256_vectors.txt", "re");

    ck_assert_msg(file != NULL, "no vectors; run the test in the source folder");
    return file;
}

static bool next_vector(FILE *file, struct vector *to)
{
    char verdict[16], key[257], message[513], signature[129];

    do {
        if (fgets(to->line, sizeof to->line, file) == NULL) return false;
    } while (to->line[0] == '#');
    ck_assert_int_eq(
        sscanf(to->line, "%15s %256s %512s %128s", verdict, key, message, signature), 4);
    to->verdict = strcmp(verdict, "valid") == 0 ? TALLY_OK : TALLY_E_SIGNATURE;
    to->key = from_hex(key, to->key_data, sizeof to->key_data);
    to->message = from_hex(message, to->message_data, sizeof to->message_data);
    ck_assert_uint_eq(from_hex(signature, to->signature, sizeof to->signature).size, 64);
    return true;
}

/* Each vector gets its verdict. If allocations fail, it gets that verdict or none. */
START_TEST(verdicts)
{
    FILE *file = open_vectors();
    unsigned count = 0, undecided = 0;
    struct vector one;

    for (; next_vector(file, &one); count++) {
        allocations = 0;
        ck_assert_msg(pubkey_verify(one.key, one.message, one.signature) == one.verdict, "%s",
                      one.line);
        const long needed = allocations;
        const enum tally_err key_verdict = pubkey_check(one.key);

        for (long i = 0; i < 2 * needed; i++) {
            fail_at = i / 2;
            fail_rest = i % 2 == 1;
            allocations = 0;
            const enum tally_err err = pubkey_verify(one.key, one.message, one.signature);
            allocations = 0;
            const enum tally_err key_err = pubkey_check(one.key);

            fail_at = -1;
            undecided += err == TALLY_E_NO_MEMORY;
            if ((err != one.verdict && err != TALLY_E_NO_MEMORY) ||
                (key_err != key_verdict && key_err != TALLY_E_NO_MEMORY))
                ck_abort_msg("allocation %ld: errors %d and %d for %s", i / 2, err, key_err,
                             one.line);
        }
    }
    (void)fclose(file);
    ck_assert(count >= 20 && undecided >= 100);
}
END_TEST

static struct pubkey example_key(uint8_t secret[P256_SECRET_BYTES])
{
    uint8_t point[P256_POINT_BYTES];

    for (uint8_t i = 0; i < P256_SECRET_BYTES; i++) secret[i] = i;
    ck_assert_int_eq(p256_point_of(secret, point), TALLY_OK);
    return pubkey_of_p256(point);
}

START_TEST(the_example_key)
{
    uint8_t secret[P256_SECRET_BYTES], signature[64];
    const struct pubkey key = example_key(secret);
    const struct bytes message = bytes_of("tally", 5);
    struct tally_hash id;
    char hex[65];

    pubkey_id(pubkey_bytes(&key), &id);
    bytes_hex(id.bytes, sizeof id.bytes, hex);
    ck_assert_str_eq(hex, "b573188976206cb734e1e399fbd64bece5ee0bb0a75a65b48b37ca9f46d76391");
    for (int i = 0; i < 32; i++) { /* half of them have a high s at first */
        ck_assert_int_eq(p256_sign(secret, message, signature), TALLY_OK);
        ck_assert_int_eq(pubkey_verify(pubkey_bytes(&key), message, signature), TALLY_OK);
    }
}
END_TEST

/* Parses the key's SubjectPublicKeyInfo in DER and in PEM, which must give one result. */
static enum tally_err parse_spki(EVP_PKEY *from, struct tally_public_key *ret_key)
{
    struct tally_public_key from_pem = {{0}};
    BIO *text = BIO_new(BIO_s_mem());
    uint8_t *der = NULL;
    char *pem = NULL;
    const int size = i2d_PUBKEY(from, &der);
    const enum tally_err err = tally_public_key_parse(der, (size_t)size, ret_key, NULL);

    ck_assert_int_eq(PEM_write_bio_PUBKEY(text, from), 1);
    const long pem_size = BIO_get_mem_data(text, &pem);
    ck_assert_int_eq(tally_public_key_parse(pem, (size_t)pem_size, &from_pem, NULL), err);
    if (err == TALLY_OK)
        ck_assert_mem_eq(from_pem.bytes, ret_key->bytes, sizeof from_pem.bytes);
    ck_assert_int_eq(tally_public_key_parse(der, (size_t)size - 1, &from_pem, NULL),
                     TALLY_E_MALFORMED);
    OPENSSL_free(der);
    BIO_free(text);
    return err;
}

/* Keys and signatures as other software makes them. */
START_TEST(foreign_forms)
{
    EVP_PKEY *made = _i == 0 ? EVP_PKEY_Q_keygen(NULL, NULL, "ED25519")
                             : EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    struct tally_public_key wrapped;

    if (_i == 2)
        ck_assert(EVP_PKEY_set_utf8_string_param(made, "point-format", "compressed") == 1);
    ck_assert_int_eq(parse_spki(made, &wrapped), TALLY_OK);
    const struct bytes key = pubkey_unwrap(wrapped.bytes);
    ck_assert_int_eq(pubkey_type(key), _i == 0 ? PUBKEY_ED25519 : PUBKEY_P256);
    for (int i = 0; i < 32; i++) {
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        uint8_t given[80] = {0}, signature[64];
        size_t size = sizeof given;

        ck_assert(
            EVP_DigestSignInit(context, NULL, _i == 0 ? NULL : EVP_sha256(), NULL, made) == 1);
        ck_assert(EVP_DigestSign(context, given, &size, (const uint8_t *)"tally", 5) == 1);
        EVP_MD_CTX_free(context);
        ck_assert_int_eq(pubkey_signature_import(key, bytes_of(given, size + 1), signature),
                         TALLY_E_MALFORMED);
        ck_assert_int_eq(pubkey_signature_import(key, bytes_of(given, size), signature),
                         TALLY_OK);
        ck_assert_int_eq(pubkey_verify(key, bytes_of("tally", 5), signature), TALLY_OK);
    }
    EVP_PKEY_free(made);
}
END_TEST

START_TEST(other_keys)
{
    static const char *const curves[] = {"P-384", "secp256k1"};
    uint8_t secret[P256_SECRET_BYTES], marker[32];
    struct pubkey key = example_key(secret);
    struct tally_public_key wrapped;

    for (size_t i = 0; i < 2; i++) {
        EVP_PKEY *made = EVP_PKEY_Q_keygen(NULL, NULL, "EC", curves[i]);

        ck_assert_int_eq(parse_spki(made, &wrapped), TALLY_E_INVALID);
        EVP_PKEY_free(made);
    }
    ck_assert_int_eq(tally_public_key_parse(key.data + 1, P256_POINT_BYTES, &wrapped, NULL),
                     TALLY_OK);
    ck_assert(bytes_equal(pubkey_unwrap(wrapped.bytes), pubkey_bytes(&key)));
    /* 32 bytes that equal the marker stay 32 bytes. */
    memcpy(marker, wrapped.bytes, sizeof marker);
    ck_assert_int_eq(tally_public_key_parse(marker, sizeof marker, &wrapped, NULL), TALLY_OK);
    ck_assert(bytes_equal(pubkey_unwrap(wrapped.bytes), bytes_of(marker, sizeof marker)));
    key.data[40] ^= 1;
    ck_assert_int_eq(tally_public_key_parse(key.data, key.size, &wrapped, NULL),
                     TALLY_E_INVALID);
}
END_TEST

START_TEST(public_files)
{
    uint8_t secret[P256_SECRET_BYTES];
    const struct pubkey p256 = example_key(secret);
    const struct pubkey key = _i == 0 ? pubkey_of_ed25519(secret) : p256;
    char text[PUBLIC_FILE_TEXT_MAX];
    const size_t size = public_file_format("alice", pubkey_bytes(&key), text);
    struct public_file file;

    ck_assert_int_eq(public_file_parse(bytes_of(text, size), &file, NULL), TALLY_OK);
    ck_assert_str_eq(file.name, "alice");
    ck_assert(bytes_equal(pubkey_bytes(&file.key), pubkey_bytes(&key)));
    for (size_t i = 0; i < size; i++)
        ck_assert_int_eq(public_file_parse(bytes_of(text, i), &file, NULL), TALLY_E_MALFORMED);
    text[size - 10] = text[size - 10] == '0' ? '1' : '0';
    ck_assert_int_eq(public_file_parse(bytes_of(text, size), &file, NULL), TALLY_E_MALFORMED);
}
END_TEST

int main(void)
{
    if (!faulty_libcrypto_install() || sign_init() != TALLY_OK) return EXIT_FAILURE;
    Suite *suite = suite_create("p256");
    TCase *tc = tcase_create("all");

    tcase_add_test(tc, the_example_key);
    tcase_add_test(tc, verdicts);
    tcase_add_loop_test(tc, foreign_forms, 0, 3);
    tcase_add_test(tc, other_keys);
    tcase_add_loop_test(tc, public_files, 0, 2);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
