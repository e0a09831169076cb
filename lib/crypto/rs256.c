/* The RSA calls are deprecated in OpenSSL 3, which keeps them. RSA_verify() returns 0 both for
 * an invalid signature and for a failed allocation, and replicas must tell the two apart.
 * Unlike EVP_PKEY_verify(), it leaves the cause as the last entry of the error queue. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "crypto/rs256.h"

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/obj_mac.h>
#include <openssl/rsa.h>

#include "crypto/hash.h"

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

/* Did RSA_verify() compute the encoded message, and reject it? It adds no error after the
 * marker if that message consists only of padding. */
static bool is_rejection(unsigned long last, unsigned long marker)
{
    return last == marker || (ERR_GET_LIB(last) == ERR_LIB_RSA &&
                              (ERR_GET_REASON(last) == RSA_R_BAD_SIGNATURE ||
                               ERR_GET_REASON(last) == RSA_R_PADDING_CHECK_FAILED));
}

enum tally_err rs256_verify(const uint8_t modulus[RS256_BYTES], struct bytes message,
                            struct bytes signature)
{
    enum tally_err err = TALLY_E_NO_MEMORY;
    struct tally_hash digest;

    if (!rs256_is_canonical(modulus, signature)) return TALLY_E_SIGNATURE;
    hash_sha256(message.data, message.size, &digest);
    RSA *key = key_of(modulus);

    /* The marker is 0 if this thread's error queue could not be allocated. */
    ERR_raise(ERR_LIB_USER, 1);
    const unsigned long marker = ERR_peek_last_error();

    if (key != NULL && marker != 0) {
        if (RSA_verify(NID_sha256, digest.bytes, sizeof digest.bytes, signature.data,
                       RS256_BYTES, key) == 1)
            err = TALLY_OK;
        else if (is_rejection(ERR_peek_last_error(), marker))
            err = TALLY_E_SIGNATURE;
    }
    RSA_free(key);
    ERR_clear_error();
    return err;
}
