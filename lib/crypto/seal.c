#include "crypto/seal.h"

#include <sodium.h>

_Static_assert(SEAL_KEY_BYTES == crypto_box_PUBLICKEYBYTES, "X25519");
_Static_assert(SEAL_SEALED_BYTES == SEAL_SECRET_BYTES + crypto_box_SEALBYTES, "what it adds");

void seal_key_new(struct seal_key *ret_key)
{
    (void)crypto_box_keypair(ret_key->public_key, ret_key->secret);
}

bool seal_key_of(const struct sign_key *key, struct seal_key *ret_key)
{
    return seal_public_of(key->public_key, ret_key->public_key) &&
           crypto_sign_ed25519_sk_to_curve25519(ret_key->secret, key->secret) == 0;
}

bool seal_public_of(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                    uint8_t ret_key[SEAL_KEY_BYTES])
{
    return crypto_sign_ed25519_pk_to_curve25519(ret_key, public_key) == 0;
}

bool seal_close(const uint8_t secret[SEAL_SECRET_BYTES],
                const uint8_t public_key[SEAL_KEY_BYTES], uint8_t ret_sealed[SEAL_SEALED_BYTES])
{
    return crypto_box_seal(ret_sealed, secret, SEAL_SECRET_BYTES, public_key) == 0;
}

bool seal_open(const uint8_t sealed[SEAL_SEALED_BYTES], const struct seal_key *key,
               uint8_t ret_secret[SEAL_SECRET_BYTES])
{
    return crypto_box_seal_open(ret_secret, sealed, SEAL_SEALED_BYTES, key->public_key,
                                key->secret) == 0;
}
