#include "wire/identity.h"

#include <pthread.h>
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
#include "wire/trust_holder.h"

enum { FILES = 3 };

/* The contents of the files as PEM, or NULL. */
struct texts {
    char *cert, *key, *ca;
};

struct identity {
    bool server;

    /* Held while the files are read, so that an older content never replaces a newer one. */
    pthread_mutex_t reading; /* guards the next four fields */
    struct wire_tls tls;     /* copies */
    struct watched_file files[FILES];
    bool stale;        /* a file was unusable at the last attempt to reload */
    struct texts used; /* those of a client's `config` */

    pthread_mutex_t lock; /* guards `config`, which only the holder of `reading` replaces */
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

/* Return the TLS keys of the trust file `text` as PEM. */
static enum tally_err keys_of_text(const char *path, struct bytes text, char **ret_keys,
                                   struct tally_diag *diag)
{
    struct trust *trust = malloc(sizeof *trust);
    struct tally_diag fault = {""};
    enum tally_err err = TALLY_OK;

    if (trust == NULL) {
        err = TALLY_E_NO_MEMORY;
    } else if (trust_parse(text.data, text.size, trust, &fault) != TALLY_OK) {
        err = fail(diag, TALLY_E_IO,
                   "%.100s is neither a PEM certificate file nor a trust file: %.80s", path,
                   fault.text);
    } else if (trust->tls_count == 0) {
        err = fail(diag, TALLY_E_INVALID,
                   "trust file %.120s contains no TLS keys; provide the nodes' "
                   "certificates instead",
                   path);
    } else {
        *ret_keys = identity_keys_of(trust);
        if (*ret_keys == NULL) err = TALLY_E_NO_MEMORY;
    }
    free(trust);
    return err;
}

/* Return a PEM source as it is, or the TLS keys of a trust file. *ret_outdated says whether
 * they come from the last valid content of a file that is unusable now. */
static enum tally_err ca_read(const char *path, char **ret_text, bool *ret_outdated,
                              struct tally_diag *diag)
{
    struct tally_diag why = {""};
    struct buffer *held = NULL;
    char *text = NULL;
    enum tally_err err = pem_read(path, &text, &why);

    *ret_outdated = false;
    if (err == TALLY_OK && strstr(text, "-----BEGIN ") != NULL) {
        /* The certificates replace any earlier trust file, whose keys must not return. */
        if (!is_text(path)) trust_holder_forget(path);
        *ret_text = text;
        return TALLY_OK;
    }
    const bool is_valid = !is_text(path) && trust_holder_read(path, &held, NULL) == TALLY_OK;

    if (held != NULL) {
        *ret_outdated = !is_valid;
        err = keys_of_text(path, buffer_bytes(held), ret_text, &why);
    } else if (err == TALLY_OK) { /* a file that names no ledger still has keys */
        err = keys_of_text(path, text_bytes(text), ret_text, &why);
    }
    buffer_release(held);
    pem_free(text);
    return err == TALLY_OK ? err : fail(diag, err, "%s", why.text);
}

bool identity_ca_is_usable(const char *path)
{
    struct tls_config *config = NULL;
    struct tls_fault fault;
    bool outdated = false;
    char *ca = NULL;

    if (ca_read(path, &ca, &outdated, NULL) == TALLY_OK && !outdated)
        config = tls_config_new(false, &(struct tls_texts){.ca = ca}, &fault);
    const bool is_usable = config != NULL;

    tls_config_release(config);
    pem_free(ca);
    return is_usable;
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

static void texts_free(struct texts *texts)
{
    pem_free(texts->cert);
    pem_free(texts->key);
    pem_free(texts->ca);
}

static bool asks(const struct identity *identity)
{
    const char *ca = identity->tls.ca;

    return identity->server && ca != NULL && strcmp(ca, WIRE_ASK) == 0;
}

static bool verifies_peer(const struct identity *identity)
{
    const char *ca = identity->tls.ca;

    return ca != NULL && !asks(identity) && strcmp(ca, WIRE_ANYONE) != 0;
}

/* Read all files, and return the first error. The text of an unusable file stays NULL. */
static enum tally_err texts_read(const struct identity *identity, struct texts *texts,
                                 bool *ret_outdated, struct tally_diag *diag)
{
    const struct wire_tls *tls = &identity->tls;
    enum tally_err err = TALLY_OK;

    *ret_outdated = false;
    if (tls->cert != NULL) err = pem_read(tls->cert, &texts->cert, diag);
    if (err == TALLY_OK && tls->key != NULL) err = pem_read(tls->key, &texts->key, diag);
    if (!verifies_peer(identity)) return err;
    const enum tally_err ca_err =
        ca_read(tls->ca, &texts->ca, ret_outdated, err == TALLY_OK ? diag : NULL);

    return err == TALLY_OK ? ca_err : err;
}

static void swap_texts(char **a, char **b)
{
    char *const first = *a;

    *a = *b;
    *b = first;
}

/* Replace the configuration with one that has the certificate of `own` and the `ca` of
 * `anchors`. A client moves those texts to `used`, and their predecessors to the arguments. */
static enum tally_err adopt(struct identity *identity, struct texts *own, struct texts *anchors,
                            struct tally_diag *diag)
{
    const struct wire_tls *tls = &identity->tls;
    const struct tls_texts texts = {own->cert, own->key, anchors->ca, asks(identity)};
    struct tls_fault fault;

    /* Without its text, a `ca` would trust anyone, and a certificate would not be presented. */
    if (verifies_peer(identity) && texts.ca == NULL) return TALLY_E_IO;
    if (tls->cert != NULL && texts.key == NULL) return TALLY_E_IO;
    struct tls_config *config = tls_config_new(identity->server, &texts, &fault);

    if (config == NULL) {
        const char *file = fault.in_ca ? tls->ca : tls->cert;

        return fail(diag, TALLY_E_IO, "cannot use %.120s: %s",
                    file == NULL ? "TLS" : name_of(file), fault.why);
    }
    pthread_mutex_lock(&identity->lock);
    tls_config_release(identity->config);
    identity->config = config;
    pthread_mutex_unlock(&identity->lock);
    if (identity->server) return TALLY_OK;
    swap_texts(&identity->used.cert, &own->cert);
    swap_texts(&identity->used.key, &own->key);
    swap_texts(&identity->used.ca, &anchors->ca);
    return TALLY_OK;
}

/* The caller holds `reading`, or is the only user. */
static enum tally_err configure(struct identity *identity, struct tally_diag *diag)
{
    struct texts read = {0};
    bool outdated = false;
    enum tally_err err = texts_read(identity, &read, &outdated, diag);

    if (err == TALLY_OK) err = adopt(identity, &read, &read, diag);
    /* One of the two parts may be usable. */
    if (err != TALLY_OK && !identity->server && identity->config != NULL &&
        adopt(identity, &identity->used, &read, NULL) != TALLY_OK)
        (void)adopt(identity, &read, &identity->used, NULL);
    identity->stale = err != TALLY_OK || outdated;
    texts_free(&read);
    return err;
}

/* ---- the identity ------------------------------------------------------------------------ */

/* Return an identity without a configuration, or NULL if out of memory. */
static struct identity *identity_new(bool server, const struct wire_tls *tls)
{
    struct identity *identity = calloc(1, sizeof *identity);

    if (identity == NULL) return NULL;
    identity->server = server;
    (void)pthread_mutex_init(&identity->reading, NULL);
    (void)pthread_mutex_init(&identity->lock, NULL);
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
        err = configure(identity, diag);
    }
    if (err == TALLY_OK)
        *ret_identity = identity;
    else
        identity_close(identity);
    return err;
}

void identity_close(struct identity *identity)
{
    if (identity == NULL) return;
    tls_config_release(identity->config);
    pem_free(identity->tls.cert);
    pem_free(identity->tls.key);
    pem_free(identity->tls.ca);
    texts_free(&identity->used);
    (void)pthread_mutex_destroy(&identity->reading);
    (void)pthread_mutex_destroy(&identity->lock);
    free(identity);
}

struct tls_config *identity_hold_config(struct identity *identity)
{
    pthread_mutex_lock(&identity->lock);
    struct tls_config *config =
        identity->config == NULL ? NULL : tls_config_hold(identity->config);

    pthread_mutex_unlock(&identity->lock);
    return config;
}

void identity_renew(struct identity *identity)
{
    pthread_mutex_lock(&identity->reading);
    if (identity->config != NULL && (files_differ(identity) || identity->stale))
        (void)configure(identity, NULL);
    pthread_mutex_unlock(&identity->reading);
}

void identity_trust(struct identity *identity, char *ca)
{
    pthread_mutex_lock(&identity->reading);
    free((char *)(uintptr_t)identity->tls.ca);
    identity->tls.ca = ca;
    if (identity->config != NULL) (void)configure(identity, NULL);
    pthread_mutex_unlock(&identity->reading);
}
