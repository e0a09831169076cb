/* config - An immutable TLS configuration: one side's certificate and the certificates and keys
 * that it trusts. To change it, create another for future connections. Thread-safe. */
#ifndef TLS_CONFIG_H
#define TLS_CONFIG_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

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
void tls_config_release(struct tls_config *config); /* NULL is accepted */

bool tls_config_server(const struct tls_config *config);
/* Create the SSL object of a connection, which holds a reference to `config`. Returns NULL if
 * out of memory. */
SSL *tls_config_ssl(struct tls_config *config);
/* Extract a raw Ed25519 public key. Returns false if `key` is NULL or of another type. */
bool tls_public_bytes(const EVP_PKEY *key, uint8_t ret_bytes[TLS_PUBLIC_BYTES]);

#endif
