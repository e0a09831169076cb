/* Listeners that are besieged, over real sockets. */
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "support/check_main.h"
#include "support/net/endpoints.h"
#include "support/net/wire_ends.h"

enum { PORT = 7030, SILENT = 300 };

static struct endpoints_files cert;

static void must_be_served(const char *url)
{
    const struct wire_tls tls = {.ca = cert.cert};
    struct requester requester;

    requester_open(&requester, url, wire_url_tls(url) ? &tls : NULL, 100);
    ck_assert(requester_up(&requester, WIRE_ENDS_MS));
    struct buffer *answer = requester_ask(&requester, bytes_of("hello", 5));
    ck_assert_ptr_nonnull(answer);
    buffer_release(answer);
    requester_close(&requester);
}

/* Closed for writing and then reset: the first write meets EPIPE. */
static void connect_and_vanish(const char *url)
{
    const struct linger reset = {.l_onoff = 1, .l_linger = 0};
    const struct sockaddr_in address = endpoints_address(url);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
    ck_assert_int_eq(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    (void)shutdown(fd, SHUT_WR);
    (void)close(fd);
}

START_TEST(nobody_makes_it_deaf)
{
    struct echo echo;
    char url[64];

    endpoints_url("tcp://", 1, PORT, url, sizeof url);
    echo_open(&echo, url, NULL, 100);
    for (int round = 0; round < 8; round++) {
        for (int i = 0; i < 200; i++) connect_and_vanish(url);
        must_be_served(url);
    }
    echo_close(&echo);
}
END_TEST

static int connect_and_say_nothing(const char *url)
{
    const struct sockaddr_in address = endpoints_address(url);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    ck_assert_int_eq(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

/* Goal: who is silent keeps nobody away, and no place for ever. Method: more such connections
 * than there are places; those that are longest there have to go. */
START_TEST(the_silent_make_room)
{
    enum { POSITIONS = 50 };
    const struct wire_tls server = {cert.cert, cert.key, NULL};
    int silent[SILENT], gone = 0;
    struct echo echo;
    char url[64];

    endpoints_url(_i == 0 ? "tcp://" : "tls+tcp://", 2, PORT, url, sizeof url);
    listener_limit(POSITIONS);
    echo_open(&echo, url, _i == 0 ? NULL : &server, 100);
    for (int i = 0; i < SILENT; i++) silent[i] = connect_and_say_nothing(url);
    must_be_served(url);
    for (int i = 0; i < SILENT; i++) {
        struct pollfd over = {.fd = silent[i], .events = POLLRDHUP};

        gone += i < SILENT - 2 * POSITIONS ? poll(&over, 1, WIRE_ENDS_MS) : poll(&over, 1, 0);
        (void)close(silent[i]);
    }
    ck_assert_int_ge(gone, SILENT - 2 * POSITIONS);
    ck_assert_int_lt(gone, SILENT);
    echo_close(&echo);
    listener_limit(SIZE_MAX);
}
END_TEST

/* Goal: who never greets is hung up on in time. */
START_TEST(patience_ends)
{
    struct echo echo;
    char url[64];

    endpoints_url("tcp://", 3, PORT, url, sizeof url);
    echo_open(&echo, url, NULL, 100);
    const int fd = connect_and_say_nothing(url);
    struct pollfd over = {.fd = fd, .events = POLLRDHUP};
    ck_assert_int_eq(poll(&over, 1, 2 * LISTENER_PATIENCE_MS), 1);
    ck_assert_uint_eq(atomic_load(&echo.ups), 0);
    (void)close(fd);
    echo_close(&echo);
}
END_TEST

/* Goal: who comes while it is stopped is not waited for. Method: he comes a moment before, a
 * little longer each time. */
START_TEST(nobody_comes_when_it_stops)
{
    enum { ROUNDS = 400 };
    struct echo echo;
    char url[64];

    endpoints_url("tcp://", 4, PORT, url, sizeof url);
    for (int round = 0; round < ROUNDS; round++) {
        echo_open(&echo, url, NULL, 100);
        const int fd = connect_and_say_nothing(url);
        for (volatile int i = 0; i < round * 100; i++) {
        }
        echo_close(&echo);
        (void)close(fd);
    }
}
END_TEST

/* Goal: nobody can have a listener collect answers that he does not read. Method: TLS 1.2 asks
 * for a new handshake, which is answered by an alert each time it is refused. */
START_TEST(a_second_handshake_ends_it)
{
    const struct wire_tls server = {cert.cert, cert.key, NULL};
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    char greeting[8], url[64];
    struct echo echo;

    endpoints_url("tls+tcp://", 4, PORT, url, sizeof url);
    echo_open(&echo, url, &server, 100);
    const int fd = connect_and_say_nothing(url);
    ck_assert_int_eq(SSL_set_max_proto_version(ssl, TLS1_2_VERSION), 1);
    ck_assert_int_eq(SSL_set_fd(ssl, fd), 1);
    ck_assert_int_eq(SSL_connect(ssl), 1);
    ck_assert_int_eq(SSL_read(ssl, greeting, sizeof greeting), sizeof greeting);
    ck_assert_int_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0); /* it reads nothing from here on */
    ck_assert_int_eq(SSL_renegotiate(ssl), 1);
    ck_assert_int_ne(SSL_do_handshake(ssl), 1);
    struct pollfd over = {.fd = fd, .events = POLLRDHUP};
    ck_assert_int_eq(poll(&over, 1, LISTENER_PATIENCE_MS / 2), 1);
    SSL_free(ssl);
    SSL_CTX_free(context);
    (void)close(fd);
    echo_close(&echo);
}
END_TEST

static void make_certificate(void)
{
    cert = endpoints_certificate("listener");
}

int main(void)
{
    Suite *suite = suite_create("listener");
    TCase *tc = tcase_create("listener");

    tcase_add_unchecked_fixture(tc, make_certificate, NULL);
    tcase_add_test(tc, nobody_makes_it_deaf);
    tcase_add_loop_test(tc, the_silent_make_room, 0, 2);
    tcase_add_test(tc, patience_ends);
    tcase_add_test(tc, a_second_handshake_ends_it);
    tcase_add_test(tc, nobody_comes_when_it_stops);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
