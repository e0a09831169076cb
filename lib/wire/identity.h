/* identity - Loads the TLS files of a struct wire_tls, and reloads them when they change.
 *
 * All functions except identity_close() are thread-safe, so several dialers can share one. */
#ifndef WIRE_IDENTITY_H
#define WIRE_IDENTITY_H

#include <stdbool.h>
#include <tally/err.h>

#include "wire/wire.h"

struct identity;
struct tls_config;
struct trust;

/* Load the files for a server that listens on `url`, or a client that connects to it. tcp://
 * allows no files. For a trust file, the last valid content counts (trust_holder.h).
 * Errors: TALLY_E_INVALID (a bad URL, or missing or superfluous files),
 * TALLY_E_IO (`diag` names an unreadable or unusable file), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err identity_open(bool server, const char *url,
                                             const struct wire_tls *tls,
                                             struct identity **ret_identity,
                                             struct tally_diag *diag);
void identity_close(struct identity *identity); /* NULL is accepted */

/* Return a reference to the configuration for the next connection, or NULL for tcp://. The
 * caller releases it. */
struct tls_config *identity_hold_config(struct identity *identity);
/* Reload the files if one has changed. If they are unusable, for example because a new
 * certificate's key is not there yet, the old configuration stays and the next call retries. A
 * client adopts its certificate and its `ca` independently, so an unusable one of them does not
 * keep the other from being renewed. */
void identity_renew(struct identity *identity);
/* Replace the trusted certificates and keys with `ca`, a path or PEM text. Takes ownership of
 * it. */
void identity_trust(struct identity *identity, char *ca);
/* Return true if the file at `path` is usable as a `ca` as it is now. */
bool identity_ca_is_usable(const char *path);
/* Read a client's two PEM files now, and pass them to reader_credential_sign(). Errors:
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err identity_credential(const char *cert, const char *key,
                                                   const char *origin, char *ret_text,
                                                   struct tally_diag *diag);
/* Return the TLS keys of a trust file as PEM text, which the caller frees. NULL if out of
 * memory. */
char *identity_keys_of(const struct trust *trust);

#endif
