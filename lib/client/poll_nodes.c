/* Implements client_poll_nodes(), which asks every reachable node for its own answer.
 *
 * It does not use the retry loop of client.c, which stops at the first answer and retries
 * errors until the deadline. Here the first node may lag, and an error is at most an
 * objection. */
#include "base/fail.h"
#include "base/os/clock.h"
#include "client/handle.h"
#include "client/objection.h"
#include "client/perform.h"
#include "client/reach.h"

enum {
    CONNECT_MS = 1000,
    RESPOND_MS = 1000,
    SERVER_MS = 5000, /* for a server, which asks the nodes in the client's place */
    ATTEMPTS = 2,     /* a connection may close before the request arrives */
};

/* Returns the node's response, or NULL. */
static struct result *ask_node(struct tally_client *client, size_t node,
                               const struct rpc_request *request, struct bytes encoded)
{
    struct reach *reach = client_reach(client);
    const uint32_t respond_ms = reach_server(reach) != NULL ? SERVER_MS : RESPOND_MS;
    enum reach_result outcome = REACH_UNSENT;
    struct buffer *response = NULL;
    struct result *result = NULL;

    for (int attempt = 0; outcome != REACH_ANSWERED && outcome != REACH_GARBLED; attempt++) {
        if (attempt == ATTEMPTS || !reach_await(reach, node, CONNECT_MS)) return NULL;
        outcome = reach_ask(reach, encoded, clock_monotonic_ms() + respond_ms, &response);
        if (outcome == REACH_FAILED)
            objections_note_failure(client_objections(client), reach, request);
        if (outcome == REACH_SILENT || outcome == REACH_FAILED) return NULL;
    }
    const bool decoded =
        response != NULL &&
        client_result_received(client, request, buffer_bytes(response), &result) == TALLY_OK;

    buffer_release(response);
    objections_note_response(client_objections(client), reach, request,
                             decoded ? &result->response : NULL);
    return result;
}

/* Dials all nodes, so that those which are down share one wait. */
static void dial_all(struct reach *reach)
{
    for (size_t node = 0; node < reach_count(reach); node++) (void)reach_probe(reach, node);
}

enum tally_err client_poll_nodes(struct tally_client *client,
                                 const struct tally_question *question,
                                 void (*take)(void *context, const struct tally_answer *answer),
                                 void *context, struct tally_diag *diag)
{
    struct rpc_request request = {.kind = RPC_CHECK, .question = *question};
    struct reach *reach = client_reach(client);
    struct buffer *encoded = NULL;
    const uint64_t began_ms = clock_monotonic_ms();
    enum tally_err err = TALLY_E_TIMEOUT;

    request.question.check.proof = false;
    if (forks_check(NULL) != TALLY_OK ||
        rpc_request_encode(&request, &encoded, NULL) != TALLY_OK)
        return err;
    const char *selected = reach_url(reach);

    dial_all(reach);
    for (size_t node = 0; node < reach_count(reach); node++) {
        struct result *result = ask_node(client, node, &request, buffer_bytes(encoded));

        /* A member that is newer than the trust file may be the only one that knows a no. */
        if (result == NULL && members_follow(&client->tls, reach)) {
            dial_all(reach);
            result = ask_node(client, node, &request, buffer_bytes(encoded));
        }
        if (result == NULL) continue;
        if (err == TALLY_E_TIMEOUT) err = TALLY_OK;
        if (result->response.code == TALLY_E_LEVEL)
            err = fail(diag, TALLY_E_LEVEL, "%.70s: %s", reach_url(reach),
                       result->response.message);
        if (result->response.code == TALLY_OK && result->response.kind == RPC_CHECK)
            take(context, &result->response.answer);
        else
            client_result_free(result);
    }
    objections_note_handshakes(client_objections(client), reach, began_ms);
    reach_prefer(reach, selected); /* or every later call would begin at the last node */
    buffer_release(encoded);
    return err;
}
