/* Which failures of a client are an outage, and which are objections, over real sockets. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/count.h"
#include "client/perform.h"
#include "client/reach.h"
#include "support/check_main.h"
#include "support/net/fake_node.h"
#include "support/net/wire_ends.h"

enum { SHORT_MS = 300 };

static const struct tally_question question = {
    .check = {.version = "v", .environment = "production"}};
static struct endpoints_files trusted, other, expired;
static unsigned port = 7700;

static struct tally_client *client_open(const char *urls, const char *ca_file)
{
    const struct tally_client_options options = {.urls = urls, .ca_file = ca_file};
    struct tally_client *client = NULL;

    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    return client;
}

static enum tally_err ask(struct tally_client *client, bool proof, uint32_t timeout_ms)
{
    struct rpc_request request = {.kind = RPC_CHECK, .question = question};
    struct result *result = NULL;

    request.question.check.proof = proof;
    client_set_terms(client, (struct client_terms){timeout_ms, true});
    const enum tally_err err = client_perform(client, &request, 0, &result, NULL);

    client_result_free(result);
    return err;
}

static void no_answer(void *context, const struct tally_answer *answer)
{
    (void)context, (void)answer;
    ck_abort_msg("a node has answered");
}

/* A call and a poll must each object with `cause`, or not at all if it is NULL. A slow machine
 * may need several tries to get as far as the cause. Closes the client. */
static void expect(struct tally_client *client, const char *cause)
{
    for (int polls = 0; polls < 2; polls++) {
        struct tally_diag why = {""};

        for (uint32_t ms = SHORT_MS; ms < WIRE_ENDS_MS; ms *= 2) {
            if (polls)
                (void)!client_poll_nodes(client, &question, no_answer, NULL, NULL);
            else
                ck_assert_int_ne(ask(client, false, ms), TALLY_OK);
            if (client_take_objection(client, &why) || cause == NULL) break;
        }
        ck_assert_msg(cause == NULL ? why.text[0] == '\0' : strstr(why.text, cause) != NULL,
                      "poll %d: '%s'", polls, why.text);
        ck_assert(!client_take_objection(client, NULL));
    }
    tally_client_close(client);
}

static const struct {
    enum fake_act act;
    const char *cause;
} responses[] = {
    {FAKE_NOT_LEADER, NULL},
    {FAKE_TIMEOUT, NULL},
    {FAKE_CORRUPT, NULL},
    {FAKE_BUSY, "tcp://"},
    {FAKE_ACCESS, "tcp://"},
    {FAKE_MALFORMED, "tcp://"},
    {FAKE_GARBAGE, "cannot be decoded"},
    {FAKE_OTHER, "does not match"},
};

START_TEST(a_response)
{
    struct fake_node node = {.script = {responses[_i].act}, .script_count = 1};

    fake_node_open(&node, 1, ++port, NULL);
    expect(client_open(node.url, NULL), responses[_i].cause);
    fake_node_close(&node);
}
END_TEST

static const struct {
    const struct endpoints_files *node, *client; /* NULL: without TLS */
    const char *cause;
} handshakes[] = {
    {&other, &trusted, "not trusted"},
    {&expired, &trusted, "not trusted"},
    {&expired, &expired, NULL},
    {NULL, &trusted, "does not use TLS"},
    {&trusted, NULL, "different protocol"},
};

START_TEST(a_handshake)
{
    const struct endpoints_files *ca = handshakes[_i].client;
    struct fake_node node = {.script = {FAKE_ANSWER}, .script_count = 1};
    char url[64];

    fake_node_open(&node, 1, ++port, handshakes[_i].node);
    endpoints_url(ca == NULL ? "tcp://" : "tls+tcp://", 1, port, url, sizeof url);
    expect(client_open(url, ca == NULL ? NULL : ca->cert), handshakes[_i].cause);
    fake_node_close(&node);
}
END_TEST

START_TEST(our_certificate_is_refused)
{
    struct echo echo = {0};
    char url[64];

    endpoints_url("tls+tcp://", 1, ++port, url, sizeof url);
    echo_open(&echo, url, &(struct wire_tls){trusted.cert, trusted.key, other.cert}, 1024);
    expect(client_open(url, trusted.cert), "client certificate");
    echo_close(&echo);
}
END_TEST

START_TEST(a_stale_url_counts_only_alone)
{
    struct fake_node stale = {.script = {FAKE_ANSWER}, .script_count = 1};
    struct fake_node node = {.script = {FAKE_NOT_LEADER}, .script_count = 1};
    char urls[160];

    fake_node_open(&stale, 1, ++port, &other);
    fake_node_open(&node, 2, port, &trusted);
    (void)snprintf(urls, sizeof urls, "%s,%s", stale.url, node.url);
    struct tally_client *client = client_open(urls, trusted.cert);

    (void)reach_probe(client_reach(client), 1);
    ck_assert(reach_await(client_reach(client), 1, WIRE_ENDS_MS));
    expect(client, NULL);
    fake_node_close(&node);
    expect(client_open(urls, trusted.cert), "not trusted");
    fake_node_close(&stale);
}
END_TEST

/* ---- sockets without a node ---- */

enum manner { REFUSES, STALLS, CLOSES, GARBLES };

struct host {
    int fd;
    enum manner manner;
};

static void *accept_all(void *context)
{
    static const char greeting[8] = {0, 'S', 'P', 0, 0, 0x31};
    const struct host *host = context;
    char received[1024];

    for (int fd;
         host->manner >= CLOSES && (fd = accept4(host->fd, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
        if (host->manner == GARBLES && recv(fd, received, 8, MSG_WAITALL) == 8 &&
            send(fd, greeting, 8, MSG_NOSIGNAL) == 8 &&
            recv(fd, received, sizeof received, 0) > 0)
            (void)send(fd, "no frame", 8, MSG_NOSIGNAL);
        (void)close(fd);
    }
    return NULL;
}

/* These are a dead node, a stopped one, a load balancer without nodes, and another program. */
START_TEST(a_socket)
{
    struct host host = {socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), (enum manner)(_i / 2)};
    const bool tls = _i % 2 == 1;
    pthread_t thread;
    char url[64];

    endpoints_url(tls ? "tls+tcp://" : "tcp://", 1, ++port, url, sizeof url);
    const struct sockaddr_in address = endpoints_address(url);

    ck_assert_int_eq(bind(host.fd, (const struct sockaddr *)&address, sizeof address), 0);
    ck_assert(host.manner == REFUSES || listen(host.fd, 8) == 0);
    ck_assert_int_eq(pthread_create(&thread, NULL, accept_all, &host), 0);
    expect(client_open(url, tls ? trusted.cert : NULL),
           host.manner == GARBLES ? "cannot be decoded" : NULL);
    (void)shutdown(host.fd, SHUT_RDWR);
    pthread_join(thread, NULL);
    (void)close(host.fd);
}
END_TEST

/* A client repeats a refused request without its proof. */
START_TEST(only_a_proof_overcomes_a_refused_proof)
{
    struct fake_node node = {.script = {FAKE_MALFORMED, FAKE_ANSWER}, .script_count = 2};

    fake_node_open(&node, 1, ++port, NULL);
    struct tally_client *client = client_open(node.url, NULL);

    ck_assert_int_eq(ask(client, true, WIRE_ENDS_MS), TALLY_E_MALFORMED);
    ck_assert_int_eq(ask(client, _i == 1, WIRE_ENDS_MS), TALLY_OK);
    ck_assert(client_take_objection(client, NULL) == (_i == 0));
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

static void make_certificates(void)
{
    trusted = endpoints_certificate("trusted");
    other = endpoints_certificate("other");
    expired = endpoints_expired("expired");
}

int main(void)
{
    Suite *suite = suite_create("objection");
    TCase *tc = tcase_create("objection");

    tcase_add_unchecked_fixture(tc, make_certificates, NULL);
    tcase_add_loop_test(tc, a_response, 0, COUNT(responses));
    tcase_add_loop_test(tc, a_handshake, 0, COUNT(handshakes));
    tcase_add_test(tc, our_certificate_is_refused);
    tcase_add_test(tc, a_stale_url_counts_only_alone);
    tcase_add_loop_test(tc, a_socket, 0, 2 * GARBLES + 1);
    tcase_add_loop_test(tc, only_a_proof_overcomes_a_refused_proof, 0, 2);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
