/* crypto/seal - Encrypts a small secret to a recipient's public key.
 *
 * It uses libsodium's crypto_box_seal (X25519 and XSalsa20-Poly1305), which does not
 * authenticate the sender. Thread-safe. */
#ifndef CRYPTO_SEAL_H
#define CRYPTO_SEAL_H

#include <stdbool.h>
#include <stdint.h>

#include "crypto/sign.h"

enum { SEAL_KEY_BYTES = 32, SEAL_SECRET_BYTES = 32, SEAL_SEALED_BYTES = 32 + 48 };

/* Secret: wipe it after use. */
struct seal_key {
    uint8_t secret[SEAL_KEY_BYTES], public_key[SEAL_KEY_BYTES];
};

void seal_key_new(struct seal_key *ret_key);
/* Convert an Ed25519 key pair, or only its public key, to X25519. Return false if the public
 * key is invalid. */
bool seal_key_of(const struct sign_key *key, struct seal_key *ret_key);
bool seal_public_of(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                    uint8_t ret_key[SEAL_KEY_BYTES]);
/* Encrypt the secret. Returns false if the public key is unusable. */
bool seal_close(const uint8_t secret[SEAL_SECRET_BYTES],
                const uint8_t public_key[SEAL_KEY_BYTES],
                uint8_t ret_sealed[SEAL_SEALED_BYTES]);
/* Decrypt the secret. Returns false if it was not sealed to this key. */
bool seal_open(const uint8_t sealed[SEAL_SEALED_BYTES], const struct seal_key *key,
               uint8_t ret_secret[SEAL_SECRET_BYTES]);

#endif
