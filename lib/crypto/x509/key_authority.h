/* key_authority - Lets an Ed25519 key that a client already knows take the place of a
 * certificate authority in HTTPS.
 *
 * The server uses that key to sign the certificate of a temporary TLS key. The client wraps the
 * public key as a trust anchor, and verifies the connection as usual. Thread-safe. */
#ifndef X509_KEY_AUTHORITY_H
#define X509_KEY_AUTHORITY_H

#include <stdbool.h>

#include "crypto/sign.h"

/* A PEM file that exists only in this process's memory, until the caller closes `fd`. */
struct pem_memory_file {
    int fd;
    char path[32];
};

/* Writes a new TLS key and its certificate for a host name or IP address. Both functions return
 * false, and leave nothing open, if memory or file descriptors run out. */
TALLY_NODISCARD bool key_authority_issue(const struct sign_key *authority, const char *host,
                                         struct pem_memory_file *ret_file);
/* Writes the CA file that verifies those certificates. */
TALLY_NODISCARD bool key_authority_anchor(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                                          struct pem_memory_file *ret_file);

#endif
