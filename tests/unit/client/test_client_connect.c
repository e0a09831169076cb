/* How a client connects, and what it reports when it cannot, over real sockets. The linker
 * replaces the resolver and three functions of NNG with the mocks below. */
#include <netdb.h>
#include <nng/nng.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <tally/client.h>

#include "support/check_main.h"
#include "support/net/endpoints.h"
#include "support/net/fake_node.h"
#include "support/net/wire_ends.h"

enum { SHORT_MS = 400 };

int real_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                     struct addrinfo **ret_list) __asm__("__real_getaddrinfo");
int mock_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                     struct addrinfo **ret_list) __asm__("__wrap_getaddrinfo");
void real_abort(nng_aio *aio, int rv) __asm__("__real_nng_aio_abort");
void mock_abort(nng_aio *aio, int rv) __asm__("__wrap_nng_aio_abort");
int real_result(nng_aio *aio) __asm__("__real_nng_aio_result");
int mock_result(nng_aio *aio) __asm__("__wrap_nng_aio_result");
void mock_sleep(nng_duration ms, nng_aio *aio) __asm__("__wrap_nng_sleep_aio");

static char hosts[3][64]; /* the addresses of nodes.test, which is the only name */
static atomic_bool aborts_overwrite;
static _Thread_local const nng_aio *aborted;

int mock_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                     struct addrinfo **ret_list)
{
    if (strcmp(host, "nodes.test") != 0) return EAI_NONAME;
    for (size_t i = 0; i < 3; i++) {
        const int rv = real_getaddrinfo(hosts[i], port, hints, ret_list);

        if (rv != 0) return rv;
        ret_list = &(*ret_list)->ai_next;
    }
    return 0;
}

/* As in NNG 1.12, an abort sets the result even if the operation has finished. */
void mock_abort(nng_aio *aio, int rv)
{
    if (rv == NNG_EAGAIN && atomic_load(&aborts_overwrite)) aborted = aio;
    real_abort(aio, rv);
}

int mock_result(nng_aio *aio)
{
    const bool overwritten = aborted == aio;

    aborted = NULL;
    return overwritten ? NNG_EAGAIN : real_result(aio);
}

/* NNG's timers behave like this after the wall clock is stepped back: they do not fire. */
void mock_sleep(nng_duration ms, nng_aio *aio)
{
    (void)ms, (void)aio;
}

static enum tally_err append(const char *urls, const char *ca_file, uint32_t timeout_ms,
                             struct tally_diag *diag)
{
    const struct tally_client_options options = {
        .urls = urls, .ca_file = ca_file, .timeout_ms = timeout_ms};
    const struct tally_append_result *result = NULL;
    struct tally_client *client = NULL;

    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    const enum tally_err err = tally_client_append(client, (const uint8_t *)"batch", 5,
                                                   TALLY_ACK_COMMITTED, &result, diag);
    tally_client_result_free(result);
    tally_client_close(client);
    return err;
}

/* A slow machine may need a longer deadline to get as far as the cause. */
static void must_report(const char *urls, const char *ca_file, const char *cause)
{
    struct tally_diag diag = {""};

    for (uint32_t ms = SHORT_MS; ms < WIRE_ENDS_MS && strstr(diag.text, cause) == NULL; ms *= 2)
        ck_assert_int_eq(append(urls, ca_file, ms, &diag), TALLY_E_TIMEOUT);
    ck_assert_msg(strstr(diag.text, cause) != NULL, "%s", diag.text);
    ck_assert_ptr_null(strstr(tally_err_text(TALLY_E_TIMEOUT), "unknown"));
}

START_TEST(an_unknown_name_is_reported)
{
    must_report("tcp://unknown.test:7000", NULL, "the host name is unknown");
}
END_TEST

/* Goal: a failed handshake is reported in full, even if the first node is down. */
START_TEST(a_failed_handshake_is_reported)
{
    const struct endpoints_files cert = endpoints_certificate("node");
    const struct endpoints_files other = endpoints_certificate("other");
    struct fake_node node = {.script = {FAKE_ANSWER}, .script_count = 1};
    char urls[160], dead[64];

    fake_node_open(&node, 1, 7400, &cert);
    endpoints_url("tls+tcp://", 9, 7400, dead, sizeof dead);
    (void)snprintf(urls, sizeof urls, "%s,%s", dead, node.url);
    must_report(urls, other.cert, "which is not trusted)");
    must_report(node.url + strlen("tls+"), NULL, "a different protocol");
    fake_node_close(&node);
}
END_TEST

START_TEST(a_missing_leader_is_reported)
{
    struct fake_node node = {.script = {FAKE_NOT_LEADER}, .script_count = 1};

    fake_node_open(&node, 1, 7410, NULL);
    must_report(node.url, NULL, "no leader was found");
    fake_node_close(&node);
}
END_TEST

/* Goal: a client finds the leader behind a URL that all nodes share. Method: the name's first
 * address is dead, and the second is a follower that names the shared URL, no leader, or an
 * unreachable address. */
START_TEST(one_url_for_all_nodes)
{
    struct fake_node follower = {.script = {FAKE_NOT_LEADER}, .script_count = 1};
    struct fake_node leader = {.script = {FAKE_ANSWER}, .script_count = 1};
    const unsigned port = 7420 + (unsigned)_i;
    char url[64];

    (void)snprintf(url, sizeof url, "tcp://nodes.test:%u", port);
    if (_i == 0) memcpy(follower.leader, url, sizeof url);
    if (_i == 1) endpoints_url("tcp://", 9, port, follower.leader, sizeof follower.leader);
    fake_node_open(&follower, 2, port, NULL);
    fake_node_open(&leader, 3, port, NULL);
    ck_assert_int_eq(append(url, NULL, WIRE_ENDS_MS, NULL), TALLY_OK);
    ck_assert_uint_ge(atomic_load(&follower.requests), 1);
    fake_node_close(&leader);
    fake_node_close(&follower);
}
END_TEST

START_TEST(an_abort_may_overwrite_the_result)
{
    struct fake_node node = {.script = {FAKE_ANSWER}, .script_count = 1};

    atomic_store(&aborts_overwrite, true);
    fake_node_open(&node, 1, 7430, NULL);
    ck_assert_int_eq(append(node.url, NULL, WIRE_ENDS_MS, NULL), TALLY_OK);
    fake_node_close(&node);
    atomic_store(&aborts_overwrite, false);
}
END_TEST

static void name_hosts(void)
{
    for (unsigned i = 0; i < 3; i++) {
        endpoints_url("", 1 + i, 1, hosts[i], sizeof hosts[i]);
        hosts[i][strcspn(hosts[i], ":")] = '\0';
    }
}

int main(void)
{
    Suite *suite = suite_create("client_connect");
    TCase *tc = tcase_create("connect");

    tcase_add_unchecked_fixture(tc, name_hosts, NULL);
    tcase_add_test(tc, an_unknown_name_is_reported);
    tcase_add_test(tc, a_failed_handshake_is_reported);
    tcase_add_test(tc, a_missing_leader_is_reported);
    tcase_add_loop_test(tc, one_url_for_all_nodes, 0, 3);
    tcase_add_test(tc, an_abort_may_overwrite_the_result);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
