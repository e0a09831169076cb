/* issuer - A small certificate authority for the readers of a ledger.
 *
 * OpenSSL builds and signs the certificates and the revocation list. All keys are P-256, which
 * every TLS library accepts. A reader's certificate has the reader's name as its common name,
 * and the alternative names "tally:ACCESS" and "tally:reader:NAME". If it is issued for a
 * principal, "tally:person:NAME" follows them. The last name is "tally:issued:MILLISECONDS".
 *
 * Other times are seconds since 1970. Results are PEM texts in the arena, and the caller wipes
 * those that hold a key. Functions that return false have run out of memory. An issuer belongs
 * to one thread at a time. */
#ifndef X509_ISSUER_H
#define X509_ISSUER_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

struct issuer;
struct x509_st; /* OpenSSL's X509 */

struct issuer_files {
    struct bytes key, certificate, revocations;
};

/* What a reader's certificate says. */
struct issued {
    char name[65], access[8];
    char person[65]; /* the principal for whom it is issued; or empty */
    uint64_t serial, end_s;
    uint64_t issued_s; /* only issuer_list() sets it */
    /* The time of issue that is compared with suspensions; see certificate_issued_ms(). */
    uint64_t issued_ms;
};

/* Create the files of a new authority. Its certificate and its list never expire. */
TALLY_NODISCARD bool issuer_create(uint64_t now_s, struct arena *arena,
                                   struct issuer_files *ret_files);
/* Errors: TALLY_E_MALFORMED (a file is damaged or belongs to another authority),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err issuer_open(const struct issuer_files *files,
                                           struct issuer **ret_issuer);
void issuer_close(struct issuer *issuer); /* NULL is accepted */

/* Generate a key and a certificate for `reader`, and set its serial number. The names and the
 * access level must consist of a-z 0-9 . _ - */
TALLY_NODISCARD bool issuer_issue(const struct issuer *issuer, struct issued *reader,
                                  uint64_t now_s, struct arena *arena,
                                  struct bytes *ret_certificate, struct bytes *ret_key);
/* Describe a text of such certificates. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err issuer_list(struct bytes pem, struct arena *arena,
                                           struct issued **ret_list, size_t *ret_count);
/* Describe one in a zeroed `reader`. Returns false if it has another form. */
TALLY_NODISCARD bool issuer_describe(const struct x509_st *cert, struct issued *reader);
/* Return the earliest time at which a certificate of any authority can have been issued, in
 * milliseconds, or 0. Thread-safe. */
uint64_t certificate_issued_ms(const struct x509_st *cert);

bool issuer_revoked(const struct issuer *issuer, uint64_t serial);
/* Add a certificate to the revocation list in memory. */
TALLY_NODISCARD bool issuer_revoke(struct issuer *issuer, uint64_t serial, uint64_t now_s);
/* Sign the next edition of the revocation list. */
TALLY_NODISCARD bool issuer_revocations(struct issuer *issuer, uint64_t now_s,
                                        struct arena *arena, struct bytes *ret_list);

/* What a ledger records about the authorities of its readers. These are thread-safe. */

/* Append the certificates of `files` as PEM, without any other text of their file, and the
 * serial numbers that their lists revoke, as 8 bytes each. The key is not used. Returns false
 * if there is no certificate, one has no list, or a serial number is longer. The caller checks
 * whether the writers had enough space. */
TALLY_NODISCARD bool authority_public(const struct issuer_files *files,
                                      struct bytes_writer *certificates,
                                      struct bytes_writer *serials);

enum { AUTHORITY_LABEL_SIZE = 160 };
/* Write "COMMON NAME (SHA-256 FINGERPRINT)" for the n-th certificate of a PEM text, in
 * printable ASCII. Returns false if there is none. */
TALLY_NODISCARD bool authority_label(struct bytes certificates, size_t n,
                                     char ret_label[AUTHORITY_LABEL_SIZE]);
/* Did one of `certificates` sign the first certificate of the PEM text `reader`? */
bool authority_signed(struct bytes certificates, struct bytes reader);

#endif
