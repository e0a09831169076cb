/* session - The TLS state of one connection. The caller does the socket I/O.
 *
 * Both sides of a rejected handshake report the reason through wire_tls_tell(). Only one thread
 * at a time may use a session. */
#ifndef TLS_SESSION_H
#define TLS_SESSION_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "wire/byte_buffer.h"
#include "wire/tls/config.h"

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

/* Return the other side's certificates after the handshake, its own first, or NULL if it
 * presented none or memory ran out. The caller frees them with sk_X509_pop_free(). */
STACK_OF(X509) * tls_session_chain(const struct tls_session *session);
const char *tls_session_peer(const struct tls_session *session); /* its address */

/* For config.c: one-time initialisation, and OpenSSL's verify and info callbacks. */
bool tls_session_start(void);
int tls_session_verify(int good, X509_STORE_CTX *store);
void tls_session_told(const SSL *ssl, int where, int value);

#endif
