/* pem - Parses third-party PEM and DER keys and certificates, and verifies signatures.
 *
 * The supported keys are Ed25519 and ECDSA on P-256, P-384 and P-521 (with SHA-256, SHA-384 and
 * SHA-512 respectively). Other kinds are rejected. Nothing prompts for a passphrase. An object
 * belongs to one thread at a time. */
#ifndef X509_PEM_H
#define X509_PEM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"

/* A libcrypto passphrase callback that fails instead of prompting at the terminal. */
int pem_no_passphrase(char *to, int size, int writing, void *context);

struct pem_key;
struct pem_root;

enum { PEM_SIZE_MAX = 64 * 1024, PEM_CHAIN_MAX = 16 };

/* The one public key of a PEM text; pem_key_free() it. Errors: TALLY_E_MALFORMED (none, or more
 * than one), TALLY_E_INVALID (a kind that is not supported), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_key_parse(struct bytes pem, struct pem_key **ret_key,
                                             struct tally_diag *diag);
void pem_key_free(struct pem_key *key); /* NULL is accepted */
/* Parse a trusted root certificate; free it with pem_root_free(). Other certificates in the
 * text that chain to it serve as untrusted intermediates. Errors: TALLY_E_MALFORMED (no
 * certificate, or no single root), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_root_parse(struct bytes pem, struct pem_root **ret_root,
                                              struct tally_diag *diag);
void pem_root_free(struct pem_root *root); /* NULL is accepted */

/* "ECDSA P-384 with SHA-384". Static. */
const char *pem_key_kind(const struct pem_key *key);
bool pem_key_equal(const struct pem_key *a, const struct pem_key *b);
/* SHA-256 of the key's DER SubjectPublicKeyInfo; of the certificate's DER. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_key_digest(const struct pem_key *key,
                                              struct tally_hash *ret_digest);
TALLY_NODISCARD enum tally_err pem_root_digest(const struct pem_root *root,
                                               struct tally_hash *ret_digest);

/* Is this the key's signature (ECDSA: DER) of the message? Errors: TALLY_E_SIGNATURE,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_verify(const struct pem_key *key, struct bytes message,
                                          struct bytes signature);

/* The same with SHA-256 whatever the curve is, as model_signing signed before 0.3. */
TALLY_NODISCARD enum tally_err pem_verify_sha256(const struct pem_key *key,
                                                 struct bytes message, struct bytes signature);

/* Add the certificates of a PEM text, as DER in the arena, to the `*count` of at most
 * PEM_CHAIN_MAX in the list. Errors: TALLY_E_MALFORMED (too many), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_certificates(struct bytes pem, struct arena *arena,
                                                struct bytes *certificates, uint32_t *count,
                                                struct tally_diag *diag);
/* Get the earliest expiry of the certificates in a PEM file, in seconds since 1970. Errors:
 * those of file_read(), and TALLY_E_MALFORMED (no certificate). */
TALLY_NODISCARD enum tally_err pem_file_end(const char *path, uint64_t *ret_end_s,
                                            struct tally_diag *diag);
/* Return the first certificate of a PEM file, as PEM in the arena, if it is self-signed. The
 * result is empty otherwise, and if `path` is NULL or the file cannot be read. */
struct bytes pem_file_self_signed(const char *path, struct arena *arena);
/* Get the key of a DER certificate, and whether the certificate is valid at `now_s` (seconds
 * since 1970). This does not authenticate the key's owner. Errors: TALLY_E_MALFORMED,
 * TALLY_E_INVALID (a kind of key that is not supported), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_certificate_key(struct bytes certificate, uint64_t now_s,
                                                   struct pem_key **ret_key, bool *ret_valid,
                                                   struct tally_diag *diag);
/* Verify that a chain of 1 to PEM_CHAIN_MAX DER certificates leads to the root and permits code
 * signing, and get the key of the first one. *ret_valid is true if all are valid at `now_s`; a
 * chain that is valid only at another time is not an error. Revocation lists are not checked.
 * Errors: TALLY_E_SIGNATURE (no path to the root, or not for code signing), TALLY_E_MALFORMED,
 * TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pem_chain_key(const struct pem_root *root,
                                             const struct bytes *certificates, size_t count,
                                             uint64_t now_s, struct pem_key **ret_key,
                                             bool *ret_valid, struct tally_diag *diag);

#endif
