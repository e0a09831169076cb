/* Implements client_perform_all(), which sends many reads without waiting for each response.
 *
 * A pipelined read gets one attempt, and only a conclusive response settles it. Whenever a
 * round leaves reads unsettled, the first of them goes through the retry loop of client.c,
 * which finds a node that works. The next round is half as large, because the cause may be a
 * node that is overloaded. Each iteration therefore settles at least one read. */
#include "base/count.h"
#include "base/fail.h"
#include "client/handle.h"

/* The bytes of requests in one round, which must be sent within a timeout. */
enum { ROUND_SIZE_MAX = 256 * 1024 };

/* The reads that share one round trip. */
struct round {
    size_t count;
    struct client_read *reads[RPC_PIPELINE_MAX];
    struct sending sendings[RPC_PIPELINE_MAX];
    struct buffer *encoded[RPC_PIPELINE_MAX];
    struct bytes requests[RPC_PIPELINE_MAX];
    struct buffer *answers[RPC_PIPELINE_MAX];
};

/* Returns true if no other node, and no later attempt, would give another response. */
static bool is_conclusive(const struct rpc_request *request,
                          const struct rpc_response *response)
{
    switch (response->code) {
    case TALLY_OK:
        return response->kind == request->kind;
    case TALLY_E_NOT_FOUND:
    case TALLY_E_UNKNOWN_KEY:
    case TALLY_E_INVALID:
    case TALLY_E_MALFORMED:
    case TALLY_E_TOO_LARGE:
        return true;
    default:
        return false;
    }
}

/* Takes ownership of `answer`. */
static void settle(struct tally_client *client, struct client_read *read,
                   const struct sending *sending, struct buffer *answer)
{
    struct result *result = NULL;

    if (answer == NULL || client_receive(client, sending, answer, &result) != NULL) return;
    if (is_conclusive(read->request, &result->response)) {
        read->skipped = false;
        read->err = result->response.code;
        if (read->err == TALLY_OK) {
            objections_withdraw(&client->objections, read->request);
            read->result = result;
            return;
        }
        tally_diag_set(&read->diag, "%s", result->response.message);
    }
    client_result_free(result);
}

/* Returns the size of the requests in bytes. A read that cannot be encoded ends the round, and
 * gets its error when it is performed alone. */
static size_t fill_round(struct tally_client *client, struct round *round,
                         struct client_read *reads, size_t count, size_t round_max)
{
    size_t size = 0;

    for (size_t i = 0; i < count && round->count < round_max && size < ROUND_SIZE_MAX; i++) {
        const size_t at = round->count;

        if (!reads[i].skipped) continue;
        struct rpc_request asked = *reads[i].request;

        round->sendings[at] = client_sending(client, reads[i].request);
        asked.fresh = round->sendings[at].fresh;
        if (rpc_request_encode(&asked, &round->encoded[at], NULL) != TALLY_OK) break;
        round->requests[at] = buffer_bytes(round->encoded[at]);
        round->reads[at] = &reads[i];
        size += round->requests[at].size;
        round->count++;
    }
    return size;
}

/* Sends up to `round_max` unsettled reads. Returns true if it has settled them all. */
static bool perform_round(struct tally_client *client, struct client_read *reads, size_t count,
                          size_t round_max)
{
    struct round round = {0};
    const size_t size = fill_round(client, &round, reads, count, round_max);
    bool settled = true;

    if (round.count == 0) return false;
    const enum reach_result result =
        reach_ask_all(client->reach, round.requests, round.count,
                      client_patience_ms(client, size), round.answers);

    for (size_t i = 0; i < round.count; i++) {
        settle(client, round.reads[i], &round.sendings[i], round.answers[i]);
        settled &= !round.reads[i]->skipped;
        buffer_release(round.encoded[i]);
    }
    if (result == REACH_SILENT) reach_next(client->reach);
    if (result == REACH_FAILED)
        objections_note_failure(&client->objections, client->reach, round.reads[0]->request);
    return settled;
}

static void perform_alone(struct tally_client *client, struct client_read *read)
{
    const uint32_t timeout_ms = client->timeout_ms;

    if (read->timeout_ms != 0) client->timeout_ms = read->timeout_ms;
    read->err = client_perform(client, read->request, 0, &read->result, &read->diag);
    read->skipped = false;
    client->timeout_ms = timeout_ms;
}

/* A round gets only one attempt, so it goes only to a node that is known to work. A server
 * tries the nodes itself. */
static bool may_pipeline(struct tally_client *client)
{
    if (client_server(client) != NULL) return true;
    return client->served_connection != 0 &&
           client->served_connection == reach_connection(client->reach);
}

void client_perform_all(struct tally_client *client, struct client_read *reads, size_t count)
{
    size_t round_max = forks_check(NULL) == TALLY_OK ? RPC_PIPELINE_MAX : 1;

    for (size_t i = 0; i < count; i++)
        reads[i] = (struct client_read){reads[i].request, reads[i].timeout_ms, .skipped = true};
    for (size_t first = 0; first < count; first++) {
        struct client_read *read = &reads[first];

        if (!read->skipped) continue;
        if (round_max > 1 && first + 1 < count) {
            client_choose_node(client, read->request);
            if (may_pipeline(client) && !perform_round(client, read, count - first, round_max))
                round_max /= 2;
        }
        if (read->skipped) perform_alone(client, read);
        if (!tally_err_retry(read->err)) continue;
        for (size_t i = first + 1; i < count; i++) {
            if (!reads[i].skipped) continue;
            reads[i].err = read->err;
            reads[i].diag = read->diag;
        }
        return;
    }
}
