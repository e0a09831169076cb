/* The RSA calls are deprecated in OpenSSL 3, which keeps them. EVP_PKEY_verify() and
 * RSA_verify() return 0 both for an invalid signature and for a failed allocation, and replicas
 * must tell the two apart. This file therefore compares the encoded messages itself, as RFC
 * 8017 section 8.2.2 describes. It parses no padding. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "crypto/rs256.h"

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/rsa.h>
#include <string.h>

#include "crypto/hash.h"

bool rs256_modulus_valid(const uint8_t modulus[RS256_BYTES])
{
    return (modulus[0] & 0x80) != 0 && (modulus[RS256_BYTES - 1] & 1) != 0;
}

/* Returns NULL without memory. */
static RSA *key_of(const uint8_t modulus[RS256_BYTES])
{
    static const uint8_t exponent[] = {0x01, 0x00, 0x01};
    RSA *key = RSA_new();
    BIGNUM *n = BN_bin2bn(modulus, RS256_BYTES, NULL);
    BIGNUM *e = BN_bin2bn(exponent, sizeof exponent, NULL);

    if (key != NULL && RSA_set0_key(key, n, e, NULL) == 1) return key;
    BN_free(n);
    BN_free(e);
    RSA_free(key);
    return NULL;
}

/* Writes the only encoding of the message that is valid. Returns false without memory. */
static bool encode(struct bytes message, uint8_t ret_encoded[RS256_BYTES])
{
    /* The DigestInfo of SHA-256, up to the digest (RFC 8017 section 9.2). */
    static const uint8_t start[] = {0x30, 0x31, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01,
                                    0x65, 0x03, 0x04, 0x02, 0x01, 0x05, 0x00, 0x04, 0x20};
    uint8_t info[sizeof start + TALLY_HASH_BYTES];
    struct tally_hash digest;

    hash_sha256(message.data, message.size, &digest);
    memcpy(info, start, sizeof start);
    memcpy(info + sizeof start, digest.bytes, TALLY_HASH_BYTES);
    return RSA_padding_add_PKCS1_type_1(ret_encoded, RS256_BYTES, info, sizeof info) == 1;
}

enum tally_err rs256_verify(const uint8_t modulus[RS256_BYTES], struct bytes message,
                            struct bytes signature)
{
    uint8_t wanted[RS256_BYTES], found[RS256_BYTES];

    if (!rs256_modulus_valid(modulus) || signature.size != RS256_BYTES ||
        memcmp(signature.data, modulus, RS256_BYTES) >= 0)
        return TALLY_E_SIGNATURE;
    RSA *key = key_of(modulus);
    const bool computed = key != NULL && encode(message, wanted) &&
                          RSA_public_decrypt(RS256_BYTES, signature.data, found, key,
                                             RSA_NO_PADDING) == RS256_BYTES;

    RSA_free(key);
    ERR_clear_error();
    if (!computed) return TALLY_E_NO_MEMORY;
    return memcmp(wanted, found, RS256_BYTES) == 0 ? TALLY_OK : TALLY_E_SIGNATURE;
}
