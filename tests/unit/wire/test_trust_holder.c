/* Goal: every reader of a trust file gets the newest valid content that the process has seen.
 * Method: files that are replaced, damaged and removed between and during reads. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "support/check_main.h"
#include "support/ledger/ledger_fixture.h"
#include "support/ledger/paper_ledger.h"
#include "support/net/endpoints.h"
#include "wire/identity.h"
#include "wire/tls/session.h"
#include "wire/trust_holder.h"

enum { READERS = 4, VERSIONS = 300 };

static struct fixture fixture;
static struct bytes valid;
static char path[256];
static atomic_bool writing;

static void setup(void)
{
    static unsigned tests;

    fixture_open(&fixture, 3);
    valid = paper_trust_of(&fixture, 0);
    (void)snprintf(path, sizeof path, "%s/%u.trust", endpoints_directory(), tests++);
}

static void teardown(void)
{
    fixture_close(&fixture);
}

static void put(const char *to, const char *text)
{
    ck_assert_int_eq(file_write_unsynced(to, bytes_of(text, strlen(text)), 0600, NULL),
                     TALLY_OK);
}

/* The first line is a comment of fixed width with the version. */
static void put_version(const char *to, unsigned version)
{
    char text[8192];

    (void)snprintf(text, sizeof text, "# %04u\n%.*s", version, (int)valid.size,
                   (const char *)valid.data);
    put(to, text);
}

/* Reads as a new reader, and returns 0 without a content. */
static unsigned read_version(const char *from, enum tally_err *ret_err)
{
    struct buffer *content = NULL;

    *ret_err = trust_holder_read(from, &content, NULL);
    const unsigned version =
        content == NULL ? 0 : (unsigned)strtoul((char *)content->data + 2, NULL, 10);

    buffer_release(content);
    return version;
}

static void expect(const char *from, enum tally_err expected, unsigned version)
{
    enum tally_err err = TALLY_OK;

    ck_assert_uint_eq(read_version(from, &err), version);
    ck_assert_int_eq(err, expected);
}

START_TEST(the_last_valid_content_outlasts_the_file)
{
    expect(path, TALLY_E_NOT_FOUND, 0);
    put(path, "damaged\n");
    expect(path, TALLY_E_MALFORMED, 0);
    put_version(path, 1);
    expect(path, TALLY_OK, 1);
    put_version(path, 2);
    expect(path, TALLY_OK, 2);
    put(path, "damaged\n");
    expect(path, TALLY_E_MALFORMED, 2);
    ck_assert_int_eq(unlink(path), 0);
    expect(path, TALLY_E_NOT_FOUND, 2);
    put_version(path, 1);
    expect(path, TALLY_OK, 1);
}
END_TEST

START_TEST(certificates_replace_a_trust_file_for_good)
{
    put_version(path, 1);
    expect(path, TALLY_OK, 1);
    put(path, "-----BEGIN CERTIFICATE-----\n");
    (void)identity_ca_is_usable(path); /* reads it as a connection does */
    ck_assert_int_eq(unlink(path), 0);
    expect(path, TALLY_E_NOT_FOUND, 0);
    put_version(path, 2);
    expect(path, TALLY_OK, 2);
}
END_TEST

START_TEST(a_relative_path_belongs_to_its_directory)
{
    char before[4096];

    ck_assert_ptr_nonnull(getcwd(before, sizeof before));
    ck_assert_int_eq(chdir(endpoints_directory()), 0);
    put_version("./relative", 1);
    expect("relative", TALLY_OK, 1);
    ck_assert_int_eq(mkdir("other", 0700), 0);
    ck_assert_int_eq(chdir("other"), 0);
    expect("relative", TALLY_E_NOT_FOUND, 0);
    ck_assert_int_eq(chdir(before), 0);
}
END_TEST

/* Returns its argument if the versions never decreased. */
static void *read_while_writing(void *success)
{
    enum tally_err err = TALLY_OK;

    for (unsigned newest = 0; atomic_load(&writing);) {
        const unsigned version = read_version(path, &err);

        if (version < newest) return NULL;
        newest = version;
    }
    return success;
}

START_TEST(no_thread_restores_an_older_content)
{
    pthread_t threads[READERS];

    atomic_store(&writing, true);
    for (size_t i = 0; i < READERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, read_while_writing, path), 0);
    for (unsigned version = 1; version <= VERSIONS; version++) {
        put_version(path, version);
        expect(path, TALLY_OK, version);
        put(path, "damaged\n");
        expect(path, TALLY_E_MALFORMED, version);
    }
    atomic_store(&writing, false);
    for (size_t i = 0; i < READERS; i++) {
        void *result = NULL;

        ck_assert_int_eq(pthread_join(threads[i], &result), 0);
        ck_assert_ptr_nonnull(result);
    }
}
END_TEST

static bool renews(struct identity *identity)
{
    struct tls_config *before = identity_hold_config(identity);

    identity_renew(identity);
    struct tls_config *after = identity_hold_config(identity);
    const bool differs = before != after;

    tls_config_release(before);
    tls_config_release(after);
    return differs;
}

/* The iterations remove the nodes' certificates and the client's key. */
START_TEST(a_client_renews_its_files_independently)
{
    const struct endpoints_files own = endpoints_certificate("own"),
                                 node = endpoints_certificate("node");
    const struct wire_tls tls = {own.cert, own.key, node.cert};
    struct identity *identity = NULL;

    ck_assert_int_eq(identity_open(false, "tls+tcp://127.0.0.1:1", &tls, &identity, NULL),
                     TALLY_OK);
    ck_assert(!renews(identity));
    ck_assert_int_eq(unlink(_i == 0 ? node.cert : own.key), 0);
    (void)endpoints_certificate(_i == 0 ? "own" : "node");
    ck_assert(renews(identity));
    identity_close(identity);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("trust_holder");
    TCase *tests = tcase_create("trust_holder");

    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, the_last_valid_content_outlasts_the_file);
    tcase_add_test(tests, certificates_replace_a_trust_file_for_good);
    tcase_add_test(tests, a_relative_path_belongs_to_its_directory);
    tcase_add_test(tests, no_thread_restores_an_older_content);
    tcase_add_loop_test(tests, a_client_renews_its_files_independently, 0, 2);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
