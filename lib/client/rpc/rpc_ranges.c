/* Checks that the fields of a request are within their ranges. */
#include <string.h>

#include "base/limits.h"
#include "client/rpc/rpc.h"

static enum tally_err refuse(struct tally_diag *diag, const char *what)
{
    tally_diag_set(diag, "%s", what);
    return TALLY_E_INVALID;
}

static bool is_there(const char *text)
{
    return text != NULL && text[0] != '\0';
}

static bool is_short(const char *text)
{
    return text == NULL || strlen(text) <= LIMIT_SUBJECT_SIZE;
}

static enum tally_err check_question(const struct rpc_request *request, struct tally_diag *diag)
{
    const struct tally_question *question = &request->question;
    const struct tally_check_query *check = &question->check;
    const char *const texts[] = {check->environment, check->endpoint, check->model,
                                 check->version};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (!is_short(texts[i]))
            return refuse(diag, "a name in the request is longer than 256 bytes");
    if (is_there(check->environment) == is_there(check->endpoint))
        return refuse(
            diag, "the request must name either an environment or an endpoint, but not both");
    if (check->manifest_root == NULL && !is_there(check->version))
        return refuse(diag, "the request must name a manifest root or a version");
    if (question->weights_count > TALLY_QUESTION_WEIGHTS_MAX)
        return refuse(diag, "a request may have at most 256 weight digests");
    if (request->hold_ms > RPC_WAIT_MS_MAX || (request->hold_ms > 0 && check->proof))
        return refuse(diag, "wait_ms must be at most 60000, and 0 in a check with a proof");
    if (request->cosignatures_min > LIMIT_MEMBERS)
        return refuse(diag, "cosignatures_min exceeds the maximum number of members");
    return TALLY_OK;
}

/* Checks the ranges of a live query or a serving query. */
static enum tally_err check_listing(const char *environment, const char *endpoint,
                                    const char *after, struct tally_diag *diag)
{
    if (is_short(environment) && is_short(endpoint) && is_short(after)) return TALLY_OK;
    return refuse(diag, "a name in the request is longer than 256 bytes");
}

enum tally_err rpc_request_check(const struct rpc_request *request, struct tally_diag *diag)
{
    switch (request->kind) {
    case RPC_NONE:
        return refuse(diag, "the request has no body");
    case RPC_APPEND:
        if (request->append.batch.size == 0) return refuse(diag, "the batch is empty");
        if (request->append.batch.size > LIMIT_REQUEST_SIZE) {
            tally_diag_set(diag, "the batch has %zu bytes, but the limit is %d",
                           request->append.batch.size, LIMIT_REQUEST_SIZE);
            return TALLY_E_TOO_LARGE;
        }
        if (request->append.ack != TALLY_ACK_COMMITTED &&
            request->append.ack != TALLY_ACK_PROOF)
            return refuse(diag, "ack must be either committed or proof");
        if (request->append.timeout_ms == 0 || request->append.timeout_ms > RPC_TIMEOUT_MS_MAX)
            return refuse(diag, "timeout_ms must be between 1 and 3600000");
        return TALLY_OK;
    case RPC_LOG:
        if (request->log.limit == 0 || request->log.limit > RPC_LOG_LIMIT_MAX)
            return refuse(diag, "limit must be between 1 and 1000");
        if (request->log.wait_ms > RPC_WAIT_MS_MAX)
            return refuse(diag, "wait_ms must be at most 60000");
        if (request->log.subject != NULL && strlen(request->log.subject) > LIMIT_SUBJECT_SIZE)
            return refuse(diag, "the subject is longer than 256 bytes");
        return TALLY_OK;
    case RPC_PROVE:
        if (request->prove.cosignatures_min > LIMIT_MEMBERS)
            return refuse(diag, "cosignatures_min exceeds the maximum number of members");
        if (request->prove.count > RPC_PROVE_COUNT_MAX)
            return refuse(diag, "a request may ask for at most 256 receipts");
        if (request->prove.wait_ms > RPC_WAIT_MS_MAX)
            return refuse(diag, "wait_ms must be at most 60000");
        return TALLY_OK;
    case RPC_GET:
    case RPC_STATUS:
    case RPC_KEY:
    case RPC_TRANSFER:
    case RPC_CONFIGS:
        return TALLY_OK;
    case RPC_SUBJECT:
        if (request->subject == NULL || request->subject[0] == '\0')
            return refuse(diag, "the subject is empty");
        if (strlen(request->subject) > LIMIT_SUBJECT_SIZE)
            return refuse(diag, "the subject is longer than 256 bytes");
        return TALLY_OK;
    case RPC_CHECK:
        return check_question(request, diag);
    case RPC_LIVE:
        return check_listing(request->live.environment, request->live.endpoint,
                             request->live.after, diag);
    case RPC_SERVING:
        return check_listing(request->serving.environment, request->serving.endpoint,
                             request->serving.after, diag);
    case RPC_APPROVALS:
        if (!is_short(request->approvals.version) ||
            !is_short(request->approvals.environment) || !is_short(request->approvals.person) ||
            !is_short(request->approvals.after))
            return refuse(diag, "a name in the request is longer than 256 bytes");
        return TALLY_OK;
    case RPC_ASK:
    case RPC_EFFECTS:
        if (request->event.size == 0) return refuse(diag, "the event is empty");
        if (request->event.size <= LIMIT_EVENT_SIZE) return TALLY_OK;
        tally_diag_set(diag, "the event has %zu bytes, but the limit is %d",
                       request->event.size, LIMIT_EVENT_SIZE);
        return TALLY_E_TOO_LARGE;
    }
    return refuse(diag, "the request type is unknown");
}
