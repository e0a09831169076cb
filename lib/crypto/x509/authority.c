#include "crypto/x509/authority.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdio.h>

#include "crypto/x509/pem.h"

/* Returns NULL if the text is damaged. */
static STACK_OF(X509_INFO) * parse(struct bytes text)
{
    BIO *bio = BIO_new_mem_buf(text.data, (int)text.size);
    STACK_OF(X509_INFO) *items =
        bio == NULL ? NULL : PEM_X509_INFO_read_bio(bio, NULL, pem_no_passphrase, NULL);

    BIO_free(bio);
    return items;
}

static bool put_certificate(const X509 *cert, struct bytes_writer *to)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *text = NULL;
    const long size =
        bio != NULL && PEM_write_bio_X509(bio, cert) == 1 ? BIO_get_mem_data(bio, &text) : 0;

    if (size > 0) bytes_put(to, text, (size_t)size);
    BIO_free(bio);
    return size > 0;
}

static bool put_serials(const X509 *issuer, STACK_OF(X509_INFO) * lists,
                        struct bytes_writer *to)
{
    bool found = false;

    for (int i = 0; i < sk_X509_INFO_num(lists); i++) {
        X509_CRL *list = sk_X509_INFO_value(lists, i)->crl;

        if (list == NULL || X509_CRL_verify(list, X509_get0_pubkey(issuer)) != 1) continue;
        found = true;
        for (int k = 0; k < sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list)); k++) {
            const X509_REVOKED *entry = sk_X509_REVOKED_value(X509_CRL_get_REVOKED(list), k);
            uint64_t serial = 0;

            if (ASN1_INTEGER_get_uint64(&serial, X509_REVOKED_get0_serialNumber(entry)) != 1)
                return false;
            bytes_put_u64(to, serial);
        }
    }
    return found;
}

bool authority_public(const struct issuer_files *files, struct bytes_writer *certificates,
                      struct bytes_writer *serials)
{
    STACK_OF(X509_INFO) *issuers = parse(files->certificate),
                        *lists = parse(files->revocations);
    bool found = false, good = true;

    for (int i = 0; i < sk_X509_INFO_num(issuers) && good; i++) {
        const X509 *cert = sk_X509_INFO_value(issuers, i)->x509;

        if (cert == NULL) continue;
        found = true;
        good = put_certificate(cert, certificates) && put_serials(cert, lists, serials);
    }
    sk_X509_INFO_pop_free(issuers, X509_INFO_free);
    sk_X509_INFO_pop_free(lists, X509_INFO_free);
    ERR_clear_error();
    return found && good;
}

/* Returns NULL if the text has no n-th certificate. */
static X509 *certificate_at(struct bytes text, size_t n)
{
    BIO *bio = text.size == 0 ? NULL : BIO_new_mem_buf(text.data, (int)text.size);
    X509 *cert = NULL;

    for (size_t i = 0; bio != NULL && i <= n && (i == 0 || cert != NULL); i++) {
        X509_free(cert);
        cert = PEM_read_bio_X509(bio, NULL, pem_no_passphrase, NULL);
    }
    BIO_free(bio);
    ERR_clear_error();
    return cert;
}

bool authority_label(struct bytes certificates, size_t n, char ret_label[AUTHORITY_LABEL_SIZE])
{
    X509 *cert = certificate_at(certificates, n);
    uint8_t digest[32];
    char name[65] = "unnamed", hex[2 * sizeof digest + 1];
    const bool good = cert != NULL && X509_digest(cert, EVP_sha256(), digest, NULL) == 1;

    if (good) {
        (void)X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, name,
                                        sizeof name);
        for (char *c = name; *c != '\0'; c++)
            if (*c < ' ' || *c > '~') *c = '?';
        bytes_hex(digest, sizeof digest, hex);
        (void)snprintf(ret_label, AUTHORITY_LABEL_SIZE, "%s (SHA-256 %s)", name, hex);
    }
    X509_free(cert);
    return good;
}

bool authority_signed(struct bytes certificates, struct bytes reader)
{
    X509 *cert = certificate_at(reader, 0);
    bool found = false;

    for (size_t n = 0; cert != NULL && !found; n++) {
        X509 *issuer = certificate_at(certificates, n);

        if (issuer == NULL) break;
        found = X509_verify(cert, X509_get0_pubkey(issuer)) == 1;
        X509_free(issuer);
    }
    X509_free(cert);
    ERR_clear_error();
    return found;
}
