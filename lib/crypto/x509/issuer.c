/* Issues and revokes the certificates of readers, and extracts the public part of their
 * authority for the ledger (issuer.h). OpenSSL does all encoding and signing. */
#include "crypto/x509/issuer.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/text/decimal.h"
#include "crypto/x509/pem.h"
#include "crypto/x509/validity.h"

/* Everything is valid from a day ago, so that a node with a slow clock accepts it. */
enum { BACKDATE_S = 24 * 60 * 60, CERTIFICATE_SIZE_MIN = 256 };
static const uint64_t never_s = 253402300799; /* the end of 9999; see RFC 5280 */
static const char scheme[] = "tally:";
#define READER_PREFIX "tally:reader:"
#define PERSON_PREFIX "tally:person:"
#define ISSUED_PREFIX "tally:issued:"

struct issuer {
    EVP_PKEY *key;
    X509 *cert;
    X509_CRL *list;
};

/* Returns NULL if the text is damaged. */
static STACK_OF(X509_INFO) * parse(struct bytes text)
{
    BIO *bio = BIO_new_mem_buf(text.data, (int)text.size);
    STACK_OF(X509_INFO) *items =
        bio == NULL ? NULL : PEM_X509_INFO_read_bio(bio, NULL, pem_no_passphrase, NULL);

    BIO_free(bio);
    return items;
}

/* Move the text of a memory BIO to the arena, if `written`, and free the BIO. */
static bool take_text(BIO *bio, bool written, struct arena *arena, struct bytes *ret_text)
{
    char *text = NULL;
    const long size = written ? BIO_get_mem_data(bio, &text) : 0;

    *ret_text = size > 0 ? arena_copy(arena, bytes_of(text, (size_t)size)) : (struct bytes){0};
    BIO_free(bio);
    return ret_text->data != NULL;
}

static bool put_pair(const X509 *cert, const EVP_PKEY *key, struct arena *arena,
                     struct bytes *ret_certificate, struct bytes *ret_key)
{
    BIO *bio = BIO_new(BIO_s_mem());

    if (!take_text(bio, bio != NULL && PEM_write_bio_X509(bio, cert) == 1, arena,
                   ret_certificate))
        return false;
    bio = BIO_new(BIO_s_secmem());
    return take_text(
        bio, bio != NULL && PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1,
        arena, ret_key);
}

/* ---- certificates ---- */

static bool new_serial(uint64_t *ret_serial)
{
    if (RAND_bytes((uint8_t *)ret_serial, sizeof *ret_serial) != 1) return false;
    *ret_serial |= UINT64_C(1) << 63;
    return true;
}

static uint64_t backdated(uint64_t now_s)
{
    return now_s < BACKDATE_S ? 0 : now_s - BACKDATE_S;
}

/* Fill in everything but the extensions and the signature. */
static bool begin(X509 *cert, const X509 *parent, EVP_PKEY *key, const struct issued *owner,
                  uint64_t now_s)
{
    return X509_set_version(cert, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(cert), owner->serial) == 1 &&
           validity_set(X509_getm_notBefore(cert), backdated(now_s)) &&
           validity_set(X509_getm_notAfter(cert), owner->end_s) &&
           X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), "CN", MBSTRING_ASC,
                                      (const uint8_t *)owner->name, -1, -1, 0) == 1 &&
           X509_set_issuer_name(cert, X509_get_subject_name(parent)) == 1 &&
           X509_set_pubkey(cert, key) == 1;
}

static bool extend(X509 *cert, X509 *parent, int nid, const char *value)
{
    X509V3_CTX context = {0};

    X509V3_set_ctx(&context, parent, cert, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
    const bool added = extension != NULL && X509_add_ext(cert, extension, -1) == 1;

    X509_EXTENSION_free(extension);
    return added;
}

bool issuer_issue(const struct issuer *issuer, struct issued *reader, uint64_t now_s,
                  struct arena *arena, struct bytes *ret_certificate, struct bytes *ret_key)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *cert = X509_new(), *parent = issuer->cert;
    char names[256];

    (void)snprintf(names, sizeof names,
                   "URI:%s%s,URI:" READER_PREFIX "%s%s%s,URI:" ISSUED_PREFIX "%llu", scheme,
                   reader->access, reader->name,
                   reader->person[0] == '\0' ? "" : ",URI:" PERSON_PREFIX, reader->person,
                   (unsigned long long)reader->issued_ms);
    const bool good = key != NULL && cert != NULL && new_serial(&reader->serial) &&
                      begin(cert, parent, key, reader, now_s) &&
                      extend(cert, parent, NID_basic_constraints, "critical,CA:FALSE") &&
                      extend(cert, parent, NID_key_usage, "critical,digitalSignature") &&
                      extend(cert, parent, NID_ext_key_usage, "clientAuth") &&
                      extend(cert, parent, NID_authority_key_identifier, "keyid") &&
                      extend(cert, parent, NID_subject_alt_name, names) &&
                      X509_sign(cert, issuer->key, EVP_sha256()) > 0 &&
                      put_pair(cert, key, arena, ret_certificate, ret_key);

    X509_free(cert);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return good;
}

/* Copy the rest of the URI with this prefix. Returns false if there is none. */
static bool find_name(const GENERAL_NAMES *names, const char *prefix, char *to, size_t size)
{
    const size_t skipped = strlen(prefix);

    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type != GEN_URI) continue;
        const char *text = (const char *)ASN1_STRING_get0_data(name->d.ia5);
        const size_t length = (size_t)ASN1_STRING_length(name->d.ia5);

        if (length <= skipped || memcmp(text, prefix, skipped) != 0) continue;
        (void)snprintf(to, size, "%.*s", (int)(length - skipped), text + skipped);
        return true;
    }
    return false;
}

/* The certificates of release 0.8.0 state only their back-dated start. */
uint64_t certificate_issued_ms(const X509 *cert)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    char text[DECIMAL_TEXT_MAX + 1];
    uint64_t issued_ms = 0;
    int64_t start_s = 0;

    if (find_name(names, ISSUED_PREFIX, text, sizeof text))
        (void)decimal_parse(text, strlen(text), INT64_MAX, &issued_ms);
    else if (validity_get(X509_get0_notBefore(cert), &start_s) && start_s > 0)
        issued_ms =
            1000 * ((uint64_t)start_s +
                    (find_name(names, READER_PREFIX, text, sizeof text) ? BACKDATE_S : 0));
    GENERAL_NAMES_free(names);
    return issued_ms;
}

bool issuer_describe(const X509 *cert, struct issued *reader)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    const GENERAL_NAME *first = sk_GENERAL_NAME_value(names, 0);
    int64_t start_s = 0, end_s = 0;
    const bool good =
        first != NULL && first->type == GEN_URI &&
        (size_t)ASN1_STRING_length(first->d.ia5) > strlen(scheme) &&
        X509_NAME_get_text_by_NID(X509_get_subject_name(cert), NID_commonName, reader->name,
                                  sizeof reader->name) > 0 &&
        ASN1_INTEGER_get_uint64(&reader->serial, X509_get0_serialNumber(cert)) == 1 &&
        validity_get(X509_get0_notBefore(cert), &start_s) &&
        validity_get(X509_get0_notAfter(cert), &end_s);

    if (good) {
        (void)find_name(names, PERSON_PREFIX, reader->person, sizeof reader->person);
        reader->issued_ms = certificate_issued_ms(cert);
        reader->issued_s = (uint64_t)start_s + BACKDATE_S;
        reader->end_s = (uint64_t)end_s;
        (void)snprintf(reader->access, sizeof reader->access, "%.*s",
                       ASN1_STRING_length(first->d.ia5) - (int)strlen(scheme),
                       (const char *)ASN1_STRING_get0_data(first->d.ia5) + strlen(scheme));
    }
    GENERAL_NAMES_free(names);
    return good;
}

enum tally_err issuer_list(struct bytes pem, struct arena *arena, struct issued **ret_list,
                           size_t *ret_count)
{
    const size_t capacity = pem.size / CERTIFICATE_SIZE_MIN + 1;
    struct issued *list = arena_zalloc(arena, capacity, sizeof *list);
    STACK_OF(X509_INFO) *items = parse(pem.size == 0 ? text_bytes("") : pem);
    const size_t count = items == NULL ? 0 : (size_t)sk_X509_INFO_num(items);
    bool good = list != NULL && items != NULL && count <= capacity;

    for (size_t i = 0; i < count && good; i++) {
        const X509 *cert = sk_X509_INFO_value(items, (int)i)->x509;

        good = cert != NULL && issuer_describe(cert, &list[i]);
    }
    sk_X509_INFO_pop_free(items, X509_INFO_free);
    ERR_clear_error();
    if (!good) return list == NULL ? TALLY_E_NO_MEMORY : TALLY_E_MALFORMED;
    *ret_list = list;
    *ret_count = count;
    return TALLY_OK;
}

/* ---- the revocation list ---- */

bool issuer_revoked(const struct issuer *issuer, uint64_t serial)
{
    STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(issuer->list);

    for (int i = 0; i < sk_X509_REVOKED_num(entries); i++) {
        uint64_t listed = 0;

        if (ASN1_INTEGER_get_uint64(&listed, X509_REVOKED_get0_serialNumber(
                                                 sk_X509_REVOKED_value(entries, i))) == 1 &&
            listed == serial)
            return true;
    }
    return false;
}

bool issuer_revoke(struct issuer *issuer, uint64_t serial, uint64_t now_s)
{
    X509_REVOKED *entry = X509_REVOKED_new();
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    ASN1_TIME *time = ASN1_TIME_new();
    const bool good = entry != NULL && number != NULL && validity_set(time, now_s) &&
                      ASN1_INTEGER_set_uint64(number, serial) == 1 &&
                      X509_REVOKED_set_serialNumber(entry, number) == 1 &&
                      X509_REVOKED_set_revocationDate(entry, time) == 1 &&
                      X509_CRL_add0_revoked(issuer->list, entry) == 1;

    if (!good) X509_REVOKED_free(entry);
    ASN1_INTEGER_free(number);
    ASN1_TIME_free(time);
    return good;
}

/* Entries are never removed, so their count orders the editions. */
static bool put_number(X509_CRL *list)
{
    const int count = sk_X509_REVOKED_num(X509_CRL_get_REVOKED(list));
    ASN1_INTEGER *number = ASN1_INTEGER_new();
    const bool good =
        number != NULL && ASN1_INTEGER_set(number, count < 0 ? 1 : count + 1) == 1 &&
        X509_CRL_add1_ext_i2d(list, NID_crl_number, number, 0, X509V3_ADD_REPLACE) == 1;

    ASN1_INTEGER_free(number);
    return good;
}

bool issuer_revocations(struct issuer *issuer, uint64_t now_s, struct arena *arena,
                        struct bytes *ret_list)
{
    X509_CRL *list = issuer->list;
    ASN1_TIME *from = ASN1_TIME_new(), *until = ASN1_TIME_new();
    BIO *bio = BIO_new(BIO_s_mem());
    const bool written =
        validity_set(from, backdated(now_s)) && validity_set(until, never_s) && bio != NULL &&
        X509_CRL_set_version(list, X509_CRL_VERSION_2) == 1 &&
        X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer->cert)) == 1 &&
        X509_CRL_set1_lastUpdate(list, from) == 1 &&
        X509_CRL_set1_nextUpdate(list, until) == 1 && put_number(list) &&
        X509_CRL_sort(list) == 1 && X509_CRL_sign(list, issuer->key, EVP_sha256()) > 0 &&
        PEM_write_bio_X509_CRL(bio, list) == 1;

    ASN1_TIME_free(from);
    ASN1_TIME_free(until);
    ERR_clear_error();
    return take_text(bio, written, arena, ret_list);
}

/* ---- the authority ---- */

static void release(struct issuer *issuer)
{
    EVP_PKEY_free(issuer->key);
    X509_free(issuer->cert);
    X509_CRL_free(issuer->list);
}

bool issuer_create(uint64_t now_s, struct arena *arena, struct issuer_files *ret_files)
{
    struct issuer issuer = {EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), X509_new(),
                            X509_CRL_new()};
    struct issued own = {.end_s = never_s};
    X509 *cert = issuer.cert;
    bool good =
        issuer.key != NULL && cert != NULL && issuer.list != NULL && new_serial(&own.serial);

    /* Distinct names let a node trust two authorities while one replaces the other. */
    (void)snprintf(own.name, sizeof own.name, "Tally readers %016llx",
                   (unsigned long long)own.serial);
    good = good && begin(cert, cert, issuer.key, &own, now_s) &&
           extend(cert, cert, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
           extend(cert, cert, NID_key_usage, "critical,keyCertSign,cRLSign") &&
           extend(cert, cert, NID_subject_key_identifier, "hash") &&
           X509_sign(cert, issuer.key, EVP_sha256()) > 0 &&
           issuer_revocations(&issuer, now_s, arena, &ret_files->revocations) &&
           put_pair(cert, issuer.key, arena, &ret_files->certificate, &ret_files->key);
    release(&issuer);
    ERR_clear_error();
    return good;
}

enum tally_err issuer_open(const struct issuer_files *files, struct issuer **ret_issuer)
{
    struct issuer *issuer = calloc(1, sizeof *issuer);

    if (issuer == NULL) return TALLY_E_NO_MEMORY;
    BIO *key = BIO_new_mem_buf(files->key.data, (int)files->key.size);
    BIO *cert = BIO_new_mem_buf(files->certificate.data, (int)files->certificate.size);
    BIO *list = BIO_new_mem_buf(files->revocations.data, (int)files->revocations.size);

    if (key != NULL && cert != NULL && list != NULL) {
        issuer->key = PEM_read_bio_PrivateKey(key, NULL, pem_no_passphrase, NULL);
        issuer->cert = PEM_read_bio_X509(cert, NULL, pem_no_passphrase, NULL);
        issuer->list = PEM_read_bio_X509_CRL(list, NULL, pem_no_passphrase, NULL);
    }
    const bool good = issuer->key != NULL && issuer->cert != NULL && issuer->list != NULL &&
                      X509_check_private_key(issuer->cert, issuer->key) == 1 &&
                      X509_CRL_verify(issuer->list, issuer->key) == 1;

    BIO_free(key);
    BIO_free(cert);
    BIO_free(list);
    ERR_clear_error();
    if (good)
        *ret_issuer = issuer;
    else
        issuer_close(issuer);
    return good ? TALLY_OK : TALLY_E_MALFORMED;
}

void issuer_close(struct issuer *issuer)
{
    if (issuer != NULL) release(issuer);
    free(issuer);
}

/* ---- what a ledger records about authorities ---- */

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
