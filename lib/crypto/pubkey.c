#include "crypto/pubkey.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "crypto/hash.h"

_Static_assert(P256_SIGNATURE_BYTES == SIGN_SIGNATURE_BYTES, "one size of signature");

/* A wrapped typed key is the marker, the key's size as a u16, and the key. The marker is
 * text, so nobody has an Ed25519 secret key for it. */
static const char marker[] = "tally/typed-public-key/wrapped/1";
_Static_assert(sizeof marker - 1 == SIGN_PUBLIC_BYTES, "it takes the place of an Ed25519 key");
_Static_assert(SIGN_PUBLIC_BYTES + 2 + PUBKEY_P256_BYTES + LIMIT_PASSKEY_ORIGIN_SIZE <=
                   sizeof(struct tally_public_key),
               "every key but an RS256 passkey fits");

struct pubkey pubkey_of(struct bytes key)
{
    struct pubkey copy = {.size = (uint16_t)key.size};

    ASSERT(key.size <= sizeof copy.data);
    if (key.size > 0) memcpy(copy.data, key.data, key.size);
    return copy;
}

struct pubkey pubkey_of_ed25519(const uint8_t key[SIGN_PUBLIC_BYTES])
{
    return pubkey_of(bytes_of(key, SIGN_PUBLIC_BYTES));
}

struct pubkey pubkey_of_p256(const uint8_t point[P256_POINT_BYTES])
{
    struct pubkey key = {.size = PUBKEY_P256_BYTES, .data = {PUBKEY_P256}};

    memcpy(key.data + 1, point, P256_POINT_BYTES);
    return key;
}

/* Returns what follows the type and the key, if the first bytes are those of a passkey. */
static struct bytes claimed_origin(struct bytes key)
{
    size_t start = key.size;

    if (key.size > PUBKEY_P256_BYTES && key.data[0] == PUBKEY_PASSKEY_ES256 &&
        key.data[1] == 0x04)
        start = PUBKEY_P256_BYTES;
    if (key.size > 1 + SIGN_PUBLIC_BYTES && key.data[0] == PUBKEY_PASSKEY_ED25519)
        start = 1 + SIGN_PUBLIC_BYTES;
    if (key.size > 1 + RS256_BYTES && key.data[0] == PUBKEY_PASSKEY_RS256 &&
        rs256_modulus_valid(key.data + 1))
        start = 1 + RS256_BYTES;
    return start == key.size ? (struct bytes){0} : bytes_of(key.data + start, key.size - start);
}

bool pubkey_is_passkey(struct bytes key)
{
    return key.size > SIGN_PUBLIC_BYTES && webauthn_origin_valid(claimed_origin(key));
}

struct bytes pubkey_origin(struct bytes key)
{
    return pubkey_is_passkey(key) ? claimed_origin(key) : (struct bytes){0};
}

struct pubkey pubkey_plain(struct bytes key)
{
    if (!pubkey_is_passkey(key)) return pubkey_of(key);
    if (key.data[0] == PUBKEY_PASSKEY_RS256)
        return pubkey_of(bytes_of(key.data, 1 + RS256_BYTES));
    return key.data[0] == PUBKEY_PASSKEY_ES256 ? pubkey_of_p256(key.data + 1)
                                               : pubkey_of_ed25519(key.data + 1);
}

enum pubkey_type pubkey_type(struct bytes key)
{
    if (key.size == SIGN_PUBLIC_BYTES) return PUBKEY_ED25519;
    if (key.size == PUBKEY_P256_BYTES && key.data[0] == PUBKEY_P256 && key.data[1] == 0x04)
        return PUBKEY_P256;
    return pubkey_is_passkey(key) ? (enum pubkey_type)key.data[0] : PUBKEY_UNKNOWN;
}

static bool is_ecdsa(enum pubkey_type type)
{
    return type == PUBKEY_P256 || type == PUBKEY_PASSKEY_ES256;
}

const char *pubkey_type_name(enum pubkey_type type)
{
    static const char *const names[] = {"ed25519", "p256", "passkey-es256", "passkey-ed25519",
                                        "passkey-rs256"};

    return type == PUBKEY_UNKNOWN ? "unknown" : names[type];
}

enum tally_err pubkey_check(struct bytes key)
{
    const enum pubkey_type type = pubkey_type(key);

    if (is_ecdsa(type)) return p256_point_check(key.data + 1);
    return type == PUBKEY_UNKNOWN ? TALLY_E_INVALID : TALLY_OK;
}

void pubkey_id(struct bytes key, struct tally_hash *ret_key_id)
{
    if (key.size == SIGN_PUBLIC_BYTES)
        sign_key_id(key.data, ret_key_id);
    else
        hash_tagged("tally/key/v2", key.data, key.size, ret_key_id);
}

enum tally_err pubkey_verify(struct bytes key, struct bytes message,
                             const uint8_t signature[SIGN_SIGNATURE_BYTES])
{
    const enum pubkey_type type = pubkey_type(key);

    if (type == PUBKEY_ED25519)
        return sign_verify(key.data, message.data, message.size, signature,
                           SIGN_SIGNATURE_BYTES);
    if (type == PUBKEY_P256) return p256_verify(key.data + 1, message, signature);
    return TALLY_E_SIGNATURE;
}

enum tally_err pubkey_verify_assertion(struct bytes key, const struct tally_hash *challenge,
                                       const struct webauthn_assertion *assertion,
                                       const uint8_t signature[SIGN_SIGNATURE_BYTES],
                                       struct tally_diag *diag)
{
    const char *fault = pubkey_is_passkey(key)
                            ? webauthn_fault(assertion, pubkey_origin(key), challenge)
                            : "the signature has an assertion, but the key is not a passkey";
    uint8_t buffer[WEBAUTHN_SIGNED_SIZE_MAX];

    if (fault != NULL) return fail(diag, TALLY_E_SIGNATURE, "%s", fault);
    const struct pubkey plain = pubkey_plain(key);
    const struct bytes message = webauthn_signed(assertion, buffer);
    enum tally_err err = TALLY_E_SIGNATURE;

    if (key.data[0] == PUBKEY_PASSKEY_RS256)
        err = rs256_verify(key.data + 1, message, assertion->rs256_signature);
    else if (assertion->rs256_signature.size == 0)
        err = pubkey_verify(pubkey_bytes(&plain), message, signature);
    if (err == TALLY_E_SIGNATURE)
        tally_diag_set(diag, "the passkey did not sign this assertion");
    return err;
}

size_t pubkey_signature_size(struct bytes key)
{
    return pubkey_type(key) == PUBKEY_PASSKEY_RS256 ? RS256_BYTES : SIGN_SIGNATURE_BYTES;
}

enum tally_err pubkey_signature_import(struct bytes key, struct bytes signature,
                                       uint8_t ret_signature[SIGN_SIGNATURE_BYTES])
{
    const bool ecdsa = is_ecdsa(pubkey_type(key));

    /* A DER signature has 64 bytes with a probability of about 2^-47. */
    if (signature.size != SIGN_SIGNATURE_BYTES)
        return ecdsa ? p256_signature_from_der(signature, ret_signature) : TALLY_E_MALFORMED;
    memmove(ret_signature, signature.data, SIGN_SIGNATURE_BYTES);
    if (ecdsa) p256_normalise(ret_signature);
    return TALLY_OK;
}

/* ---- keys in struct tally_signer ---- */

void pubkey_wrap(struct bytes key, struct pubkey_wrapped *ret_wrapped)
{
    struct pubkey_wrapped wrapped = {{0}};
    struct bytes_writer writer = bytes_writer(wrapped.bytes, sizeof wrapped.bytes);

    ASSERT(pubkey_type(key) != PUBKEY_UNKNOWN);
    if (key.size != SIGN_PUBLIC_BYTES || memcmp(key.data, marker, SIGN_PUBLIC_BYTES) == 0) {
        bytes_put(&writer, marker, SIGN_PUBLIC_BYTES);
        bytes_put_u16(&writer, (uint16_t)key.size);
    }
    bytes_put(&writer, key.data, key.size);
    *ret_wrapped = wrapped;
}

struct bytes pubkey_unwrap(const uint8_t *signer_public_key)
{
    if (memcmp(signer_public_key, marker, SIGN_PUBLIC_BYTES) != 0)
        return bytes_of(signer_public_key, SIGN_PUBLIC_BYTES);
    struct bytes_reader size = bytes_reader(signer_public_key + SIGN_PUBLIC_BYTES, 2);

    return bytes_of(signer_public_key + SIGN_PUBLIC_BYTES + 2, bytes_get_u16(&size));
}
