/* The EC_KEY calls are deprecated in OpenSSL 3, which keeps them. They are used because
 * EVP_PKEY_verify() returns 0 both for an invalid signature and for a failed allocation. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "crypto/p256.h"

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/obj_mac.h>
#include <stdbool.h>

#include "crypto/hash.h"

enum { NUMBER_BYTES = P256_SECRET_BYTES, DER_SIZE_MAX = 72 };

/* ---- points ---- */

/* Tests y^2 = x^3 + ax + b. libcrypto makes the same test when it parses a point, but reports a
 * failed allocation there as a point that is not on the curve. */
static enum tally_err check_point(const EC_GROUP *group, const uint8_t point[P256_POINT_BYTES])
{
    BN_CTX *pool = BN_CTX_new();
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (pool == NULL) return err;
    BN_CTX_start(pool);
    BIGNUM *p = BN_CTX_get(pool), *a = BN_CTX_get(pool), *b = BN_CTX_get(pool);
    BIGNUM *x = BN_CTX_get(pool), *y = BN_CTX_get(pool);
    BIGNUM *left = BN_CTX_get(pool), *right = BN_CTX_get(pool); /* NULL if any call failed */

    if (right != NULL && EC_GROUP_get_curve(group, p, a, b, pool) == 1 &&
        BN_bin2bn(point + 1, NUMBER_BYTES, x) != NULL &&
        BN_bin2bn(point + 1 + NUMBER_BYTES, NUMBER_BYTES, y) != NULL &&
        BN_mod_sqr(left, y, p, pool) == 1 && BN_mod_sqr(right, x, p, pool) == 1 &&
        BN_mod_add(right, right, a, p, pool) == 1 &&
        BN_mod_mul(right, right, x, p, pool) == 1 && BN_mod_add(right, right, b, p, pool) == 1)
        err = point[0] == POINT_CONVERSION_UNCOMPRESSED && BN_cmp(x, p) < 0 &&
                      BN_cmp(y, p) < 0 && BN_cmp(left, right) == 0
                  ? TALLY_OK
                  : TALLY_E_INVALID;
    BN_CTX_end(pool);
    BN_CTX_free(pool);
    return err;
}

enum tally_err p256_point_check(const uint8_t point[P256_POINT_BYTES])
{
    EC_GROUP *group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    const enum tally_err err = group == NULL ? TALLY_E_NO_MEMORY : check_point(group, point);

    EC_GROUP_free(group);
    ERR_clear_error();
    return err;
}

/* ---- signatures ---- */

/* Returns NULL without memory. */
static ECDSA_SIG *signature_from_raw(const uint8_t raw[P256_SIGNATURE_BYTES])
{
    ECDSA_SIG *signature = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(raw, NUMBER_BYTES, NULL);
    BIGNUM *s = BN_bin2bn(raw + NUMBER_BYTES, NUMBER_BYTES, NULL);

    if (signature != NULL && ECDSA_SIG_set0(signature, r, s) == 1) return signature;
    BN_free(r);
    BN_free(s);
    ECDSA_SIG_free(signature);
    return NULL;
}

static bool signature_to_raw(const ECDSA_SIG *signature, uint8_t ret_raw[P256_SIGNATURE_BYTES])
{
    if (BN_bn2binpad(ECDSA_SIG_get0_r(signature), ret_raw, NUMBER_BYTES) < 0 ||
        BN_bn2binpad(ECDSA_SIG_get0_s(signature), ret_raw + NUMBER_BYTES, NUMBER_BYTES) < 0)
        return false;
    p256_normalise(ret_raw);
    return p256_is_canonical(ret_raw);
}

/* With a valid point and scalars, ECDSA_do_verify() fails for two reasons: an allocation, or a
 * signature for which u1 G + u2 Q is the point at infinity. The owner of a key can make such a
 * signature, and it is invalid. */
static enum tally_err verdict_of(int result)
{
    const unsigned long first = ERR_peek_error();

    if (result == 1) return TALLY_OK;
    if (result == 0) return TALLY_E_SIGNATURE;
    return ERR_GET_LIB(first) == ERR_LIB_EC && ERR_GET_REASON(first) == EC_R_POINT_AT_INFINITY
               ? TALLY_E_SIGNATURE
               : TALLY_E_NO_MEMORY;
}

enum tally_err p256_verify(const uint8_t point[P256_POINT_BYTES], struct bytes message,
                           const uint8_t signature[P256_SIGNATURE_BYTES])
{
    struct tally_hash digest;

    if (!p256_is_canonical(signature)) return TALLY_E_SIGNATURE;
    hash_sha256(message.data, message.size, &digest);
    EC_KEY *key = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1);
    ECDSA_SIG *parsed = signature_from_raw(signature);
    enum tally_err err = key == NULL || parsed == NULL
                             ? TALLY_E_NO_MEMORY
                             : check_point(EC_KEY_get0_group(key), point);

    if (err == TALLY_OK && EC_KEY_oct2key(key, point, P256_POINT_BYTES, NULL) != 1)
        err = TALLY_E_NO_MEMORY;
    ERR_clear_error();
    if (err == TALLY_OK)
        err = verdict_of(ECDSA_do_verify(digest.bytes, sizeof digest.bytes, parsed, key));
    ECDSA_SIG_free(parsed);
    EC_KEY_free(key);
    ERR_clear_error();
    return err == TALLY_E_INVALID ? TALLY_E_SIGNATURE : err;
}

enum tally_err p256_signature_from_der(struct bytes der,
                                       uint8_t ret_signature[P256_SIGNATURE_BYTES])
{
    const uint8_t *at = der.data;
    uint8_t *again = NULL;

    if (der.size == 0 || der.size > DER_SIZE_MAX) return TALLY_E_MALFORMED;
    ECDSA_SIG *parsed = d2i_ECDSA_SIG(NULL, &at, (long)der.size);
    /* Encoding it again detects trailing bytes and other BER forms. */
    const int size = parsed == NULL ? 0 : i2d_ECDSA_SIG(parsed, &again);
    const bool good = size > 0 && bytes_equal(der, bytes_of(again, (size_t)size)) &&
                      signature_to_raw(parsed, ret_signature);

    OPENSSL_free(again);
    ECDSA_SIG_free(parsed);
    ERR_clear_error();
    return good ? TALLY_OK : TALLY_E_MALFORMED;
}

/* ---- secret keys ---- */

/* Returns NULL without memory. EC_KEY_free() wipes the scalar. */
static EC_KEY *key_from_secret(const uint8_t secret[P256_SECRET_BYTES])
{
    EC_KEY *key = EC_KEY_new_by_curve_name(NID_X9_62_prime256v1);

    if (key != NULL && EC_KEY_oct2priv(key, secret, P256_SECRET_BYTES) == 1) return key;
    EC_KEY_free(key);
    return NULL;
}

enum tally_err p256_point_of(const uint8_t secret[P256_SECRET_BYTES],
                             uint8_t ret_point[P256_POINT_BYTES])
{
    if (!p256_is_scalar(secret)) return TALLY_E_INVALID;
    EC_KEY *key = key_from_secret(secret);
    const EC_GROUP *group = key == NULL ? NULL : EC_KEY_get0_group(key);
    EC_POINT *point = key == NULL ? NULL : EC_POINT_new(group);
    const bool good =
        point != NULL &&
        EC_POINT_mul(group, point, EC_KEY_get0_private_key(key), NULL, NULL, NULL) == 1 &&
        EC_POINT_point2oct(group, point, POINT_CONVERSION_UNCOMPRESSED, ret_point,
                           P256_POINT_BYTES, NULL) == P256_POINT_BYTES;

    EC_POINT_free(point);
    EC_KEY_free(key);
    ERR_clear_error();
    return good ? TALLY_OK : TALLY_E_NO_MEMORY;
}

enum tally_err p256_sign(const uint8_t secret[P256_SECRET_BYTES], struct bytes message,
                         uint8_t ret_signature[P256_SIGNATURE_BYTES])
{
    struct tally_hash digest;

    hash_sha256(message.data, message.size, &digest);
    EC_KEY *key = key_from_secret(secret);
    ECDSA_SIG *made =
        key == NULL ? NULL : ECDSA_do_sign(digest.bytes, sizeof digest.bytes, key);
    const bool good = made != NULL && signature_to_raw(made, ret_signature);

    ECDSA_SIG_free(made);
    EC_KEY_free(key);
    ERR_clear_error();
    return good ? TALLY_OK : TALLY_E_NO_MEMORY;
}
