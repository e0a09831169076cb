/* Goal: a signature by a key that came often is judged as libsodium judges it, so the
 * acceptance set of crypto/sign.h stays what it is. Method: libsodium does the same sums, for
 * random scalars and for those with extreme digits; and it judges the same signatures: honest
 * ones, ones with another S or a changed bit, by keys with a torsion part, with an R of small
 * order. */
#include "crypto/sign.h"
#include "fastpath/edwards.h"
#include "fastpath/known_keys.h"
#include "support/check_main.h"
#include <check.h>
#include <pthread.h>
#include <sodium.h>
#include <string.h>

enum { SUMS = 300, SIGNATURES = 200, THREADS = 4, MESSAGE = 40 };

/* A point of order 8. */
static const uint8_t torsion[32] = {0xc7, 0x17, 0x6a, 0x70, 0x3d, 0x4d, 0xd8, 0x4f,
                                    0xba, 0x3c, 0x0b, 0x76, 0x0d, 0x10, 0x67, 0x0f,
                                    0x2a, 0x20, 0x53, 0xfa, 0x2c, 0x39, 0xcc, 0xc6,
                                    0x4e, 0xc7, 0xfd, 0x77, 0x92, 0xac, 0x03, 0x7a};

/* 2^252 + 27742317777372353535851937790883648493 */
static const uint8_t group_order[32] = {0xed, 0xd3, 0xf5, 0x5c, 0x1a,       0x63,
                                        0x12, 0x58, 0xd6, 0x9c, 0xf7,       0xa2,
                                        0xde, 0xf9, 0xde, 0x14, [31] = 0x10};

/* `size` bytes that are the same in each run. */
static void draw(uint32_t seed, void *ret_bytes, size_t size)
{
    uint8_t long_seed[randombytes_SEEDBYTES] = {0};

    memcpy(long_seed, &seed, sizeof seed);
    randombytes_buf_deterministic(ret_bytes, size, long_seed);
}

static void draw_scalar(uint32_t seed, uint8_t ret_scalar[32])
{
    uint8_t bytes[64];

    draw(seed, bytes, sizeof bytes);
    crypto_core_ed25519_scalar_reduce(ret_scalar, bytes);
}

/* All digits of 5 bits are `digit`; the scalar is below the group order. */
static void repeat_digit(unsigned digit, uint8_t ret_scalar[32])
{
    memset(ret_scalar, 0, 32);
    for (size_t bit = 0; bit < 252; bit++)
        if ((digit >> bit % 5 & 1) != 0) ret_scalar[bit / 8] |= (uint8_t)(1 << bit % 8);
}

/* s*B - h*A by libsodium, for s and h that are not 0. */
static void sum_by_sodium(const uint8_t key[32], const uint8_t s[32], const uint8_t h[32],
                          uint8_t ret_sum[32])
{
    uint8_t of_s[32], of_h[32];

    ck_assert_int_eq(crypto_scalarmult_ed25519_base_noclamp(of_s, s), 0);
    ck_assert_int_eq(crypto_scalarmult_ed25519_noclamp(of_h, h, key), 0);
    ck_assert_int_eq(crypto_core_ed25519_sub(ret_sum, of_s, of_h), 0);
}

static bool holds(const struct edwards_table *table, const uint8_t s[32], const uint8_t h[32],
                  const uint8_t r[32])
{
    struct edwards_equation equation = {.key = table, .s = s, .r = r};

    memcpy(equation.h, h, sizeof equation.h);
    return edwards_holds(&equation);
}

static void check_sum(const struct edwards_table *table, const uint8_t key[32],
                      const uint8_t s[32], const uint8_t h[32])
{
    uint8_t sum[32];

    sum_by_sodium(key, s, h, sum);
    ck_assert(holds(table, s, h, sum));
    sum[31] ^= 0x80;
    ck_assert(!holds(table, s, h, sum));
}

START_TEST(sums)
{
    static struct edwards_table table;
    uint8_t scalar[32], key[32], s[32], h[32];

    draw_scalar(1, scalar);
    ck_assert_int_eq(crypto_scalarmult_ed25519_base_noclamp(key, scalar), 0);
    ck_assert(edwards_table_make(key, &table));
    for (uint32_t i = 0; i < SUMS; i++) {
        draw_scalar(2 * i + 2, s);
        draw_scalar(2 * i + 3, h);
        check_sum(&table, key, s, h);
    }
    for (unsigned i = 1; i < 32; i++)
        for (unsigned k = 1; k < 32; k++) {
            repeat_digit(i, s);
            repeat_digit(k, h);
            check_sum(&table, key, s, h);
        }
}
END_TEST

START_TEST(no_point)
{
    static struct edwards_table table;
    uint8_t key[32] = {2}; /* no x belongs to this y */

    ck_assert(!edwards_table_make(key, &table));
}
END_TEST

/* R = r*B, S = r + H(R, A, M) * a: an honest signature, but that `key` need not be a*B. */
static void sign_as(const uint8_t key[32], const uint8_t a[32], const uint8_t r[32],
                    const uint8_t message[MESSAGE], uint8_t ret_signature[64])
{
    uint8_t hashed[64 + MESSAGE], hash[64], h[32];

    memcpy(hashed, ret_signature, 32);
    memcpy(hashed + 32, key, 32);
    memcpy(hashed + 64, message, MESSAGE);
    crypto_hash_sha512(hash, hashed, sizeof hashed);
    crypto_core_ed25519_scalar_reduce(h, hash);
    crypto_core_ed25519_scalar_mul(h, h, a);
    crypto_core_ed25519_scalar_add(ret_signature + 32, h, r);
}

/* Signature number `i`, changed for some numbers. */
static void make_signature(const uint8_t key[32], const uint8_t a[32], bool r_is_small,
                           uint32_t i, uint8_t ret_message[MESSAGE], uint8_t ret_signature[64])
{
    uint8_t r[32] = {0};

    draw(i, ret_message, MESSAGE);
    memset(ret_signature, 0, 64);
    ret_signature[0] = 1; /* R: the identity */
    if (!r_is_small) {
        draw_scalar(i, r);
        ck_assert_int_eq(crypto_scalarmult_ed25519_base_noclamp(ret_signature, r), 0);
    }
    sign_as(key, a, r, ret_message, ret_signature);
    if (i % 4 == 2) sodium_add(ret_signature + 32, group_order, 32);
    if (i % 4 == 3) ret_signature[i * 7 % 64] ^= (uint8_t)(1 << i % 8);
}

/* Compare the verdicts of the key's table with libsodium's. Returns how many were valid. */
static unsigned compare(const uint8_t key[32], const uint8_t a[32], bool r_is_small)
{
    static struct edwards_table table;
    uint8_t message[MESSAGE], signature[64];
    const struct sign_check check = {key, signature, {message, MESSAGE}};
    unsigned valid = 0;

    ck_assert(edwards_table_make(key, &table));
    for (uint32_t i = 0; i < SIGNATURES; i++) {
        make_signature(key, a, r_is_small, i, message, signature);
        const bool want = crypto_sign_verify_detached(signature, message, MESSAGE, key) == 0;

        ck_assert_msg(known_keys_table_accepts(&table, &check) == want, "signature %u", i);
        ck_assert_msg(known_keys_verify(&check) == want, "signature %u", i);
        valid += want ? 1 : 0;
    }
    return valid;
}

START_TEST(judged_alike)
{
    uint8_t a[32], key[32], other[32];

    draw_scalar(7, a);
    ck_assert_int_eq(crypto_scalarmult_ed25519_base_noclamp(key, a), 0);
    ck_assert_uint_eq(compare(key, a, false), SIGNATURES / 2);
    ck_assert_uint_eq(compare(key, a, true), 0);
    /* With a torsion part of order 8 the equation holds for each eighth hash. */
    ck_assert_int_eq(crypto_core_ed25519_add(other, key, torsion), 0);
    const unsigned valid = compare(other, a, false);
    ck_assert(valid > 0 && valid < SIGNATURES / 4);
}
END_TEST

/* More keys than there is room for, each met often, by some threads at once. */
static void *use_many(void *ret_failed)
{
    for (uint8_t i = 0; i < KNOWN_KEYS_MAX + 10; i++) {
        const uint8_t seed[SIGN_SEED_BYTES] = {i};
        struct sign_key key;
        uint8_t signature[64];

        sign_keypair_from_seed(seed, &key);
        sign_detached(&key, "tally", 5, signature);
        for (int k = 0; k < KNOWN_KEYS_ENOUGH / 2; k++)
            if (sign_verify(key.public_key, "tally", 5, signature, 64) != TALLY_OK ||
                sign_verify(key.public_key, "tellt", 5, signature, 64) != TALLY_E_SIGNATURE)
                *(bool *)ret_failed = true;
    }
    return NULL;
}

START_TEST(many_keys_and_threads)
{
    pthread_t threads[THREADS];
    bool failed[THREADS] = {false};

    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, use_many, &failed[i]), 0);
    for (int i = 0; i < THREADS; i++) {
        ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
        ck_assert(!failed[i]);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("known_keys");
    TCase *tc = tcase_create("known_keys");

    tcase_add_test(tc, sums);
    tcase_add_test(tc, no_point);
    tcase_add_test(tc, judged_alike);
    tcase_add_test(tc, many_keys_and_threads);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    if (sign_init() != TALLY_OK) return 1;
    sign_use_verifier(known_keys_verify);
    return check_main(make_suite());
}
