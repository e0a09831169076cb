#include "client/rpc/relayed.h"

#include "base/limits.h"
#include "client/rpc/proto.h"
#include "formats/event/event_types.h"
#include "rpc.pb-c.h"

bool rpc_is_open_to_gates(enum rpc_kind kind)
{
    return kind == RPC_CHECK || kind == RPC_STATUS || kind == RPC_CONFIGS;
}

bool rpc_drafts_stop(const struct rpc_request *request)
{
    if (request->kind != RPC_SUBJECT || request->proof) return false;
    const enum event_subject_kind kind = event_subject_kind(request->subject, nullptr);

    return kind == SUBJECT_VERSION || kind == SUBJECT_BASE || kind == SUBJECT_DATASET;
}

enum tally_err rpc_response_relayed(struct bytes response, const char *too_old,
                                    struct buffer **ret_bytes, struct tally_diag *diag)
{
    static const Tally__Response empty = TALLY__RESPONSE__INIT;
    struct arena *arena = NULL;
    void *decoded = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = proto_decode(&tally__response__descriptor, response, LIMIT_RESPONSE_SIZE,
                           PROTO_LENIENT, arena, &decoded, diag);
    if (err == TALLY_OK) {
        Tally__Response *message = decoded;

        message->leader_url = empty.leader_url;
        message->member_urls = empty.member_urls;
        if (too_old != nullptr) {
            message->code = TALLY_E_LEVEL;
            message->message = (char *)(uintptr_t)too_old;
        }
        err = proto_encode(message, LIMIT_RESPONSE_SIZE, ret_bytes, diag);
    }
    arena_close(arena);
    return err;
}
