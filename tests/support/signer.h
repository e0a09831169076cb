/* signer - Creates keys, certificates and DSSE envelopes as other programs would, using only
 * libcrypto.
 *
 * Returned values are valid until signer_close(). A failure is a bug in the test, and aborts
 * it. Not thread-safe. */
#ifndef SUPPORT_SIGNER_H
#define SUPPORT_SIGNER_H

#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/bytes.h"

enum { SIGNER_NOW_S = 1800000000, SIGNER_DAY_S = 86400 };

#define SIGNER_TYPE "application/vnd.in-toto+json"

/* Begin; everything is allocated in the arena or freed by signer_close(). */
void signer_open(struct arena *arena);
void signer_close(void);

/* A new key: "P-256", "P-384", "P-521", "ED25519" or "RSA". */
EVP_PKEY *signer_key(const char *kind);
/* The public half as PEM; a certificate as PEM and as DER. */
struct bytes signer_public(EVP_PKEY *key);
struct bytes signer_certificate_pem(X509 *certificate);
struct bytes signer_certificate_der(X509 *certificate);
struct bytes signer_pem(struct bytes der); /* of a certificate */

struct signer_certificate {
    const char *name;
    EVP_PKEY *key;    /* its own */
    X509 *issuer;     /* NULL: self-signed */
    EVP_PKEY *signer; /* of the issuer */
    int64_t from_s, to_s;
    bool is_ca;
    const char *use; /* extended key usage: "codeSigning"; NULL: none */
};
X509 *signer_certificate(const struct signer_certificate *what);

/* A signature of the text; `hash` is "SHA256"..., or NULL for Ed25519. */
struct bytes signer_sign_text(EVP_PKEY *key, const char *hash, const char *text);
/* The same of the pre-authentication encoding. */
struct bytes signer_sign_payload(EVP_PKEY *key, const char *hash, const char *type,
                                 const char *payload);
/* {"payload": ..., "payloadType": ..., "signatures": [...]}. */
const char *signer_envelope(const char *type, const char *payload,
                            const struct bytes *signatures, uint32_t count);
/* The bundle around it, with certificates unless there are none. */
const char *signer_bundle(const char *envelope, const struct bytes *certificates,
                          uint32_t count);
/* The bundle that cosign wrote before 3.0, with a certificate in PEM. */
const char *signer_cosign_bundle(const char *envelope, struct bytes pem);
/* An in-toto statement of one subject, and a model signature of one file. */
const char *signer_statement(const char *predicate, const char *name, const char *hex);
const char *signer_model(const char *name, const char *hex);

struct signer_file {
    const char *path, *content; /* a path of NULL: behind the last */
};
/* A signature of a model with these files, in pieces of `piece_size` bytes unless that is 0.
 * `algorithm` is a name of crypto/digest.h; any other has the digits of SHA-256. */
const char *signer_model_of(const struct signer_file *files, const char *algorithm,
                            size_t piece_size);

#endif
