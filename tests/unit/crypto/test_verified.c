/* Goal: the cache of verifications changes no result. Method: each byte of a cached signature,
 * its key and its message is changed. test_status does the same to a cached status proof. */
#include <string.h>

#include "crypto/verified.h"
#include "support/check_main.h"

static struct {
    uint8_t key[SIGN_PUBLIC_BYTES], message[8], signature[SIGN_SIGNATURE_BYTES];
} input;

static enum tally_err verify(void)
{
    return verified_signature(input.key, bytes_of(input.message, sizeof input.message),
                              input.signature);
}

START_TEST(each_byte_counts)
{
    struct sign_key key;

    ck_assert_int_eq(sign_init(), TALLY_OK);
    sign_keypair_from_seed((const uint8_t[SIGN_SEED_BYTES]){1}, &key);
    memcpy(input.key, key.public_key, sizeof input.key);
    sign_detached(&key, input.message, sizeof input.message, input.signature);
    for (size_t i = 0; i < sizeof input; i++) {
        ck_assert_int_eq(verify(), TALLY_OK);
        ((uint8_t *)&input)[i] ^= 1;
        for (int twice = 0; twice < 2; twice++) ck_assert_int_eq(verify(), TALLY_E_SIGNATURE);
        ((uint8_t *)&input)[i] ^= 1;
    }
}
END_TEST

START_TEST(keys_that_share_a_slot_differ)
{
    const struct tally_hash added = {{1, 2, 3}}, other = {{1, 2, 4}};

    verified_add(&added);
    ck_assert(verified_has(&added) && !verified_has(&other));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("verified");
    TCase *tests = tcase_create("verified");

    tcase_add_test(tests, each_byte_counts);
    tcase_add_test(tests, keys_that_share_a_slot_differ);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
