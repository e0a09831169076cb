/* secure - The console's TLS server context, which reloads its certificate when it changes.
 *
 * Thread-safe. */
#ifndef CONSOLE_SECURE_H
#define CONSOLE_SECURE_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>

struct secure;
struct bio_st; /* OpenSSL's BIO */

/* `certificate` (with its chain) and `key` are paths of PEM files; the strings must stay
 * valid. Errors: TALLY_E_INVALID (they cannot be used), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err secure_open(const char *certificate, const char *key,
                                           struct secure **ret_secure, struct tally_diag *diag);
/* Reload the files if they changed; new connections then use them. Errors: as secure_open(),
 * returned once for each change. After an error the previous certificate stays in use. */
TALLY_NODISCARD enum tally_err secure_renew(struct secure *secure, struct tally_diag *diag);
/* Return whether the certificate is valid for this host name or IP address. */
bool secure_has_name(struct secure *secure, const char *name);
/* Copy the certificate's first DNS name, for the console's URL. If it has only wildcard names,
 * use this machine's name in that domain. The result is "" if it has no DNS name. */
void secure_first_name(struct secure *secure, char *ret_name, size_t size);
/* Wrap a connection in TLS and take ownership of it. The first read starts the handshake.
 * Returns NULL if memory runs out.
 */
struct bio_st *secure_begin(struct secure *secure, struct bio_st *below);

#endif
