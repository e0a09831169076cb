/* credentials - The files of the certificate that a client presents to the nodes.
 *
 * A struct belongs to one thread at a time. */
#ifndef CLIENT_CREDENTIALS_H
#define CLIENT_CREDENTIALS_H

#include <limits.h>
#include <stdbool.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/os/watched_file.h"
#include "crypto/x509/expiry.h"

struct credentials {
    char *cert, *key;         /* paths, or PEM texts; both NULL: no certificate */
    struct watched_file file; /* `cert` */
};

/* Copies `given`, or $TALLY_CERT and $TALLY_CERT_KEY if it is NULL. The files are not read.
 * Call credentials_free() even after an error. Errors: TALLY_E_INVALID (a key without a
 * certificate), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err credentials_take(const struct tally_certificate *given,
                                                struct credentials *ret_credentials,
                                                struct tally_diag *diag);
void credentials_free(struct credentials *credentials);
/* Returns true, once, if the certificate's file has changed. */
bool credentials_renewed(struct credentials *credentials);

/* ---- expiry notice --------------------------------------------------------------------- */

/* The kinds of credential that a client or a server can lose by expiry, and the
 * warning for each.
 *
 * Thread-safe: no shared state. */

enum expiry_kind {
    EXPIRY_READER,
    EXPIRY_TRUST,
    EXPIRY_NODES_CA,
    EXPIRY_HTTPS,
    EXPIRY_CLIENT_CA,
    EXPIRY_TOKEN,
    EXPIRY_KINDS,
};

/* Returns the static value of the label `kind` in metrics. */
const char *expiry_notice_label(enum expiry_kind kind);
/* Reads the file of a credential, under the conditions of expiry_of_file(). */
struct expiry expiry_notice_read(enum expiry_kind kind, const char *path);
/* Writes a warning with the credential's name (or NULL), its expiry and the remedy. */
void expiry_notice_text(enum expiry_kind kind, const char *name, struct expiry expiry,
                        uint64_t now_s, struct tally_diag *ret_text);

#endif
