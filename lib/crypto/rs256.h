/* rs256 - Verifies RS256 signatures (RSASSA-PKCS1-v1_5 with SHA-256) through libcrypto.
 *
 * A key is a big-endian modulus of exactly 2048 bits, and its exponent is always 65537. Every
 * key therefore has one encoding, and every verification has the same cost. Thread-safe. */
#ifndef CRYPTO_RS256_H
#define CRYPTO_RS256_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <tally/err.h>

#include "base/bytes.h"

enum { RS256_BYTES = 256 }; /* of a modulus, and of a signature */

/* Is the modulus odd, with its highest bit set? */
static inline bool rs256_modulus_valid(const uint8_t modulus[RS256_BYTES])
{
    return (modulus[0] & 0x80) != 0 && (modulus[RS256_BYTES - 1] & 1) != 0;
}

/* Is the modulus valid, and the signature a smaller number of the same size? */
static inline bool rs256_is_canonical(const uint8_t modulus[RS256_BYTES],
                                      struct bytes signature)
{
    return rs256_modulus_valid(modulus) && signature.size == RS256_BYTES &&
           memcmp(signature.data, modulus, RS256_BYTES) < 0;
}

/* Returns TALLY_E_SIGNATURE if the signature or the modulus is invalid, and TALLY_E_NO_MEMORY
 * if it could not decide. */
TALLY_NODISCARD enum tally_err rs256_verify(const uint8_t modulus[RS256_BYTES],
                                            struct bytes message, struct bytes signature);

#endif
