/* Encodes and decodes requests; rpc_response.c does the same for responses.
 *
 * The value of an enum rpc_kind is the number of its field in Request. A node accepts only the
 * canonical encoding, which begins with that field or with `fresh`, so it can schedule a
 * request by its first bytes. The same function checks the ranges before a request is sent and
 * after it is received. */
#include "client/rpc/rpc.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "client/rpc/binding.h"
#include "client/rpc/proto.h"
#include "rpc.pb-c.h"

/* ---- the kind of a request ---- */

const char *rpc_kind_name(unsigned kind)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(&tally__request__descriptor, kind);

    return field == NULL ? "unknown" : field->name;
}

bool rpc_request_begins_fresh(struct bytes bytes)
{
    enum { FRESH_TAG = 9 << 3 };

    return bytes.size >= 2 && bytes.data[0] == FRESH_TAG && bytes.data[1] == 1;
}

enum rpc_kind rpc_request_kind_claimed(struct bytes bytes)
{
    enum { WIRE_BYTES = 2 };
    const size_t at = rpc_request_begins_fresh(bytes) ? 2 : 0;

    if (bytes.size == at || (bytes.data[at] & 7) != WIRE_BYTES) return RPC_NONE;
    const int field = bytes.data[at] >> 3;

    /* The tag of a field from 16 on has a second byte. */
    if (field >= 16 && (bytes.size == at + 1 || bytes.data[at + 1] != 1)) return RPC_NONE;
    const bool known = (field >= RPC_APPEND && field <= RPC_TRANSFER) ||
                       (field >= RPC_CHECK && field <= RPC_KIND_LAST);

    return known ? (enum rpc_kind)field : RPC_NONE;
}

/* ---- ranges ---- */

static enum tally_err invalid(struct tally_diag *diag, const char *what)
{
    return fail(diag, TALLY_E_INVALID, "%s", what);
}

/* Each name may be NULL. */
static enum tally_err check_names(const char *const names[4], struct tally_diag *diag)
{
    for (size_t i = 0; i < 4; i++)
        if (names[i] != NULL && strlen(names[i]) > LIMIT_SUBJECT_SIZE)
            return invalid(diag, "a name in the request is longer than 256 bytes");
    return TALLY_OK;
}

#define CHECK_NAMES(diag, ...) check_names((const char *const[4]){__VA_ARGS__}, diag)

static enum tally_err check_question(const struct rpc_request *request, struct tally_diag *diag)
{
    const struct tally_question *question = &request->question;
    const struct tally_check_query *check = &question->check;
    const enum tally_err err =
        CHECK_NAMES(diag, check->environment, check->endpoint, check->model, check->version);

    if (err != TALLY_OK) return err;
    if ((text_or_null(check->environment) == NULL) == (text_or_null(check->endpoint) == NULL))
        return invalid(
            diag, "the request must name either an environment or an endpoint, but not both");
    if (check->manifest_root == NULL && text_or_null(check->version) == NULL)
        return invalid(diag, "the request must name a manifest root or a version");
    if (question->weights_count > TALLY_QUESTION_WEIGHTS_MAX)
        return invalid(diag, "a request may have at most 256 weight digests");
    if (request->hold_ms > RPC_WAIT_MS_MAX || (request->hold_ms > 0 && check->proof))
        return invalid(diag, "wait_ms must be at most 60000, and 0 in a check with a proof");
    if (request->cosignatures_min > LIMIT_MEMBERS)
        return invalid(diag, "cosignatures_min exceeds the maximum number of members");
    return TALLY_OK;
}

static bool is_number_list(struct bytes list, size_t count_max)
{
    return list.size % sizeof(uint32_t) == 0 && list.size / sizeof(uint32_t) <= count_max;
}

static enum tally_err check_log(const struct tally_log_query *query,
                                const struct log_filter *filter, struct tally_diag *diag)
{
    const size_t subject_size = text_bytes(query->subject).size;

    if (query->limit == 0 || query->limit > RPC_LOG_LIMIT_MAX)
        return invalid(diag, "limit must be between 1 and 1000");
    if (query->wait_ms > RPC_WAIT_MS_MAX) return invalid(diag, "wait_ms must be at most 60000");
    if (subject_size > LIMIT_SUBJECT_SIZE)
        return invalid(diag, "the subject is longer than 256 bytes");
    if (!is_number_list(filter->types, LOG_FILTER_TYPES_MAX))
        return invalid(diag, "types must have at most 256 numbers of four bytes");
    if (!is_number_list(filter->terms, LOG_FILTER_TERMS_MAX))
        return invalid(diag, "terms must have at most 16384 numbers of four bytes");
    if (filter->types.size > 0 && (subject_size == 0 || query->type != 0))
        return invalid(diag, "types needs a subject, and cannot be used with type");
    if (filter->terms.size > 0 && filter->types.size == 0 && query->type == 0)
        return invalid(diag, "terms needs type or types");
    if (query->wait_ms > 0 && log_filter_is_set(filter))
        return invalid(diag, "wait_ms cannot be used with types, terms or newest_first");
    return TALLY_OK;
}

enum tally_err rpc_request_check(const struct rpc_request *request, struct tally_diag *diag)
{
    switch (request->kind) {
    case RPC_NONE:
        return invalid(diag, "the request has no body");
    case RPC_APPEND:
        if (request->append.batch.size == 0) return invalid(diag, "the batch is empty");
        if (request->append.batch.size > LIMIT_REQUEST_SIZE)
            return fail(diag, TALLY_E_TOO_LARGE, "the batch has %zu bytes, but the limit is %d",
                        request->append.batch.size, LIMIT_REQUEST_SIZE);
        if (request->append.ack != TALLY_ACK_COMMITTED &&
            request->append.ack != TALLY_ACK_PROOF)
            return invalid(diag, "ack must be either committed or proof");
        if (request->append.timeout_ms == 0 || request->append.timeout_ms > RPC_TIMEOUT_MS_MAX)
            return invalid(diag, "timeout_ms must be between 1 and 3600000");
        return TALLY_OK;
    case RPC_LOG:
        return check_log(&request->log, &request->filter, diag);
    case RPC_PROVE:
        if (request->prove.cosignatures_min > LIMIT_MEMBERS)
            return invalid(diag, "cosignatures_min exceeds the maximum number of members");
        if (request->prove.count > RPC_PROVE_COUNT_MAX)
            return invalid(diag, "a request may ask for at most 256 receipts");
        if (request->prove.wait_ms > RPC_WAIT_MS_MAX)
            return invalid(diag, "wait_ms must be at most 60000");
        return TALLY_OK;
    case RPC_GET:
    case RPC_STATUS:
    case RPC_KEY:
    case RPC_TRANSFER:
    case RPC_CONFIGS:
        return TALLY_OK;
    case RPC_SUBJECT:
        if (request->subject == NULL || request->subject[0] == '\0')
            return invalid(diag, "the subject is empty");
        if (strlen(request->subject) > LIMIT_SUBJECT_SIZE)
            return invalid(diag, "the subject is longer than 256 bytes");
        return TALLY_OK;
    case RPC_CHECK:
        return check_question(request, diag);
    case RPC_LIVE:
        return CHECK_NAMES(diag, request->live.environment, request->live.endpoint,
                           request->live.after);
    case RPC_SERVING:
        return CHECK_NAMES(diag, request->serving.environment, request->serving.endpoint,
                           request->serving.after);
    case RPC_APPROVALS:
        return CHECK_NAMES(diag, request->approvals.version, request->approvals.environment,
                           request->approvals.person, request->approvals.after);
    case RPC_VALIDITY:
        return CHECK_NAMES(diag, request->validity.subject);
    case RPC_ASK:
    case RPC_EFFECTS:
        if (request->event.size == 0) return invalid(diag, "the event is empty");
        if (request->event.size <= LIMIT_EVENT_SIZE) return TALLY_OK;
        return fail(diag, TALLY_E_TOO_LARGE, "the event has %zu bytes, but the limit is %d",
                    request->event.size, LIMIT_EVENT_SIZE);
    }
    return invalid(diag, "the request type is unknown");
}

/* ---- the fields of each request ---- */

#define APPEND Tally__AppendRequest, struct rpc_request
static const struct binding_row append_request_rows[] = {
    BYTES(APPEND, batch, append.batch),
    U32(APPEND, ack, append.ack),
    U32(APPEND, timeout_ms, append.timeout_ms),
};

static bool fill_get(const void *value, void *message, struct arena *arena)
{
    const struct rpc_get *from = &((const struct rpc_request *)value)->get;
    Tally__GetRequest *to = message;

    (void)arena;
    to->key_case =
        from->by_hash ? TALLY__GET_REQUEST__KEY_EVENT_HASH : TALLY__GET_REQUEST__KEY_INDEX;
    if (from->by_hash)
        to->event_hash =
            (ProtobufCBinaryData){sizeof from->event_hash, (uint8_t *)from->event_hash};
    else
        to->index = from->index;
    return true;
}

static enum tally_err take_get(const void *message, void *value,
                               const struct binding_reader *reader)
{
    const Tally__GetRequest *from = message;
    struct rpc_get *to = &((struct rpc_request *)value)->get;

    to->by_hash = from->key_case == TALLY__GET_REQUEST__KEY_EVENT_HASH;
    if (from->key_case == TALLY__GET_REQUEST__KEY_INDEX)
        to->index = from->index;
    else if (!to->by_hash)
        return binding_invalid(reader, "the request needs a record index or an event hash");
    else if (from->event_hash.len != sizeof to->event_hash)
        return binding_invalid(reader, "an event hash must be 32 bytes long");
    else
        memcpy(to->event_hash, from->event_hash.data, sizeof to->event_hash);
    return TALLY_OK;
}

static const struct binding_row get_request_rows[] = {
    {BINDING_CUSTOM, .fill = fill_get, .take = take_get}};

#define LOG_QUERY Tally__LogRequest, struct rpc_request
static const struct binding_row log_request_rows[] = {
    U64(LOG_QUERY, from, log.from),
    U64(LOG_QUERY, to, log.to),
    TEXT(LOG_QUERY, subject, log.subject),
    U32(LOG_QUERY, type, log.type),
    U32(LOG_QUERY, limit, log.limit),
    U32(LOG_QUERY, wait_ms, log.wait_ms),
    BYTES(LOG_QUERY, types, filter.types),
    BYTES(LOG_QUERY, terms, filter.terms),
    FLAG(LOG_QUERY, newest_first, filter.newest_first),
};

static bool fill_prove(const void *value, void *message, struct arena *arena)
{
    const struct rpc_request *from = value;
    Tally__ProveRequest *to = message;

    (void)arena;
    to->more = from->prove.count > 0 ? from->prove.count - 1 : 0;
    return true;
}

static enum tally_err take_prove(const void *message, void *value,
                                 const struct binding_reader *reader)
{
    const Tally__ProveRequest *from = message;
    struct rpc_request *to = value;

    if (from->more >= RPC_PROVE_COUNT_MAX)
        return binding_invalid(reader, "a request may ask for at most 256 receipts");
    to->prove.count = from->more + 1;
    return TALLY_OK;
}

#define PROVE Tally__ProveRequest, struct rpc_request
static const struct binding_row prove_request_rows[] = {
    U64(PROVE, index, prove.index),
    U32(PROVE, cosignatures_min, prove.cosignatures_min),
    U32(PROVE, wait_ms, prove.wait_ms),
    U64(PROVE, since, prove.since),
    {BINDING_CUSTOM, .fill = fill_prove, .take = take_prove},
};

#define KEY Tally__KeyRequest, struct rpc_request
static const struct binding_row key_request_rows[] = {
    HASH(KEY, key_id, key_id, "a key id"),
};

#define SUBJECT Tally__SubjectRequest, struct rpc_request
static const struct binding_row subject_request_rows[] = {
    TEXT(SUBJECT, subject, subject),
    FLAG(SUBJECT, proof, proof),
};

#define TRANSFER Tally__TransferRequest, struct rpc_request
static const struct binding_row transfer_request_rows[] = {
    U32(TRANSFER, member, transfer.member),
    U64(TRANSFER, time_ms, transfer.time_ms),
    HASH(TRANSFER, public_key, transfer.public_key, "a public key"),
    FIXED(TRANSFER, signature, transfer.signature, "a signature"),
};

#define CHECK Tally__CheckRequest, struct rpc_request
static const struct binding_row check_request_rows[] = {
    HASH_OR_NULL(CHECK, manifest_root, question.check.manifest_root, "a manifest root"),
    TEXT(CHECK, environment, question.check.environment),
    TEXT(CHECK, endpoint, question.check.endpoint),
    TEXT(CHECK, model, question.check.model),
    TEXT(CHECK, version, question.check.version),
    FLAG(CHECK, proof, question.check.proof),
    HASH_OR_NULL(CHECK, base_root, question.base_root, "a manifest root"),
    FLAG(CHECK, strict, question.strict),
    HASH_LIST(CHECK, weights, question.weights, question.weights_count, "a weight digest"),
    U32(CHECK, wait_ms, hold_ms),
    U32(CHECK, cosignatures_min, cosignatures_min),
    U64(CHECK, earlier_size_min, earlier_size_min),
    FLAG(CHECK, large_proof, large_proof),
    U64(CHECK, known_config, known_config),
    U64(CHECK, known_recovery_ms, known_recovery_ms),
};

#define LIVE Tally__LiveRequest, struct rpc_request
static const struct binding_row live_request_rows[] = {
    TEXT(LIVE, environment, live.environment),
    TEXT(LIVE, after, live.after),
    TEXT(LIVE, endpoint, live.endpoint),
    HASH_OR_NULL(LIVE, weights, live.weights, "a weight digest"),
};

#define SERVING Tally__ServingRequest, struct rpc_request
static const struct binding_row serving_request_rows[] = {
    TEXT(SERVING, environment, serving.environment),
    TEXT(SERVING, endpoint, serving.endpoint),
    HASH_OR_NULL(SERVING, weights, serving.weights, "a weight digest"),
    TEXT(SERVING, after, serving.after),
    FLAG(SERVING, strict, serving.strict),
    FLAG(SERVING, next_level, serving.next_level),
    FLAG(SERVING, without_answers, serving.without_answers),
};

#define APPROVALS Tally__ApprovalsRequest, struct rpc_request
static const struct binding_row approvals_request_rows[] = {
    TEXT(APPROVALS, version, approvals.version),
    TEXT(APPROVALS, environment, approvals.environment),
    TEXT(APPROVALS, person, approvals.person),
    TEXT(APPROVALS, after, approvals.after),
};

#define ASK Tally__AskRequest, struct rpc_request
static const struct binding_row ask_request_rows[] = {
    BYTES(ASK, event, event),
};

#define CONFIGS Tally__ConfigsRequest, struct rpc_request
static const struct binding_row configs_request_rows[] = {
    U64(CONFIGS, version, config_version),
};

#define VALIDITY Tally__ValidityRequest, struct rpc_request
static const struct binding_row validity_request_rows[] = {
    U32(VALIDITY, type, validity.type),
    TEXT(VALIDITY, subject, validity.subject),
    U64(VALIDITY, from, validity.from),
};

static const struct binding bodies[RPC_KIND_LAST + 1] = {
    [RPC_APPEND] = {BINDING(append_request)},
    [RPC_GET] = {BINDING(get_request)},
    [RPC_LOG] = {BINDING(log_request)},
    [RPC_PROVE] = {BINDING(prove_request)},
    [RPC_STATUS] = {.descriptor = &tally__status_request__descriptor},
    [RPC_KEY] = {BINDING(key_request)},
    [RPC_SUBJECT] = {BINDING(subject_request)},
    [RPC_TRANSFER] = {BINDING(transfer_request)},
    [RPC_CHECK] = {BINDING(check_request)},
    [RPC_LIVE] = {BINDING(live_request)},
    [RPC_APPROVALS] = {BINDING(approvals_request)},
    [RPC_ASK] = {BINDING(ask_request)},
    [RPC_CONFIGS] = {BINDING(configs_request)},
    [RPC_SERVING] = {BINDING(serving_request)},
    [RPC_EFFECTS] = {BINDING(ask_request)},
    [RPC_VALIDITY] = {BINDING(validity_request)},
};

/* ---- encoding and decoding ---- */

/* All bodies are one pointer in the union of Request, so `append` stands for each of them. */

enum tally_err rpc_request_encode(const struct rpc_request *request, struct buffer **ret_bytes,
                                  struct tally_diag *diag)
{
    Tally__Request message = TALLY__REQUEST__INIT;
    struct arena *arena = NULL;
    enum tally_err err = rpc_request_check(request, diag);

    if (err == TALLY_OK) err = arena_open(0, &arena);
    if (err != TALLY_OK) return err;
    message.fresh = request->fresh;
    message.body_case = (Tally__Request__BodyCase)request->kind;
    message.append = binding_message(&bodies[request->kind], request, arena);
    err = message.append == NULL ? TALLY_E_NO_MEMORY
                                 : proto_encode(&message, LIMIT_REQUEST_SIZE, ret_bytes, diag);
    arena_close(arena);
    return err;
}

enum tally_err rpc_request_decode(struct bytes bytes, struct arena *arena,
                                  struct rpc_request *ret_request, struct tally_diag *diag)
{
    const struct binding_reader reader = {arena, TALLY_E_INVALID, diag};
    void *decoded = NULL;
    enum tally_err err = proto_decode(&tally__request__descriptor, bytes, LIMIT_REQUEST_SIZE,
                                      PROTO_STRICT, arena, &decoded, diag);

    if (err != TALLY_OK) return err;
    const Tally__Request *message = decoded;
    struct rpc_request request;

    memset(&request, 0, sizeof request); /* an initialiser clears only the first body */
    request.kind = (enum rpc_kind)message->body_case;
    request.fresh = message->fresh != 0;
    ASSERT((int)request.kind <= RPC_KIND_LAST);
    if (request.kind != RPC_NONE)
        err = binding_take(&bodies[request.kind], message->append, &request, &reader);
    if (err == TALLY_OK) err = rpc_request_check(&request, diag);
    if (err == TALLY_OK) *ret_request = request;
    return err;
}

size_t rpc_transfer_text(const char *origin, uint32_t member, uint64_t time_ms,
                         char ret_text[RPC_TRANSFER_TEXT_MAX])
{
    const int size =
        snprintf(ret_text, RPC_TRANSFER_TEXT_MAX,
                 "tally/transfer/v1\n%s\n%" PRIu32 "\n%" PRIu64 "\n", origin, member, time_ms);

    ASSERT(size > 0 && size < RPC_TRANSFER_TEXT_MAX);
    return (size_t)size;
}
