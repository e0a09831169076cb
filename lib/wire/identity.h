/* identity - Loads the TLS files of a struct wire_tls, and reloads them when they change.
 *
 * Only one thread at a time may use an identity. Any thread may use the TLS configuration that
 * it returns. */
#ifndef WIRE_IDENTITY_H
#define WIRE_IDENTITY_H

#include <stdbool.h>
#include <tally/err.h>

#include "wire/wire.h"

struct identity;
struct tls_config;
struct trust;

/* Load the files for a server that listens on `url`, or a client that connects to it. tcp://
 * allows no files. Errors: TALLY_E_INVALID (a bad URL, or missing or superfluous files),
 * TALLY_E_IO (`diag` names an unreadable or unusable file), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err identity_open(bool server, const char *url,
                                             const struct wire_tls *tls,
                                             struct identity **ret_identity,
                                             struct tally_diag *diag);
/* Copy an identity for tls+tcp:// without reading its files. The copy has the same
 * configuration until identity_renew() finds the files usable. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err identity_copy(const struct identity *original,
                                             struct identity **ret_identity);
void identity_close(struct identity *identity); /* NULL is accepted */

/* Return the configuration for the next connection, or NULL for tcp://. It is borrowed until
 * the next call. */
struct tls_config *identity_config(struct identity *identity);
/* Reload the files if one has changed. If they are unusable, for example because a new
 * certificate's key is not there yet, the old configuration stays and the next call retries. */
void identity_renew(struct identity *identity);
/* Replace the trusted certificates and keys with the PEM text `ca`. Takes ownership of it. */
void identity_trust(struct identity *identity, char *ca);
/* Read a client's two PEM files now, and pass them to reader_credential_sign(). Errors:
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err identity_credential(const char *cert, const char *key,
                                                   const char *origin, char *ret_text,
                                                   struct tally_diag *diag);
/* Return the TLS keys of a trust file as PEM text, which the caller frees. NULL if out of
 * memory. */
char *identity_keys_of(const struct trust *trust);

#endif
