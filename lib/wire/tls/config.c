/* Creating an OpenSSL context takes longer than a handshake. All client configurations
 * therefore share one context and all server configurations another, and their settings are
 * applied to each connection. */
#include "wire/tls/config.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/x509/certificate.h"
#include "crypto/x509/pem.h"
#include "wire/tls/session.h"

#define NODES_NAME "tally" /* in the certificate of every node */

enum { ASKED_CHAIN_SIZE_MAX = 16 * 1024 }; /* each connection keeps its unverified chain */

struct tls_config {
    atomic_uint holders;
    bool server, asks;
    X509_STORE *trusted;               /* NULL trusts anyone */
    uint8_t (*keys)[TLS_PUBLIC_BYTES]; /* trusted Ed25519 public keys */
    size_t keys_count;
    X509 *cert; /* ours; NULL: none is presented */
    EVP_PKEY *key;
    STACK_OF(X509) * chain;
};

/* ---- trusted keys ---------------------------------------------------------------------- */

bool tls_public_bytes(const EVP_PKEY *key, uint8_t ret_bytes[TLS_PUBLIC_BYTES])
{
    size_t size = TLS_PUBLIC_BYTES;

    return key != NULL && EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519 &&
           EVP_PKEY_get_raw_public_key(key, ret_bytes, &size) == 1;
}

/* Return true if the certificate has a trusted key. The handshake proves possession of the
 * private key. */
static bool has_trusted_key(const struct tls_config *config, const X509 *cert)
{
    uint8_t key[TLS_PUBLIC_BYTES];
    bool found = false;

    if (cert == NULL || !tls_public_bytes(X509_get0_pubkey(cert), key)) return false;
    for (size_t i = 0; i < config->keys_count && !found; i++)
        found = memcmp(config->keys[i], key, sizeof key) == 0;
    return found;
}

/* ---- shared contexts
 * -------------------------------------------------------------------- */

static int config_index; /* ex_data index of an SSL's reference to its configuration */

/* Accept a certificate directly if it has a trusted key, or if the owner verifies it. All
 * others get OpenSSL's full verification. */
static int check_peer(X509_STORE_CTX *store, void *context)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    const struct tls_config *config = SSL_get_ex_data(ssl, config_index);

    (void)context;
    if (!config->asks && !has_trusted_key(config, X509_STORE_CTX_get0_cert(store)))
        return X509_verify_cert(store) == 1;
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

/* Release the configuration when OpenSSL frees an SSL. */
static void on_ssl_free(void *ssl, void *config, CRYPTO_EX_DATA *data, int index, long number,
                        void *context)
{
    (void)ssl, (void)data, (void)index, (void)number, (void)context;
    tls_config_release(config);
}

static SSL_CTX *context_new(const SSL_METHOD *method)
{
    SSL_CTX *context = SSL_CTX_new(method);

    if (context == NULL ||
        SSL_CTX_set_ciphersuites(context,
                                 "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256") != 1 ||
        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1 ||
        SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1) {
        SSL_CTX_free(context);
        return NULL;
    }
    /* Connections are long-lived, so session resumption is disabled. */
    (void)SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE |
                                           SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    (void)SSL_CTX_set_num_tickets(context, 0);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(context, 1);
    SSL_CTX_set_cert_verify_callback(context, check_peer, NULL);
    SSL_CTX_set_info_callback(context, tls_session_told);
    return context;
}

static SSL_CTX *contexts[2]; /* client, server; NULL: OpenSSL lacks a feature */

/* Other threads may still use or free a connection while the program exits, so OpenSSL must not
 * clean up then. Its first use decides that, and may be a digest or a certificate elsewhere. */
__attribute__((constructor)) static void keep_openssl_at_exit(void)
{
    (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL);
}

static void start(void)
{
    if (OPENSSL_init_ssl(0, NULL) != 1) return;
    config_index = SSL_get_ex_new_index(0, NULL, NULL, NULL, on_ssl_free);
    if (config_index < 0 || !tls_session_start()) return;
    contexts[false] = context_new(TLS_client_method());
    contexts[true] = context_new(TLS_server_method());
}

static SSL_CTX *context_of(bool server)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, start);
    return contexts[server];
}

/* ---- connections --------------------------------------------------------------------- */

static bool configure(SSL *ssl, struct tls_config *config)
{
    const bool checks = config->trusted != NULL;

    if (SSL_set_ex_data(ssl, config_index, config) != 1) return false;
    atomic_fetch_add_explicit(&config->holders, 1, memory_order_relaxed);
    if (checks && SSL_set1_verify_cert_store(ssl, config->trusted) != 1) return false;
    SSL_set_verify(ssl, checks ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0,
                   tls_session_verify);
    if (config->asks) {
        SSL_set_verify(ssl, SSL_VERIFY_PEER, tls_session_verify);
        (void)SSL_set_max_cert_list(ssl, ASKED_CHAIN_SIZE_MAX);
    }
    if (config->cert != NULL &&
        SSL_use_cert_and_key(ssl, config->cert, config->key, config->chain, 1) != 1)
        return false;
    return config->server || (SSL_set1_host(ssl, NODES_NAME) == 1 &&
                              SSL_set_tlsext_host_name(ssl, NODES_NAME) == 1);
}

bool tls_config_server(const struct tls_config *config)
{
    return config->server;
}

SSL *tls_config_ssl(struct tls_config *config)
{
    SSL *ssl = SSL_new(context_of(config->server));

    if (ssl == NULL || configure(ssl, config)) return ssl;
    SSL_free(ssl);
    return NULL;
}

/* ---- loading certificates and keys -------------------------------------------------- */

/* Read our certificate, its chain and its key. Returns NULL or an error message. */
static const char *read_own(struct tls_config *config, const char *cert, const char *key)
{
    BIO *certs = BIO_new_mem_buf(cert, -1), *keys = BIO_new_mem_buf(key, -1);
    X509 *more = NULL;

    if (certs != NULL) config->cert = PEM_read_bio_X509(certs, NULL, pem_no_passphrase, NULL);
    config->chain = sk_X509_new_null();
    while (config->cert != NULL && config->chain != NULL &&
           (more = PEM_read_bio_X509(certs, NULL, pem_no_passphrase, NULL)) != NULL)
        (void)sk_X509_push(config->chain, more);
    if (keys != NULL)
        config->key = PEM_read_bio_PrivateKey(keys, NULL, pem_no_passphrase, NULL);
    BIO_free(certs);
    BIO_free(keys);
    if (config->cert == NULL) return "the file contains no certificate";
    if (config->key == NULL)
        return "its key file contains no private key, or the key is protected by a passphrase";
    if (X509_check_private_key(config->cert, config->key) != 1)
        return "the private key does not match the certificate";
    return NULL;
}

/* Read the trusted public keys. Returns NULL or an error message. */
static const char *read_keys(struct tls_config *config, const char *pem)
{
    enum { SHORTEST = 100 }; /* minimum size of a key in PEM */
    BIO *bio = BIO_new_mem_buf(pem, -1);
    char *name = NULL, *header = NULL;
    uint8_t *der = NULL;
    long size = 0;

    config->keys = calloc(strlen(pem) / SHORTEST + 1, sizeof *config->keys);
    /* OpenSSL's PEM key parser takes longer than a whole handshake. */
    while (bio != NULL && config->keys != NULL &&
           PEM_read_bio(bio, &name, &header, &der, &size) == 1) {
        if (strcmp(name, PEM_STRING_PUBLIC) == 0 &&
            certificate_take_public(der, (size_t)size, config->keys[config->keys_count]))
            config->keys_count++;
        OPENSSL_free(name);
        OPENSSL_free(header);
        OPENSSL_free(der);
    }
    BIO_free(bio);
    return bio == NULL || config->keys == NULL ? "out of memory" : NULL;
}

static const char *read_trusted(struct tls_config *config, const char *pem)
{
    const char *why = read_keys(config, pem);
    BIO *bio = BIO_new_mem_buf(pem, -1);
    size_t count = 0;
    X509 *cert = NULL;

    config->trusted = X509_STORE_new();
    if (bio == NULL || config->trusted == NULL) why = "out of memory";
    while (why == NULL &&
           (cert = PEM_read_bio_X509(bio, NULL, pem_no_passphrase, NULL)) != NULL) {
        (void)X509_STORE_add_cert(config->trusted, cert);
        X509_free(cert);
        count++;
    }
    BIO_free(bio);
    /* The file may contain the members' own certificates without their issuers. */
    if (why == NULL) (void)X509_STORE_set_flags(config->trusted, X509_V_FLAG_PARTIAL_CHAIN);
    if (why == NULL && count + config->keys_count == 0)
        why = "the file contains no certificates or public keys";
    return why;
}

struct tls_config *tls_config_new(bool server, const struct tls_texts *texts,
                                  struct tls_fault *ret_fault)
{
    struct tls_config *config = calloc(1, sizeof *config);
    const char *why = "out of memory, or OpenSSL lacks a required feature";

    *ret_fault = (struct tls_fault){.why = why};
    if (config == NULL) return NULL;
    atomic_init(&config->holders, 1);
    config->server = server;
    config->asks = server && texts->asks && texts->ca == NULL;
    if (context_of(server) != NULL) why = NULL;
    if (why == NULL && texts->cert != NULL) why = read_own(config, texts->cert, texts->key);
    if (why == NULL && texts->ca != NULL) {
        why = read_trusted(config, texts->ca);
        ret_fault->in_ca = true;
    }
    ERR_clear_error();
    ret_fault->why = why;
    if (why == NULL) return config;
    tls_config_release(config);
    return NULL;
}

void tls_config_release(struct tls_config *config)
{
    if (config == NULL ||
        atomic_fetch_sub_explicit(&config->holders, 1, memory_order_acq_rel) != 1)
        return;
    X509_STORE_free(config->trusted);
    free(config->keys);
    X509_free(config->cert);
    EVP_PKEY_free(config->key);
    sk_X509_pop_free(config->chain, X509_free);
    free(config);
}
