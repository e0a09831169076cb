/* Goal: a signature counts only if the key or root of the caller made it, with the hash of its
 * curve, over exactly this type and payload. Method: keys, chains and envelopes made by
 * libcrypto; each row is an honest document with one thing changed. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "artifact/statements/attest.h"
#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/signer.h"

static const char zeros[] = "0000000000000000000000000000000000000000000000000000000000000000";

static struct arena *arena;
static struct tally_diag diag;

static void begin(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    signer_open(arena);
    diag.text[0] = '\0';
}

static void end(void)
{
    signer_close();
    arena_close(arena);
}

static const char *statement(void)
{
    return signer_statement("https://example.org/p/v1", "f", zeros);
}

static enum tally_err read_text(const char *text, struct attest_view *view)
{
    return attest_read(bytes_of(text, strlen(text)), arena, view, &diag);
}

/* The document against a key. */
static enum tally_err with_key(const char *text, struct bytes pem, struct dsse_result *result)
{
    struct dsse_trust trust = {.now_s = SIGNER_NOW_S};
    struct attest_view view;
    struct pem_key *key = NULL;

    ck_assert_msg(read_text(text, &view) == TALLY_OK, "%s", diag.text);
    ck_assert_msg(pem_key_parse(pem, &key, &diag) == TALLY_OK, "%s", diag.text);
    trust.key = key;
    const enum tally_err err = dsse_verify(&view.envelope, &trust, arena, result, &diag);
    pem_key_free(key);
    return err;
}

static enum tally_err with_root(const char *text, X509 *certificate, uint64_t now_s,
                                struct dsse_result *result)
{
    struct dsse_trust trust = {.now_s = now_s};
    struct attest_view view;
    struct pem_root *root = NULL;

    ck_assert_msg(read_text(text, &view) == TALLY_OK, "%s", diag.text);
    ck_assert_int_eq(pem_root_parse(signer_certificate_pem(certificate), &root, &diag),
                     TALLY_OK);
    trust.root = root;
    const enum tally_err err = dsse_verify(&view.envelope, &trust, arena, result, &diag);
    pem_root_free(root);
    return err;
}

/* Each kind of key verifies with its own hash, and with no other. */
START_TEST(hash_of_the_curve)
{
    static const struct {
        const char *kind, *hash;
        bool good;
    } rows[] = {
        {"P-256", "SHA256", true},  {"P-256", "SHA384", false}, {"P-384", "SHA384", true},
        {"P-384", "SHA256", false}, {"P-521", "SHA512", true},  {"P-521", "SHA256", false},
        {"ED25519", NULL, true},
    };

    begin();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        EVP_PKEY *key = signer_key(rows[i].kind);
        const struct bytes sig =
            signer_sign_payload(key, rows[i].hash, SIGNER_TYPE, statement());
        const char *text = signer_envelope(SIGNER_TYPE, statement(), &sig, 1);
        struct dsse_result result = {0};

        ck_assert_msg(with_key(text, signer_public(key), &result) ==
                          (rows[i].good ? TALLY_OK : TALLY_E_SIGNATURE),
                      "row %zu: %s", i, diag.text);
        ck_assert_uint_eq(result.verified, rows[i].good ? 1 : 0);
        if (!rows[i].good && strcmp(rows[i].hash, "SHA256") == 0)
            ck_assert_ptr_nonnull(strstr(diag.text, "signed the document with SHA-256"));
    }
    end();
}
END_TEST

START_TEST(what_is_signed)
{
    struct dsse_result result;

    begin();
    EVP_PKEY *key = signer_key("P-256"), *other = signer_key("P-256");
    const char *payload = statement(), *changed = signer_statement("https://x.org", "f", zeros);
    const struct bytes good = signer_sign_payload(key, "SHA256", SIGNER_TYPE, payload);
    const struct bytes typed = signer_sign_payload(key, "SHA256", "text/plain", payload);
    const struct bytes both[] = {signer_sign_payload(other, "SHA256", SIGNER_TYPE, payload),
                                 good};
    const struct bytes pem = signer_public(key);

    ck_assert_int_eq(with_key(signer_envelope(SIGNER_TYPE, payload, &good, 1), pem, &result),
                     TALLY_OK);
    ck_assert_int_eq(with_key(signer_envelope(SIGNER_TYPE, changed, &good, 1), pem, &result),
                     TALLY_E_SIGNATURE);
    ck_assert_int_eq(with_key(signer_envelope(SIGNER_TYPE, payload, &typed, 1), pem, &result),
                     TALLY_E_SIGNATURE);
    ck_assert_int_eq(with_key(signer_envelope(SIGNER_TYPE, payload, &good, 1),
                              signer_public(other), &result),
                     TALLY_E_SIGNATURE);
    /* Of several signatures one suffices; how many there are is told. */
    ck_assert_int_eq(with_key(signer_envelope(SIGNER_TYPE, payload, both, 2), pem, &result),
                     TALLY_OK);
    ck_assert_uint_eq(result.verified, 1);
    ck_assert_int_eq(with_key(signer_envelope(SIGNER_TYPE, payload, both, 1), pem, &result),
                     TALLY_E_SIGNATURE);
    end();
}
END_TEST

/* The encoding of the DSSE protocol, with its own example. */
START_TEST(encoding)
{
    begin();
    const struct bytes pae =
        dsse_pae("http://example.com/HelloWorld", bytes_of("hello world", 11), arena);
    const char want[] = "DSSEv1 29 http://example.com/HelloWorld 11 hello world";

    ck_assert(bytes_equal(pae, bytes_of(want, sizeof want - 1)));
    end();
}
END_TEST

/* model_signing 0.2 signed this text, b'...' and all, with SHA-256 on every curve. It is
 * written as Python printed it. */
START_TEST(encoding_of_old_models)
{
    static const char payload[] =
        "{\n \"_type\": \"https://in-toto.io/Statement/v1\",\n \"subject\": [{\"name\": "
        "\"it's\", "
        "\"digest\": {\"sha256\": "
        "\"0000000000000000000000000000000000000000000000000000000000000000\"}}],\n "
        "\"predicateType\": \"https://model_signing/Digests/v0.1\",\n \"predicate\": "
        "{\"unused\": \"tab\\tand \\u00e9\"}\n}";
    static const char signed_text[] =
        "DSSEV1 28 application/vnd.in-toto+json 270 b'{\\n \"_type\": "
        "\"https://in-toto.io/Statement/v1\",\\n \"subject\": [{\"name\": \"it\\'s\", "
        "\"digest\": {\"sha256\": "
        "\"0000000000000000000000000000000000000000000000000000000000000000\"}}],\\n "
        "\"predicateType\": \"https://model_signing/Digests/v0.1\",\\n \"predicate\": "
        "{\"unused\": \"tab\\\\tand \\\\u00e9\"}\\n}'";
    static const char *const curves[] = {"P-256", "P-384"};
    struct dsse_result result;

    begin();
    for (size_t i = 0; i < 2; i++) {
        EVP_PKEY *key = signer_key(curves[i]);
        const struct bytes sig = signer_sign_text(key, "SHA256", signed_text);
        const char *text = signer_envelope(SIGNER_TYPE, payload, &sig, 1);

        ck_assert_msg(with_key(text, signer_public(key), &result) == TALLY_OK, "%s", diag.text);
        ck_assert_ptr_nonnull(strstr(result.kind, "before 0.3"));
        ck_assert_int_eq(with_key(text, signer_public(signer_key(curves[i])), &result),
                         TALLY_E_SIGNATURE);
    }
    end();
}
END_TEST

/* ---- certificates -------------------------------------------------------------------- */

static struct bytes chain[3];
static EVP_PKEY *leaf_key;

/* A root, one below it and a leaf. */
static X509 *make_chain(int64_t from_s, int64_t to_s, const char *use, X509 **ret_middle)
{
    const int64_t old = SIGNER_NOW_S - 100 * SIGNER_DAY_S, late = SIGNER_NOW_S + SIGNER_DAY_S;
    EVP_PKEY *root_key = signer_key("P-384"), *middle_key = signer_key("P-256");

    leaf_key = signer_key("P-256");
    X509 *root = signer_certificate(
        &(struct signer_certificate){"root", root_key, NULL, root_key, old, late, true, NULL});
    X509 *middle = signer_certificate(&(struct signer_certificate){
        "middle", middle_key, root, root_key, old, late, true, NULL});
    X509 *leaf = signer_certificate(&(struct signer_certificate){
        "leaf", leaf_key, middle, middle_key, from_s, to_s, false, use});

    chain[0] = signer_certificate_der(leaf);
    chain[1] = signer_certificate_der(middle);
    if (ret_middle != NULL) *ret_middle = middle;
    return root;
}

static const char *bundle(EVP_PKEY *key, uint32_t count)
{
    const struct bytes sig = signer_sign_payload(key, "SHA256", SIGNER_TYPE, statement());

    return signer_bundle(signer_envelope(SIGNER_TYPE, statement(), &sig, 1), chain, count);
}

START_TEST(chains)
{
    const int64_t from = SIGNER_NOW_S - 600, to = SIGNER_NOW_S + 600;
    struct dsse_result result;
    X509 *middle = NULL;

    begin();
    X509 *stranger = make_chain(from, to, "codeSigning", NULL);
    X509 *root = make_chain(from, to, "codeSigning", &middle);
    ck_assert_msg(with_root(bundle(leaf_key, 2), root, SIGNER_NOW_S, &result) == TALLY_OK, "%s",
                  diag.text);
    ck_assert(!result.time_unproven);
    /* One may trust a certificate below the root; no other root will do, nor a gap. */
    ck_assert_int_eq(with_root(bundle(leaf_key, 2), middle, SIGNER_NOW_S, &result), TALLY_OK);
    ck_assert_int_eq(with_root(bundle(leaf_key, 2), stranger, SIGNER_NOW_S, &result),
                     TALLY_E_SIGNATURE);
    ck_assert_int_eq(with_root(bundle(leaf_key, 1), root, SIGNER_NOW_S, &result),
                     TALLY_E_SIGNATURE);
    ck_assert_int_eq(with_root(bundle(leaf_key, 0), root, SIGNER_NOW_S, &result),
                     TALLY_E_SIGNATURE);
    /* The certificate is honest, and another key signed. */
    ck_assert_int_eq(with_root(bundle(signer_key("P-256"), 2), root, SIGNER_NOW_S, &result),
                     TALLY_E_SIGNATURE);
    /* A root that a bundle brings along itself is not trusted. */
    chain[2] = signer_certificate_der(root);
    ck_assert_int_eq(with_root(bundle(leaf_key, 3), stranger, SIGNER_NOW_S, &result),
                     TALLY_E_SIGNATURE);
    end();
}
END_TEST

/* The envelope with "cert": a PEM text, beside its only signature, as slsa-github-generator
 * writes it. */
static const char *with_certificate(const char *envelope, const char *pem)
{
    char text[16 * 1024];
    size_t size = 0;

    ck_assert_uint_lt(strlen(envelope) + 2 * strlen(pem), sizeof text);
    size = (size_t)snprintf(text, sizeof text, "%.*s,\"cert\":\"", (int)strlen(envelope) - 3,
                            envelope);
    for (; *pem != '\0'; pem++) {
        if (*pem == '\n') text[size++] = '\\';
        text[size++] = *pem == '\n' ? 'n' : *pem;
    }
    (void)snprintf(text + size, sizeof text - size, "\"}]}");
    return (const char *)arena_copy(arena, bytes_of(text, strlen(text))).data;
}

START_TEST(certificate_beside_a_signature)
{
    const int64_t from = SIGNER_NOW_S - 600, to = SIGNER_NOW_S + 600;
    struct dsse_result result;
    X509 *middle = NULL;
    char both[8192];

    begin();
    X509 *root = make_chain(from, to, "codeSigning", &middle);
    const struct bytes sig = signer_sign_payload(leaf_key, "SHA256", SIGNER_TYPE, statement());
    const char *envelope = signer_envelope(SIGNER_TYPE, statement(), &sig, 1);
    const struct bytes leaf_pem = signer_pem(chain[0]);
    const char *text = with_certificate(envelope, (const char *)leaf_pem.data);

    ck_assert_msg(with_root(text, middle, SIGNER_NOW_S, &result) == TALLY_OK, "%s", diag.text);
    ck_assert(!result.time_unproven);
    ck_assert_int_eq(with_root(text, root, SIGNER_NOW_S, &result), TALLY_E_SIGNATURE);
    ck_assert_int_eq(with_root(text, middle, (uint64_t)to + 1, &result), TALLY_OK);
    ck_assert(result.time_unproven);
    (void)snprintf(both, sizeof both, "%s%s", (const char *)leaf_pem.data,
                   (const char *)signer_certificate_pem(middle).data);
    ck_assert_int_eq(with_root(with_certificate(envelope, both), root, SIGNER_NOW_S, &result),
                     TALLY_OK);
    ck_assert_int_eq(
        read_text(with_certificate(
                      envelope, "-----BEGIN CERTIFICATE-----\n?\n-----END CERTIFICATE-----\n"),
                  &(struct attest_view){0}),
        TALLY_E_MALFORMED);
    end();
}
END_TEST

/* The bundle of cosign before 3.0: the envelope and the certificate in base64. */
START_TEST(old_cosign_bundle)
{
    const int64_t from = SIGNER_NOW_S - 600, to = SIGNER_NOW_S + 600;
    struct dsse_result result;
    X509 *middle = NULL;

    begin();
    (void)make_chain(from, to, "codeSigning", &middle);
    const struct bytes sig = signer_sign_payload(leaf_key, "SHA256", SIGNER_TYPE, statement());
    const char *text = signer_cosign_bundle(signer_envelope(SIGNER_TYPE, statement(), &sig, 1),
                                            signer_pem(chain[0]));
    ck_assert_msg(with_root(text, middle, SIGNER_NOW_S, &result) == TALLY_OK, "%s", diag.text);
    ck_assert_int_eq(with_key(text, signer_public(leaf_key), &result), TALLY_OK);
    ck_assert_int_eq(with_key(text, signer_public(signer_key("P-256")), &result),
                     TALLY_E_SIGNATURE);
    end();
}
END_TEST

/* A bundle of a keyless signer has his certificate alone: those between come with the root. */
START_TEST(root_with_its_chain)
{
    const int64_t from = SIGNER_NOW_S - 600, to = SIGNER_NOW_S + 600;
    struct dsse_trust trust = {.now_s = SIGNER_NOW_S};
    struct dsse_result result;
    struct pem_root *trusted = NULL;
    struct tally_hash with_chain, alone;
    struct attest_view view;
    X509 *middle = NULL;
    char both[8192];

    begin();
    X509 *stranger = make_chain(from, to, "codeSigning", NULL);
    X509 *root = make_chain(from, to, "codeSigning", &middle);
    (void)snprintf(both, sizeof both, "%s%s", (const char *)signer_certificate_pem(middle).data,
                   (const char *)signer_certificate_pem(root).data);
    ck_assert_msg(pem_root_parse(bytes_of(both, strlen(both)), &trusted, &diag) == TALLY_OK,
                  "%s", diag.text);
    ck_assert_int_eq(pem_root_digest(trusted, &with_chain), TALLY_OK);
    trust.root = trusted;
    ck_assert_int_eq(read_text(bundle(leaf_key, 1), &view), TALLY_OK);
    ck_assert_int_eq(dsse_verify(&view.envelope, &trust, arena, &result, &diag), TALLY_OK);
    pem_root_free(trusted);
    ck_assert_int_eq(pem_root_parse(signer_certificate_pem(root), &trusted, &diag), TALLY_OK);
    ck_assert_int_eq(pem_root_digest(trusted, &alone), TALLY_OK);
    ck_assert(hash_equal(&with_chain, &alone));
    pem_root_free(trusted);
    /* Which of two that do not know each other would be trusted? */
    (void)snprintf(both, sizeof both, "%s%s", (const char *)signer_certificate_pem(middle).data,
                   (const char *)signer_certificate_pem(stranger).data);
    ck_assert_int_eq(pem_root_parse(bytes_of(both, strlen(both)), &trusted, &diag),
                     TALLY_E_MALFORMED);
    end();
}
END_TEST

START_TEST(times_and_uses)
{
    const int64_t from = SIGNER_NOW_S - 600, to = SIGNER_NOW_S + 600;
    struct dsse_result result;

    begin();
    X509 *root = make_chain(from, to, "codeSigning", NULL);
    ck_assert_int_eq(with_root(bundle(leaf_key, 2), root, (uint64_t)to + 1, &result), TALLY_OK);
    ck_assert(result.time_unproven);
    ck_assert_int_eq(with_root(bundle(leaf_key, 2), root, (uint64_t)from - 1, &result),
                     TALLY_OK);
    ck_assert(result.time_unproven);
    root = make_chain(from, to, NULL, NULL);
    ck_assert_int_eq(with_root(bundle(leaf_key, 2), root, SIGNER_NOW_S, &result), TALLY_OK);
    root = make_chain(from, to, "serverAuth", NULL);
    ck_assert_int_eq(with_root(bundle(leaf_key, 2), root, SIGNER_NOW_S, &result),
                     TALLY_E_SIGNATURE);
    ck_assert_ptr_nonnull(strstr(diag.text, "not valid for code signing"));
    end();
}
END_TEST

/* A key given by the caller, whose certificate is over, proves no time either. */
START_TEST(key_of_an_old_certificate)
{
    struct dsse_result result;

    begin();
    (void)make_chain(SIGNER_NOW_S - 1200, SIGNER_NOW_S - 600, "codeSigning", NULL);
    const char *text = bundle(leaf_key, 2);
    ck_assert_int_eq(with_key(text, signer_public(leaf_key), &result), TALLY_OK);
    ck_assert(result.time_unproven);
    ck_assert_int_eq(with_key(bundle(leaf_key, 0), signer_public(leaf_key), &result), TALLY_OK);
    ck_assert(!result.time_unproven);
    ck_assert_int_eq(with_key(text, signer_public(signer_key("P-256")), &result),
                     TALLY_E_SIGNATURE);
    end();
}
END_TEST

/* ---- PEM ----------------------------------------------------------------------------- */

START_TEST(keys_refused)
{
    struct pem_key *key = NULL;
    struct pem_root *root = NULL;
    char twice[4096];

    begin();
    const struct bytes good = signer_public(signer_key("P-256"));
    (void)snprintf(twice, sizeof twice, "%s%s", (const char *)good.data,
                   (const char *)good.data);
    ck_assert_int_eq(pem_key_parse(bytes_of("", 0), &key, &diag), TALLY_E_MALFORMED);
    ck_assert_int_eq(pem_key_parse(bytes_of(twice, strlen(twice)), &key, &diag),
                     TALLY_E_MALFORMED);
    ck_assert_int_eq(pem_key_parse(signer_public(signer_key("RSA")), &key, &diag),
                     TALLY_E_INVALID);
    ck_assert_int_eq(pem_root_parse(good, &root, &diag), TALLY_E_MALFORMED);
    ck_assert_int_eq(pem_key_parse(good, &key, &diag), TALLY_OK);
    pem_key_free(key);
    end();
}
END_TEST

/* URL-safe base64 is the other alphabet that DSSE allows. */
START_TEST(url_safe_alphabet)
{
    struct dsse_result result;
    char *text = NULL;

    begin();
    EVP_PKEY *key = signer_key("P-256");
    do { /* until the signature has a digit that differs */
        const struct bytes sig = signer_sign_payload(key, "SHA256", SIGNER_TYPE, statement());
        const char *made = signer_envelope(SIGNER_TYPE, statement(), &sig, 1);

        text = strstr(made, "\"sig\"") + 7;
    } while (strpbrk(text, "+") == NULL);
    const size_t size = strcspn(text, "\"");
    for (size_t i = 0; i < size; i++) {
        if (text[i] == '+') text[i] = '-';
        if (text[i] == '/') text[i] = '_';
    }
    while (strncmp(text, "{\"payload\"", 10) != 0) text--;
    ck_assert_int_eq(with_key(text, signer_public(key), &result), TALLY_OK);
    end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("attest");
    TCase *tcase = tcase_create("attest");

    tcase_add_test(tcase, hash_of_the_curve);
    tcase_add_test(tcase, what_is_signed);
    tcase_add_test(tcase, encoding);
    tcase_add_test(tcase, encoding_of_old_models);
    tcase_add_test(tcase, chains);
    tcase_add_test(tcase, certificate_beside_a_signature);
    tcase_add_test(tcase, old_cosign_bundle);
    tcase_add_test(tcase, root_with_its_chain);
    tcase_add_test(tcase, times_and_uses);
    tcase_add_test(tcase, key_of_an_old_certificate);
    tcase_add_test(tcase, keys_refused);
    tcase_add_test(tcase, url_safe_alphabet);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
