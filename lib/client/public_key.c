/* Implements the functions of tally/event.h that convert public keys and signatures. */
#include <string.h>
#include <tally/event.h>

#include "crypto/pubkey.h"

enum tally_err tally_public_key_parse(const void *data, size_t size,
                                      struct tally_public_key *ret_key, struct tally_diag *diag)
{
    const struct bytes given = bytes_of(data, size);
    struct pubkey key = {0};
    struct pubkey_wrapped wrapped;
    enum tally_err err = TALLY_OK;

    if (pubkey_type(given) == PUBKEY_PASSKEY_RS256) {
        tally_diag_set(diag, "an RS256 passkey can sign only in a browser; list its key id "
                             "in the event's required_signers");
        return TALLY_E_INVALID;
    }
    if (pubkey_type(given) != PUBKEY_UNKNOWN)
        key = pubkey_of(given);
    else if (size == P256_POINT_BYTES && given.data[0] == 0x04)
        key = pubkey_of_p256(given.data);
    else
        err = pubkey_from_spki(given, &key, diag);
    if (err != TALLY_OK) return err;
    err = pubkey_check(pubkey_bytes(&key));
    if (err == TALLY_E_INVALID)
        tally_diag_set(diag, "the public key is not a point on the curve P-256");
    if (err != TALLY_OK) return err;
    pubkey_wrap(pubkey_bytes(&key), &wrapped);
    memcpy(ret_key->bytes, wrapped.bytes, sizeof ret_key->bytes);
    return TALLY_OK;
}

const uint8_t *tally_signer_public_key(const struct tally_signer *signer, size_t *ret_size)
{
    const struct bytes key = pubkey_unwrap(signer->public_key);

    *ret_size = key.size;
    return key.data;
}

enum tally_err tally_signature_from_der(const void *der, size_t size, uint8_t ret_signature[64])
{
    return p256_signature_from_der(bytes_of(der, size), ret_signature);
}
