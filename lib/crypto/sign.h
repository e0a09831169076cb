/* crypto/sign - Ed25519 signatures (RFC 8032) and key ids, by libsodium.
 *
 * Replicas must agree on which signatures are valid, so the acceptance set is part of the
 * format: a signature is the 64 bytes R || S; S is below the group order; neither R nor the
 * public key has small order; the public key's encoding is canonical; and
 * R = S*B - H(R, A, M)*A holds byte for byte, without the cofactor. libsodium 1.0.18 accepts
 * exactly this set, and tests/unit/crypto/test_sign.c checks that it still does.
 *
 * Thread-safe. Call sign_init() once in the process before any other function. */
#ifndef CRYPTO_SIGN_H
#define CRYPTO_SIGN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/bytes.h"

#define SIGN_SEED_BYTES      32u
#define SIGN_PUBLIC_BYTES    32u
#define SIGN_SIGNATURE_BYTES 64u

/* A key pair. Secret: wipe it with sign_key_wipe(). */
struct sign_key {
    uint8_t secret[64]; /* seed || public key */
    uint8_t public_key[SIGN_PUBLIC_BYTES];
};

/* Prepare libsodium. Any number of times, from any thread.
 *   TALLY_E_IO  the operating system gives no randomness */
TALLY_NODISCARD enum tally_err sign_init(void);

/* The key pair of a seed. */
void sign_keypair_from_seed(const uint8_t seed[SIGN_SEED_BYTES], struct sign_key *ret_key);
/* A new key pair and its seed; `ret_seed` may be NULL. */
void sign_keypair_new(struct sign_key *ret_key, uint8_t *ret_seed);
void sign_key_wipe(struct sign_key *key);

/* Sign `size` bytes. Deterministic. `message` may be NULL when `size` is 0. */
void sign_detached(const struct sign_key *key, const void *message, size_t size,
                   uint8_t ret_signature[SIGN_SIGNATURE_BYTES]);

/* Is `signature` (of any length: hostile input) a valid one by `public_key`?
 *   TALLY_E_SIGNATURE  it is not */
TALLY_NODISCARD enum tally_err sign_verify(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                                           const void *message, size_t size,
                                           const void *signature, size_t signature_size);

/* A signature to verify. All fields are borrowed; the key has 32 bytes, the signature 64. */
struct sign_check {
    const uint8_t *public_key, *signature;
    struct bytes message;
};
/* A function that returns true if the signature is in the acceptance set. */
typedef bool sign_verifier(const struct sign_check *check);

/* libsodium's verifier, which sign_verify() uses by default. */
sign_verifier sign_verify_sodium;
/* Make sign_verify() use another verifier with the same acceptance set. Only a running node
 * does this, before it starts threads: the function is not thread-safe. */
void sign_use_verifier(sign_verifier *replacement);

/* Is there a public key? All zeros stand for none, where one may be absent. */
bool sign_key_given(const uint8_t public_key[SIGN_PUBLIC_BYTES]);

/* key_id = SHA-256("tally/key/v1" || 0x00 || public key): how events name a key. */
void sign_key_id(const uint8_t public_key[SIGN_PUBLIC_BYTES], struct tally_hash *ret_key_id);

#endif
