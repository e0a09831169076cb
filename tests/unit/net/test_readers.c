/* readers: the access levels that certificates from other authorities get, and reloading. */
#include <check.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config/node_config.h"
#include "crypto/x509/issuer.h"
#include "net/readers.h"
#include "run/serve/access.h"
#include "support/check_main.h"

enum { NOW = 1800000000, HOUR = 3600 };

struct party {
    EVP_PKEY *key;
    X509 *cert;
};

static char folder[32], ca_path[64], crl_path[64];
static struct party root, middle, leaf, other;
static struct node_config_reader rule;
static struct readers *readers;
static struct reader *reader;
static unsigned reloads, failures;

static void extend(X509 *cert, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);

    ck_assert_int_eq(X509_add_ext(cert, extension, -1), 1);
    X509_EXTENSION_free(extension);
}

/* `usage` is NULL for an authority. `parent` is NULL for a self-signed certificate. */
static struct party make(const char *name, const struct party *parent, const char *usage,
                         time_t end)
{
    static long serial;
    struct party own = {EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256"), X509_new()};

    if (parent == NULL) parent = &own;
    ck_assert(X509_set_version(own.cert, X509_VERSION_3) &&
              ASN1_INTEGER_set(X509_get_serialNumber(own.cert), ++serial) &&
              ASN1_TIME_set(X509_getm_notBefore(own.cert), NOW - HOUR) &&
              ASN1_TIME_set(X509_getm_notAfter(own.cert), end) &&
              X509_NAME_add_entry_by_txt(X509_get_subject_name(own.cert), "CN", MBSTRING_ASC,
                                         (const uint8_t *)name, -1, -1, 0) &&
              X509_set_issuer_name(own.cert, X509_get_subject_name(parent->cert)) &&
              X509_set_pubkey(own.cert, own.key));
    extend(own.cert, NID_basic_constraints, usage == NULL ? "CA:TRUE" : "CA:FALSE");
    if (usage != NULL) extend(own.cert, NID_ext_key_usage, usage);
    if (usage != NULL) extend(own.cert, NID_subject_alt_name, "DNS:ci.example,email:a@example");
    ck_assert_int_gt(X509_sign(own.cert, parent->key, EVP_sha256()), 0);
    return own;
}

static void write_ca(const struct party *party)
{
    FILE *file = fopen(ca_path, "we");

    ck_assert(file != NULL && PEM_write_X509(file, party->cert) && fclose(file) == 0);
}

/* Append a list that expires in an hour. */
static void add_list(const struct party *issuer, const struct party *revoked)
{
    X509_CRL *list = X509_CRL_new();
    ASN1_TIME *from = ASN1_TIME_set(NULL, NOW - HOUR), *until = ASN1_TIME_set(NULL, NOW + HOUR);
    FILE *file = fopen(crl_path, "ae");

    if (revoked != NULL) {
        X509_REVOKED *entry = X509_REVOKED_new();

        ck_assert(X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked->cert)) &&
                  X509_REVOKED_set_revocationDate(entry, from) &&
                  X509_CRL_add0_revoked(list, entry));
    }
    ck_assert(X509_CRL_set_issuer_name(list, X509_get_subject_name(issuer->cert)) &&
              X509_CRL_set1_lastUpdate(list, from) && X509_CRL_set1_nextUpdate(list, until) &&
              X509_CRL_sign(list, issuer->key, EVP_sha256()));
    ck_assert(file != NULL && PEM_write_X509_CRL(file, list) && fclose(file) == 0);
    ASN1_TIME_free(from);
    ASN1_TIME_free(until);
    X509_CRL_free(list);
    rule.crl.text = crl_path;
}

static void setup(void)
{
    (void)snprintf(folder, sizeof folder, "/tmp/tally-readers-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(ca_path, sizeof ca_path, "%s/ca", folder);
    (void)snprintf(crl_path, sizeof crl_path, "%s/crl", folder);
    root = make("root", NULL, NULL, NOW + 9 * HOUR);
    middle = make("middle", &root, NULL, NOW + 2 * HOUR);
    leaf = make("a \"b\"\n", &middle, "clientAuth", NOW + 3 * HOUR);
    other = (struct party){0};
    rule = (struct node_config_reader){.ca.text = ca_path, .access.text = "full"};
    readers = NULL;
    reader = NULL;
    reloads = failures = 0;
    write_ca(&root);
}

static void teardown(void)
{
    const struct party all[] = {root, middle, leaf, other};

    reader_close(reader);
    readers_close(readers);
    for (size_t i = 0; i < 4; i++) {
        EVP_PKEY_free(all[i].key);
        X509_free(all[i].cert);
    }
    (void)unlink(ca_path);
    (void)unlink(crl_path);
    (void)rmdir(folder);
}

/* Load the rule, and open a connection that presents `client` and then `issuer`. */
static void present(const struct party *client, const struct party *issuer)
{
    const struct config_maps rules = {.count = 1, .items = &rule};
    STACK_OF(X509) *chain = sk_X509_new_null();

    reader_close(reader);
    readers_close(readers);
    ck_assert_int_eq(readers_open(&rules, &readers, NULL), TALLY_OK);
    ck_assert(X509_add_cert(chain, client->cert, X509_ADD_FLAG_UP_REF) &&
              X509_add_cert(chain, issuer->cert, X509_ADD_FLAG_UP_REF));
    reader = reader_open(chain, "127.0.0.1:1");
}

static const char *verdict(uint64_t now_s)
{
    const struct reader_verdict found = readers_judge(readers, reader, now_s);

    return found.access == READER_FULL ? "admitted" : found.why;
}

static void count(void *context, uint32_t number, const char *error)
{
    (void)context, (void)number;
    ++*(error == NULL ? &reloads : &failures);
}

START_TEST(the_first_expiry_in_the_chain_ends_access)
{
    present(&leaf, &middle);
    ck_assert_str_eq(reader->name, "a__b__");
    ck_assert_str_eq(verdict(NOW + 2 * HOUR - 1), "admitted");
    ck_assert_str_eq(verdict(NOW + 2 * HOUR), "has expired");
    ck_assert_str_eq(verdict(NOW - 2 * HOUR), "is not valid yet");
}
END_TEST

START_TEST(only_clients_of_the_issuer_are_admitted)
{
    other = make("other",
                 _i == 0   ? NULL
                 : _i == 1 ? &leaf
                           : &middle,
                 _i == 2 ? "serverAuth" : "clientAuth", NOW + HOUR);
    write_ca(&middle);
    present(&other, &leaf);
    ck_assert_str_ne(verdict(NOW), "admitted");
}
END_TEST

START_TEST(one_certificate_can_be_listed)
{
    other = make("other", NULL, "clientAuth", NOW + HOUR);
    write_ca(&other);
    present(&other, &middle);
    ck_assert_str_eq(verdict(NOW), "admitted");
    present(&leaf, &other);
    ck_assert_str_ne(verdict(NOW), "admitted");
}
END_TEST

START_TEST(names_are_exact)
{
    static const char *const names[] = {"ci.example",     "a@example", "ci",
                                        "ci.example.com", "*.example", "middle"};
    const struct config_text name = {.text = names[_i]};

    rule.names = (struct config_texts){.count = 1, .items = &name};
    present(&leaf, &middle);
    ck_assert_str_eq(verdict(NOW), _i < 2 ? "admitted" : "has no name that the node lists");
}
END_TEST

START_TEST(every_issuer_needs_a_current_list)
{
    add_list(&root, NULL);
    present(&leaf, &middle);
    ck_assert_ptr_nonnull(strstr(verdict(NOW), "no current revocation list"));
    add_list(&middle, NULL);
    readers_reload(readers, count, NULL);
    ck_assert_str_eq(verdict(NOW), "admitted");
    ck_assert_ptr_nonnull(strstr(verdict(NOW + HOUR + 1), "no current revocation list"));
}
END_TEST

/* The list of `middle` has expired, or is missing in the first case. */
START_TEST(only_a_valid_certificate_meets_a_fault_of_the_node)
{
    enum { MISSING, VALID, REVOKED, ISSUER_REVOKED, EXPIRED, PURPOSE, NAME, FORGED };
    static const struct config_text name = {.text = "someone.else"};

    other = make("other", &middle, _i == PURPOSE ? "serverAuth" : "clientAuth",
                 _i == EXPIRED ? NOW : NOW + 2 * HOUR);
    if (_i == FORGED) ck_assert_int_gt(X509_sign(other.cert, other.key, EVP_sha256()), 0);
    if (_i == NAME) rule.names = (struct config_texts){.count = 1, .items = &name};
    add_list(&root, _i == ISSUER_REVOKED ? &middle : NULL);
    if (_i != MISSING) add_list(&middle, _i == REVOKED ? &other : &leaf);
    present(&other, &middle);
    const struct reader_verdict found = readers_judge(readers, reader, NOW + HOUR + 1);

    ck_assert_int_eq(found.access, READER_NONE);
    ck_assert_int_eq(found.withheld, _i <= VALID ? READER_FULL : READER_NONE);
    if (_i <= VALID)
        ck_assert_ptr_nonnull(strstr(found.fault, _i == VALID ? "expired" : "lacks"));
}
END_TEST

/* The rows are another authority's certificate, one of release 0.8.0, and a current one. */
START_TEST(the_time_of_issue_allows_for_back_dating)
{
    static const struct {
        const char *names;
        uint64_t issued_ms;
    } rows[] = {
        {"DNS:carol", (NOW - HOUR) * UINT64_C(1000)},
        {"URI:tally:full,URI:tally:reader:pad", (NOW + 23 * HOUR) * UINT64_C(1000)},
        {"URI:tally:full,URI:tally:reader:pad,URI:tally:issued:1234", 1234},
        {"URI:tally:full,URI:tally:reader:pad,URI:tally:issued:soon", 0},
    };

    other = make("other", &root, NULL, NOW + 2 * HOUR);
    extend(other.cert, NID_subject_alt_name, rows[_i].names);
    ck_assert_uint_eq(certificate_issued_ms(other.cert), rows[_i].issued_ms);
}
END_TEST

static enum tally_err ledger_says(void *context, uint64_t serial)
{
    (void)serial;
    return *(const enum tally_err *)context;
}

/* First the state is unreadable. In the second case it revokes, and the list is stale. */
START_TEST(the_ledger_is_asked_too)
{
    static enum tally_err answers[] = {TALLY_E_IO, TALLY_E_REVOKED};

    other = make("other", &root, NULL, NOW + 2 * HOUR);
    extend(other.cert, NID_subject_alt_name, "URI:tally:full");
    ck_assert_int_gt(X509_sign(other.cert, root.key, EVP_sha256()), 0);
    add_list(&root, NULL);
    present(&other, &root);
    readers_record(readers, (struct bytes){0}, ledger_says, &answers[_i]);
    const struct reader_verdict found =
        readers_judge(readers, reader, _i == 0 ? NOW : NOW + HOUR + 1);

    ck_assert_int_eq(found.access, READER_NONE);
    ck_assert_int_eq(found.withheld, _i == 0 ? READER_FULL : READER_NONE);
}
END_TEST

/* Rules are reloaded one by one, so one may know a revocation that the other does not. */
START_TEST(no_other_rule_hides_a_revocation)
{
    static const struct config_text name = {.text = "someone.else"};
    struct node_config_reader both[2];

    both[_i % 2] = rule;
    if (_i < 2) both[_i].names = (struct config_texts){.count = 1, .items = &name};
    add_list(&root, NULL);
    add_list(&middle, &leaf);
    both[1 - _i % 2] = rule;
    present(&leaf, &middle);
    readers_close(readers);
    ck_assert_int_eq(
        readers_open(&(struct config_maps){.count = 2, .items = both}, &readers, NULL),
        TALLY_OK);
    ck_assert_str_eq(verdict(NOW), "is revoked");
}
END_TEST

START_TEST(a_revoked_issuer_admits_nobody)
{
    add_list(&root, &middle);
    add_list(&middle, NULL);
    present(&leaf, &middle);
    ck_assert_str_eq(verdict(NOW), "is revoked");
}
END_TEST

START_TEST(an_intermediate_issuer_can_be_trusted_alone)
{
    write_ca(&middle);
    add_list(&middle, _i == 0 ? NULL : &leaf);
    present(&leaf, &middle);
    ck_assert_str_eq(verdict(NOW), _i == 0 ? "admitted" : "is revoked");
}
END_TEST

START_TEST(no_unusable_list_lifts_a_revocation)
{
    write_ca(&middle);
    add_list(&middle, &leaf);
    present(&leaf, &middle);
    const uint32_t checksum = readers_summary(readers).checksum;

    ck_assert_int_eq(_i < 2 ? truncate(crl_path, (off_t)_i * 100) : unlink(crl_path), 0);
    if (_i == 3) add_list(&root, NULL);
    readers_reload(readers, count, NULL);
    readers_reload(readers, count, NULL);
    ck_assert(reloads == 0 && failures == 1 && readers_summary(readers).checksum == checksum);
    ck_assert_str_eq(verdict(NOW), "is revoked");
}
END_TEST

START_TEST(every_other_kind_needs_full_access)
{
    for (int kind = 0; kind < 256; kind++) {
        const bool listed = kind == RPC_CHECK || kind == RPC_STATUS || kind == RPC_CONFIGS;

        ck_assert_int_eq(access_needed((enum rpc_kind)kind),
                         listed ? READER_GATE : READER_FULL);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("readers");
    TCase *tc = tcase_create("readers");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, the_first_expiry_in_the_chain_ends_access);
    tcase_add_loop_test(tc, only_clients_of_the_issuer_are_admitted, 0, 3);
    tcase_add_test(tc, one_certificate_can_be_listed);
    tcase_add_loop_test(tc, names_are_exact, 0, 6);
    tcase_add_test(tc, every_issuer_needs_a_current_list);
    tcase_add_loop_test(tc, only_a_valid_certificate_meets_a_fault_of_the_node, 0, 8);
    tcase_add_loop_test(tc, the_time_of_issue_allows_for_back_dating, 0, 4);
    tcase_add_loop_test(tc, the_ledger_is_asked_too, 0, 2);
    tcase_add_loop_test(tc, no_other_rule_hides_a_revocation, 0, 4);
    tcase_add_test(tc, a_revoked_issuer_admits_nobody);
    tcase_add_loop_test(tc, an_intermediate_issuer_can_be_trusted_alone, 0, 2);
    tcase_add_loop_test(tc, no_unusable_list_lifts_a_revocation, 0, 4);
    tcase_add_test(tc, every_other_kind_needs_full_access);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
