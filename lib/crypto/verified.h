/* verified - A cache of the verifications that have succeeded in this process.
 *
 * The clients of a gateway or a model server receive the same checkpoints and proofs many
 * times. A key is the SHA-256 of a tag and every input of a verification that depends on
 * nothing else, so the cache changes no result. It uses at most 512 KiB and may forget any key.
 * It is thread-safe and never waits, so a forked child can use it too. */
#ifndef CRYPTO_VERIFIED_H
#define CRYPTO_VERIFIED_H

#include "crypto/hash.h"
#include "crypto/sign.h"

bool verified_has(const struct tally_hash *key);
void verified_add(const struct tally_hash *key);

/* Works like sign_verify(), through the cache. */
TALLY_NODISCARD enum tally_err
verified_signature(const uint8_t public_key[SIGN_PUBLIC_BYTES], struct bytes message,
                   const uint8_t signature[SIGN_SIGNATURE_BYTES]);

#endif
