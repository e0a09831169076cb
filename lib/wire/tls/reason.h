/* reason - Formats TLS certificate errors and alerts for operators. Thread-safe. */
#ifndef TLS_REASON_H
#define TLS_REASON_H

#include <openssl/x509.h>
#include <stdbool.h>
#include <stddef.h>

enum { TLS_REASON_SIZE = 320 };

/* Describe a certificate verification error. `name` is the expected host name, or NULL. */
void tls_reason_fault(int error, X509 *cert, const char *name, char ret_text[TLS_REASON_SIZE]);
/* Return a static description of an alert from the other side, or NULL if the alert suggests no
 * remedy. */
const char *tls_reason_alert(int alert);
/* Describe why our own certificate is outside its validity period. Returns false if it is valid
 * or NULL. */
bool tls_reason_own_dates(const X509 *cert, char *ret_text, size_t size);

#endif
