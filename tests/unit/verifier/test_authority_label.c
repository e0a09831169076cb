/* Goal: the WebAssembly modules label a certificate authority exactly as OpenSSL does. Method:
 * their source is compiled here under another name, and both label the same certificates. */
#include <check.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/count.h"
#include "base/text/text.h"
#include "crypto/x509/issuer.h"
#include "support/check_main.h"

bool module_label(struct bytes certificates, size_t n, char ret_label[AUTHORITY_LABEL_SIZE]);
#define authority_label module_label
#define exit            _exit /* the child must not run the handlers of the test program */
#include "verifier/platform/authority.c" /* NOLINT(bugprone-suspicious-include) */
#undef authority_label
#undef exit

/* NULL gives a subject without a common name. */
static void put_certificate(BIO *to, const char *name, long version)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    X509_NAME *subject = X509_get_subject_name(certificate);
    const char *const fields[][2] = {{"O", "Acme"}, {"CN", name}, {"CN", "second"}};

    for (size_t i = 0; i < COUNT(fields) && fields[i][1] != NULL; i++)
        ck_assert(X509_NAME_add_entry_by_txt(subject, fields[i][0], V_ASN1_UTF8STRING,
                                             (const uint8_t *)fields[i][1], -1, -1, 0));
    ck_assert(X509_NAME_add_entry_by_txt(X509_get_issuer_name(certificate), "CN", MBSTRING_ASC,
                                         (const uint8_t *)"issuer", -1, -1, 0));
    ck_assert(X509_set_version(certificate, version) && X509_set_pubkey(certificate, key) &&
              X509_gmtime_adj(X509_getm_notBefore(certificate), 0) &&
              X509_gmtime_adj(X509_getm_notAfter(certificate), 1) &&
              X509_sign(certificate, key, EVP_sha256()) && PEM_write_bio_X509(to, certificate));
    X509_free(certificate);
    EVP_PKEY_free(key);
}

START_TEST(both_give_the_same_labels)
{
    static const char *const names[] = {
        "readers of acme", NULL, "Pr\xc3\xbc\x66\x65r\n",
        "a name that is longer than the sixty-four bytes which a label has for it"};
    char own[AUTHORITY_LABEL_SIZE], other[AUTHORITY_LABEL_SIZE], *text = NULL;
    BIO *pem = BIO_new(BIO_s_mem());

    for (size_t i = 0; i < COUNT(names); i++)
        put_certificate(pem, names[i], i % 2 == 0 ? 2 : 0);
    const size_t size = (size_t)BIO_get_mem_data(pem, &text);

    for (size_t n = 0; n < COUNT(names); n++) {
        ck_assert(module_label(bytes_of(text, size), n, own));
        ck_assert(authority_label(bytes_of(text, size), n, other));
        ck_assert_str_eq(own, other);
    }
    ck_assert(!module_label(bytes_of(text, size), COUNT(names), own));
    ck_assert(!module_label((struct bytes){0}, 0, own));
    BIO_free(pem);
}
END_TEST

START_TEST(another_form_ends_the_module)
{
    static const char *const texts[] = {
        "a comment\n", "-----BEGIN CERTIFICATE-----\nMAA=\n",
        "-----BEGIN CERTIFICATE-----\nMIL//w==\n-----END CERTIFICATE-----\n"};
    char label[AUTHORITY_LABEL_SIZE];
    int status = 0;

    ck_assert_int_eq(fflush(NULL), 0);
    const pid_t child = fork();

    if (child == 0) _exit(module_label(text_bytes(texts[_i]), 0, label) ? 0 : 1);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFEXITED(status) && WEXITSTATUS(status) == TALLY_E_LEVEL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("authority_label");
    TCase *cases = tcase_create("cases");

    tcase_add_test(cases, both_give_the_same_labels);
    tcase_add_loop_test(cases, another_form_ends_the_module, 0, 3);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
