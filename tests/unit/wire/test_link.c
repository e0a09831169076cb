/* Goal: links carry every message whole, over TCP and TLS, to each other and to NNG's own
 * sockets, as clients and nodes of before are. Method: one side answers each message with
 * itself; sizes around all borders. */
#include <nng/nng.h>
#include <nng/protocol/reqrep0/rep.h>
#include <nng/protocol/reqrep0/req.h>
#include <nng/supplemental/tls/tls.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/os/file.h"
#include "support/check_main.h"
#include "support/net/endpoints.h"
#include "support/net/wire_ends.h"

enum { PORT = 7010, RECORD = 16 * 1024, MESSAGES = 30, SIZE_MAX_SENT = 400 * 1000 };

static struct endpoints_files cert;

static void fill(uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) bytes[i] = (uint8_t)(size + i * 7 + (i >> 8));
}

static void must_be_filled(const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (bytes[i] != (uint8_t)(size + i * 7 + (i >> 8))) ck_abort_msg("byte %zu", i);
}

/* Send and compare all sizes that matter. */
static void all_sizes(void (*exchange)(void *context, size_t size), void *context)
{
    uint32_t seed = 1;

    for (size_t size = 0; size < 40; size++) exchange(context, size);
    for (size_t size = RECORD - 30; size < RECORD + 20; size += 3) exchange(context, size);
    for (size_t size = 2 * RECORD - 30; size < 2 * RECORD + 20; size += 3)
        exchange(context, size);
    for (unsigned i = 0; i < MESSAGES; i++)
        exchange(context, (size_t)rand_r(&seed) % SIZE_MAX_SENT);
    exchange(context, SIZE_MAX_SENT);
}

static void ask_by_link(void *context, size_t size)
{
    uint8_t *bytes = malloc(size + 1);

    fill(bytes, size);
    struct buffer *answer = requester_ask(context, bytes_of(bytes, size));
    ck_assert_ptr_nonnull(answer);
    ck_assert_uint_eq(answer->size, size);
    must_be_filled(answer->data, size);
    buffer_release(answer);
    free(bytes);
}

START_TEST(to_each_other)
{
    const struct wire_tls server = {cert.cert, cert.key, NULL}, client = {.ca = cert.cert};
    struct requester requester;
    struct echo echo;
    char url[64];

    endpoints_url(_i == 0 ? "tcp://" : "tls+tcp://", 1, PORT, url, sizeof url);
    echo_open(&echo, url, _i == 0 ? NULL : &server, SIZE_MAX_SENT);
    requester_open(&requester, url, _i == 0 ? NULL : &client, SIZE_MAX_SENT);
    ck_assert(requester_up(&requester, WIRE_ENDS_MS));
    all_sizes(ask_by_link, &requester);
    requester_close(&requester);
    echo_close(&echo);
}
END_TEST

/* ---- NNG's own sockets, with NNG's own TLS --------------------------------------------- */

static nng_tls_config *nng_config(bool server)
{
    nng_tls_config *config = NULL;
    uint8_t *pem[2] = {NULL, NULL};
    size_t size;

    ck_assert_int_eq(file_read(cert.cert, 65536, &pem[0], &size, NULL), TALLY_OK);
    ck_assert_int_eq(file_read(cert.key, 65536, &pem[1], &size, NULL), TALLY_OK);
    ck_assert_int_eq(
        nng_tls_config_alloc(&config, server ? NNG_TLS_MODE_SERVER : NNG_TLS_MODE_CLIENT), 0);
    if (server) {
        ck_assert(!nng_tls_config_own_cert(config, (char *)pem[0], (char *)pem[1], NULL));
    } else {
        ck_assert_int_eq(nng_tls_config_ca_chain(config, (char *)pem[0], NULL), 0);
        ck_assert_int_eq(nng_tls_config_server_name(config, "tally"), 0);
    }
    free(pem[0]);
    free(pem[1]);
    return config;
}

static void *echo_by_nng(void *context)
{
    const nng_socket socket = *(nng_socket *)context;
    nng_msg *message = NULL;

    while (nng_recvmsg(socket, &message, 0) == 0)
        if (nng_sendmsg(socket, message, 0) != 0) nng_msg_free(message);
    return NULL;
}

START_TEST(to_a_node_of_before)
{
    const struct wire_tls client = {.ca = cert.cert};
    nng_tls_config *config = nng_config(true);
    struct requester requester;
    nng_listener listener;
    nng_socket rep;
    pthread_t thread;
    char url[64];

    endpoints_url(_i == 0 ? "tcp://" : "tls+tcp://", 2, PORT, url, sizeof url);
    ck_assert_int_eq(nng_rep0_open(&rep), 0);
    ck_assert_int_eq(nng_listener_create(&listener, rep, url), 0);
    if (_i != 0) ck_assert(!nng_listener_set_ptr(listener, NNG_OPT_TLS_CONFIG, config));
    ck_assert_int_eq(nng_listener_start(listener, 0), 0);
    ck_assert_int_eq(pthread_create(&thread, NULL, echo_by_nng, &rep), 0);
    requester_open(&requester, url, _i == 0 ? NULL : &client, SIZE_MAX_SENT);
    ck_assert(requester_up(&requester, WIRE_ENDS_MS));
    all_sizes(ask_by_link, &requester);
    requester_close(&requester);
    ck_assert_int_eq(nng_close(rep), 0);
    (void)pthread_join(thread, NULL);
    nng_tls_config_free(config);
}
END_TEST

static void ask_by_nng(void *context, size_t size)
{
    const nng_socket socket = *(nng_socket *)context;
    nng_msg *message = NULL;

    ck_assert_int_eq(nng_msg_alloc(&message, size), 0);
    fill(nng_msg_body(message), size);
    ck_assert_int_eq(nng_sendmsg(socket, message, 0), 0);
    ck_assert_int_eq(nng_recvmsg(socket, &message, 0), 0);
    ck_assert_uint_eq(nng_msg_len(message), size);
    must_be_filled(nng_msg_body(message), size);
    nng_msg_free(message);
}

START_TEST(to_a_client_of_before)
{
    const struct wire_tls server = {cert.cert, cert.key, NULL};
    nng_tls_config *config = nng_config(false);
    struct echo echo;
    nng_dialer dialer;
    nng_socket req;
    char url[64];

    endpoints_url(_i == 0 ? "tcp://" : "tls+tcp://", 3, PORT, url, sizeof url);
    echo_open(&echo, url, _i == 0 ? NULL : &server, SIZE_MAX_SENT);
    ck_assert_int_eq(nng_req0_open(&req), 0);
    ck_assert_int_eq(nng_socket_set_ms(req, NNG_OPT_RECVTIMEO, WIRE_ENDS_MS), 0);
    ck_assert_int_eq(nng_dialer_create(&dialer, req, url), 0);
    if (_i != 0) ck_assert(!nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, config));
    ck_assert_int_eq(nng_dialer_start(dialer, 0), 0);
    all_sizes(ask_by_nng, &req);
    ck_assert_int_eq(nng_close(req), 0);
    echo_close(&echo);
    nng_tls_config_free(config);
}
END_TEST

static void make_certificate(void)
{
    cert = endpoints_certificate("link");
}

int main(void)
{
    Suite *suite = suite_create("link");
    TCase *all = tcase_create("all");

    tcase_add_unchecked_fixture(all, make_certificate, NULL);
    tcase_add_loop_test(all, to_each_other, 0, 2);
    tcase_add_loop_test(all, to_a_node_of_before, 0, 2);
    tcase_add_loop_test(all, to_a_client_of_before, 0, 2);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
