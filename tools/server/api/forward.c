/* A gate may answer from its cache in an outage, so a failure must never look more like an
 * outage to the caller than it would at the nodes. Whatever the server's client has met that is
 * not an outage (client/objection.h) therefore reaches the caller as a refusal. */
#include "server/api/forward.h"

#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "client/handle.h"
#include "client/rpc/relayed.h"
#include "client/rpc/release.h"
#include "program/allocated.h"

enum {
    CONNECT_MS = 1500, /* dialling continues afterwards, so a retry can succeed */
    CONFIRM_MS = 1000, /* for the linearizable read that settles a disagreement of nodes */
};

/* ---- responses ---- */

static void set_response(struct forwarded *item, struct rpc_response response)
{
    response.pipeline_max = response.code == TALLY_OK ? RPC_PIPELINE_MAX : 0;
    ALLOCATED(rpc_response_encode(&response, &item->response, NULL) == TALLY_OK);
}

void forward_refuse(struct forwarded *item, enum tally_err code, const char *message)
{
    set_response(item, (struct rpc_response){.code = code, .message = message});
}

void forward_defer(struct forwarded *item, const char *message)
{
    set_response(item, (struct rpc_response){.code = TALLY_E_BUSY,
                                             .message = message,
                                             .error_cause = RPC_ERROR_AWAITS_OPERATOR});
}

/* A gate may be anonymous, and /v1/ledger tells it nothing about how the nodes are doing. */
static struct tally_status_result status_for_gate(const struct tally_status_result *full)
{
    struct tally_status_result status = {.ledger = full->ledger,
                                         .origin = full->origin,
                                         .records = full->records,
                                         .published = full->published,
                                         .checkpoint = full->checkpoint,
                                         .time_ms = full->time_ms,
                                         .clock_ms = full->clock_ms,
                                         .config = full->config,
                                         .feature_level = full->feature_level};

    memcpy(status.ledger_id, full->ledger_id, sizeof status.ledger_id);
    return status;
}

static void pass_result(const struct forwarding *forwarding, struct forwarded *item,
                        const struct result *result)
{
    const struct rpc_response *response = &result->response;
    const bool is_too_old = release_is_too_old(response->release, TALLY_OK,
                                               (struct release_need){.asked = response->kind});
    struct tally_diag diag = {""}, why = {""};

    if (response->kind == RPC_STATUS && forwarding->for_gate) {
        set_response(item, (struct rpc_response){.kind = RPC_STATUS,
                                                 .status = status_for_gate(&response->status)});
        return;
    }
    if (is_too_old) release_describe(response->release, "the node", &why);
    const enum tally_err err = rpc_response_relayed(
        buffer_bytes(result->encoded), is_too_old ? why.text : nullptr, &item->response, &diag);

    if (err != TALLY_OK) forward_refuse(item, err, diag.text);
    item->at_end = response->kind == RPC_LOG && response->log.records_count == 0 &&
                   response->log.next >= response->log.size;
}

/* Only a timeout says that an append may have been recorded, so that error must stay. */
static void pass_error(struct tally_client *client, struct forwarded *item, enum tally_err err,
                       const char *why, const struct tally_diag *objection)
{
    const bool is_append = item->request.kind == RPC_APPEND;
    struct rpc_response response = {.code = err, .message = why};
    char text[2 * sizeof(struct tally_diag)];

    if (err == TALLY_E_ACCESS) {
        (void)snprintf(
            text, sizeof text,
            "the nodes refuse the server's own certificate, so tell its operator: %s", why);
        response.message = text;
    } else if (err == TALLY_E_TIMEOUT && !is_append && objection->text[0] != '\0') {
        response.code = TALLY_E_BUSY;
        response.message = objection->text;
    } else if (err == TALLY_E_TIMEOUT && !client->outcome_unknown) {
        response.code = TALLY_E_NOT_LEADER;
    } else if (is_append) {
        response.error_cause = client_error_cause(client);
        response.refused_event = client->refused_event;
    }
    set_response(item, response);
}

/* ---- checks that need no quorum ---- */

/* The newest yes and the newest no of the nodes, or NULL. */
struct own_states {
    const struct tally_answer *yes, *no;
};

static void take_answer(void *context, const struct tally_answer *answer)
{
    struct own_states *states = context;
    const struct tally_answer **kept =
        answer->check.answer == TALLY_OK ? &states->yes : &states->no;

    if (*kept != NULL && (*kept)->check.size >= answer->check.size) {
        tally_client_result_free(answer);
        return;
    }
    tally_client_result_free(*kept);
    *kept = answer;
}

static void confirm_with_quorum(const struct forwarding *forwarding, struct forwarded *item)
{
    struct tally_client *client = forwarding->client;
    const struct client_terms terms = client_terms(client);
    struct result *result = NULL;

    client_set_terms(client, (struct client_terms){CONFIRM_MS, .fresh = true});
    if (client_perform(client, &item->request, 0, &result, NULL) == TALLY_OK)
        pass_result(forwarding, item, result);
    client_result_free(result);
    client_set_terms(client, terms);
}

/* Without a quorum, a gate asks every node for its own answer, and the server does that in its
 * place. Any node's no counts, unless a quorum shows that this node lags. The item stays
 * unanswered if no node has an answer. */
static void poll_nodes(const struct forwarding *forwarding, struct forwarded *item)
{
    struct own_states states = {0};
    struct tally_diag objection = {""}, unasked = {""};
    const enum tally_err polled = client_poll_nodes(forwarding->client, &item->request.question,
                                                    take_answer, &states, &unasked);
    const bool objected = client_take_objection(forwarding->client, &objection);
    const struct tally_answer *answer = states.no != NULL ? states.no : states.yes;

    if (states.yes != NULL && (states.no != NULL || objected))
        confirm_with_quorum(forwarding, item);
    if (item->response == NULL && polled == TALLY_E_LEVEL && states.no == NULL)
        forward_refuse(item, polled, unasked.text);
    if (item->response == NULL && answer != NULL) {
        if (objected && states.no == NULL)
            forward_refuse(item, TALLY_E_BUSY, objection.text);
        else
            set_response(item, (struct rpc_response){.release = client_result_release(answer),
                                                     .kind = RPC_CHECK,
                                                     .answer = *answer});
    }
    tally_client_result_free(states.yes);
    tally_client_result_free(states.no);
}

/* ---- requests ---- */

static bool is_plain_check(const struct rpc_request *request)
{
    return request->kind == RPC_CHECK && !request->question.check.proof;
}

static bool can_share_round(const struct forwarded *item)
{
    return item->response == NULL &&
           (request_is_lookup(&item->request) || is_plain_check(&item->request));
}

static void perform_alone(struct tally_client *client, struct rpc_request *request,
                          struct client_read *ret_read)
{
    const uint32_t wait_ms = request->kind == RPC_PROVE ? request->prove.wait_ms : 0;

    if (request->kind == RPC_APPEND)
        request->append.timeout_ms =
            (uint32_t)min_u64(request->append.timeout_ms, client_attempt_ms(client));
    ret_read->err =
        client_perform(client, request, wait_ms, &ret_read->result, &ret_read->diag);
}

/* A request does not say whether it only looks up what a stop names. If no node is new enough,
 * the server therefore fetches the response of an old one, and the caller judges it. Any
 * failure leaves the first error, which is not an outage. */
static void repeat_for_stop(struct tally_client *client, struct client_read *read)
{
    const struct release_need need = {read->request->kind, .drafts_stop = true};

    if (read->err != TALLY_E_LEVEL || !client_met_too_old(client) ||
        release_is_too_old(0, TALLY_OK, need) || need.asked == RPC_APPEND)
        return;
    client_draft_stop(client, true);
    if (client_perform(client, read->request, 0, &read->result, nullptr) == TALLY_OK)
        read->err = TALLY_OK;
    client_draft_stop(client, false);
}

/* A lookup loses its own `fresh`, so that the barrier of the POST can cover it. */
static void perform_round(struct forwarding *forwarding, struct forwarded *items, size_t count)
{
    struct tally_client *client = forwarding->client;
    struct client_read reads[FORWARD_ROUND_MAX] = {0};
    struct tally_diag objection = {""};

    for (size_t i = 0; i < count; i++) {
        forwarding->fresh |= items[i].request.fresh;
        if (request_is_lookup(&items[i].request)) items[i].request.fresh = false;
        reads[i].request = &items[i].request;
    }
    client->fresh = forwarding->fresh;
    if (count == 1)
        perform_alone(client, &items->request, reads);
    else
        client_perform_all(client, reads, count);
    (void)client_take_objection(client, &objection);
    for (size_t i = 0; i < count; i++) {
        if (!forwarding->for_gate) repeat_for_stop(client, &reads[i]);
        if (reads[i].err == TALLY_OK)
            pass_result(forwarding, &items[i], reads[i].result);
        else
            pass_error(client, &items[i], reads[i].err, reads[i].diag.text, &objection);
        client_result_free(reads[i].result);
    }
}

/* Errors: TALLY_E_TIMEOUT in an outage, and TALLY_E_BUSY after any other failure, such as a
 * handshake with an untrusted key. */
static enum tally_err connect_to_node(struct tally_client *client, struct tally_diag *diag)
{
    const uint64_t began_ms = clock_monotonic_ms();
    bool connected = false;
    const enum tally_err err =
        members_connect(&client->tls, client->reach, began_ms + CONNECT_MS, &connected, diag);

    (void)client_take_objection(client, NULL); /* it belongs to an earlier request */
    if (err != TALLY_OK) return TALLY_E_BUSY;
    if (connected) return TALLY_OK;
    if (client->tls.refused_until_ms > began_ms)
        return fail(diag, TALLY_E_BUSY, "the server cannot use the nodes: " MEMBERS_REFUSED);
    objections_note_handshakes(&client->objections, client->reach, began_ms);
    if (client_take_objection(client, diag)) return TALLY_E_BUSY;
    return fail(diag, TALLY_E_TIMEOUT, "the server cannot connect to any node (%.70s: %.120s)",
                reach_url(client->reach), reach_trouble(client->reach));
}

enum tally_err forward_next(struct forwarding *forwarding, struct forwarded *items,
                            size_t count, struct tally_diag *diag)
{
    struct tally_client *client = forwarding->client;
    const struct client_terms terms = client_terms(client);
    const enum tally_err err = connect_to_node(client, diag);
    size_t round = 1;

    if (err == TALLY_E_TIMEOUT) return err;
    if (err != TALLY_OK) {
        forward_refuse(items, err, diag->text);
        return TALLY_OK;
    }
    while (round < min_u64(count, FORWARD_ROUND_MAX) && can_share_round(items) &&
           can_share_round(&items[round]))
        round++;
    /* One further response may be a redirect to a node that has been tried. */
    client->responses_max = (uint32_t)reach_count(client->reach) + 1;
    if (forwarding->alone && is_plain_check(&items->request) && !items->request.fresh)
        poll_nodes(forwarding, items);
    if (items->response == NULL) perform_round(forwarding, items, round);
    client->responses_max = 0;
    client_set_terms(client, terms);
    return TALLY_OK;
}
