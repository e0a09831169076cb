#include "wire/tls/reason.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <time.h>

#include "base/bytes.h"
#include "wire/tls/config.h"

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

void tls_reason_fault(int error, X509 *cert, const char *name, char ret_text[TLS_REASON_SIZE])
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

const char *tls_reason_alert(int alert)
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

bool tls_reason_own_dates(const X509 *cert, char *ret_text, size_t size)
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
