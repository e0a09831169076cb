/* session - The TLS state of one connection. The caller does the socket I/O.
 *
 * Both sides of a rejected handshake report the reason through wire_tls_tell(). Only one thread
 * at a time may use a session. */
#ifndef TLS_SESSION_H
#define TLS_SESSION_H

#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "wire/byte_buffer.h"

/* ---- configurations --------------------------------------------------------------------- */

/* An immutable TLS configuration: one side's certificate and the certificates and keys
 * that it trusts. To change it, create another for future connections. Thread-safe. */

struct tls_config;

enum { TLS_PUBLIC_BYTES = 32 };

struct tls_texts {
    const char *cert, *key; /* PEM; NULL to present no certificate */
    const char *ca;         /* trusted certificates and keys in PEM; NULL trusts anyone */
    bool asks; /* a server without `ca` requests a certificate, and accepts any or none */
};

struct tls_fault {
    const char *why; /* a static message; NULL if there is no error */
    bool in_ca;      /* the error is in `ca`, not in `cert` or `key` */
};

/* Create a configuration with one reference. On failure, return NULL and fill `ret_fault`. */
struct tls_config *tls_config_new(bool server, const struct tls_texts *texts,
                                  struct tls_fault *ret_fault);
/* Add a reference, and return `config`. */
struct tls_config *tls_config_hold(struct tls_config *config);
void tls_config_release(struct tls_config *config); /* NULL is accepted */

/* Extract a raw Ed25519 public key. Returns false if `key` is NULL or of another type. */
bool tls_public_bytes(const EVP_PKEY *key, uint8_t ret_bytes[TLS_PUBLIC_BYTES]);

/* ---- sessions --------------------------------------------------------------------------- */

struct tls_session;

enum tls_progress {
    TLS_WAITS, /* needs more input */
    TLS_GOES_ON,
    TLS_OVER, /* see tls_session_why */
};

/* Create a session that appends its output to `out`. `peer` is the remote address, for error
 * messages. Returns NULL if out of memory. */
struct tls_session *tls_session_open(struct tls_config *config, const char *peer,
                                     struct byte_buffer *out);
void tls_session_close(struct tls_session *session); /* NULL is accepted */

/* Supply received bytes. They are borrowed until a call below returns TLS_WAITS or TLS_OVER. */
void tls_session_take(struct tls_session *session, struct bytes received);
/* Advance the handshake. TLS_GOES_ON means that it is complete. */
enum tls_progress tls_session_shake(struct tls_session *session);
/* TLS_GOES_ON: `*ret_size` bytes, at least one, were read. */
enum tls_progress tls_session_read(struct tls_session *session, uint8_t *to, size_t size,
                                   size_t *ret_size);
/* Encrypt data after the handshake. Returns false if the session has ended. */
bool tls_session_write(struct tls_session *session, const uint8_t *data, size_t size);
/* Send the TLS close notification. */
void tls_session_end(struct tls_session *session);
/* Return why the session ended, or "" if the other side closed it normally. */
const char *tls_session_why(const struct tls_session *session);
/* Return true if TLS itself failed, as with an untrusted key or another protocol. The expiry of
 * the other side's trusted certificate does not count, because that is its own fault. */
bool tls_session_mismatched(const struct tls_session *session);

/* Return the other side's certificates after the handshake, its own first, or NULL if it
 * presented none or memory ran out. The caller frees them with sk_X509_pop_free(). */
STACK_OF(X509) * tls_session_chain(const struct tls_session *session);
const char *tls_session_peer(const struct tls_session *session); /* its address */

#endif
