/* POST /v1/rpc relays the client protocol to the nodes.
 *
 * The nodes see only the server's own certificate, so this file alone enforces the caller's
 * access level. Every request is decoded and admitted before any is performed, and what a node
 * gets is encoded again from what was admitted. No limit of this route refuses a stop. */
#include <stdatomic.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "client/rpc/relayed.h"
#include "server/api/caller_workers.h"
#include "server/api/forward.h"
#include "server/api/key_callers.h"
#include "server/api/routes.h"
#include "server/api/writer.h"

#define FRAMES_TYPE "application/octet-stream"

enum {
    /* Once a POST has exceeded either of these, its remaining requests get TALLY_E_BUSY. */
    RESPONSES_SIZE_MAX = 8 * 1024 * 1024,
    PERFORM_MS = 5000,
    PARK_MS_MAX = 25 * 1000, /* proxies often end a request after 30 seconds */
    OUTAGE_MS = 3000,        /* for how long one failure to connect shows an outage */
};

_Static_assert(LIMIT_REQUEST_SIZE + sizeof(uint32_t) <= ROUTE_BODY_MAX, "any request fits");

struct post {
    struct call *call;
    size_t count;
    struct forwarded *items;
    bool is_stop[RPC_PIPELINE_MAX]; /* the item appends a batch with a stop */
    uint32_t park_ms;               /* for how long its only request may wait for records */
    bool has_refusal;               /* a request was not admitted */
};

/* ---- admission ---- */

static enum tally_err admit_append(struct call *call, struct bytes encoded, bool *ret_is_stop)
{
    struct batch batch;

    if (call->api->read_only)
        return call_fail(call, TALLY_E_ACCESS,
                         "access refused: this server is read-only, and records no events");
    if (writer_require(call) != TALLY_OK) return TALLY_E_ACCESS;
    const enum tally_err err = writer_admit_batch(call, encoded, &batch);

    for (uint32_t i = 0; err == TALLY_OK && i < batch.events_count; i++)
        *ret_is_stop |= event_is_stop(&batch.events[i]);
    /* A client would take TALLY_E_IO for an unknown outcome. */
    return err == TALLY_E_IO ? TALLY_E_BUSY : err;
}

static enum tally_err refuse_level(struct call *call, enum rpc_kind kind)
{
    if (call->caller.refusal != NULL)
        return call_fail(call, call->caller.undecided ? TALLY_E_BUSY : TALLY_E_ACCESS,
                         "access refused: %s", call->caller.refusal);
    return call_fail(call, TALLY_E_ACCESS,
                     "access refused: %.80s has the access level '%s', which does not permit "
                     "the request '%s'; use a credential with the level 'full'",
                     call->caller.name, access_name(call->caller.access), rpc_kind_name(kind));
}

/* A stop needs only its signatures, so a caller can have `may_stop` without any credential. A
 * gate's roles let it stop nothing. */
static bool may_draft_stop(const struct caller *caller)
{
    return caller->may_stop && caller->access == ACCESS_GATE && !caller->anonymous &&
           caller->endpoints[0] == '\0';
}

/* With `after`, the request can list approvals and versions instead. */
static bool lists_own_endpoint(const struct caller *caller, const struct rpc_request *request)
{
    return request->kind == RPC_SERVING && request->serving.after[0] == '\0' &&
           caller_observes(caller, request->serving.endpoint);
}

static enum tally_err admit(struct call *call, const struct rpc_request *request,
                            bool *ret_is_stop)
{
    const enum rpc_kind kind = request->kind;

    if (call->caller.access < (rpc_is_open_to_gates(kind) ? ACCESS_GATE : ACCESS_FULL)) {
        if (may_draft_stop(&call->caller) && rpc_drafts_stop(request)) return TALLY_OK;
        if (lists_own_endpoint(&call->caller, request)) return TALLY_OK;
        if (kind == RPC_APPEND && call->caller.may_stop &&
            admit_append(call, request->append.batch, ret_is_stop) == TALLY_OK)
            return TALLY_OK; /* the writer admits only stops, and a gate's observations */
        return refuse_level(call, kind);
    }
    if (kind == RPC_TRANSFER)
        return call_fail(call, TALLY_E_ACCESS,
                         "access refused: the server does not relay a transfer of leadership; "
                         "give the URLs of the nodes");
    return kind == RPC_APPEND ? admit_append(call, request->append.batch, ret_is_stop)
                              : TALLY_OK;
}

/* A request that waited at a node would hold a worker. The log watch may have seen a record
 * that another node still lacks, so a parked request is linearizable. */
static void remove_wait(struct post *post, struct rpc_request *request)
{
    if (request->kind == RPC_CHECK && request->hold_ms > 0) {
        request->hold_ms = 0;
        request->fresh = true;
    }
    if (request->kind == RPC_LOG && request->log.wait_ms > 0) {
        if (post->count == 1)
            post->park_ms = (uint32_t)min_u64(request->log.wait_ms, PARK_MS_MAX);
        request->log.wait_ms = 0;
        request->fresh = true;
    }
}

/* Returns the number of frames, or 0 if the body is malformed. */
static size_t split_frames(struct bytes body, struct bytes ret_frames[RPC_PIPELINE_MAX])
{
    struct bytes_reader reader = bytes_reader(body.data, body.size);

    for (size_t i = 0; i < RPC_PIPELINE_MAX; i++) {
        ret_frames[i] = bytes_get_sized(&reader, sizeof(uint32_t));
        if (bytes_reader_done(&reader)) return i + 1;
    }
    return 0;
}

/* A client signs with its key only after the status 401, and learns of an outage from 504. */
static bool needs_status(const struct call *call)
{
    const struct caller *caller = &call->caller;

    if (caller->access == ACCESS_FULL) return false;
    if (key_callers_reads(call->api, call->request)) return caller->status != 403;
    return caller->anonymous && !hash_is_zero(&call->api->keys_ledger);
}

/* Answers the requests that are refused. An error refuses the whole POST. */
static enum tally_err take_requests(struct post *post)
{
    struct call *call = post->call;
    struct bytes frames[RPC_PIPELINE_MAX];

    post->count = split_frames(call->request->body, frames);
    if (post->count == 0)
        return call_fail(call, TALLY_E_MALFORMED,
                         "the body must be 1 to %d frames, each a 32-bit size and a request",
                         RPC_PIPELINE_MAX);
    post->items = region_zalloc(call->region, post->count, sizeof *post->items);
    for (size_t i = 0; i < post->count; i++) {
        struct forwarded *item = &post->items[i];

        call->diag.text[0] = '\0';
        enum tally_err err =
            rpc_request_decode(frames[i], call->arena, &item->request, &call->diag);

        if (err == TALLY_OK) err = admit(call, &item->request, &post->is_stop[i]);
        if (err != TALLY_OK && call->caller.access == ACCESS_NONE) return err;
        if (err != TALLY_OK && needs_status(call))
            return call_refuse(call, caller_refusal_status(&call->caller), "%s",
                               call->caller.refusal != NULL ? call->caller.refusal
                                                            : "the request needs a credential");
        if (err == TALLY_OK)
            remove_wait(post, &item->request);
        else if (err == TALLY_E_BUSY && call->caller.awaits_operator)
            forward_defer(item, call->diag.text);
        else
            forward_refuse(item, err, call->diag.text);
        post->has_refusal |= err != TALLY_OK;
    }
    return TALLY_OK;
}

/* ---- performing ---- */

/* The monotonic time until which no node counts as reachable, or 0. */
static _Atomic uint64_t outage_until_ms;

/* `has_worker`: the caller is within its limit. Otherwise only its stops are performed. */
static enum tally_err perform(struct post *post, bool has_worker)
{
    struct call *call = post->call;
    const uint64_t until_ms = clock_monotonic_ms() + PERFORM_MS;
    enum tally_err err = call_client(call);
    struct forwarding forwarding = {.client = call->client,
                                    .for_gate = call->caller.access < ACCESS_FULL,
                                    .alone = post->count == 1};
    size_t size = 0;

    for (size_t i = 0; i < post->count && err == TALLY_OK; i++) {
        struct forwarded *item = &post->items[i];
        const bool within_limits = has_worker && size < RESPONSES_SIZE_MAX &&
                                   clock_monotonic_ms() < until_ms &&
                                   !http_abandoned(call->request);

        if (item->response == NULL && (within_limits || post->is_stop[i])) {
            err = forward_next(&forwarding, item, post->count - i, &call->diag);
            outage_until_ms = err == TALLY_OK ? 0 : clock_monotonic_ms() + OUTAGE_MS;
        } else if (!post->is_stop[i] && item->request.kind != RPC_APPEND &&
                   size >= RESPONSES_SIZE_MAX) {
            buffer_release(item->response); /* it came in the round of an earlier one */
            item->response = NULL;
        }
        if (item->response == NULL)
            forward_refuse(item, TALLY_E_BUSY,
                           "the server has reached a limit of this POST or of its caller; send "
                           "this request again");
        size += item->response->size;
    }
    return err;
}

static void respond(const struct post *post)
{
    FILE *body = call_stream(post->call, FRAMES_TYPE);

    for (size_t i = 0; i < post->count; i++) {
        const struct buffer *response = post->items[i].response;
        uint8_t size[sizeof(uint32_t)];
        struct bytes_writer writer = bytes_writer(size, sizeof size);

        bytes_put_u32(&writer, (uint32_t)response->size);
        (void)fwrite(size, 1, sizeof size, body);
        (void)fwrite(response->data, 1, response->size, body);
    }
}

/* In an outage every request is slow, so a fleet of gates with one token reaches its limit. It
 * must still learn of the outage, or it would not answer from its caches. */
static enum tally_err refuse_crowd(struct call *call)
{
    if (clock_monotonic_ms() < outage_until_ms)
        return call_fail(call, TALLY_E_TIMEOUT, "the server cannot connect to any node");
    return call_refuse(call, 429, "%.80s has too many requests in progress; try again later",
                       call->caller.name);
}

static enum tally_err relay(struct post *post)
{
    struct call *call = post->call;
    struct caller_worker worker;
    bool has_stop = false;

    for (size_t i = 0; i < post->count; i++) has_stop |= post->is_stop[i];
    const bool has_worker = caller_workers_enter(&worker, call);

    if (!has_worker && !has_stop) return refuse_crowd(call);
    const enum tally_err err = perform(post, has_worker);

    if (has_worker) caller_workers_leave(&worker);
    if (err != TALLY_OK) return err;
    const bool waits = post->park_ms > 0 && post->items->at_end;

    if (waits && call->request->crowded)
        return call_fail(call, TALLY_E_BUSY, "too many requests wait for records; try again");
    if (waits && !call->request->expired) {
        call->response = http_park(post->park_ms);
        return log_watch_extend(call->api, post->park_ms, &call->diag);
    }
    respond(post);
    return TALLY_OK;
}

/* Most stops need further reads, which the signer's key can make while its token waits. */
static void offer_keys(const struct post *post)
{
    for (size_t i = 0; i < post->count; i++)
        if (post->is_stop[i]) return; /* the client would send it again */
    if (post->has_refusal) key_callers_invite(post->call);
}

static enum tally_err post_rpc(struct call *call)
{
    struct post post = {.call = call};
    enum tally_err err = take_requests(&post);

    if (err == TALLY_OK) {
        /* The dispatcher would replace an error with the refusal of a caller that may only
         * stop, although its stop was admitted and may be recorded. */
        const enum tally_err failure = relay(&post);

        if (failure != TALLY_OK)
            err = call_problem(call, 0, failure, NULL);
        else
            offer_keys(&post);
        if (call->response.status == 429)
            http_response_header(&call->response, "Retry-After", "1");
    }
    for (size_t i = 0; i < post.count; i++) buffer_release(post.items[i].response);
    return err;
}

static enum tally_err admit_frames(struct call *call, size_t *ret_size_max)
{
    (void)call;
    *ret_size_max = ROUTE_BODY_MAX;
    return TALLY_OK;
}

const struct route route_rpc = {
    "POST",
    "/v1/rpc",
    "relay",
    "Relay requests of the client protocol to the nodes",
    "The `tally` command and the C and Python libraries use this route. The body has 1 to 256 "
    "frames, each a big-endian 32-bit size and an encoded Request of rpc.proto. The response "
    "has a frame with a Response for each. The access level `gate` permits only `check`, "
    "`status` and `configs`.",
    .access = ACCESS_GATE,
    .takes_stops = true,
    .admit_content = admit_frames,
    .response_type = FRAMES_TYPE,
    ROUTE_ERRORS(
        {429, .text = "The caller has too many requests in progress."},
        {504, .text = "The server reaches no node. An append may have been recorded."}),
    .handle = post_rpc,
};
