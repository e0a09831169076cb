/* crypto/p256 - ECDSA on the curve P-256 with SHA-256 (FIPS 186-5), by libcrypto.
 *
 * Replicas must agree on which signatures are valid, so the acceptance set is part of the
 * format. A point is the 65 bytes 0x04 || x || y (SEC 1), with x and y below p, on the curve. A
 * signature is the 64 bytes r || s, big-endian, with 0 < r < n and 0 < s <= n / 2.
 *
 * libcrypto allocates, so every function that returns an error can return TALLY_E_NO_MEMORY.
 * That error says nothing about the input and must never be recorded as a verdict.
 * Thread-safe. */
#ifndef CRYPTO_P256_H
#define CRYPTO_P256_H

#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"

enum { P256_SECRET_BYTES = 32, P256_POINT_BYTES = 65, P256_SIGNATURE_BYTES = 64 };

/* Returns TALLY_E_INVALID unless the point is in the acceptance set. */
TALLY_NODISCARD enum tally_err p256_point_check(const uint8_t point[P256_POINT_BYTES]);

/* Returns TALLY_E_SIGNATURE unless the point and the signature are in the acceptance set and
 * the signature is valid for SHA-256(message). */
TALLY_NODISCARD enum tally_err p256_verify(const uint8_t point[P256_POINT_BYTES],
                                           struct bytes message,
                                           const uint8_t signature[P256_SIGNATURE_BYTES]);

/* Is 0 < number < n? */
bool p256_is_scalar(const uint8_t number[P256_SECRET_BYTES]);
/* Is the signature in the acceptance set? */
bool p256_is_canonical(const uint8_t signature[P256_SIGNATURE_BYTES]);
/* Replaces s with n - s if n / 2 < s < n. Half of the signatures of other software need it. */
void p256_normalise(uint8_t signature[P256_SIGNATURE_BYTES]);

/* Converts a DER ECDSA-Sig-Value to r || s, normalised. Returns TALLY_E_MALFORMED if `der` is
 * anything else. */
TALLY_NODISCARD enum tally_err
p256_signature_from_der(struct bytes der, uint8_t ret_signature[P256_SIGNATURE_BYTES]);

/* Computes the public point of a big-endian secret scalar. Returns TALLY_E_INVALID unless
 * 0 < secret < n; of random scalars, one in 2^32 fails. */
TALLY_NODISCARD enum tally_err p256_point_of(const uint8_t secret[P256_SECRET_BYTES],
                                             uint8_t ret_point[P256_POINT_BYTES]);

/* Signs SHA-256(message) with a scalar that p256_point_of() accepts. The signature is
 * normalised, and differs from call to call. */
TALLY_NODISCARD enum tally_err p256_sign(const uint8_t secret[P256_SECRET_BYTES],
                                         struct bytes message,
                                         uint8_t ret_signature[P256_SIGNATURE_BYTES]);

#endif
