#include "wire/identity.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/watched_file.h"
#include "base/text/lines.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "crypto/x509/certificate.h"
#include "crypto/x509/reader_credential.h"
#include "formats/note/trust.h"
#include "wire/tls/session.h"

enum { FILES = 3 };

struct identity {
    bool server;
    struct wire_tls tls; /* copies */
    struct watched_file files[FILES];
    bool stale;                /* the last attempt to reload failed */
    struct tls_config *config; /* NULL: tcp:// */
};

/* ---- texts and files ------------------------------------------------------------------- */

static void pem_free(const char *text)
{
    if (text != NULL) secret_wipe((char *)(uintptr_t)text, strlen(text));
    free((char *)(uintptr_t)text);
}

static bool copy(const char *text, const char **ret_copy)
{
    *ret_copy = text == NULL ? NULL : strdup(text);
    return (*ret_copy == NULL) == (text == NULL);
}

static bool is_text(const char *pem)
{
    return text_begins(pem, "-----");
}

/* Return the name of a PEM source for error messages. */
static const char *name_of(const char *pem)
{
    return is_text(pem) ? "the ledger's keys" : pem;
}

/* Read and normalise a PEM file into a NUL-terminated string, which the caller wipes and
 * frees. */
static enum tally_err pem_read(const char *path, char **ret_text, struct tally_diag *diag)
{
    if (is_text(path)) {
        *ret_text = strdup(path);
        return *ret_text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    }
    struct tally_diag fault = {""};
    uint8_t *text = NULL;
    size_t size = 0;
    const enum tally_err err =
        file_read_input(path, LIMIT_CONFIG_FILE_SIZE, &text, &size, &fault);

    if (err == TALLY_E_NO_MEMORY) return err;
    if (err == TALLY_E_TOO_LARGE || (err == TALLY_OK && size == 0)) {
        tally_diag_set(diag, "TLS file %.120s is empty or larger than %d bytes", path,
                       LIMIT_CONFIG_FILE_SIZE);
    } else if (err != TALLY_OK) {
        tally_diag_set(diag, "cannot open TLS file %s", fault.text);
    } else if (lines_tidy(text, &size, true, &fault) != TALLY_OK) {
        tally_diag_set(diag, "%.120s: %s", path, fault.text);
    } else {
        text[size] = '\0';
        *ret_text = (char *)text;
        return TALLY_OK;
    }
    pem_free((char *)text);
    return TALLY_E_IO;
}

enum tally_err identity_credential(const char *cert, const char *key, const char *origin,
                                   char *ret_text, struct tally_diag *diag)
{
    char *cert_text = NULL, *key_text = NULL;
    enum tally_err err = pem_read(cert, &cert_text, diag);

    if (err == TALLY_OK) err = pem_read(key, &key_text, diag);
    if (err == TALLY_OK &&
        !reader_credential_sign(cert_text, key_text, origin, clock_wall_ms() / 1000, ret_text))
        err = fail(
            diag, TALLY_E_IO,
            "cannot sign with the reader certificate %.80s; use a file from 'tally reader', "
            "or set TALLY_LOG_TOKEN_FILE",
            is_text(cert) ? "in memory" : cert);
    pem_free(cert_text);
    pem_free(key_text);
    return err;
}

char *identity_keys_of(const struct trust *trust)
{
    char *keys = calloc(LIMIT_MEMBERS, CERTIFICATE_KEY_SIZE);

    if (keys == NULL) return NULL;
    struct bytes_writer writer =
        bytes_writer(keys, (size_t)LIMIT_MEMBERS * CERTIFICATE_KEY_SIZE);

    for (uint32_t i = 0; i < trust->tls_count; i++)
        certificate_put_public(&writer, trust->tls[i].key);
    return keys;
}

/* If *text is a trust file, replace it with its TLS keys in PEM. */
static enum tally_err take_keys(const char *path, char **text, struct tally_diag *diag)
{
    struct trust *trust = NULL;
    struct tally_diag fault = {""};
    enum tally_err err = TALLY_OK;

    if (strstr(*text, "-----BEGIN ") != NULL) return TALLY_OK;
    trust = malloc(sizeof *trust);
    if (trust == NULL) {
        err = TALLY_E_NO_MEMORY;
    } else if (trust_parse(*text, strlen(*text), trust, &fault) != TALLY_OK) {
        err = fail(diag, TALLY_E_IO,
                   "%.100s is neither a PEM certificate file nor a trust file: %.80s", path,
                   fault.text);
    } else if (trust->tls_count == 0) {
        err = fail(diag, TALLY_E_INVALID,
                   "trust file %.120s contains no TLS keys; provide the nodes' "
                   "certificates instead",
                   path);
    } else {
        free(*text);
        *text = identity_keys_of(trust);
        if (*text == NULL) err = TALLY_E_NO_MEMORY;
    }
    free(trust);
    return err;
}

/* Check that the files suit the URL's scheme and the side. A TLS client must always specify
 * a `ca`. */
static enum tally_err files_check(const char *url, const struct wire_tls *tls, bool server,
                                  struct tally_diag *diag)
{
    const bool cert = tls->cert != NULL;
    const bool ca = tls->ca != NULL;

    if (cert != (tls->key != NULL))
        return fail(diag, TALLY_E_INVALID,
                    "%.120s: a certificate and its private key must be given together", url);
    if (!wire_url_tls(url) && (cert || ca))
        return fail(
            diag, TALLY_E_INVALID,
            "%.120s: certificates cannot be used with tcp://; use tls+tcp:// or omit them",
            url);
    if (wire_url_tls(url) && (server ? !cert : !ca))
        return fail(diag, TALLY_E_INVALID, "%.120s: tls+tcp:// requires %s", url,
                    server ? "a certificate and its private key"
                           : "a file of trusted certificates or a trust file");
    return TALLY_OK;
}

/* ---- building a configuration --------------------------------------------------------- */

static bool files_differ(struct identity *identity)
{
    const char *const files[FILES] = {identity->tls.cert, identity->tls.key, identity->tls.ca};

    for (size_t i = 0; i < FILES; i++)
        identity->files[i].path = files[i] == NULL || is_text(files[i]) ? NULL : files[i];
    return watched_files_differ(identity->files, FILES);
}

static enum tally_err configure(const struct identity *identity, struct tls_config **ret_config,
                                struct tally_diag *diag)
{
    const struct wire_tls *tls = &identity->tls;
    const bool asks = identity->server && tls->ca != NULL && strcmp(tls->ca, WIRE_ASK) == 0;
    const bool checks = tls->ca != NULL && !asks && strcmp(tls->ca, WIRE_ANYONE) != 0;
    char *cert = NULL, *key = NULL, *ca = NULL;
    enum tally_err err = TALLY_OK;

    if (tls->cert != NULL) err = pem_read(tls->cert, &cert, diag);
    if (err == TALLY_OK && tls->key != NULL) err = pem_read(tls->key, &key, diag);
    if (err == TALLY_OK && checks) err = pem_read(tls->ca, &ca, diag);
    if (err == TALLY_OK && checks) err = take_keys(tls->ca, &ca, diag);
    if (err == TALLY_OK) {
        const struct tls_texts texts = {cert, key, ca, asks};
        struct tls_fault fault;

        *ret_config = tls_config_new(identity->server, &texts, &fault);
        if (*ret_config == NULL) {
            const char *file = fault.in_ca ? tls->ca : tls->cert;

            err = fail(diag, TALLY_E_IO, "cannot use %.120s: %s",
                       file == NULL ? "TLS" : name_of(file), fault.why);
        }
    }
    pem_free(cert);
    pem_free(key);
    pem_free(ca);
    return err;
}

/* ---- the identity ------------------------------------------------------------------------ */

/* Return an identity without a configuration, or NULL if out of memory. */
static struct identity *identity_new(bool server, const struct wire_tls *tls)
{
    struct identity *identity = calloc(1, sizeof *identity);

    if (identity == NULL) return NULL;
    identity->server = server;
    if (copy(tls->cert, &identity->tls.cert) && copy(tls->key, &identity->tls.key) &&
        copy(tls->ca, &identity->tls.ca))
        return identity;
    identity_close(identity);
    return NULL;
}

enum tally_err identity_open(bool server, const char *url, const struct wire_tls *tls,
                             struct identity **ret_identity, struct tally_diag *diag)
{
    enum tally_err err = wire_url_check(url, diag);

    if (err == TALLY_OK) err = files_check(url, tls, server, diag);
    if (err != TALLY_OK) return err;
    struct identity *identity = identity_new(server, tls);

    if (identity == NULL) return TALLY_E_NO_MEMORY;
    if (wire_url_tls(url)) {
        (void)files_differ(identity);
        err = configure(identity, &identity->config, diag);
    }
    if (err == TALLY_OK)
        *ret_identity = identity;
    else
        identity_close(identity);
    return err;
}

enum tally_err identity_copy(const struct identity *original, struct identity **ret_identity)
{
    struct identity *identity = identity_new(original->server, &original->tls);

    if (identity == NULL) return TALLY_E_NO_MEMORY;
    identity->config = tls_config_hold(original->config);
    identity->stale = true;
    *ret_identity = identity;
    return TALLY_OK;
}

void identity_close(struct identity *identity)
{
    if (identity == NULL) return;
    tls_config_release(identity->config);
    pem_free(identity->tls.cert);
    pem_free(identity->tls.key);
    pem_free(identity->tls.ca);
    free(identity);
}

struct tls_config *identity_config(struct identity *identity)
{
    return identity->config;
}

static void reconfigure(struct identity *identity)
{
    struct tls_config *config = NULL;

    identity->stale = configure(identity, &config, NULL) != TALLY_OK;
    if (identity->stale) return;
    tls_config_release(identity->config);
    identity->config = config;
}

void identity_renew(struct identity *identity)
{
    if (identity->config != NULL && (files_differ(identity) || identity->stale))
        reconfigure(identity);
}

void identity_trust(struct identity *identity, char *ca)
{
    free((char *)(uintptr_t)identity->tls.ca);
    identity->tls.ca = ca;
    if (identity->config != NULL) reconfigure(identity);
}
