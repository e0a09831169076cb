/* authenticator - A software WebAuthn authenticator and browser, for tests of passkeys.
 *
 *     struct authenticator key = authenticator_new(type, 1, "https://tally.example");
 *     ... enrol key.hex with any credential_id, and name key.id among the required signers ...
 *     struct batch_signer signer = authenticator_sign(&key, event, meaning, arena);
 *     struct bytes batch = batch_encode(&event, 1, &signer, 1, arena);
 *
 * Change `flags`, `origin` or `client_tail` before signing to get other assertions. Results
 * borrow from the authenticator and the arena. Every failure aborts. */
#ifndef SUPPORT_AUTHENTICATOR_H
#define SUPPORT_AUTHENTICATOR_H

#include "formats/record/batch.h"

struct authenticator {
    struct pubkey public_key;
    struct tally_hash id, secret;
    uint64_t seed;
    char hex[2 * PUBKEY_SIZE_MAX + 1]; /* of the public key */
    uint8_t flags;                     /* at first, user present and user verified */
    const char *origin;                /* in the client data; at first, the key's */
    const char *client_tail;           /* what follows the origin in the client data */
    size_t extension_size;             /* zero bytes after the first 37 of authenticator data */
};

/* Encodes a passkey from an Ed25519 or P-256 key and a valid origin (both asserted). */
struct pubkey pubkey_of_passkey(struct bytes plain, struct bytes origin);

/* The same type and seed give the same raw key; for RS256, only within one process and for
 * seeds below 4. `origin` is borrowed. */
struct authenticator authenticator_new(enum pubkey_type type, uint64_t seed,
                                       const char *origin);

/* Returns a signer, without a meaning, that answers any challenge. */
struct batch_signer authenticator_answer(const struct authenticator *key,
                                         const struct tally_hash *challenge,
                                         struct arena *arena);

/* Signs a batch of one encoded event. */
struct batch_signer authenticator_sign(const struct authenticator *key, struct bytes event,
                                       uint8_t meaning, struct arena *arena);

#endif
