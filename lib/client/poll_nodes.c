/* Implements client_poll_nodes(), which asks every reachable node for its own answer.
 *
 * It does not use the retry loop of client.c, which stops at the first answer and retries
 * errors until the deadline. Here the first node may lag, and an error only means that a node
 * has nothing to report. */
#include "base/os/clock.h"
#include "client/perform.h"
#include "client/reach.h"

enum {
    CONNECT_MS = 1000,
    RESPOND_MS = 1000,
    ATTEMPTS = 2, /* a connection may close before the request arrives */
};

/* Returns the node's response, or NULL. */
static struct result *ask_node(struct reach *reach, size_t node, struct bytes request)
{
    struct buffer *response = NULL;
    struct result *result = NULL;

    for (int attempt = 0; attempt < ATTEMPTS && response == NULL; attempt++) {
        if (!reach_await(reach, node, CONNECT_MS)) return NULL;
        const uint64_t until_ms = clock_monotonic_ms() + RESPOND_MS;

        if (reach_ask(reach, request, until_ms, &response) == REACH_SILENT) return NULL;
    }
    if (response == NULL) return NULL;
    const enum tally_err err = client_result_new(buffer_bytes(response), &result, NULL);

    buffer_release(response);
    return err == TALLY_OK ? result : NULL;
}

bool client_poll_nodes(struct tally_client *client, const struct tally_question *question,
                       void (*take)(void *context, const struct tally_answer *answer),
                       void *context)
{
    struct rpc_request request = {.kind = RPC_CHECK, .question = *question};
    struct reach *reach = client_reach(client);
    struct buffer *encoded = NULL;
    bool responded = false;

    request.question.check.proof = false;
    if (forks_check(NULL) != TALLY_OK ||
        rpc_request_encode(&request, &encoded, NULL) != TALLY_OK)
        return false;
    const char *selected = reach_url(reach);

    /* Dial all nodes first, so that those which are down share one wait. */
    for (size_t node = 0; node < reach_count(reach); node++) (void)reach_probe(reach, node);
    for (size_t node = 0; node < reach_count(reach); node++) {
        struct result *result = ask_node(reach, node, buffer_bytes(encoded));

        responded |= result != NULL;
        if (result != NULL && result->response.code == TALLY_OK &&
            result->response.kind == RPC_CHECK)
            take(context, &result->response.answer);
        else
            client_result_free(result);
    }
    reach_prefer(reach, selected); /* or every later call would begin at the last node */
    buffer_release(encoded);
    return responded;
}
