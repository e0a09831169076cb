/* OpenSSL runs on a BIO that reads the bytes which the caller has received, and writes to
 * the caller's buffer, so no call here blocks or touches a socket.
 *
 * A session that has failed or ended stays over. Its reason is the first fault in the other
 * side's certificate, or else that side's alert, or else OpenSSL's error. The thread's error
 * queue is cleared before each operation, because sessions share threads. */
#include "wire/tls/session.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/bytes.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "crypto/x509/certificate.h"
#include "crypto/x509/pem.h"
#include "crypto/x509/validity.h"
#include "wire/wire.h"

/* ---- describing errors to operators ---------------------------------------------------- */

enum { TLS_REASON_SIZE = 320 };

enum { NAME_SIZE = 96 };

static void put_time(const ASN1_TIME *time, char text[NAME_SIZE])
{
    struct tm tm = {0};

    if (ASN1_TIME_to_tm(time, &tm) != 1 ||
        strftime(text, NAME_SIZE, "%Y-%m-%d %H:%M:%S UTC", &tm) == 0)
        (void)snprintf(text, NAME_SIZE, "an unreadable date");
}

/* The host names in a certificate; its subject when there is none. */
static void put_names(X509 *cert, char text[NAME_SIZE])
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    struct text list = text_begin(text, NAME_SIZE);

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type != GEN_DNS) continue;
        text_put(&list, "%s%s", list.at > 0 ? ", " : "",
                 (const char *)ASN1_STRING_get0_data(name->d.dNSName));
    }
    GENERAL_NAMES_free(names);
    if (text[0] == '\0') (void)X509_NAME_oneline(X509_get_subject_name(cert), text, NAME_SIZE);
}

/* Describe a certificate verification error. `name` is the expected host name, or NULL. */
static void describe_fault(int error, X509 *cert, const char *name, struct text to)
{
    char subject[NAME_SIZE] = "?", detail[NAME_SIZE] = "";
    uint8_t key[TLS_PUBLIC_BYTES];

    if (cert == NULL) {
        text_put(&to, "%s", X509_verify_cert_error_string(error));
        return;
    }
    (void)X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof subject);
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        put_time(X509_get0_notAfter(cert), detail);
        text_put(&to, "its certificate %s expired on %s", subject, detail);
        return;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        put_time(X509_get0_notBefore(cert), detail);
        text_put(&to, "its certificate %s is not valid before %s", subject, detail);
        return;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        if (tls_public_bytes(X509_get0_pubkey(cert), key)) { /* these are trusted by key */
            bytes_hex(key, sizeof key, detail);
            text_put(&to, "its certificate %s has the key %s, which is not trusted", subject,
                     detail);
            return;
        }
        (void)X509_NAME_oneline(X509_get_issuer_name(cert), detail, sizeof detail);
        text_put(&to, "its certificate %s was issued by %s, which is not trusted", subject,
                 detail);
        return;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        put_names(cert, detail);
        text_put(&to, "its certificate is for '%s', not for '%.60s'", detail, name);
        return;
    default:
        text_put(&to, "its certificate %s is invalid: %s", subject,
                 X509_verify_cert_error_string(error));
    }
}

/* Return a static description of an alert from the other side, or NULL if the alert suggests no
 * remedy. */
static const char *describe_alert(int alert)
{
    switch (alert) {
    case SSL_AD_CERTIFICATE_EXPIRED:
        return "it rejected our certificate as expired";
    case SSL_AD_UNKNOWN_CA:
        return "it rejected our certificate because it trusts neither the issuer nor the key";
    case SSL_AD_BAD_CERTIFICATE:
        return "it rejected our certificate as having the wrong name, not yet valid, or "
               "unusable";
    case SSL_AD_CERTIFICATE_REVOKED:
        return "it rejected our certificate as revoked";
    case SSL_AD_CERTIFICATE_REQUIRED:
    case SSL_AD_HANDSHAKE_FAILURE:
        return "it requires a client certificate, or the two sides have no TLS parameters in "
               "common";
    case SSL_AD_PROTOCOL_VERSION:
        return "it uses an incompatible TLS version";
    default:
        return NULL;
    }
}

/* Append a remark if our own certificate, which may be NULL, is outside its validity period. */
static void describe_own_dates(const X509 *cert, struct text *to)
{
    const uint64_t now_s = clock_wall_ms() / 1000;
    const bool late = cert != NULL && validity_compare(X509_get0_notAfter(cert), now_s) < 0;
    const bool early = cert != NULL && validity_compare(X509_get0_notBefore(cert), now_s) > 0;
    char date[NAME_SIZE];

    if (!late && !early) return;
    put_time(late ? X509_get0_notAfter(cert) : X509_get0_notBefore(cert), date);
    text_put(to, "; our certificate %s %s", late ? "expired on" : "is not valid before", date);
}

/* ---- the session ----------------------------------------------------------------------- */

enum { PEER_SIZE = 64 };

struct tls_session {
    struct tls_config *config; /* holds a reference */
    SSL *ssl;
    struct bytes received; /* not read yet */
    struct byte_buffer *out;
    bool over;
    bool expired; /* `fault` is the expiry of the peer's own, trusted certificate */
    char peer[PEER_SIZE];
    char fault[TLS_REASON_SIZE]; /* error in the peer's certificate; "": none */
    char why[WIRE_REASON_SIZE];
};

/* ---- the BIO --------------------------------------------------------------------------- */

static BIO_METHOD *method;

static int bio_write(BIO *bio, const char *data, size_t size, size_t *ret_written)
{
    const struct tls_session *session = BIO_get_data(bio);

    byte_buffer_put(session->out, data, size);
    *ret_written = size;
    return 1;
}

static int bio_read(BIO *bio, char *data, size_t size, size_t *ret_read)
{
    struct tls_session *session = BIO_get_data(bio);
    const size_t done = size < session->received.size ? size : session->received.size;

    BIO_clear_retry_flags(bio);
    *ret_read = done;
    if (done == 0) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(data, session->received.data, done);
    session->received = bytes_of(session->received.data + done, session->received.size - done);
    return 1;
}

static long bio_ctrl(BIO *bio, int command, long number, void *data)
{
    (void)bio, (void)number, (void)data;
    return command == BIO_CTRL_FLUSH;
}

/* ---- failure reasons ------------------------------------------------------------------- */

/* Only the first fault is kept: later ones follow from it. */
static int tls_session_verify(int good, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_session *session = SSL_get_app_data(ssl);

    if (good != 0 || session->fault[0] != '\0') return good;
    /* OpenSSL checks these dates after the issuer, the name and the signatures. */
    session->expired = X509_STORE_CTX_get_error(store) == X509_V_ERR_CERT_HAS_EXPIRED &&
                       X509_STORE_CTX_get_error_depth(store) == 0;
    describe_fault(X509_STORE_CTX_get_error(store), X509_STORE_CTX_get_current_cert(store),
                   X509_VERIFY_PARAM_get0_host(SSL_get0_param(ssl), 0),
                   text_begin(session->fault, sizeof session->fault));
    return good;
}

/* OpenSSL may send nothing to a client that does not use TLS. That client could then not tell
 * its wrong scheme from a load balancer whose nodes are down. */
static void alert_plain_client(struct tls_session *session)
{
    static const uint8_t alert[] = {SSL3_RT_ALERT,          3, 3, 0, 2, SSL3_AL_FATAL,
                                    SSL_AD_PROTOCOL_VERSION};

    if (BIO_number_written(SSL_get_wbio(session->ssl)) == 0)
        byte_buffer_put(session->out, alert, sizeof alert);
}

static void fail_session(struct tls_session *session)
{
    const unsigned long error = ERR_peek_error();
    const int reason = ERR_GET_REASON(error);
    const char *alert =
        reason > SSL_AD_REASON_OFFSET ? describe_alert(reason - SSL_AD_REASON_OFFSET) : NULL;
    char text[TLS_REASON_SIZE];

    session->over = true;
    if (SSL_is_server(session->ssl)) alert_plain_client(session);
    if (session->fault[0] == '\0' && error == 0) return;
    struct text why = text_begin(session->why, sizeof session->why);

    text_put(&why, "%s %s: ", SSL_is_server(session->ssl) ? "from" : "to", session->peer);
    if (session->fault[0] != '\0') {
        text_put(&why, "%s", session->fault);
    } else if (alert != NULL) { /* the other side rejected what we presented */
        text_put(&why, "%s", alert);
        describe_own_dates(SSL_get_certificate(session->ssl), &why);
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        text_put(&why, "it presented no certificate");
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST) {
        text_put(&why, "it does not use TLS");
    } else {
        ERR_error_string_n(error, text, sizeof text);
        text_put(&why, "%s", text);
    }
    wire_tls_heard(session->why);
}

const char *tls_session_why(const struct tls_session *session)
{
    return session->why;
}

bool tls_session_mismatched(const struct tls_session *session)
{
    return session->why[0] != '\0' && !(session->expired && session->fault[0] != '\0');
}

/* End the session at the first refused renegotiation. Each refusal queues an alert, so a
 * peer that kept asking without reading could fill our memory. */
static void tls_session_told(const SSL *ssl, int where, int value)
{
    struct tls_session *session = SSL_get_app_data(ssl);

    if (where == SSL_CB_WRITE_ALERT && (value & 0xff) == SSL_AD_NO_RENEGOTIATION)
        session->over = true;
}

/* ---- configurations --------------------------------------------------------------------- */

/* Creating an OpenSSL context takes longer than a handshake. All client configurations
 * therefore share one context and all server configurations another, and their settings are
 * applied to each connection. */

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

/* ---- shared contexts -------------------------------------------------------------------- */

/* Accept a certificate directly if it has a trusted key, or if the owner verifies it. All
 * others get OpenSSL's full verification. */
static int check_peer(X509_STORE_CTX *store, void *context)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    const struct tls_config *config = ((struct tls_session *)SSL_get_app_data(ssl))->config;

    (void)context;
    if (!config->asks && !has_trusted_key(config, X509_STORE_CTX_get0_cert(store)))
        return X509_verify_cert(store) == 1;
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

static SSL_CTX *context_new(const SSL_METHOD *side)
{
    SSL_CTX *context = SSL_CTX_new(side);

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
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "wire");
    if (method == NULL || BIO_meth_set_write_ex(method, bio_write) != 1 ||
        BIO_meth_set_read_ex(method, bio_read) != 1 || BIO_meth_set_ctrl(method, bio_ctrl) != 1)
        return;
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

static bool configure(SSL *ssl, const struct tls_config *config)
{
    const bool checks = config->trusted != NULL;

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

struct tls_config *tls_config_hold(struct tls_config *config)
{
    atomic_fetch_add_explicit(&config->holders, 1, memory_order_relaxed);
    return config;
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

/* ---- one connection -------------------------------------------------------------------- */

struct tls_session *tls_session_open(struct tls_config *config, const char *peer,
                                     struct byte_buffer *out)
{
    struct tls_session *session = calloc(1, sizeof *session);
    BIO *bio = session == NULL ? NULL : BIO_new(method);

    if (bio != NULL) session->ssl = SSL_new(context_of(config->server));
    if (bio == NULL || session->ssl == NULL || !configure(session->ssl, config)) {
        BIO_free(bio);
        tls_session_close(session);
        return NULL;
    }
    session->config = tls_config_hold(config);
    session->out = out;
    (void)snprintf(session->peer, sizeof session->peer, "%s", peer);
    BIO_set_data(bio, session);
    BIO_set_init(bio, 1);
    SSL_set_bio(session->ssl, bio, bio);
    (void)SSL_set_app_data(session->ssl, session);
    if (config->server)
        SSL_set_accept_state(session->ssl);
    else
        SSL_set_connect_state(session->ssl);
    return session;
}

void tls_session_close(struct tls_session *session)
{
    if (session == NULL) return;
    SSL_free(session->ssl);
    tls_config_release(session->config);
    free(session);
}

STACK_OF(X509) * tls_session_chain(const struct tls_session *session)
{
    X509 *own = SSL_get0_peer_certificate(session->ssl);
    STACK_OF(X509) *rest = SSL_get_peer_cert_chain(session->ssl);
    STACK_OF(X509) *chain = own == NULL ? NULL : sk_X509_new_null();

    if (chain != NULL && X509_add_cert(chain, own, X509_ADD_FLAG_UP_REF) == 1 &&
        X509_add_certs(chain, rest, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP) == 1)
        return chain;
    sk_X509_pop_free(chain, X509_free);
    return NULL;
}

const char *tls_session_peer(const struct tls_session *session)
{
    return session->peer;
}

void tls_session_take(struct tls_session *session, struct bytes received)
{
    session->received = received;
}

/* Translate an OpenSSL return value. */
static enum tls_progress progress_of(struct tls_session *session, int rv)
{
    if (session->over) return TLS_OVER;
    if (rv == 1) return TLS_GOES_ON;
    switch (SSL_get_error(session->ssl, rv)) {
    case SSL_ERROR_WANT_READ:
        return TLS_WAITS;
    case SSL_ERROR_ZERO_RETURN:
        session->over = true;
        return TLS_OVER;
    default:
        fail_session(session);
        return TLS_OVER;
    }
}

enum tls_progress tls_session_shake(struct tls_session *session)
{
    if (session->over) return TLS_OVER;
    ERR_clear_error();
    const enum tls_progress progress = progress_of(session, SSL_do_handshake(session->ssl));
    if (progress == TLS_GOES_ON)
        session->fault[0] = '\0'; /* errors are recorded even if verification is off */
    return progress;
}

enum tls_progress tls_session_read(struct tls_session *session, uint8_t *to, size_t size,
                                   size_t *ret_size)
{
    if (session->over) return TLS_OVER;
    ERR_clear_error();
    return progress_of(session, SSL_read_ex(session->ssl, to, size, ret_size));
}

bool tls_session_write(struct tls_session *session, const uint8_t *data, size_t size)
{
    size_t done = 0;

    if (session->over) return false;
    ERR_clear_error();
    return progress_of(session, SSL_write_ex(session->ssl, data, size, &done)) == TLS_GOES_ON;
}

void tls_session_end(struct tls_session *session)
{
    if (session->over || !SSL_is_init_finished(session->ssl)) return;
    session->over = true;
    ERR_clear_error();
    (void)SSL_shutdown(session->ssl); /* do not wait for the reply */
}
