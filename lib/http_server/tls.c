#include "http_server/tls.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/watched_file.h"
#include "crypto/x509/issuer.h"
#include "crypto/x509/pem.h"
#include "crypto/x509/validity.h"
#include "http_server/message.h"

enum { FILES = 3 };

struct http_tls {
    struct watched_file files[FILES]; /* certificate, key, client CA or NULL */
    SSL_CTX *context;
};

/* `diag` names an unusable file. It stays unchanged if OpenSSL runs out of memory. */
static enum tally_err fill(SSL_CTX *context, const struct http_tls *tls,
                           struct tally_diag *diag)
{
    const char *chain = tls->files[0].path, *key = tls->files[1].path, *ca = tls->files[2].path;

    if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1)
        return TALLY_E_INVALID;
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_default_passwd_cb(context, pem_no_passphrase);
    if (SSL_CTX_use_certificate_chain_file(context, chain) != 1)
        return fail(diag, TALLY_E_INVALID, "cannot read a PEM certificate from %.120s", chain);
    if (SSL_CTX_use_PrivateKey_file(context, key, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1) /* a key of another type loads */
        return fail(diag, TALLY_E_INVALID,
                    "cannot use the key %.80s: it is unreadable, has a passphrase, or does "
                    "not match the certificate",
                    key);
    if (ca == NULL) return TALLY_OK;
    if (SSL_CTX_load_verify_file(context, ca) != 1)
        return fail(diag, TALLY_E_INVALID, "cannot read a PEM certificate from %.120s", ca);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    /* Sessions are not resumed, so that each connection has the client's whole chain. */
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    return SSL_CTX_set_num_tickets(context, 0) == 1 ? TALLY_OK : TALLY_E_INVALID;
}

enum tally_err http_tls_renew(struct http_tls *tls, struct tally_diag *diag)
{
    if (!watched_files_differ(tls->files, FILES) && tls->context != NULL) return TALLY_OK;
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    if (context == NULL) return TALLY_E_NO_MEMORY;
    if (fill(context, tls, diag) != TALLY_OK) {
        SSL_CTX_free(context);
        ERR_clear_error();
        return TALLY_E_INVALID;
    }
    SSL_CTX_free(tls->context); /* open connections hold their own references */
    tls->context = context;
    return TALLY_OK;
}

enum tally_err http_tls_open(const char *certificate, const char *key, const char *client_ca,
                             struct http_tls **ret_tls, struct tally_diag *diag)
{
    struct http_tls *tls = *ret_tls = calloc(1, sizeof *tls);

    if (tls == NULL) return TALLY_E_NO_MEMORY;
    tls->files[0].path = certificate;
    tls->files[1].path = key;
    tls->files[2].path = client_ca;
    return http_tls_renew(tls, diag);
}

void http_tls_close(struct http_tls *tls)
{
    if (tls != NULL) SSL_CTX_free(tls->context);
    free(tls);
}

bool http_tls_has_name(const struct http_tls *tls, const char *name)
{
    X509 *certificate = SSL_CTX_get0_certificate(tls->context);

    return X509_check_host(certificate, name, 0, 0, NULL) == 1 ||
           X509_check_ip_asc(certificate, name, 0) == 1;
}

void http_tls_first_name(const struct http_tls *tls, char *ret_name, size_t size)
{
    const char *wildcard = NULL; /* begins with "*." */
    char host[HOST_NAME_MAX + 1] = "";
    GENERAL_NAMES *names = X509_get_ext_d2i(SSL_CTX_get0_certificate(tls->context),
                                            NID_subject_alt_name, NULL, NULL);

    ret_name[0] = '\0';
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && ret_name[0] == '\0'; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        const char *text =
            name->type == GEN_DNS ? (const char *)ASN1_STRING_get0_data(name->d.dNSName) : "";

        if (text[0] == '*')
            wildcard = text;
        else
            (void)snprintf(ret_name, size, "%s", text);
    }
    if (ret_name[0] == '\0' && wildcard != NULL && gethostname(host, sizeof host - 1) == 0)
        (void)snprintf(ret_name, size, "%.*s%s", (int)strcspn(host, "."), host, wildcard + 1);
    GENERAL_NAMES_free(names);
}

struct ssl_st *http_tls_accept(const struct http_tls *tls)
{
    return SSL_new(tls->context);
}

/* A connection can outlast the certificate and the authority that the handshake verified. */
static bool still_valid(const struct http_tls *tls, const SSL *ssl, X509 *certificate)
{
    const uint64_t now_s = clock_wall_ms() / 1000;

    if (SSL_get_SSL_CTX(ssl) == tls->context)
        return SSL_get_verify_result(ssl) == X509_V_OK &&
               validity_compare(X509_get0_notAfter(certificate), now_s) > 0;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    const bool valid = check != NULL &&
                       X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(tls->context),
                                           certificate, SSL_get_peer_cert_chain(ssl)) == 1 &&
                       X509_STORE_CTX_set_default(check, "ssl_client") == 1 &&
                       X509_verify_cert(check) == 1;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return valid;
}

void http_tls_client_names(const struct http_tls *tls, const struct ssl_st *ssl,
                           struct arena *arena, struct http_request *request)
{
    X509 *certificate = SSL_get0_peer_certificate(ssl);

    if (certificate == NULL || !still_valid(tls, ssl, certificate)) return;
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    if (names == NULL) return;
    const int count = sk_GENERAL_NAME_num(names);
    const char **texts = arena_alloc(arena, ((size_t)count + 1) * sizeof *texts);
    for (int i = 0; texts != NULL && i < count; i++) {
        int type = 0;
        const ASN1_STRING *name =
            GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names, i), &type);

        if (type != GEN_DNS && type != GEN_URI && type != GEN_EMAIL) continue;
        const size_t size = (size_t)ASN1_STRING_length(name);
        const char *text =
            (const char *)arena_copy(arena, bytes_of(ASN1_STRING_get0_data(name), size)).data;
        if (text == NULL) break;
        if (strlen(text) == size) texts[request->names_count++] = text;
    }
    request->names = texts;
    request->certified_ms = certificate_issued_ms(certificate);
    GENERAL_NAMES_free(names);
}
