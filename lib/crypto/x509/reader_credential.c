/* The credential is the base64 of a signed part and its signature. The signed part has a tag,
 * the expiry, the origin and the DER certificate. The tag separates it from what the same key
 * signs in TLS. */
#include "crypto/x509/reader_credential.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/text/base64.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "crypto/x509/pem.h"

#define MALFORMED "the credential is malformed, or its signature is invalid"

static const char tag[] = "tally reader credential v1";

enum {
    PREFIX_SIZE = sizeof READER_CREDENTIAL_PREFIX - 1,
    DECODED_MAX = (READER_CREDENTIAL_SIZE - PREFIX_SIZE - 1) / 4 * 3,
    SECURITY_LEVEL = 2, /* as on a node */
};

/* ---- signing ---- */

static bool put_certificate(struct bytes_writer *writer, const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    X509 *cert = bio == NULL ? NULL : PEM_read_bio_X509(bio, NULL, pem_no_passphrase, NULL);
    uint8_t *der = NULL;
    const int size = cert == NULL ? 0 : i2d_X509(cert, &der);
    const bool good = size > 0 && size < DECODED_MAX;

    if (good) bytes_put_sized(writer, bytes_of(der, (size_t)size), 2);
    OPENSSL_free(der);
    X509_free(cert);
    BIO_free(bio);
    return good;
}

static bool put_signature(struct bytes_writer *writer, const char *pem)
{
    BIO *bio = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key =
        bio == NULL ? NULL : PEM_read_bio_PrivateKey(bio, NULL, pem_no_passphrase, NULL);
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    uint8_t signature[DECODED_MAX];
    size_t size = sizeof signature;
    const bool good = key != NULL && context != NULL &&
                      EVP_DigestSignInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
                      EVP_DigestSign(context, signature, &size, writer->data, writer->at) == 1;

    if (good) bytes_put(writer, signature, size);
    EVP_MD_CTX_free(context);
    EVP_PKEY_free(key);
    BIO_free(bio);
    return good;
}

bool reader_credential_sign(const char *certificate, const char *key, const char *origin,
                            uint64_t now_s, char ret_text[READER_CREDENTIAL_SIZE])
{
    uint8_t data[DECODED_MAX];
    struct bytes_writer writer = bytes_writer(data, sizeof data);

    bytes_put(&writer, tag, sizeof tag);
    bytes_put_u64(&writer, now_s + READER_CREDENTIAL_LIFE_S);
    bytes_put_sized(&writer, text_bytes(origin), 2);
    const bool good =
        put_certificate(&writer, certificate) && put_signature(&writer, key) && !writer.bad;

    if (good) {
        memcpy(ret_text, READER_CREDENTIAL_PREFIX, PREFIX_SIZE);
        base64_encode(data, writer.at, ret_text + PREFIX_SIZE);
        ret_text[PREFIX_SIZE + BASE64_TEXT_SIZE(writer.at)] = '\0';
    }
    secret_wipe(data, sizeof data);
    ERR_clear_error();
    return good;
}

/* ---- verifying ---- */

static bool add_authorities(X509_STORE *store, struct bytes pem)
{
    BIO *bio = pem.size == 0 ? NULL : BIO_new_mem_buf(pem.data, (int)pem.size);
    STACK_OF(X509_INFO) *items =
        bio == NULL ? NULL : PEM_X509_INFO_read_bio(bio, NULL, pem_no_passphrase, NULL);
    bool good = items != NULL;

    for (int i = 0; i < sk_X509_INFO_num(items) && good; i++) {
        X509 *cert = sk_X509_INFO_value(items, i)->x509;

        good = cert == NULL || X509_STORE_add_cert(store, cert) == 1;
    }
    sk_X509_INFO_pop_free(items, X509_INFO_free);
    BIO_free(bio);
    return good;
}

static const char *check_issuer(X509 *cert, struct bytes authorities, uint64_t now_s)
{
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    const char *refusal = "the ledger does not admit the certificate; ask for a new one";

    if (store != NULL && context != NULL && add_authorities(store, authorities) &&
        X509_STORE_CTX_init(context, store, cert, NULL) == 1 &&
        X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_CLIENT) == 1) {
        X509_STORE_CTX_set_flags(context, X509_V_FLAG_PARTIAL_CHAIN);
        X509_STORE_CTX_set_time(context, 0, (time_t)now_s);
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context), SECURITY_LEVEL);
        if (X509_verify_cert(context) == 1)
            refusal = NULL;
        else if (X509_STORE_CTX_get_error(context) == X509_V_ERR_CERT_HAS_EXPIRED)
            refusal = "the certificate has expired; ask for a new one";
    }
    X509_STORE_CTX_free(context);
    X509_STORE_free(store);
    return refusal;
}

static bool is_signed(const X509 *cert, struct bytes message, struct bytes signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    const bool good =
        context != NULL &&
        EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL, X509_get0_pubkey(cert)) == 1 &&
        EVP_DigestVerify(context, signature.data, signature.size, message.data, message.size) ==
            1;

    EVP_MD_CTX_free(context);
    return good;
}

static bool names_level(const X509 *cert)
{
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    const GENERAL_NAME *first = sk_GENERAL_NAME_value(names, 0);
    struct bytes name = {0};

    if (first != NULL && first->type == GEN_URI)
        name = bytes_of(ASN1_STRING_get0_data(first->d.ia5),
                        (size_t)ASN1_STRING_length(first->d.ia5));
    const bool found = bytes_equal(name, text_bytes("tally:full")) ||
                       bytes_equal(name, text_bytes("tally:gate"));

    GENERAL_NAMES_free(names);
    return found;
}

const char *reader_credential_verify(const char *text, struct bytes authorities, uint64_t now_s,
                                     struct reader_credential *ret_credential)
{
    uint8_t data[DECODED_MAX];

    *ret_credential = (struct reader_credential){.origin = ""};
    if (!text_begins(text, READER_CREDENTIAL_PREFIX)) return MALFORMED;
    text += PREFIX_SIZE;
    const size_t size = base64_decoded_size(text, strlen(text));

    if (size > sizeof data || !base64_decode(text, strlen(text), data)) return MALFORMED;
    struct bytes_reader reader = bytes_reader(data, size);
    const uint8_t *given_tag = bytes_get(&reader, sizeof tag);
    const uint64_t until_s = bytes_get_u64(&reader);
    const struct bytes origin = bytes_get_sized(&reader, 2);
    struct bytes der = bytes_get_sized(&reader, 2);

    if (reader.bad || memcmp(given_tag, tag, sizeof tag) != 0 || origin.size == 0 ||
        origin.size >= READER_ORIGIN_SIZE)
        return MALFORMED;
    if (until_s <= now_s || until_s > now_s + UINT64_C(2) * READER_CREDENTIAL_LIFE_S)
        return "the credential has expired or is not valid yet; check both clocks";
    memcpy(ret_credential->origin, origin.data, origin.size);
    X509 *cert = d2i_X509(NULL, &der.data, (long)der.size);
    /* The issuer comes first, so that a stranger's key is never used. */
    const char *refusal = cert == NULL ? MALFORMED : check_issuer(cert, authorities, now_s);

    if (refusal == NULL && !is_signed(cert, bytes_of(data, reader.at),
                                      bytes_of(data + reader.at, size - reader.at)))
        refusal = MALFORMED;
    if (refusal == NULL &&
        !(names_level(cert) && issuer_describe(cert, &ret_credential->reader)))
        refusal = "the certificate is not from 'tally reader'; set TALLY_LOG_TOKEN_FILE";
    X509_free(cert);
    ERR_clear_error();
    return refusal;
}
