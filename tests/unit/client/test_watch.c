/* Goal: no faulty node keeps a watch to itself, extends its yes or delays its end. Method: mock
 * nodes on real sockets, and no trust file, so that their yes needs no proof. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <tally/loaded.h>
#include <tally/watch.h>

#include "client/reach.h"
#include "client/rpc/rpc.h"
#include "net/client_net.h"
#include "support/check_main.h"
#include "support/net/endpoints.h"

enum { NODES = 7, KEPT_MAX = 4096, LONG_MS = 120 * 1000 };
/* A watch has missed a change if it outlasts so many noes, or sends so many requests to the
 * first node and none to the last. */
enum { NOES_MAX = 10, REQUESTS_MAX = 100 };

enum behaviour {
    REPEATS_YES, /* and asks for the next call, and supplies unreachable members */
    REDIRECTS,   /* to the first node */
    FAILS,
    SILENT,
    PUSHES_NO,  /* only in response to a held check */
    FOLLOWS,    /* redirects a linearizable read; otherwise says no after `size` records */
    HOLDS_ONLY, /* says yes only to a held check */
    HOLDS_YES,  /* says no only to a linearizable check that is not held */
};

struct mock {
    struct client_net *net;
    char url[64], members[256];
    enum behaviour behaviour;
    atomic_uint requests, size;
};

static struct mock mocks[NODES];
static size_t mocks_count;
static struct client_request *kept[KEPT_MAX];
static atomic_size_t kept_count;
static atomic_uint noes;
static struct tally_watch *watch;
static unsigned port = 7600;
static const char *trust_file;

static void on_request(void *context, struct client_request *request)
{
    struct mock *mock = context;
    struct rpc_response response = {.kind = RPC_CHECK};
    struct rpc_request asked;
    struct buffer *bytes = NULL;
    struct arena *arena = NULL;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(rpc_request_decode(client_request_bytes(request), arena, &asked, NULL), 0);
    ck_assert(asked.kind == RPC_CHECK && (asked.fresh || asked.hold_ms == 0));
    arena_close(arena);
    const bool held = asked.hold_ms > 0;

    atomic_fetch_add(&mock->requests, 1);
    if (mock->behaviour == SILENT) {
        kept[atomic_fetch_add(&kept_count, 1)] = request;
        return;
    }
    if (mock->behaviour != PUSHES_NO) response.leader_url = mocks[0].url;
    response.member_urls = mock->members;
    if (mock->behaviour == REDIRECTS) response.code = TALLY_E_NOT_LEADER;
    if (mock->behaviour == FOLLOWS && asked.fresh) response.code = TALLY_E_NOT_LEADER;
    if (mock->behaviour == FOLLOWS) response.answer.check.answer = TALLY_E_REVOKED;
    if (mock->behaviour == FOLLOWS && !asked.fresh)
        response.answer.check.size = atomic_fetch_add(&mock->size, 1);
    if (mock->behaviour == FAILS || (mock->behaviour == HOLDS_ONLY && !held))
        response.code = TALLY_E_ACCESS;
    if ((mock->behaviour == PUSHES_NO && held) ||
        (mock->behaviour == HOLDS_YES && asked.fresh && !held))
        response.answer.check.answer = TALLY_E_REVOKED;
    if (response.code != TALLY_OK)
        response.kind = RPC_NONE;
    else if (response.answer.check.answer != TALLY_OK)
        atomic_fetch_add(&noes, 1);
    ck_assert_int_eq(rpc_response_encode(&response, &bytes, NULL), TALLY_OK);
    client_net_reply(request, buffer_bytes(bytes));
    buffer_release(bytes);
}

static void add_mock(enum behaviour behaviour, const char *members)
{
    struct mock *mock = &mocks[mocks_count++];
    const struct client_net_config config = {
        .listen_url = mock->url, .on_request = on_request, .context = mock};

    *mock = (struct mock){.behaviour = behaviour};
    (void)snprintf(mock->members, sizeof mock->members, "%s", members);
    endpoints_url("tcp://", (unsigned)mocks_count, port, mock->url, sizeof mock->url);
    ck_assert_int_eq(client_net_open(&config, &mock->net, NULL), TALLY_OK);
}

static void teardown(void)
{
    tally_watch_close(watch);
    watch = NULL;
    for (size_t i = 0; i < mocks_count; i++) client_net_stop(mocks[i].net);
    for (size_t i = atomic_exchange(&kept_count, 0); i > 0; i--)
        client_net_reply(kept[i - 1], (struct bytes){0});
    while (mocks_count > 0) client_net_close(mocks[--mocks_count].net);
    trust_file = NULL;
    port++;
}

/* Watches a yes at the first `named` nodes. */
static enum tally_err open_watch(size_t named, uint64_t max_age_ms, enum tally_err verdict)
{
    static const uint8_t root[32];
    const struct tally_question question = {
        .check = {.manifest_root = root, .environment = "e"}};
    const struct tally_answer answer = {.check = {.answer = verdict, .version = ""}};
    const struct tally_gate_result yes = {
        .answer = &answer, .question = &question, .waivers = TALLY_WAIVE_PROOF};
    char urls[NODES * 64] = "";
    const struct tally_watch_options options = {
        .nodes = {.urls = urls}, .gate = {.max_age_ms = max_age_ms}, .trust_file = trust_file};

    for (size_t i = 0; i < named; i++)
        (void)snprintf(urls + strlen(urls), sizeof urls - strlen(urls), "%s%s",
                       i > 0 ? "," : "", mocks[i].url);
    atomic_store(&noes, 0);
    atomic_store(&mocks[0].requests, 0);
    return tally_watch_open(&options, &yes, &watch, NULL);
}

/* Returns the no or the error that ends the watch. */
static enum tally_err end_of_watch(void)
{
    for (;;) {
        struct tally_gate_result *result = NULL;
        enum tally_err err = tally_watch_next(watch, 100, &result, NULL);

        if (result != NULL) err = result->answer->check.answer;
        tally_gate_result_free(result);
        if (err != TALLY_OK) return err;
        ck_assert_uint_le(atomic_load(&noes), NOES_MAX);
        ck_assert(atomic_load(&mocks[0].requests) <= REQUESTS_MAX ||
                  atomic_load(&mocks[mocks_count - 1].requests) > 0);
    }
}

/* Turns last a third of the maximum age. A slow machine may reach that age, and tries again. */
static void expect_no(size_t named)
{
    struct tally_gate_result *result = NULL;

    for (uint64_t max_age_ms = 900;; max_age_ms *= 2) {
        ck_assert_int_eq(open_watch(named, max_age_ms, TALLY_OK), TALLY_OK);
        if (end_of_watch() == TALLY_E_REVOKED) break;
        ck_assert_uint_lt(max_age_ms, LONG_MS);
        tally_watch_close(watch);
    }
    ck_assert_int_eq(tally_watch_next(watch, 0, &result, NULL), TALLY_E_INVALID);
}

START_TEST(one_honest_node_ends_the_watch)
{
    char nobody[64];

    endpoints_url("tcp://", 99, port, nobody, sizeof nobody);
    add_mock(REPEATS_YES, nobody);
    for (int i = 1; i < NODES - 1; i++) add_mock(i % 2 == 0 ? REPEATS_YES : _i, nobody);
    add_mock(PUSHES_NO, "");
    expect_no(NODES);
}
END_TEST

/* The leader's yes claims no records, so the follower's first no is not later than it. */
START_TEST(a_follower_s_later_no_ends_the_watch_without_the_leader)
{
    add_mock(REPEATS_YES, "");
    add_mock(FOLLOWS, "");
    expect_no(2);
    ck_assert_uint_ge(atomic_load(&mocks[1].size), 2);
}
END_TEST

START_TEST(a_periodic_check_s_no_ends_the_watch)
{
    add_mock(HOLDS_YES, "");
    expect_no(1);
}
END_TEST

START_TEST(a_single_node_supplies_the_others)
{
    char members[256], second[64];

    endpoints_url("tcp://", 2, port, second, sizeof second);
    (void)snprintf(members, sizeof members, "nonsense,,%s", second);
    add_mock(REPEATS_YES, members);
    add_mock(PUSHES_NO, "");
    expect_no(1);
}
END_TEST

START_TEST(unreachable_members_make_way_in_a_full_list)
{
    struct reach *reach = NULL;
    char url[64];

    add_mock(SILENT, "");
    ck_assert_int_eq(
        reach_open(mocks[0].url, NULL, (struct tally_certificate){0}, &reach, NULL), TALLY_OK);
    for (unsigned host = 100; host < 100 + REACH_NODES_MAX; host++) {
        endpoints_url("tcp://", host, port, url, sizeof url);
        reach_learn(reach, url);
    }
    reach_learn(reach, "tls+tcp://127.0.0.1:1");
    ck_assert_uint_eq(reach_count(reach), REACH_NODES_MAX);
    ck_assert_str_eq(reach_url(reach), mocks[0].url);
    reach_select(reach, 1);
    ck_assert_str_eq(reach_url(reach), url);
    reach_select(reach, 2);
    ck_assert_ptr_null(strstr(reach_url(reach), "tls"));
    reach_close(reach);
}
END_TEST

START_TEST(neither_silence_nor_a_held_yes_confirms)
{
    add_mock(_i == 0 ? SILENT : HOLDS_ONLY, "");
    ck_assert_int_eq(open_watch(1, 500, TALLY_OK), TALLY_OK);
    const enum tally_err err = end_of_watch();

    ck_assert(err == TALLY_E_TIMEOUT || (_i == 1 && err == TALLY_E_ACCESS));
}
END_TEST

START_TEST(a_watch_closes_during_a_call_and_leaves_the_signal_mask)
{
    struct tally_gate_result *result = NULL;
    sigset_t mask;

    add_mock(SILENT, "");
    ck_assert_int_eq(open_watch(1, 0, TALLY_E_REVOKED), TALLY_E_INVALID);
    ck_assert_int_eq(open_watch(1, 0, TALLY_OK), TALLY_OK);
    ck_assert_int_eq(pthread_sigmask(SIG_BLOCK, NULL, &mask), 0);
    ck_assert_int_eq(sigismember(&mask, SIGTERM), 0);
    while (atomic_load(&mocks[0].requests) == 0) {
        ck_assert_int_eq(tally_watch_next(watch, 10, &result, NULL), TALLY_OK);
        ck_assert_ptr_null(result);
    }
}
END_TEST

START_TEST(a_named_trust_file_must_be_usable)
{
    add_mock(REPEATS_YES, "");
    trust_file = "no-such.trust";
    ck_assert_int_eq(open_watch(1, 0, TALLY_OK), TALLY_E_NOT_FOUND);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("watch");
    TCase *tc = tcase_create("watch");

    tcase_add_checked_fixture(tc, NULL, teardown);
    /* These come first, because a watch that misses a no makes some later tests wait. */
    tcase_add_test(tc, a_follower_s_later_no_ends_the_watch_without_the_leader);
    tcase_add_test(tc, a_single_node_supplies_the_others);
    tcase_add_loop_test(tc, one_honest_node_ends_the_watch, REPEATS_YES, SILENT);
    tcase_add_test(tc, a_periodic_check_s_no_ends_the_watch);
    tcase_add_test(tc, unreachable_members_make_way_in_a_full_list);
    tcase_add_loop_test(tc, neither_silence_nor_a_held_yes_confirms, 0, 2);
    tcase_add_test(tc, a_watch_closes_during_a_call_and_leaves_the_signal_mask);
    tcase_add_test(tc, a_named_trust_file_must_be_usable);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
