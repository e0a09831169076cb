/* Barriers, pipelines and rehearsals, against mock nodes on real sockets.
 *
 * A mock node lags as much as the protocol allows: it learns of acknowledged appends only
 * through a linearizable read. Each response to `get` tells how many the node knows. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>

#include "auditor/log/rehearsal.h"
#include "base/count.h"
#include "client/barrier.h"
#include "client/perform.h"
#include "client/reach.h"
#include "net/client_net.h"
#include "support/check_main.h"
#include "support/net/endpoints.h"

enum {
    TIMEOUT_MS = 120 * 1000,
    REFUSED = 999999, /* the nodes are too busy for this record */
    ABSENT = 1000000, /* this record and later ones do not exist */
};

struct mock {
    struct client_net *net;
    char url[64];
    uint64_t known; /* appends */
    unsigned requests, fresh_requests, seed;
    unsigned busy_percent; /* of its responses */
    size_t hold;           /* it responds when it has this many requests, the last one first */
    size_t held_count;
    struct client_request *held[RPC_PIPELINE_MAX];
};

static pthread_mutex_t lock =
    PTHREAD_MUTEX_INITIALIZER; /* of the mocks and of `acknowledged` */
static struct mock mocks[2];
static uint64_t acknowledged;
static struct tally_client *client;

#define LOCKED(...)                                                                            \
    do {                                                                                       \
        pthread_mutex_lock(&lock);                                                             \
        __VA_ARGS__;                                                                           \
        pthread_mutex_unlock(&lock);                                                           \
    } while (0)

static struct rpc_response response_to(struct mock *mock, const struct rpc_request *asked)
{
    static const struct tally_outcome outcome = {.allowed = true};
    struct rpc_response response = {.kind = asked->kind};

    if ((unsigned)rand_r(&mock->seed) % 100 < mock->busy_percent ||
        (asked->kind == RPC_GET && asked->get.index == REFUSED))
        return (struct rpc_response){.code = TALLY_E_BUSY};
    mock->fresh_requests += asked->fresh;
    if (asked->fresh && asked->kind != RPC_CHECK) mock->known = acknowledged;
    if (asked->kind == RPC_APPEND) {
        acknowledged++;
        response.append = (struct tally_append_result){&outcome, .outcomes_count = 1};
    } else if (asked->kind == RPC_GET) {
        if (asked->get.index >= ABSENT) return (struct rpc_response){.code = TALLY_E_NOT_FOUND};
        response.get = (struct tally_get_result){
            asked->get.index, {(const uint8_t *)"record", 6}, mock->known};
    }
    return response;
}

static void respond(struct mock *mock, struct client_request *request)
{
    struct buffer *bytes = NULL;
    struct arena *arena = NULL;
    struct rpc_request asked;

    if (arena_open(0, &arena) != TALLY_OK ||
        rpc_request_decode(client_request_bytes(request), arena, &asked, NULL) != TALLY_OK)
        abort();
    struct rpc_response response = response_to(mock, &asked);

    if (rpc_response_encode(&response, &bytes, NULL) != TALLY_OK) abort();
    client_net_reply(request, buffer_bytes(bytes));
    buffer_release(bytes);
    arena_close(arena);
}

static void on_request(void *context, struct client_request *request)
{
    struct mock *mock = context;

    pthread_mutex_lock(&lock);
    mock->requests++;
    mock->held[mock->held_count++] = request;
    if (mock->held_count >= mock->hold)
        while (mock->held_count > 0) respond(mock, mock->held[--mock->held_count]);
    pthread_mutex_unlock(&lock);
}

static void set_up(void)
{
    static unsigned port = 7350;
    char urls[sizeof mocks];

    port++;
    for (unsigned i = 0; i < COUNT(mocks); i++) {
        struct mock *mock = &mocks[i];
        const struct client_net_config config = {mock->url, .on_request = on_request,
                                                 .context = mock};

        LOCKED(*mock = (struct mock){.seed = i});
        endpoints_url("tcp://", 1 + i, port, mock->url, sizeof mock->url);
        ck_assert_int_eq(client_net_open(&config, &mock->net, NULL), TALLY_OK);
    }
    (void)snprintf(urls, sizeof urls, "%s,%s", mocks[0].url, mocks[1].url);
    const struct tally_client_options options = {urls, .timeout_ms = TIMEOUT_MS, .fresh = true};

    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    reach_select(client_reach(client), 0); /* a busy machine must not change the node */
}

static void tear_down(void)
{
    tally_client_close(client);
    for (size_t i = 0; i < COUNT(mocks); i++) client_net_close(mocks[i].net);
}

/* Returns how many appends the responding node knows. */
static uint64_t read_known(void)
{
    const struct tally_get_result *result = NULL;

    ck_assert_int_eq(tally_client_get(client, 1, &result, NULL), TALLY_OK);
    const uint64_t known = result->size;

    tally_client_result_free(result);
    return known;
}

static void perform(struct rpc_request request)
{
    struct result *result = NULL;

    ck_assert_int_eq(client_perform(client, &request, 0, &result, NULL), TALLY_OK);
    client_result_free(result);
}

static const struct rpc_request check_request = {
    RPC_CHECK, .question.check = {.version = "model/m/version/1", .environment = "live"}};

static unsigned count_requests(bool only_fresh)
{
    unsigned count = 0;

    for (size_t i = 0; i < COUNT(mocks); i++)
        LOCKED(count += only_fresh ? mocks[i].fresh_requests : mocks[i].requests);
    return count;
}

/* ---- barriers ---- */

/* Behind a load balancer, the same URL can lead to a node that knows nothing. */
static void reconnect_to_lagging_node(void)
{
    struct reach *reach = client_reach(client);

    perform(check_request); /* so that a connection exists */
    const size_t node = strcmp(reach_url(reach), mocks[0].url) == 0 ? 0 : 1;

    reach_redial(reach);
    LOCKED(mocks[node].known = 0);
    ck_assert(reach_await(reach, node, TIMEOUT_MS));
}

/* Goal: whatever happens to the connection, a read sees every append that was acknowledged
 * before its scope began or was renewed, and the client's own. Outside a scope, it sees them
 * all. */
START_TEST(a_read_sees_what_its_scope_promises)
{
    unsigned seed = (unsigned)_i, reads = 0;
    uint64_t promised = 0;
    bool in_scope = false;

    for (int step = 0; step < 300; step++) {
        const int choice = rand_r(&seed) % 20;

        if (choice == 0) {
            (in_scope ? client_scope_end : client_scope_begin)(client);
            in_scope = !in_scope;
        } else if (choice == 1) {
            client_scope_renew(client);
        } else if (choice == 2) {
            perform((struct rpc_request){
                RPC_APPEND, .append = {bytes_of("batch", 5), TALLY_ACK_COMMITTED, 1000}});
        } else if (choice == 3) {
            reach_next(client_reach(client));
        } else if (choice == 4) {
            reconnect_to_lagging_node();
        } else if (choice < 8) {
            perform(check_request);
        } else if (choice < 12) {
            LOCKED(acknowledged++); /* by another client */
        }
        if (choice <= 2 || !in_scope) LOCKED(promised = acknowledged);
        if (choice < 12) continue;
        ck_assert_uint_ge(read_known(), promised);
        reads++;
    }
    ck_assert_uint_gt(reads, 0);
}
END_TEST

START_TEST(only_lookups_rely_on_a_barrier_and_only_for_a_while)
{
    const struct rpc_request get = {.kind = RPC_GET};
    const struct rpc_request others[] = {
        check_request,
        {.kind = RPC_ASK},
        {.kind = RPC_EFFECTS},
        {.kind = RPC_PROVE},
        {RPC_GET, .fresh = true},
        {RPC_SUBJECT, .proof = true},
        {RPC_LOG, .log.wait_ms = 1},
    };
    struct barrier barrier = {.scopes = 1};

    barrier_note(&barrier, &get, &(struct rpc_response){.code = TALLY_E_ACCESS}, 7, 100);
    ck_assert(!barrier_covers(&barrier, &get, 7, 100));
    barrier_note(&barrier, &get, &(struct rpc_response){.code = TALLY_E_NOT_FOUND}, 7, 100);
    ck_assert(barrier_covers(&barrier, &get, 7, 100 + BARRIER_MS - 1));
    ck_assert(!barrier_covers(&barrier, &get, 7, 100 + BARRIER_MS));
    ck_assert(!barrier_covers(&barrier, &get, 8, 100));
    for (size_t i = 0; i < COUNT(others); i++)
        ck_assert(!barrier_covers(&barrier, &others[i], 7, 100));
}
END_TEST

/* A slow machine can let a barrier expire, but not before most of these reads. */
START_TEST(a_scope_saves_linearizable_reads)
{
    client_scope_begin(client);
    for (int i = 0; i < 20; i++) (void)read_known();
    ck_assert_uint_lt(count_requests(true), 10);
}
END_TEST

/* ---- pipelines ---- */

/* Reads `count` records together, of which every seventh is absent, and verifies the
 * results. */
static void read_together(size_t count)
{
    struct rpc_request *requests = calloc(count, sizeof *requests);
    struct client_read *reads = calloc(count, sizeof *reads);
    uint64_t promised = 0;

    LOCKED(promised = ++acknowledged);
    for (size_t i = 0; i < count; i++) {
        requests[i] = (struct rpc_request){RPC_GET, .get.index = i % 7 == 6 ? ABSENT : i};
        reads[i].request = &requests[i];
    }
    client_perform_all(client, reads, count);
    for (size_t i = 0; i < count; i++) {
        ck_assert(!reads[i].skipped);
        ck_assert_int_eq(reads[i].err, i % 7 == 6 ? TALLY_E_NOT_FOUND : TALLY_OK);
        if (reads[i].err != TALLY_OK) continue;
        ck_assert_uint_eq(reads[i].result->response.get.index, i);
        ck_assert_uint_ge(reads[i].result->response.get.size, promised);
        client_result_free(reads[i].result);
    }
    free(reads);
    free(requests);
}

/* The node responds only to a whole round, so the reads end only if they are sent together. */
START_TEST(reads_share_round_trips_and_may_be_answered_in_any_order)
{
    (void)read_known();
    LOCKED(mocks[0].hold = RPC_PIPELINE_MAX);
    read_together((size_t)3 * RPC_PIPELINE_MAX);
    ck_assert_uint_eq(count_requests(false), 1 + 3 * RPC_PIPELINE_MAX);
}
END_TEST

START_TEST(each_read_is_settled_although_nodes_refuse_many)
{
    LOCKED(mocks[0].busy_percent = mocks[1].busy_percent = 10; mocks[0].seed = (unsigned)_i);
    client_scope_begin(client);
    read_together(100);
}
END_TEST

/* The node never has two requests, so it responds to none. */
START_TEST(the_first_read_goes_alone_and_its_timeout_ends_all)
{
    const struct rpc_request get = {.kind = RPC_GET};
    struct client_read reads[] = {
        {.request = &get, .timeout_ms = 100}, {.request = &get}, {.request = &get}};

    LOCKED(mocks[0].hold = mocks[1].hold = 2);
    client_perform_all(client, reads, COUNT(reads));
    for (size_t i = 0; i < COUNT(reads); i++) {
        ck_assert_int_eq(reads[i].err, TALLY_E_TIMEOUT);
        ck_assert(reads[i].skipped == (i > 0));
    }
    for (size_t i = 0; i < COUNT(mocks); i++) {
        client_net_stop(mocks[i].net);
        LOCKED(if (mocks[i].held_count > 0) respond(&mocks[i], mocks[i].held[0]));
    }
}
END_TEST

/* ---- rehearsals ---- */

/* A tree of records, in which the children of a record are known only once it has been read. */
struct walk {
    unsigned depth, width;
    unsigned rehearsals, visited;
    bool needs_append; /* the walk fails unless the nodes know one */
    bool ends_outage;  /* at the start of its real run */
    unsigned requests_before_real;
};

static enum tally_err visit(struct walk *walk, uint64_t index, unsigned depth)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    const struct tally_get_result *result = NULL;
    enum tally_err err = tally_client_get(client, index, &result, NULL);

    if (err != TALLY_OK) return err;
    ck_assert_uint_eq(result->index, index);
    if (walk->needs_append && result->size == 0) err = TALLY_E_BUSY;
    tally_client_result_free(result);
    walk->visited++;
    for (unsigned i = 1; i <= walk->width && depth > 1 && err == TALLY_OK; i++)
        err = cluster_tolerate(cluster, visit(walk, index * walk->width + i, depth - 1));
    return err;
}

static enum tally_err walk_tree(void *context, bool is_rehearsal)
{
    struct walk *walk = context;

    walk->rehearsals += is_rehearsal;
    walk->visited = 0;
    if (!is_rehearsal) walk->requests_before_real = count_requests(false);
    if (!is_rehearsal && walk->needs_append) LOCKED(mocks[0].known = acknowledged = 1);
    if (!is_rehearsal && walk->ends_outage)
        LOCKED(mocks[0].busy_percent = mocks[1].busy_percent = 0);
    return visit(walk, 0, walk->depth);
}

static void rehearse_walk(struct walk *walk)
{
    const struct cluster cluster = {&cluster_client_calls, client};

    ck_assert_int_eq(rehearse_and_read(cluster, NULL, walk_tree, walk), TALLY_OK);
}

START_TEST(a_rehearsal_takes_one_pass_for_each_level)
{
    struct walk walk = {.depth = 4, .width = 7};

    rehearse_walk(&walk);
    ck_assert_uint_eq(walk.visited, 1 + 7 + 49 + 343);
    ck_assert_uint_eq(walk.rehearsals, walk.depth + 1);
    ck_assert_uint_eq(count_requests(false), walk.requests_before_real);

    /* Nothing is kept for the next command. */
    rehearse_walk(&walk);
    ck_assert_uint_ge(count_requests(false), 2 * (uintmax_t)walk.visited);
}
END_TEST

START_TEST(the_real_run_reads_what_the_rehearsals_did_not_reach)
{
    struct walk walk = {.depth = 40, .width = 1};

    rehearse_walk(&walk);
    ck_assert_uint_eq(walk.visited, walk.depth);
    ck_assert_uint_lt(walk.rehearsals, walk.depth / 2);
}
END_TEST

START_TEST(responses_that_caused_an_error_are_read_again)
{
    struct walk walk = {.depth = 2, .width = 2, .needs_append = true};

    LOCKED(acknowledged = 0);
    rehearse_walk(&walk);
    ck_assert_uint_eq(walk.visited, 3);
}
END_TEST

/* The outage ends before the real run, which therefore fails only if it asks no node again. */
START_TEST(an_outage_is_waited_for_once)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct walk walk = {.depth = 2, .width = 2};

    LOCKED(mocks[0].busy_percent = mocks[1].busy_percent = 100);
    walk.ends_outage = true;
    client_set_terms(client, (struct client_terms){400, true});
    ck_assert(tally_err_retry(rehearse_and_read(cluster, NULL, walk_tree, &walk)));
    ck_assert_uint_eq(walk.visited, 0);
    client_set_terms(client, (struct client_terms){TIMEOUT_MS, true});
    rehearse_walk(&walk);
}
END_TEST

/* Reads one record that the nodes refuse, which it can do without, and then the tree. */
static enum tally_err walk_after_optional_read(void *context, bool is_rehearsal)
{
    const struct tally_get_result *result = NULL;

    ck_assert_int_ne(tally_client_get(client, REFUSED, &result, NULL), TALLY_OK);
    return walk_tree(context, is_rehearsal);
}

START_TEST(a_read_that_fails_alone_fails_no_other)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct walk walk = {.depth = 3, .width = 2};

    (void)read_known();
    client_set_terms(client, (struct client_terms){2000, true});
    ck_assert_int_eq(rehearse_and_read(cluster, NULL, walk_after_optional_read, &walk),
                     TALLY_OK);
    ck_assert_uint_eq(walk.visited, 1 + 2 + 4);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("client_reads");
    TCase *tc = tcase_create("reads");

    tcase_add_checked_fixture(tc, set_up, tear_down);
    tcase_add_loop_test(tc, a_read_sees_what_its_scope_promises, 0, 8);
    tcase_add_test(tc, only_lookups_rely_on_a_barrier_and_only_for_a_while);
    tcase_add_test(tc, a_scope_saves_linearizable_reads);
    tcase_add_test(tc, reads_share_round_trips_and_may_be_answered_in_any_order);
    tcase_add_loop_test(tc, each_read_is_settled_although_nodes_refuse_many, 0, 4);
    tcase_add_test(tc, the_first_read_goes_alone_and_its_timeout_ends_all);
    tcase_add_test(tc, a_rehearsal_takes_one_pass_for_each_level);
    tcase_add_test(tc, the_real_run_reads_what_the_rehearsals_did_not_reach);
    tcase_add_test(tc, responses_that_caused_an_error_are_read_again);
    tcase_add_test(tc, an_outage_is_waited_for_once);
    tcase_add_test(tc, a_read_that_fails_alone_fails_no_other);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
