/* Which node a client asks when some are dead, over real sockets. */
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <tally/client.h>
#include <unistd.h>

#include "base/os/clock.h"
#include "client/perform.h"
#include "client/reach.h"
#include "client/rpc/rpc.h"
#include "support/check_main.h"
#include "support/net/endpoints.h"
#include "support/net/fake_node.h"

enum { LONG_MS = 120 * 1000 }; /* only a client that is stuck reaches this timeout */

static struct tally_client *client_open(const char *urls)
{
    const struct tally_client_options options = {.urls = urls, .timeout_ms = LONG_MS};
    struct tally_client *client = NULL;

    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    return client;
}

static enum tally_err append(struct tally_client *client)
{
    const struct tally_append_result *result = NULL;
    const enum tally_err err = tally_client_append(client, (const uint8_t *)"batch", 5,
                                                   TALLY_ACK_COMMITTED, &result, NULL);

    tally_client_result_free(result);
    return err;
}

/* For tests that count requests: the client does not repeat one because its response is
 * late. */
static enum tally_err append_patiently(struct tally_client *client)
{
    const struct rpc_request request = {.kind = RPC_APPEND,
                                        .append = {.batch = bytes_of("batch", 5),
                                                   .ack = TALLY_ACK_COMMITTED,
                                                   .timeout_ms = LONG_MS}};
    struct result *result = NULL;
    const enum tally_err err = client_perform(client, &request, LONG_MS, &result, NULL);

    client_result_free(result);
    return err;
}

START_TEST(a_dead_node_is_passed_over)
{
    struct fake_node node = {.script = {FAKE_ANSWER}, .script_count = 1};
    char urls[160], dead[64];

    endpoints_url("tcp://", 9, 7300, dead, sizeof dead);
    fake_node_open(&node, 1, 7300, NULL);
    (void)snprintf(urls, sizeof urls, "%s,%s", dead, node.url);
    struct tally_client *client = client_open(urls);
    ck_assert_int_eq(append(client), TALLY_OK);
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

/* Goal: a client that has lost its file of certificates still reaches the other nodes, and
 * trusts only what that file trusted. */
START_TEST(another_node_is_dialled_without_the_file)
{
    const struct endpoints_files cert = endpoints_certificate("node");
    const struct endpoints_files other = endpoints_certificate("other");
    struct fake_node nodes[3] = {0};
    struct reach *reach = NULL;
    bool connected = false;

    for (unsigned i = 0; i < 3; i++)
        fake_node_open(&nodes[i], 1 + i, 7310, i == 1 ? &other : &cert);
    ck_assert_int_eq(
        reach_open(nodes[0].url, cert.cert, (struct tally_certificate){0}, &reach, NULL),
        TALLY_OK);
    fake_node_close(&nodes[0]);
    ck_assert_int_eq(unlink(cert.cert), 0);
    reach_learn(reach, nodes[1].url);
    reach_learn(reach, nodes[2].url);
    reach_select(reach, 1);
    const uint64_t until_ms = clock_monotonic_ms() + LONG_MS;

    do {
        ck_assert_int_eq(reach_connect(reach, until_ms, &connected, NULL), TALLY_OK);
        ck_assert_uint_lt(clock_monotonic_ms(), until_ms);
        ck_assert(connected && reach_probe(reach, 1) != REACH_UP);
    } while (reach_probe(reach, 1) != REACH_REJECTED || reach_probe(reach, 2) != REACH_UP);
    reach_close(reach);
    fake_node_close(&nodes[1]);
    fake_node_close(&nodes[2]);
}
END_TEST

/* Goal: while the others elect, a dead leader costs its clients no waiting. Method: the node
 * that lives names it again and again. Once the leader has had its head start, it is not
 * selected, and a connection is there without any time to wait for one. */
START_TEST(a_dead_leader_is_not_waited_for)
{
    struct fake_node node = {.script_count = FAKE_SCRIPT_MAX};
    struct reach *reach = NULL;
    bool connected = false;
    char urls[160];

    for (size_t i = 0; i + 1 < FAKE_SCRIPT_MAX; i++) node.script[i] = FAKE_NOT_LEADER;
    node.script[FAKE_SCRIPT_MAX - 1] = FAKE_ANSWER;
    endpoints_url("tcp://", 9, 7350, node.leader, sizeof node.leader);
    fake_node_open(&node, 1, 7350, NULL);
    (void)snprintf(urls, sizeof urls, "%s,%s", node.leader, node.url);
    struct tally_client *client = client_open(urls);
    ck_assert_int_eq(append_patiently(client), TALLY_OK);
    ck_assert_uint_eq(atomic_load(&node.requests), FAKE_SCRIPT_MAX);
    tally_client_close(client);

    ck_assert_int_eq(reach_open(urls, NULL, (struct tally_certificate){0}, &reach, NULL),
                     TALLY_OK);
    ck_assert(!reach_connect(reach, clock_monotonic_ms() + LONG_MS, &connected, NULL));
    ck_assert(connected && !reach_want(reach, node.leader));
    ck_assert(!reach_connect(reach, 0, &connected, NULL));
    ck_assert(connected);
    ck_assert_str_eq(reach_url(reach), node.url);
    reach_close(reach);
    fake_node_close(&node);
}
END_TEST

/* Goal: a client whose leader dies turns to a node that it is connected to, and stays there.
 * Method: that node redirects for as long as the leader lives, however late it connects. */
START_TEST(the_next_leader_is_found)
{
    struct fake_node leader = {.script = {FAKE_ANSWER}, .script_count = 1};
    struct fake_node next = {.script = {FAKE_NOT_LEADER}, .script_count = 1};
    char urls[160];

    fake_node_open(&leader, 1, 7360, NULL);
    fake_node_open(&next, 2, 7360, NULL);
    memcpy(next.leader, leader.url, sizeof next.leader);
    (void)snprintf(urls, sizeof urls, "%s,%s", next.url, leader.url);
    struct tally_client *client = client_open(urls);
    ck_assert_int_eq(append_patiently(client), TALLY_OK);
    ck_assert_uint_eq(atomic_load(&leader.requests), 1);
    fake_node_close(&leader);
    const unsigned redirected = atomic_load(&next.requests);
    next.script[0] = FAKE_ANSWER; /* no request is in progress */
    for (int i = 0; i < 5; i++) ck_assert_int_eq(append_patiently(client), TALLY_OK);
    ck_assert_uint_eq(atomic_load(&next.requests), redirected + 5);
    tally_client_close(client);
    fake_node_close(&next);
}
END_TEST

/* Goal: where the addresses that nodes tell lead nowhere from here (containers, NAT), the
 * client finds the leader among those it was given. */
START_TEST(told_addresses_lead_nowhere)
{
    struct fake_node followers[2] = {{.script = {FAKE_NOT_LEADER}, .script_count = 1},
                                     {.script = {FAKE_NOT_LEADER}, .script_count = 1}};
    struct fake_node leader = {.script = {FAKE_ANSWER}, .script_count = 1};
    char urls[256];

    for (unsigned i = 0; i < 2; i++) {
        endpoints_url("tcp://", 9, 7370, followers[i].leader, sizeof followers[i].leader);
        fake_node_open(&followers[i], 1 + i, 7370, NULL);
    }
    fake_node_open(&leader, 3, 7370, NULL);
    (void)snprintf(urls, sizeof urls, "%s,%s,%s", followers[0].url, followers[1].url,
                   leader.url);
    struct tally_client *client = client_open(urls);
    ck_assert_int_eq(append(client), TALLY_OK);
    tally_client_close(client);
    fake_node_close(&leader);
    for (unsigned i = 0; i < 2; i++) fake_node_close(&followers[i]);
}
END_TEST

/* Goal: after a forwarded append, a client moves to the leader if it can connect to it, and
 * otherwise stays with the follower. */
START_TEST(the_leader_is_preferred)
{
    struct fake_node follower = {.script = {FAKE_FORWARDED}, .script_count = 1};
    struct fake_node leader = {.script = {FAKE_ANSWER}, .script_count = 1};

    endpoints_url("tcp://", 2, 7375, follower.leader, sizeof follower.leader);
    fake_node_open(&follower, 1, 7375, NULL);
    struct tally_client *client = client_open(follower.url);
    for (int i = 0; i < 3; i++) ck_assert_int_eq(append(client), TALLY_OK);
    fake_node_open(&leader, 2, 7375, NULL);
    while (atomic_load(&leader.requests) < 3) ck_assert_int_eq(append(client), TALLY_OK);
    tally_client_close(client);
    fake_node_close(&leader);
    fake_node_close(&follower);
}
END_TEST

/* Goal: what is proven of the present is what the leader knows, also to handles that ask
 * anybody. Method: the request as a node gets it, without a proof and with one. */
START_TEST(proofs_of_the_present)
{
    struct fake_node nodes[2] = {{.script = {FAKE_ANSWER}, .script_count = 1},
                                 {.script = {FAKE_ANSWER}, .script_count = 1}};
    const struct tally_check_query query = {
        .version = "v", .environment = "production", .proof = _i == 1};
    const struct tally_check_result *checked = NULL;
    const struct tally_subject_result *subject = NULL;
    struct arena *arena = NULL;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    for (unsigned i = 0; i < 2; i++) {
        struct rpc_request request;

        fake_node_open(&nodes[i], 1, 7380 + i, NULL);
        struct tally_client *client = client_open(nodes[i].url);
        if (i == 0)
            ck_assert_int_eq(tally_client_check(client, &query, &checked, NULL), TALLY_OK);
        else if (_i == 1)
            ck_assert(!tally_client_subject_proof(client, "model/a", &subject, NULL));
        else
            ck_assert(!tally_client_subject(client, "model/a", &subject, NULL));
        tally_client_close(client);
        ck_assert_int_eq(rpc_request_decode(bytes_of(nodes[i].first, nodes[i].first_size),
                                            arena, &request, NULL),
                         TALLY_OK);
        ck_assert(request.fresh == (_i == 1));
        fake_node_close(&nodes[i]);
    }
    tally_client_result_free(checked);
    tally_client_result_free(subject);
    arena_close(arena);
}
END_TEST

/* Goal: what became of an append that was sent is unknown until a node says it, whatever
 * happens here meanwhile. Method: the first answer is lost, and the next node cannot be dialed,
 * since the file with its certificate has gone. The client learns of that node only from a
 * redirect, so it cannot dial it earlier. */
START_TEST(a_fault_of_ours_says_nothing_about_an_append)
{
    struct fake_node node = {.script = {FAKE_HOLD, FAKE_NOT_LEADER, FAKE_ANSWER},
                             .script_count = 3};
    const struct endpoints_files cert = endpoints_certificate("leaves");
    struct tally_client *client = NULL;

    endpoints_url("tls+tcp://", 9, 7390, node.leader, sizeof node.leader);
    fake_node_open(&node, 1, 7390, &cert);
    const struct tally_client_options options = {
        .urls = node.url, .ca_file = cert.cert, .timeout_ms = LONG_MS};
    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    ck_assert_int_eq(unlink(cert.cert), 0);
    ck_assert_int_eq(append(client), TALLY_OK);
    ck_assert_uint_ge(atomic_load(&node.requests), 3);
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

/* Quick responses shorten the first attempt of a small request to one second. Each attempt of a
 * large one lasts a quarter of the timeout, for which the node may keep it in its queue. */
START_TEST(a_large_batch_is_not_repeated_early)
{
    static const uint8_t batch[512 * 1024];
    struct fake_node quick = {.script = {FAKE_ANSWER}, .script_count = 1};
    struct fake_node slow = {.script = {FAKE_HOLD}, .script_count = 1};
    const struct tally_client_options options = {.urls = quick.url, .timeout_ms = 8000};
    const struct tally_append_result *result = NULL;
    struct tally_client *client = NULL;

    fake_node_open(&quick, 1, 7390, NULL);
    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    for (int i = 0; i < 20; i++) ck_assert_int_eq(append(client), TALLY_OK);
    fake_node_close(&quick);
    fake_node_open(&slow, 1, 7390, NULL);
    ck_assert_int_eq(
        tally_client_append(client, batch, sizeof batch, TALLY_ACK_COMMITTED, &result, NULL),
        TALLY_E_TIMEOUT);
    ck_assert_uint_le(atomic_load(&slow.requests), 4);
    tally_client_close(client);
    fake_node_close(&slow);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("client_reach");
    TCase *tc = tcase_create("reach");

    tcase_add_test(tc, a_dead_node_is_passed_over);
    tcase_add_test(tc, another_node_is_dialled_without_the_file);
    tcase_add_test(tc, a_dead_leader_is_not_waited_for);
    tcase_add_test(tc, the_next_leader_is_found);
    tcase_add_test(tc, told_addresses_lead_nowhere);
    tcase_add_test(tc, the_leader_is_preferred);
    tcase_add_test(tc, a_fault_of_ours_says_nothing_about_an_append);
    tcase_add_test(tc, a_large_batch_is_not_repeated_early);
    tcase_add_loop_test(tc, proofs_of_the_present, 0, 2);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
