#include "console/secure.h"

#include <limits.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crypto/pem.h"

struct secure {
    const char *files[2];     /* certificate, key */
    struct timespec times[2]; /* their last observed modification times */
    pthread_mutex_t lock;     /* guards the `context` pointer */
    SSL_CTX *context;
};

/* Returns false if OpenSSL runs out of memory or a file is unusable; `diag` names the file. */
static bool fill(SSL_CTX *context, const struct secure *secure, struct tally_diag *diag)
{
    if (SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1)
        return false;
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_default_passwd_cb(context, pem_no_passphrase);
    if (SSL_CTX_use_certificate_chain_file(context, secure->files[0]) != 1) {
        tally_diag_set(diag, "cannot read a PEM certificate from %.120s", secure->files[0]);
        return false;
    }
    if (SSL_CTX_use_PrivateKey_file(context, secure->files[1], SSL_FILETYPE_PEM) != 1) {
        tally_diag_set(diag,
                       "cannot use the key %.80s: it is unreadable, has a passphrase, or does "
                       "not match the certificate",
                       secure->files[1]);
        return false;
    }
    return true;
}

static bool changed(struct secure *secure)
{
    struct timespec now[2] = {{0}};
    struct stat status;

    for (int i = 0; i < 2; i++)
        if (stat(secure->files[i], &status) == 0) now[i] = status.st_mtim;
    const bool found = memcmp(now, secure->times, sizeof now) != 0;
    memcpy(secure->times, now, sizeof now);
    return found;
}

enum tally_err secure_renew(struct secure *secure, struct tally_diag *diag)
{
    if (!changed(secure) && secure->context != NULL) return TALLY_OK;
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    if (context == NULL) return TALLY_E_NO_MEMORY;
    if (!fill(context, secure, diag)) {
        SSL_CTX_free(context);
        return TALLY_E_INVALID;
    }
    pthread_mutex_lock(&secure->lock);
    SSL_CTX *old = secure->context;
    secure->context = context;
    pthread_mutex_unlock(&secure->lock);
    SSL_CTX_free(old); /* open connections hold their own references */
    return TALLY_OK;
}

enum tally_err secure_open(const char *certificate, const char *key, struct secure **ret_secure,
                           struct tally_diag *diag)
{
    struct secure *secure = calloc(1, sizeof *secure);

    if (secure == NULL) return TALLY_E_NO_MEMORY;
    secure->files[0] = certificate;
    secure->files[1] = key;
    (void)pthread_mutex_init(&secure->lock, NULL);
    const enum tally_err err = secure_renew(secure, diag);
    if (err == TALLY_OK)
        *ret_secure = secure;
    else
        free(secure);
    return err;
}

bool secure_has_name(struct secure *secure, const char *name)
{
    pthread_mutex_lock(&secure->lock);
    X509 *certificate = SSL_CTX_get0_certificate(secure->context);
    const bool found = X509_check_host(certificate, name, 0, 0, NULL) == 1 ||
                       X509_check_ip_asc(certificate, name, 0) == 1;
    pthread_mutex_unlock(&secure->lock);
    return found;
}

/* `text` begins with "*.". */
static void name_below(const char *text, char *ret_name, size_t size)
{
    char machine[HOST_NAME_MAX + 1] = "";

    if (gethostname(machine, sizeof machine - 1) != 0) return;
    (void)snprintf(ret_name, size, "%.*s%s", (int)strcspn(machine, "."), machine, text + 1);
}

void secure_first_name(struct secure *secure, char *ret_name, size_t size)
{
    const char *wildcard = NULL;
    GENERAL_NAMES *names = X509_get_ext_d2i(SSL_CTX_get0_certificate(secure->context),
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
    if (ret_name[0] == '\0' && wildcard != NULL) name_below(wildcard, ret_name, size);
    GENERAL_NAMES_free(names);
}

struct bio_st *secure_begin(struct secure *secure, struct bio_st *below)
{
    pthread_mutex_lock(&secure->lock);
    BIO *above = BIO_new_ssl(secure->context, 0);
    pthread_mutex_unlock(&secure->lock);
    if (above != NULL) return BIO_push(above, below);
    BIO_free_all(below);
    return NULL;
}
