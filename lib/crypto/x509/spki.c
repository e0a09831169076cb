/* Reads a public key from a SubjectPublicKeyInfo (crypto/pubkey.h). */
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <string.h>

#include "crypto/pubkey.h"
#include "crypto/x509/pem.h"

/* Returns NULL unless `spki` is one DER key, or a text with a PEM key. */
static EVP_PKEY *read_spki(struct bytes spki)
{
    const uint8_t *at = spki.data;

    if (spki.size == 0 || spki.size > PEM_SIZE_MAX) return NULL;
    EVP_PKEY *key = d2i_PUBKEY(NULL, &at, (long)spki.size);
    if (key != NULL && at == spki.data + spki.size) return key;
    EVP_PKEY_free(key);
    BIO *text = BIO_new_mem_buf(spki.data, (int)spki.size);
    key = text == NULL ? NULL : PEM_read_bio_PUBKEY(text, NULL, pem_no_passphrase, NULL);
    BIO_free(text);
    return key;
}

static enum tally_err take_key(EVP_PKEY *from, struct pubkey *ret_key)
{
    uint8_t raw[P256_POINT_BYTES];
    char group[64] = "";
    size_t size = sizeof raw;

    if (EVP_PKEY_get_base_id(from) == EVP_PKEY_ED25519) {
        if (EVP_PKEY_get_raw_public_key(from, raw, &size) != 1) return TALLY_E_NO_MEMORY;
        *ret_key = pubkey_of_ed25519(raw);
        return TALLY_OK;
    }
    if (EVP_PKEY_get_group_name(from, group, sizeof group, NULL) != 1 ||
        strcmp(group, "prime256v1") != 0 ||
        EVP_PKEY_set_utf8_string_param(from, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
                                       "uncompressed") != 1 ||
        EVP_PKEY_get_octet_string_param(from, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, raw,
                                        sizeof raw, &size) != 1 ||
        size != sizeof raw)
        return TALLY_E_INVALID;
    *ret_key = pubkey_of_p256(raw);
    return p256_point_check(raw);
}

enum tally_err pubkey_from_spki(struct bytes spki, struct pubkey *ret_key,
                                struct tally_diag *diag)
{
    EVP_PKEY *key = read_spki(spki);
    const enum tally_err err = key == NULL ? TALLY_E_MALFORMED : take_key(key, ret_key);

    EVP_PKEY_free(key);
    ERR_clear_error();
    if (err == TALLY_E_MALFORMED)
        tally_diag_set(diag,
                       "the public key is not a valid SubjectPublicKeyInfo in DER or PEM");
    if (err == TALLY_E_INVALID)
        tally_diag_set(diag, "the key type is not supported; use Ed25519 or ECDSA P-256");
    return err;
}
