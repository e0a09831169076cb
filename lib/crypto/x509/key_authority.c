#include "crypto/x509/key_authority.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#define AUTHORITY_NAME "Tally key"

static bool set_name(X509_NAME *name, const char *text)
{
    return X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, (const uint8_t *)text, -1, -1,
                                      0) == 1;
}

/* Fills in a certificate that never expires, with one extension. */
static bool fill(X509 *cert, const char *name, EVP_PKEY *key, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    const bool good =
        cert != NULL && key != NULL && extension != NULL &&
        X509_set_version(cert, X509_VERSION_3) == 1 &&
        ASN1_INTEGER_set(X509_get_serialNumber(cert), nid) == 1 &&
        ASN1_TIME_set_string_X509(X509_getm_notBefore(cert), "19700101000000Z") == 1 &&
        ASN1_TIME_set_string_X509(X509_getm_notAfter(cert), "99991231235959Z") == 1 &&
        set_name(X509_get_subject_name(cert), name) &&
        set_name(X509_get_issuer_name(cert), AUTHORITY_NAME) &&
        X509_set_pubkey(cert, key) == 1 && X509_add_ext(cert, extension, -1) == 1;

    X509_EXTENSION_free(extension);
    return good;
}

/* `key` may be NULL. */
static bool write_file(const X509 *cert, const EVP_PKEY *key, struct pem_memory_file *ret_file)
{
    const int fd = memfd_create("certificate", MFD_CLOEXEC);

    if (fd < 0) return false;
    BIO *bio = BIO_new_fd(fd, BIO_NOCLOSE);
    const bool good =
        bio != NULL && PEM_write_bio_X509(bio, cert) == 1 &&
        (key == NULL || PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1);

    BIO_free(bio);
    ret_file->fd = fd;
    (void)snprintf(ret_file->path, sizeof ret_file->path, "/proc/self/fd/%d", fd);
    if (!good) (void)close(fd);
    return good;
}

bool key_authority_issue(const struct sign_key *authority, const char *host,
                         struct pem_memory_file *ret_file)
{
    EVP_PKEY *signer = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, authority->secret,
                                                    SIGN_SEED_BYTES);
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    ASN1_OCTET_STRING *address = a2i_IPADDRESS(host);
    X509 *cert = X509_new();
    char name[272];

    (void)snprintf(name, sizeof name, "%s:%s", address != NULL ? "IP" : "DNS", host);
    const bool good = signer != NULL &&
                      fill(cert, "Tally server", key, NID_subject_alt_name, name) &&
                      X509_sign(cert, signer, NULL) > 0 && write_file(cert, key, ret_file);

    X509_free(cert);
    ASN1_OCTET_STRING_free(address);
    EVP_PKEY_free(key);
    EVP_PKEY_free(signer);
    ERR_clear_error();
    return good;
}

/* A trust anchor is only a name and a key (RFC 5280, section 6.1.1). Its file needs a signature
 * that nobody verifies, so a temporary key signs it. */
bool key_authority_anchor(const uint8_t public_key[SIGN_PUBLIC_BYTES],
                          struct pem_memory_file *ret_file)
{
    EVP_PKEY *signer = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    EVP_PKEY *key =
        EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, public_key, SIGN_PUBLIC_BYTES);
    X509 *cert = X509_new();
    const bool good =
        signer != NULL &&
        fill(cert, AUTHORITY_NAME, key, NID_basic_constraints, "critical,CA:TRUE") &&
        X509_sign(cert, signer, NULL) > 0 && write_file(cert, NULL, ret_file);

    X509_free(cert);
    EVP_PKEY_free(key);
    EVP_PKEY_free(signer);
    ERR_clear_error();
    return good;
}
