/* The two ends of a forwarded request: the leader serves it like a client's, and the follower
 * turns the leader's response into its own. node/core/node_forward.c tracks it in between. */
#include <stdlib.h>

#include "run/run_internal.h"

const char *serve_leader_url(struct run *run, uint32_t leader, char buffer[LIMIT_URL_SIZE + 1])
{
    if (leader == run->publish.self) return run->config->advertise;
    return run_client_url(run, leader, buffer) ? buffer : NULL;
}

/* ---- on the leader ---- */

struct origin {
    struct run *run;
    uint32_t member;
    uint64_t id;
};

/* Runs on any thread. An empty response means that the node is stopping, and the queues may be
 * gone. */
static void relay(void *context, struct bytes response)
{
    struct origin *origin = context;
    struct buffer *copy = response.size == 0 ? NULL : buffer_copy(response);

    if (copy != NULL) {
        struct inbox *inbox = run_inbox_new(NODE_RELAY);

        inbox->batch = copy;
        inbox->event.relay.to = origin->member;
        inbox->event.relay.id = origin->id;
        inbox->event.relay.response = copy;
        run_post(origin->run, inbox);
    }
    free(origin);
}

/* A request that cannot be served is dropped, like a lost message. */
void serve_forwarded(struct run *run, uint32_t from, uint64_t id, struct bytes request)
{
    struct origin *origin = malloc(sizeof *origin);

    if (origin == NULL) return;
    *origin = (struct origin){.run = run, .member = from, .id = id};
    if (!client_net_inject(run->clients, request, relay, origin)) free(origin);
}

/* ---- on the follower ---- */

struct bytes serve_forward_payload(const struct served_request *request)
{
    if (client_request_injected(request->client)) return (struct bytes){0};
    return client_request_bytes(request->client);
}

/* Fill `request->known` from the leader's outcomes. Returns false if they cannot be used. */
static bool take_outcomes(struct served_request *request, const struct rpc_response *response,
                          uint64_t *ret_index_max)
{
    if (response->kind != RPC_APPEND ||
        response->append.outcomes_count != request->events_count)
        return false;
    request->known =
        arena_zalloc(request->arena, request->events_count, sizeof *request->known);
    if (request->known == NULL) return false;
    for (uint32_t i = 0; i < request->events_count; i++) {
        const struct tally_outcome *from = &response->append.outcomes[i];
        struct node_answer_event *to = &request->known[i];
        const size_t rules_max = sizeof to->failed_rules / sizeof to->failed_rules[0];

        *to = (struct node_answer_event){.index = from->index,
                                         .time_ms = from->time_ms,
                                         .allowed = from->allowed,
                                         .repeated_request = from->repeated,
                                         .policy_version = from->policy_version};
        for (size_t k = 0; k < from->failed_rules_count && k < rules_max; k++)
            to->failed_rules[to->failed_rules_count++] = from->failed_rules[k];
        if (from->index > *ret_index_max) *ret_index_max = from->index;
    }
    return true;
}

void serve_forward_answer(struct run *run, struct served_request *request, uint32_t leader,
                          struct bytes bytes)
{
    static const struct rpc_response unusable = {
        .code = TALLY_E_TIMEOUT,
        .message = "cannot decode the leader's response; send the identical request again"};
    struct rpc_response response;
    uint64_t index_max = 0;
    const enum tally_err err = rpc_response_decode(bytes, request->arena, &response, NULL);

    if (err == TALLY_OK && response.code != TALLY_OK) {
        serve_answer(request, &response);
    } else if (err == TALLY_OK && take_outcomes(request, &response, &index_max)) {
        request->leader = leader;
        serve_append_known(run, request, index_max);
    } else {
        serve_answer(request, &unusable);
    }
}
