#include "crypto/x509/pem.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509_vfy.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/lines.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "crypto/x509/validity.h"

enum { FILE_SIZE = 1 << 20 }; /* of many certificates */
enum { SECURITY_LEVEL = 2 };  /* 112 bits: no SHA-1, no RSA below 2048 bits in a chain */

/* The hash used with each curve. A signature made with another hash does not verify. */
static const struct kind {
    const char *group; /* NULL: Ed25519 */
    const char *hash;
    const char *text;
} kinds[] = {
    {"prime256v1", "SHA256", "ECDSA P-256 with SHA-256"},
    {"secp384r1", "SHA384", "ECDSA P-384 with SHA-384"},
    {"secp521r1", "SHA512", "ECDSA P-521 with SHA-512"},
    {NULL, NULL, "Ed25519"},
};
enum { KINDS_COUNT = COUNT(kinds) };

struct pem_key {
    EVP_PKEY *key;
    const struct kind *kind;
};

struct pem_root {
    X509 *certificate;
    STACK_OF(X509) * others; /* untrusted intermediates from the same text */
};

/* ---- keys ---------------------------------------------------------------------------- */

/* Returns NULL for an unsupported kind of key. */
static const struct kind *kind_of(const EVP_PKEY *key)
{
    char group[64] = "";
    size_t size = 0;

    if (EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519) return &kinds[KINDS_COUNT - 1];
    if (EVP_PKEY_get_base_id(key) != EVP_PKEY_EC ||
        EVP_PKEY_get_group_name(key, group, sizeof group, &size) != 1)
        return NULL;
    for (size_t i = 0; i + 1 < KINDS_COUNT; i++)
        if (strcmp(kinds[i].group, group) == 0) return &kinds[i];
    return NULL;
}

/* Takes ownership of `key`. */
static enum tally_err make_key(EVP_PKEY *key, struct pem_key **ret_key, struct tally_diag *diag)
{
    const struct kind *kind = kind_of(key);
    struct pem_key *made = kind == NULL ? NULL : malloc(sizeof *made);

    ERR_clear_error();
    if (made == NULL) EVP_PKEY_free(key);
    if (kind == NULL)
        return fail(
            diag, TALLY_E_INVALID,
            "the key type is not supported; use ECDSA (P-256, P-384 or P-521) or Ed25519");
    if (made == NULL) return TALLY_E_NO_MEMORY;
    *made = (struct pem_key){key, kind};
    *ret_key = made;
    return TALLY_OK;
}

int pem_no_passphrase(char *to, int size, int writing, void *context)
{
    (void)to;
    (void)size;
    (void)writing;
    (void)context;
    return -1;
}

/* Report a missing or repeated `wanted` block. Naming the block that was found helps the user
 * to pick the right file. */
static enum tally_err wrong_text(struct bytes pem, const char *wanted, struct tally_diag *diag)
{
    static const char begin[] = "-----BEGIN ";
    const char *label = memmem(pem.data, pem.size, begin, sizeof begin - 1);
    size_t size = 0;

    if (label != NULL) {
        const size_t rest = pem.size - (size_t)((const uint8_t *)label - pem.data);

        while (size + sizeof begin - 1 < rest && label[size + sizeof begin - 1] != '-') size++;
        label += sizeof begin - 1;
    }
    if (size == 0 || (strlen(wanted) == size && memcmp(wanted, label, size) == 0))
        tally_diag_set(diag, "expected exactly one PEM block with BEGIN %s", wanted);
    else
        tally_diag_set(diag,
                       "expected exactly one PEM block with BEGIN %s, but found BEGIN %.*s",
                       wanted, size < 40 ? (int)size : 40, label);
    return TALLY_E_MALFORMED;
}

static BIO *open_text(struct bytes pem)
{
    return pem.size > PEM_SIZE_MAX ? NULL : BIO_new_mem_buf(pem.data, (int)pem.size);
}

enum tally_err pem_key_parse(struct bytes pem, struct pem_key **ret_key,
                             struct tally_diag *diag)
{
    EVP_PKEY *key = NULL, *second = NULL;

    if (lines_utf8(&pem, diag) != TALLY_OK) return TALLY_E_MALFORMED;
    BIO *text = open_text(pem);
    if (text != NULL) {
        key = PEM_read_bio_PUBKEY(text, NULL, pem_no_passphrase, NULL);
        if (key != NULL) second = PEM_read_bio_PUBKEY(text, NULL, pem_no_passphrase, NULL);
        BIO_free(text);
    }
    ERR_clear_error();
    if (key == NULL || second != NULL) {
        EVP_PKEY_free(key);
        EVP_PKEY_free(second);
        return wrong_text(pem, "PUBLIC KEY", diag);
    }
    return make_key(key, ret_key, diag);
}

void pem_key_free(struct pem_key *key)
{
    if (key == NULL) return;
    EVP_PKEY_free(key->key);
    free(key);
}

const char *pem_key_kind(const struct pem_key *key)
{
    return key->kind->text;
}

bool pem_key_equal(const struct pem_key *a, const struct pem_key *b)
{
    const bool equal = EVP_PKEY_eq(a->key, b->key) == 1;

    ERR_clear_error();
    return equal;
}

/* Hash and free `der`; `size` is the result of the libcrypto call that produced it. */
static enum tally_err hash_der(unsigned char *der, int size, struct tally_hash *ret_digest)
{
    ERR_clear_error();
    if (size <= 0) return TALLY_E_NO_MEMORY;
    hash_sha256(der, (size_t)size, ret_digest);
    OPENSSL_free(der);
    return TALLY_OK;
}

enum tally_err pem_key_digest(const struct pem_key *key, struct tally_hash *ret_digest)
{
    unsigned char *der = NULL;
    const int size = i2d_PUBKEY(key->key, &der);

    return hash_der(der, size, ret_digest);
}

static enum tally_err verify_with(const struct pem_key *key, const char *hash,
                                  struct bytes message, struct bytes signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    int good = 0;

    if (context == NULL) return TALLY_E_NO_MEMORY;
    if (EVP_DigestVerifyInit_ex(context, NULL, hash, NULL, NULL, key->key, NULL) == 1)
        good = EVP_DigestVerify(context, signature.data, signature.size, message.data,
                                message.size);
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return good == 1 ? TALLY_OK : TALLY_E_SIGNATURE;
}

enum tally_err pem_verify(const struct pem_key *key, struct bytes message,
                          struct bytes signature)
{
    return verify_with(key, key->kind->hash, message, signature);
}

enum tally_err pem_verify_sha256(const struct pem_key *key, struct bytes message,
                                 struct bytes signature)
{
    return verify_with(key, "SHA256", message, signature); /* Ed25519 refuses a hash */
}

/* ---- certificates -------------------------------------------------------------------- */

enum tally_err pem_certificates(struct bytes pem, struct arena *arena,
                                struct bytes *certificates, uint32_t *count,
                                struct tally_diag *diag)
{
    char *label = NULL, *header = NULL;
    unsigned char *data = NULL;
    long size = 0;
    enum tally_err err = lines_utf8(&pem, diag);

    if (err != TALLY_OK) return err;
    BIO *text = open_text(pem);
    if (text == NULL)
        return fail(diag, TALLY_E_MALFORMED, "the PEM text is larger than 64 KiB");
    ERR_clear_error();
    while (err == TALLY_OK && PEM_read_bio(text, &label, &header, &data, &size) == 1) {
        const bool is_certificate = strcmp(label, PEM_STRING_X509) == 0; /* else a key */

        if (is_certificate && *count == PEM_CHAIN_MAX) {
            err = fail(diag, TALLY_E_MALFORMED, "there are more than 16 certificates");
        } else if (is_certificate) {
            certificates[*count] = arena_copy(arena, bytes_of(data, (size_t)size));
            if (certificates[(*count)++].data == NULL) err = TALLY_E_NO_MEMORY;
        }
        OPENSSL_free(label);
        OPENSSL_free(header);
        OPENSSL_clear_free(data, (size_t)size);
    }
    if (err == TALLY_OK && ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
        err = fail(diag, TALLY_E_MALFORMED, "a PEM block cannot be decoded");
    ERR_clear_error();
    BIO_free(text);
    return err;
}

/* Returns NULL unless `der` is exactly one certificate. */
static X509 *decode(struct bytes der)
{
    const unsigned char *at = der.data;
    X509 *certificate = NULL;

    if (der.size == 0 || der.size > PEM_SIZE_MAX) return NULL;
    certificate = d2i_X509(NULL, &at, (long)der.size);
    ERR_clear_error();
    if (certificate != NULL && at == der.data + der.size) return certificate;
    X509_free(certificate);
    return NULL;
}

/* Decode and append. Errors: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
static enum tally_err push_all(const struct bytes *certificates, size_t count,
                               STACK_OF(X509) * to, struct tally_diag *diag)
{
    for (size_t i = 0; i < count; i++) {
        X509 *decoded = decode(certificates[i]);

        if (decoded == NULL)
            return fail(diag, TALLY_E_MALFORMED, "a certificate cannot be decoded");
        if (sk_X509_push(to, decoded) > 0) continue;
        X509_free(decoded);
        return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

/* Did one of the others sign this one? */
static bool has_issuer(const struct pem_root *root, X509 *certificate)
{
    for (int i = 0; i < sk_X509_num(root->others); i++) {
        X509 *other = sk_X509_value(root->others, i);

        if (other != certificate && X509_check_issued(other, certificate) == X509_V_OK &&
            X509_verify(certificate, X509_get0_pubkey(other)) == 1)
            return true;
    }
    return false;
}

/* Move the only certificate that no other one signed from `others` to the root. */
static enum tally_err choose_root(struct pem_root *root, struct tally_diag *diag)
{
    int position = -1, found = 0;

    for (int i = 0; i < sk_X509_num(root->others); i++) {
        if (has_issuer(root, sk_X509_value(root->others, i))) continue;
        position = i;
        found++;
    }
    ERR_clear_error();
    if (found != 1)
        return fail(diag, TALLY_E_MALFORMED,
                    "the certificates do not chain to a single root; supply only the "
                    "certificate that you trust");
    root->certificate = sk_X509_delete(root->others, position);
    return TALLY_OK;
}

enum tally_err pem_root_parse(struct bytes pem, struct pem_root **ret_root,
                              struct tally_diag *diag)
{
    struct bytes certificates[PEM_CHAIN_MAX];
    struct pem_root *root = calloc(1, sizeof *root);
    struct arena *arena = NULL;
    uint32_t count = 0;
    enum tally_err err = root == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &arena);

    if (err == TALLY_OK) root->others = sk_X509_new_null();
    if (err == TALLY_OK && root->others == NULL) err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) err = pem_certificates(pem, arena, certificates, &count, diag);
    if (err == TALLY_OK && count == 0) err = wrong_text(pem, PEM_STRING_X509, diag);
    if (err == TALLY_OK) err = push_all(certificates, count, root->others, diag);
    if (err == TALLY_OK) err = choose_root(root, diag);
    arena_close(arena);
    if (err == TALLY_OK)
        *ret_root = root;
    else
        pem_root_free(root);
    return err;
}

void pem_root_free(struct pem_root *root)
{
    if (root == NULL) return;
    X509_free(root->certificate);
    sk_X509_pop_free(root->others, X509_free);
    free(root);
}

enum tally_err pem_file_end(const char *path, uint64_t *ret_end_s, struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    uint64_t end_s = UINT64_MAX;
    enum tally_err err = file_read_input(path, FILE_SIZE, &data, &size, diag);

    if (err != TALLY_OK) return err;
    struct tally_diag fault = {"the file contains no certificate"};
    struct bytes pem = bytes_of(data, size);
    const bool readable = lines_utf8(&pem, &fault) == TALLY_OK;
    BIO *text = readable ? BIO_new_mem_buf(pem.data, (int)pem.size) : NULL;
    for (X509 *next = NULL;
         text != NULL &&
         (next = PEM_read_bio_X509(text, NULL, pem_no_passphrase, NULL)) != NULL;
         X509_free(next)) {
        int64_t this_s = 0;

        if (!validity_get(X509_get0_notAfter(next), &this_s)) continue;
        if (this_s < 0 || (uint64_t)this_s < end_s) end_s = this_s < 0 ? 0 : (uint64_t)this_s;
    }
    BIO_free(text);
    ERR_clear_error();
    secret_wipe(data, size); /* the file may also contain a private key */
    free(data);
    if (end_s == UINT64_MAX) return fail(diag, TALLY_E_MALFORMED, "%s: %s", path, fault.text);
    *ret_end_s = end_s;
    return TALLY_OK;
}

enum tally_err pem_root_digest(const struct pem_root *root, struct tally_hash *ret_digest)
{
    unsigned char *der = NULL;
    const int size = i2d_X509(root->certificate, &der);

    return hash_der(der, size, ret_digest);
}

static enum tally_err key_of(const X509 *certificate, struct pem_key **ret_key,
                             struct tally_diag *diag)
{
    EVP_PKEY *key = X509_get0_pubkey(certificate);

    if (key == NULL || EVP_PKEY_up_ref(key) != 1) {
        ERR_clear_error();
        return fail(diag, TALLY_E_MALFORMED, "the certificate's public key cannot be decoded");
    }
    return make_key(key, ret_key, diag);
}

struct bytes pem_file_self_signed(const char *path, struct arena *arena)
{
    BIO *file = path == NULL ? NULL : BIO_new_file(path, "r"), *text = BIO_new(BIO_s_mem());
    X509 *first = file == NULL ? NULL : PEM_read_bio_X509(file, NULL, pem_no_passphrase, NULL);
    struct bytes pem = {0};

    if (first != NULL && text != NULL && X509_self_signed(first, 1) == 1 &&
        PEM_write_bio_X509(text, first) == 1) {
        char *data = NULL;
        const long size = BIO_get_mem_data(text, &data);

        pem = arena_copy(arena, bytes_of(data, (size_t)size));
    }
    X509_free(first);
    BIO_free(text);
    BIO_free(file);
    ERR_clear_error();
    return pem;
}

enum tally_err pem_certificate_key(struct bytes certificate, uint64_t now_s,
                                   struct pem_key **ret_key, bool *ret_valid,
                                   struct tally_diag *diag)
{
    X509 *decoded = decode(certificate);

    if (decoded == NULL)
        return fail(diag, TALLY_E_MALFORMED, "a certificate cannot be decoded");
    *ret_valid = validity_compare(X509_get0_notBefore(decoded), now_s) < 0 &&
                 validity_compare(X509_get0_notAfter(decoded), now_s) > 0;
    const enum tally_err err = key_of(decoded, ret_key, diag);
    X509_free(decoded);
    return err;
}

/* Verify the chain once, with or without checking times. Returns an X509_V_ code. */
static int try_chain(const struct pem_root *root, X509 *leaf, STACK_OF(X509) * others,
                     uint64_t now_s, bool with_time)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    int code = X509_V_ERR_OUT_OF_MEM;

    if (store != NULL && context != NULL &&
        X509_STORE_add_cert(store, root->certificate) == 1 &&
        X509_STORE_CTX_init(context, store, leaf, others) == 1) {
        X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(context);

        X509_VERIFY_PARAM_set_auth_level(param, SECURITY_LEVEL);
        X509_VERIFY_PARAM_set_depth(param, PEM_CHAIN_MAX);
        (void)X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_PARTIAL_CHAIN);
        if (with_time) /* a time that is set wins over NO_CHECK_TIME */
            X509_VERIFY_PARAM_set_time(param, (time_t)now_s);
        else
            (void)X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_NO_CHECK_TIME);
        if (X509_verify_cert(context) == 1)
            code = X509_V_OK;
        else
            code = X509_STORE_CTX_get_error(context);
    }
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    ERR_clear_error();
    return code;
}

/* A certificate of a web server under the same root must not sign models. */
static bool may_sign(X509 *leaf)
{
    const bool signs = (X509_get_key_usage(leaf) & KU_DIGITAL_SIGNATURE) != 0;

    return signs && (X509_get_extended_key_usage(leaf) & XKU_CODE_SIGN) != 0;
}

static enum tally_err check_chain(const struct pem_root *root, X509 *leaf,
                                  STACK_OF(X509) * others, uint64_t now_s, bool *ret_valid,
                                  struct tally_diag *diag)
{
    int code = try_chain(root, leaf, others, now_s, true);

    *ret_valid = code == X509_V_OK;
    if (code != X509_V_OK) code = try_chain(root, leaf, others, now_s, false);
    if (code == X509_V_ERR_OUT_OF_MEM) return TALLY_E_NO_MEMORY;
    if (code != X509_V_OK)
        return fail(diag, TALLY_E_SIGNATURE,
                    "the signer's certificate does not chain to the root certificate: %s",
                    X509_verify_cert_error_string(code));
    if (may_sign(leaf)) return TALLY_OK;
    return fail(diag, TALLY_E_SIGNATURE,
                "the signer's certificate is not valid for code signing");
}

enum tally_err pem_chain_key(const struct pem_root *root, const struct bytes *certificates,
                             size_t count, uint64_t now_s, struct pem_key **ret_key,
                             bool *ret_valid, struct tally_diag *diag)
{
    STACK_OF(X509) *chain = sk_X509_new_null();
    enum tally_err err =
        chain == NULL ? TALLY_E_NO_MEMORY : push_all(certificates, count, chain, diag);
    X509 *leaf = sk_X509_value(chain, 0);

    for (int i = 0; i < sk_X509_num(root->others) && err == TALLY_OK; i++) {
        X509 *other = sk_X509_value(root->others, i);

        if (X509_up_ref(other) != 1 || sk_X509_push(chain, other) == 0) err = TALLY_E_NO_MEMORY;
    }
    if (err == TALLY_OK) err = check_chain(root, leaf, chain, now_s, ret_valid, diag);
    if (err == TALLY_OK) err = key_of(leaf, ret_key, diag);
    sk_X509_pop_free(chain, X509_free);
    return err;
}
