#include "client/barrier.h"

bool request_is_lookup(const struct rpc_request *request)
{
    switch (request->kind) {
    case RPC_GET:
    case RPC_STATUS:
    case RPC_KEY:
    case RPC_LIVE:
    case RPC_APPROVALS:
    case RPC_SERVING:
    case RPC_VALIDITY:
        return true;
    case RPC_LOG:
        return request->log.wait_ms == 0;
    case RPC_SUBJECT:
        return !request->proof;
    case RPC_NONE:
    case RPC_APPEND:
    case RPC_PROVE:
    case RPC_TRANSFER:
    case RPC_CHECK:
    case RPC_ASK:
    case RPC_CONFIGS:
    case RPC_EFFECTS:
        break;
    }
    return false;
}

bool barrier_covers(const struct barrier *barrier, const struct rpc_request *request,
                    uint64_t connection, uint64_t now_ms)
{
    return barrier->connection != 0 && barrier->connection == connection &&
           now_ms < barrier->until_ms && !request->fresh && request_is_lookup(request);
}

/* Other errors can be given before the node has caught up. */
static bool is_from_state(const struct rpc_request *request,
                          const struct rpc_response *response)
{
    if (response->code == TALLY_OK) return response->kind == request->kind;
    return response->code == TALLY_E_NOT_FOUND && request_is_lookup(request);
}

void barrier_note(struct barrier *barrier, const struct rpc_request *request,
                  const struct rpc_response *response, uint64_t connection, uint64_t sent_ms)
{
    /* A leader can answer a check before it has applied all committed blocks. */
    if (barrier->scopes == 0 || request->kind == RPC_CHECK || !is_from_state(request, response))
        return;
    barrier->connection = connection;
    barrier->until_ms = sent_ms + BARRIER_MS;
}

void barrier_end(struct barrier *barrier)
{
    barrier->connection = 0;
}
