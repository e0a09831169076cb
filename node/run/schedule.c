#include "run/schedule.h"

enum schedule_class schedule_class_of(enum rpc_kind kind, size_t size)
{
    switch (kind) {
    case RPC_CHECK:
    case RPC_SUBJECT:
    case RPC_KEY:
    case RPC_GET:
    case RPC_STATUS:
        return size <= SCHEDULE_QUERY_SIZE_MAX ? SCHEDULE_QUERIES : SCHEDULE_ASKS;
    case RPC_LOG:
    case RPC_PROVE:
    case RPC_LIVE:
    case RPC_SERVING:
    case RPC_APPROVALS:
    case RPC_CONFIGS:
    case RPC_EFFECTS:
    case RPC_VALIDITY:
        return SCHEDULE_READS;
    case RPC_APPEND:
    case RPC_ASK:
    case RPC_TRANSFER:
    case RPC_NONE:
        break;
    }
    return SCHEDULE_ASKS;
}

enum schedule_arrival schedule_arrival(struct bytes request, size_t held_size)
{
    const bool query =
        schedule_class_of(rpc_request_kind_claimed(request), request.size) == SCHEDULE_QUERIES;

    if (held_size > SCHEDULE_HELD_SIZE_MAX + (query ? SCHEDULE_HELD_SIZE_RESERVE : 0))
        return SCHEDULE_REFUSE;
    return query && rpc_request_begins_fresh(request) ? SCHEDULE_BEGIN_READ : SCHEDULE_ENQUEUE;
}
