#include "client/objection.h"

#include "base/count.h"
#include "client/reach.h"
#include "client/rpc/rpc.h"
#include "client/server_link.h"

/* Returns an index of `requests`. A success settles nothing about a lower index: a node that
 * answers a plain check may still be too busy to prove one. */
static size_t class_of(const struct rpc_request *request)
{
    if (request->kind != RPC_CHECK) return 2;
    return request->question.check.proof ? 0 : 1;
}

void objections_add(struct objections *objections, const struct reach *reach,
                    const struct rpc_request *request, const char *why)
{
    tally_diag_set(&objections->requests[class_of(request)], "%.70s: %.180s", reach_url(reach),
                   why);
}

void objections_note_response(struct objections *objections, const struct reach *reach,
                              const struct rpc_request *request,
                              const struct rpc_response *response)
{
    if (response == NULL) {
        objections_add(objections, reach, request, "the response cannot be decoded");
        return;
    }
    /* The client repeats this check with `large_proof`. If that times out, the node is
     * overloaded and not absent. */
    if (response->code == TALLY_E_TOO_LARGE && class_of(request) == 0 &&
        !request->large_proof) {
        objections_add(objections, reach, request,
                       "the node responds, but sent no large status proof in time; it may be "
                       "overloaded, so try again or allow more time");
        return;
    }
    switch (response->code) {
    case TALLY_OK:
        if (response->kind != request->kind)
            objections_add(objections, reach, request,
                           "the response does not match the request");
        return;
    case TALLY_E_NOT_LEADER: /* the node lacks a quorum, or has a fault of its own */
    case TALLY_E_TIMEOUT:
    case TALLY_E_CORRUPT:
    case TALLY_E_IO:
    case TALLY_E_NO_MEMORY:
        return;
    default:
        objections_add(objections, reach, request,
                       response->message[0] != '\0' ? response->message
                                                    : tally_err_text(response->code));
    }
}

void objections_note_failure(struct objections *objections, const struct reach *reach,
                             const struct rpc_request *request)
{
    const struct server_link_failure *failure = reach_failure(reach);

    if (failure->cause != SERVER_LINK_OUTAGE)
        objections->requests[class_of(request)] = failure->why;
}

void objections_note_handshakes(struct objections *objections, struct reach *reach,
                                uint64_t began_ms)
{
    if (reach_connected_since(reach, began_ms))
        objections->handshake.text[0] = '\0';
    else
        reach_describe_mismatch(reach, &objections->handshake);
}

void objections_withdraw(struct objections *objections, const struct rpc_request *request)
{
    objections->handshake.text[0] = '\0';
    for (size_t i = class_of(request); i < COUNT(objections->requests); i++)
        objections->requests[i].text[0] = '\0';
}

bool objections_take(struct objections *objections, struct tally_diag *ret_why)
{
    const char *why = objections->handshake.text;

    for (size_t i = 0; i < COUNT(objections->requests) && why[0] == '\0'; i++)
        why = objections->requests[i].text;
    if (why[0] == '\0') return false;
    tally_diag_set(ret_why, "%s", why);
    *objections = (struct objections){0};
    return true;
}
