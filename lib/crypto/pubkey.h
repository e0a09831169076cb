/* crypto/pubkey - Public keys of any type, with their encoding, id and signatures.
 *
 * An encoded key of 32 bytes is Ed25519. A longer one is a typed key, `u8 type || key`. Type 1
 * is a P-256 point. Types 2 to 4 are passkeys: a P-256 point, an Ed25519 key or an RSA modulus,
 * followed by the web origin at which the passkey signs. Root keys and node keys are always
 * Ed25519 and use crypto/sign.h directly.
 *
 * Functions take an encoded key as a borrowed `struct bytes`; `struct pubkey` stores a copy.
 * Thread-safe. */
#ifndef CRYPTO_PUBKEY_H
#define CRYPTO_PUBKEY_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/verify.h>

#include "base/bytes.h"
#include "crypto/p256.h"
#include "crypto/sign.h"
#include "crypto/webauthn.h"

enum pubkey_type {
    PUBKEY_UNKNOWN = -1, /* not the encoding of a key */
    PUBKEY_ED25519 = 0,
    PUBKEY_P256 = 1, /* from here on, the first byte of the encoding */
    PUBKEY_PASSKEY_ES256 = 2,
    PUBKEY_PASSKEY_ED25519 = 3,
    PUBKEY_PASSKEY_RS256 = 4,
};

enum {
    PUBKEY_P256_BYTES = 1 + P256_POINT_BYTES,
    PUBKEY_SIZE_MAX = 1 + RS256_BYTES + LIMIT_PASSKEY_ORIGIN_SIZE,
};

/* A copy of an encoded key. A zeroed one holds no key. */
struct pubkey {
    uint16_t size;
    uint8_t data[PUBKEY_SIZE_MAX];
};

static inline struct bytes pubkey_bytes(const struct pubkey *key)
{
    return bytes_of(key->data, key->size);
}

/* Copies a key of at most PUBKEY_SIZE_MAX bytes (asserted). */
struct pubkey pubkey_of(struct bytes key);
struct pubkey pubkey_of_ed25519(const uint8_t key[SIGN_PUBLIC_BYTES]);
struct pubkey pubkey_of_p256(const uint8_t point[P256_POINT_BYTES]);
/* Returns the Ed25519 or P-256 key inside a passkey, and any other key unchanged. RSA keys
 * exist only inside passkeys; for those it returns the type and the modulus, which identify the
 * key. */
struct pubkey pubkey_plain(struct bytes key);

/* Returns the type that the size, the first bytes and the origin indicate. It does no curve
 * arithmetic. */
enum pubkey_type pubkey_type(struct bytes key);
/* "ed25519", "p256", "passkey-es256", "passkey-ed25519" or "passkey-rs256", as in options and
 * JSON; "unknown" otherwise. */
const char *pubkey_type_name(enum pubkey_type type);
bool pubkey_is_passkey(struct bytes key);
/* Returns the origin of a passkey, which borrows from `key`. It is empty for other keys. */
struct bytes pubkey_origin(struct bytes key);

/* Returns TALLY_E_INVALID if the type is unknown or a P-256 point is not on the curve. Any 32
 * bytes pass as Ed25519. Can return TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pubkey_check(struct bytes key);

/* Computes the id by which events name a key: sign_key_id() for 32 bytes, and otherwise
 * SHA-256("tally/key/v2" || 0x00 || key). */
void pubkey_id(struct bytes key, struct tally_hash *ret_key_id);

/* Verifies a signature of `message`. Returns TALLY_E_SIGNATURE if the signature or the key is
 * invalid or the key is a passkey, and TALLY_E_NO_MEMORY if it could not decide. */
TALLY_NODISCARD enum tally_err pubkey_verify(struct bytes key, struct bytes message,
                                             const uint8_t signature[SIGN_SIGNATURE_BYTES]);

/* Verifies a passkey's assertion for `challenge`. Returns TALLY_E_SIGNATURE, with the reason in
 * `diag`, if it is invalid or the key is not a passkey, and TALLY_E_NO_MEMORY if it could not
 * decide. */
TALLY_NODISCARD enum tally_err
pubkey_verify_assertion(struct bytes key, const struct tally_hash *challenge,
                        const struct webauthn_assertion *assertion,
                        const uint8_t signature[SIGN_SIGNATURE_BYTES], struct tally_diag *diag);

/* Returns the size of the key's signatures in batches and records: 64, or 256 for RS256. */
size_t pubkey_signature_size(struct bytes key);

/* Converts a signature as other software returns it to the form that pubkey_verify() accepts.
 * The input is 64 raw bytes, or DER for ECDSA, with a high or a low s. The buffers may overlap.
 * Returns TALLY_E_MALFORMED for any other input. */
TALLY_NODISCARD enum tally_err pubkey_signature_import(
    struct bytes key, struct bytes signature, uint8_t ret_signature[SIGN_SIGNATURE_BYTES]);

/* Parses a SubjectPublicKeyInfo, in DER or PEM. Errors: TALLY_E_MALFORMED, TALLY_E_INVALID
 * (neither Ed25519 nor P-256), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pubkey_from_spki(struct bytes spki, struct pubkey *ret_key,
                                                struct tally_diag *diag);

/* `tally_signer.public_key` has no size. It points either to 32 bytes of Ed25519, or to the
 * bytes of a struct pubkey_wrapped, in which a fixed 32-byte marker precedes a typed key. A
 * struct tally_public_key holds the start of those bytes, which suffices for all but RS256.
 *
 * pubkey_wrap() fills such a struct from a key of a known type (asserted). pubkey_unwrap()
 * returns the encoded key behind either kind of pointer, and borrows from it. Wrap every key
 * from untrusted input, because 32 such bytes could be the marker. */
struct pubkey_wrapped {
    uint8_t bytes[SIGN_PUBLIC_BYTES + 2 + PUBKEY_SIZE_MAX];
};
void pubkey_wrap(struct bytes key, struct pubkey_wrapped *ret_wrapped);
struct bytes pubkey_unwrap(const uint8_t *signer_public_key);

#endif
