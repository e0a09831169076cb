/* OpenSSL runs on a BIO that reads the bytes which the caller has received, and writes to
 * the caller's buffer, so no call here blocks or touches a socket.
 *
 * A session that has failed or ended stays over. Its reason is the first fault in the other
 * side's certificate, or else that side's alert, or else OpenSSL's error. The thread's error
 * queue is cleared before each operation, because sessions share threads. */
#include "wire/tls/session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/bytes.h"
#include "wire/tls/config.h"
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
    size_t used = 0;

    text[0] = '\0';
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && used < NAME_SIZE; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type != GEN_DNS) continue;
        used += (size_t)snprintf(text + used, NAME_SIZE - used, "%s%s", used > 0 ? ", " : "",
                                 (const char *)ASN1_STRING_get0_data(name->d.dNSName));
    }
    GENERAL_NAMES_free(names);
    if (text[0] == '\0') (void)X509_NAME_oneline(X509_get_subject_name(cert), text, NAME_SIZE);
}

/* Format the certificate's key if it is Ed25519. Such certificates are trusted by key. */
static bool put_key(const X509 *cert, char text[NAME_SIZE])
{
    uint8_t bytes[TLS_PUBLIC_BYTES];

    if (!tls_public_bytes(X509_get0_pubkey(cert), bytes)) return false;
    bytes_hex(bytes, sizeof bytes, text);
    return true;
}

/* Describe a certificate verification error. `name` is the expected host name, or NULL. */
static void describe_fault(int error, X509 *cert, const char *name,
                           char ret_text[TLS_REASON_SIZE])
{
    char subject[NAME_SIZE] = "?", detail[NAME_SIZE] = "";

    if (cert == NULL) {
        (void)snprintf(ret_text, TLS_REASON_SIZE, "%s", X509_verify_cert_error_string(error));
        return;
    }
    (void)X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof subject);
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
        put_time(X509_get0_notAfter(cert), detail);
        (void)snprintf(ret_text, TLS_REASON_SIZE, "its certificate %s expired on %s", subject,
                       detail);
        return;
    case X509_V_ERR_CERT_NOT_YET_VALID:
        put_time(X509_get0_notBefore(cert), detail);
        (void)snprintf(ret_text, TLS_REASON_SIZE, "its certificate %s is not valid before %s",
                       subject, detail);
        return;
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        if (put_key(cert, detail)) {
            (void)snprintf(ret_text, TLS_REASON_SIZE,
                           "its certificate %s has the key %s, which is not trusted", subject,
                           detail);
            return;
        }
        (void)X509_NAME_oneline(X509_get_issuer_name(cert), detail, sizeof detail);
        (void)snprintf(ret_text, TLS_REASON_SIZE,
                       "its certificate %s was issued by %s, which is not trusted", subject,
                       detail);
        return;
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        put_names(cert, detail);
        (void)snprintf(ret_text, TLS_REASON_SIZE,
                       "its certificate is for '%s', not for '%.60s'", detail, name);
        return;
    default:
        (void)snprintf(ret_text, TLS_REASON_SIZE, "its certificate %s is invalid: %s", subject,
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

/* Describe why our own certificate is outside its validity period. Returns false if it is valid
 * or NULL. */
static bool describe_own_dates(const X509 *cert, char *ret_text, size_t size)
{
    const bool late = cert != NULL && X509_cmp_current_time(X509_get0_notAfter(cert)) < 0;
    const bool early = cert != NULL && X509_cmp_current_time(X509_get0_notBefore(cert)) > 0;
    char date[NAME_SIZE];

    if (!late && !early) return false;
    put_time(late ? X509_get0_notAfter(cert) : X509_get0_notBefore(cert), date);
    (void)snprintf(ret_text, size, "our certificate %s %s",
                   late ? "expired on" : "is not valid before", date);
    return true;
}

/* ---- the session ----------------------------------------------------------------------- */

enum { PEER_SIZE = 64 };

struct tls_session {
    SSL *ssl;
    struct bytes received; /* not read yet */
    struct byte_buffer *out;
    bool server;
    bool over;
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

bool tls_session_start(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "wire");
    return method != NULL && BIO_meth_set_write_ex(method, bio_write) == 1 &&
           BIO_meth_set_read_ex(method, bio_read) == 1 &&
           BIO_meth_set_ctrl(method, bio_ctrl) == 1;
}

/* ---- failure reasons ------------------------------------------------------------------- */

/* Only the first fault is kept: later ones follow from it. */
int tls_session_verify(int good, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tls_session *session = SSL_get_app_data(ssl);

    if (good == 0 && session->fault[0] == '\0')
        describe_fault(X509_STORE_CTX_get_error(store), X509_STORE_CTX_get_current_cert(store),
                       X509_VERIFY_PARAM_get0_host(SSL_get0_param(ssl), 0), session->fault);
    return good;
}

static void report_failure(struct tls_session *session, const char *why)
{
    (void)snprintf(session->why, sizeof session->why, "%s %s: %s",
                   session->server ? "from" : "to", session->peer, why);
    wire_tls_heard(session->why);
}

/* Report an alert in which the other side rejected what we presented. */
static void report_alert(struct tls_session *session, const char *alert)
{
    char dates[TLS_REASON_SIZE / 2], text[TLS_REASON_SIZE];
    const bool own = describe_own_dates(SSL_get_certificate(session->ssl), dates, sizeof dates);

    (void)snprintf(text, sizeof text, "%s%s%s", alert, own ? "; " : "", own ? dates : "");
    report_failure(session, text);
}

static void fail_session(struct tls_session *session)
{
    const unsigned long error = ERR_peek_error();
    const int reason = ERR_GET_REASON(error);
    const char *alert =
        reason > SSL_AD_REASON_OFFSET ? describe_alert(reason - SSL_AD_REASON_OFFSET) : NULL;
    char text[TLS_REASON_SIZE];

    session->over = true;
    if (session->fault[0] != '\0') {
        report_failure(session, session->fault);
    } else if (alert != NULL) {
        report_alert(session, alert);
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        report_failure(session, "it presented no certificate");
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST) {
        report_failure(session, "it does not use TLS");
    } else if (error != 0) {
        ERR_error_string_n(error, text, sizeof text);
        report_failure(session, text);
    }
}

const char *tls_session_why(const struct tls_session *session)
{
    return session->why;
}

/* End the session at the first refused renegotiation. Each refusal queues an alert, so a
 * peer that kept asking without reading could fill our memory. */
void tls_session_told(const SSL *ssl, int where, int value)
{
    struct tls_session *session = SSL_get_app_data(ssl);

    if (where == SSL_CB_WRITE_ALERT && (value & 0xff) == SSL_AD_NO_RENEGOTIATION)
        session->over = true;
}

/* ---- one connection -------------------------------------------------------------------- */

struct tls_session *tls_session_open(struct tls_config *config, const char *peer,
                                     struct byte_buffer *out)
{
    struct tls_session *session = calloc(1, sizeof *session);
    BIO *bio = session == NULL ? NULL : BIO_new(method);

    if (bio != NULL) session->ssl = tls_config_ssl(config);
    if (bio == NULL || session->ssl == NULL) {
        BIO_free(bio);
        free(session);
        return NULL;
    }
    session->out = out;
    session->server = tls_config_server(config);
    (void)snprintf(session->peer, sizeof session->peer, "%s", peer);
    BIO_set_data(bio, session);
    BIO_set_init(bio, 1);
    SSL_set_bio(session->ssl, bio, bio);
    (void)SSL_set_app_data(session->ssl, session);
    if (session->server)
        SSL_set_accept_state(session->ssl);
    else
        SSL_set_connect_state(session->ssl);
    return session;
}

void tls_session_close(struct tls_session *session)
{
    if (session == NULL) return;
    SSL_free(session->ssl);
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
