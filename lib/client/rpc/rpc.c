/* Encodes and decodes requests. rpc_ranges.c checks their ranges. */
#include "client/rpc/rpc.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "client/rpc/proto.h"
#include "rpc.pb-c.h"

/* ---- kind ------------------------------------------------------------------------------ */

const char *rpc_kind_name(unsigned kind)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(&tally__request__descriptor, kind);

    return field == NULL ? "unknown" : field->name;
}

/* ---- peek ------------------------------------------------------------------------------ */

/* The functions of rpc.h that look at the first bytes of an encoded request. */

/* A kind's value is its field number in Request, and a canonical encoding starts with that
 * field. */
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
                       (field >= RPC_CHECK && field <= RPC_EFFECTS);

    return known ? (enum rpc_kind)field : RPC_NONE;
}

/* ---- ranges ---------------------------------------------------------------------------- */

/* Checks that the fields of a request are within their ranges. */

static enum tally_err refuse(struct tally_diag *diag, const char *what)
{
    return fail(diag, TALLY_E_INVALID, "%s", what);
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

    for (size_t i = 0; i < COUNT(texts); i++)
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
        if (request->append.batch.size > LIMIT_REQUEST_SIZE)
            return fail(diag, TALLY_E_TOO_LARGE, "the batch has %zu bytes, but the limit is %d",
                        request->append.batch.size, LIMIT_REQUEST_SIZE);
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
        return fail(diag, TALLY_E_TOO_LARGE, "the event has %zu bytes, but the limit is %d",
                    request->event.size, LIMIT_EVENT_SIZE);
    }
    return refuse(diag, "the request type is unknown");
}

/* ---- encoding ---- */

/* protobuf-c's structs are not const; packing only reads them. */
static ProtobufCBinaryData data_of(const void *data, size_t size)
{
    return (ProtobufCBinaryData){.len = size, .data = (uint8_t *)(uintptr_t)data};
}

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : "");
}

/* Storage for each kind of body, so that the chosen one outlives the function that fills it. */
struct bodies {
    Tally__AppendRequest append;
    Tally__GetRequest get;
    Tally__LogRequest log;
    Tally__ProveRequest prove;
    Tally__StatusRequest status;
    Tally__KeyRequest key;
    Tally__SubjectRequest subject;
    Tally__TransferRequest transfer;
    Tally__CheckRequest check;
    ProtobufCBinaryData weights[TALLY_QUESTION_WEIGHTS_MAX];
    Tally__ServingRequest serving;
    Tally__LiveRequest live;
    Tally__ApprovalsRequest approvals;
    Tally__AskRequest ask;
    Tally__ConfigsRequest configs;
};

static void fill_append(const struct rpc_append *append, Tally__AppendRequest *to)
{
    tally__append_request__init(to);
    to->batch = data_of(append->batch.data, append->batch.size);
    to->ack = (Tally__Ack)append->ack;
    to->timeout_ms = append->timeout_ms;
}

static void fill_get(const struct rpc_get *get, Tally__GetRequest *to)
{
    tally__get_request__init(to);
    if (get->by_hash) {
        to->key_case = TALLY__GET_REQUEST__KEY_EVENT_HASH;
        to->event_hash = data_of(get->event_hash, sizeof get->event_hash);
    } else {
        to->key_case = TALLY__GET_REQUEST__KEY_INDEX;
        to->index = get->index;
    }
}

static void fill_log(const struct tally_log_query *log, Tally__LogRequest *to)
{
    tally__log_request__init(to);
    to->from = log->from;
    to->to = log->to;
    to->subject = text_of(log->subject);
    to->type = log->type;
    to->limit = log->limit;
    to->wait_ms = log->wait_ms;
}

static void fill_prove(const struct tally_prove_query *prove, Tally__ProveRequest *to)
{
    tally__prove_request__init(to);
    to->index = prove->index;
    to->cosignatures_min = prove->cosignatures_min;
    to->wait_ms = prove->wait_ms;
    to->more = prove->count > 0 ? prove->count - 1 : 0;
    to->since = prove->since;
}

static void fill_transfer(const struct rpc_transfer *transfer, Tally__TransferRequest *to)
{
    tally__transfer_request__init(to);
    to->member = transfer->member;
    to->time_ms = transfer->time_ms;
    to->public_key = data_of(transfer->public_key, sizeof transfer->public_key);
    to->signature = data_of(transfer->signature, sizeof transfer->signature);
}

static Tally__CheckRequest *fill_check(const struct rpc_request *request, struct bodies *bodies)
{
    const struct tally_question *question = &request->question;
    const struct tally_check_query *check = &question->check;
    Tally__CheckRequest *to = &bodies->check;

    tally__check_request__init(to);
    if (check->manifest_root != NULL) to->manifest_root = data_of(check->manifest_root, 32);
    to->environment = text_of(check->environment);
    to->endpoint = text_of(check->endpoint);
    to->model = text_of(check->model);
    to->version = text_of(check->version);
    to->proof = check->proof;
    if (question->base_root != NULL) to->base_root = data_of(question->base_root, 32);
    to->strict = question->strict;
    for (size_t i = 0; i < question->weights_count; i++)
        bodies->weights[i] = data_of(question->weights[i].bytes, 32);
    to->weights = bodies->weights;
    to->n_weights = question->weights_count;
    to->wait_ms = request->hold_ms;
    to->cosignatures_min = request->cosignatures_min;
    return to;
}

static Tally__ServingRequest *fill_serving(const struct tally_serving_query *serving,
                                           Tally__ServingRequest *to)
{
    tally__serving_request__init(to);
    to->environment = text_of(serving->environment);
    to->endpoint = text_of(serving->endpoint);
    if (serving->weights != NULL) to->weights = data_of(serving->weights, 32);
    to->after = text_of(serving->after);
    to->strict = serving->strict;
    to->next_level = serving->next_level;
    to->without_answers = serving->without_answers;
    return to;
}

static void fill_live(const struct tally_live_query *live, Tally__LiveRequest *to)
{
    tally__live_request__init(to);
    to->environment = text_of(live->environment);
    to->after = text_of(live->after);
    to->endpoint = text_of(live->endpoint);
    if (live->weights != NULL) to->weights = data_of(live->weights, 32);
}

static void fill_approvals(const struct tally_approvals_query *approvals,
                           Tally__ApprovalsRequest *to)
{
    tally__approvals_request__init(to);
    to->version = text_of(approvals->version);
    to->environment = text_of(approvals->environment);
    to->person = text_of(approvals->person);
    to->after = text_of(approvals->after);
}

/* `ask` and `effects` are the same member of the union. */
static void fill_ask(const struct rpc_request *from, Tally__AskRequest *body,
                     Tally__Request *to)
{
    tally__ask_request__init(body);
    body->event = data_of(from->event.data, from->event.size);
    to->body_case =
        from->kind == RPC_ASK ? TALLY__REQUEST__BODY_ASK : TALLY__REQUEST__BODY_EFFECTS;
    to->ask = body;
}

static Tally__KeyRequest *fill_key(const uint8_t key_id[32], Tally__KeyRequest *to)
{
    tally__key_request__init(to);
    to->key_id = data_of(key_id, 32);
    return to;
}

static Tally__ConfigsRequest *fill_configs(uint64_t version, Tally__ConfigsRequest *to)
{
    tally__configs_request__init(to);
    to->version = version;
    return to;
}

static void fill_subject(const struct rpc_request *request, Tally__SubjectRequest *to)
{
    tally__subject_request__init(to);
    to->subject = text_of(request->subject);
    to->proof = request->proof;
}

static void fill(const struct rpc_request *request, struct bodies *bodies, Tally__Request *to)
{
    switch (request->kind) {
    case RPC_NONE:
        UNREACHABLE("rpc_request_check() rejects this kind");
    case RPC_APPEND:
        fill_append(&request->append, &bodies->append);
        to->body_case = TALLY__REQUEST__BODY_APPEND;
        to->append = &bodies->append;
        break;
    case RPC_GET:
        fill_get(&request->get, &bodies->get);
        to->body_case = TALLY__REQUEST__BODY_GET;
        to->get = &bodies->get;
        break;
    case RPC_LOG:
        fill_log(&request->log, &bodies->log);
        to->body_case = TALLY__REQUEST__BODY_LOG;
        to->log = &bodies->log;
        break;
    case RPC_PROVE:
        fill_prove(&request->prove, &bodies->prove);
        to->body_case = TALLY__REQUEST__BODY_PROVE;
        to->prove = &bodies->prove;
        break;
    case RPC_STATUS:
        tally__status_request__init(&bodies->status);
        to->body_case = TALLY__REQUEST__BODY_STATUS;
        to->status = &bodies->status;
        break;
    case RPC_KEY:
        to->body_case = TALLY__REQUEST__BODY_KEY;
        to->key = fill_key(request->key_id, &bodies->key);
        break;
    case RPC_SUBJECT:
        fill_subject(request, &bodies->subject);
        to->body_case = TALLY__REQUEST__BODY_SUBJECT;
        to->subject = &bodies->subject;
        break;
    case RPC_TRANSFER:
        fill_transfer(&request->transfer, &bodies->transfer);
        to->body_case = TALLY__REQUEST__BODY_TRANSFER;
        to->transfer = &bodies->transfer;
        break;
    case RPC_CHECK:
        to->body_case = TALLY__REQUEST__BODY_CHECK;
        to->check = fill_check(request, bodies);
        break;
    case RPC_SERVING:
        to->body_case = TALLY__REQUEST__BODY_SERVING;
        to->serving = fill_serving(&request->serving, &bodies->serving);
        break;
    case RPC_LIVE:
        fill_live(&request->live, &bodies->live);
        to->body_case = TALLY__REQUEST__BODY_LIVE;
        to->live = &bodies->live;
        break;
    case RPC_APPROVALS:
        fill_approvals(&request->approvals, &bodies->approvals);
        to->body_case = TALLY__REQUEST__BODY_APPROVALS;
        to->approvals = &bodies->approvals;
        break;
    case RPC_ASK:
    case RPC_EFFECTS:
        fill_ask(request, &bodies->ask, to);
        break;
    case RPC_CONFIGS:
        to->body_case = TALLY__REQUEST__BODY_CONFIGS;
        to->configs = fill_configs(request->config_version, &bodies->configs);
        break;
    }
}

enum tally_err rpc_request_encode(const struct rpc_request *request, struct buffer **ret_bytes,
                                  struct tally_diag *diag)
{
    struct bodies bodies;
    Tally__Request message;
    const enum tally_err err = rpc_request_check(request, diag);

    if (err != TALLY_OK) return err;
    tally__request__init(&message);
    message.fresh = request->fresh;
    fill(request, &bodies, &message);
    return proto_encode(&message, LIMIT_REQUEST_SIZE, ret_bytes, diag);
}

/* ---- decoding ---- */

static bool take_hash(ProtobufCBinaryData from, uint8_t *to)
{
    if (from.len != 32) return false;
    memcpy(to, from.data, 32);
    return true;
}

static enum tally_err take_get(const Tally__GetRequest *from, struct rpc_get *to,
                               struct tally_diag *diag)
{
    switch (from->key_case) {
    case TALLY__GET_REQUEST__KEY_INDEX:
        to->index = from->index;
        return TALLY_OK;
    case TALLY__GET_REQUEST__KEY_EVENT_HASH:
        to->by_hash = true;
        if (!take_hash(from->event_hash, to->event_hash))
            return refuse(diag, "an event hash must be 32 bytes long");
        return TALLY_OK;
    case TALLY__GET_REQUEST__KEY__NOT_SET:
    default:
        return refuse(diag, "the request needs a record index or an event hash");
    }
}

static struct tally_log_query take_log(const Tally__LogRequest *from)
{
    return (struct tally_log_query){.from = from->from,
                                    .to = from->to,
                                    .subject = from->subject,
                                    .type = from->type,
                                    .limit = from->limit,
                                    .wait_ms = from->wait_ms};
}

static enum tally_err take_transfer(const Tally__TransferRequest *from, struct rpc_transfer *to,
                                    struct tally_diag *diag)
{
    if (!take_hash(from->public_key, to->public_key))
        return refuse(diag, "a public key must be 32 bytes long");
    if (from->signature.len != sizeof to->signature)
        return refuse(diag, "a signature must be 64 bytes long");
    memcpy(to->signature, from->signature.data, sizeof to->signature);
    to->member = from->member;
    to->time_ms = from->time_ms;
    return TALLY_OK;
}

/* An optional hash, which stays NULL if it is absent. */
static bool borrow_hash(ProtobufCBinaryData from, const uint8_t **to)
{
    if (from.len == 32) *to = from.data;
    return from.len == 0 || from.len == 32;
}

static enum tally_err take_check(const Tally__CheckRequest *from, struct arena *arena,
                                 struct rpc_request *request, struct tally_diag *diag)
{
    struct tally_question *to = &request->question;
    struct tally_hash *weights = arena_zalloc(arena, from->n_weights, sizeof *weights);

    if (weights == NULL) return TALLY_E_NO_MEMORY;
    request->hold_ms = from->wait_ms;
    request->cosignatures_min = from->cosignatures_min;
    *to = (struct tally_question){.check = {.environment = from->environment,
                                            .endpoint = from->endpoint,
                                            .model = from->model,
                                            .version = from->version,
                                            .proof = from->proof != 0},
                                  .strict = from->strict != 0,
                                  .weights = weights,
                                  .weights_count = from->n_weights};
    if (!borrow_hash(from->manifest_root, &to->check.manifest_root) ||
        !borrow_hash(from->base_root, &to->base_root))
        return refuse(diag, "a manifest root must be 32 bytes long");
    for (size_t i = 0; i < from->n_weights; i++)
        if (!take_hash(from->weights[i], weights[i].bytes))
            return refuse(diag, "a weight digest must be 32 bytes long");
    return TALLY_OK;
}

static enum tally_err take_serving(const Tally__ServingRequest *from,
                                   struct tally_serving_query *to, struct tally_diag *diag)
{
    *to = (struct tally_serving_query){.environment = from->environment,
                                       .endpoint = from->endpoint,
                                       .after = from->after,
                                       .strict = from->strict != 0,
                                       .next_level = from->next_level != 0,
                                       .without_answers = from->without_answers != 0};
    if (borrow_hash(from->weights, &to->weights)) return TALLY_OK;
    return refuse(diag, "a weight digest must be 32 bytes long");
}

static enum tally_err take_live(const Tally__LiveRequest *from, struct tally_live_query *to,
                                struct tally_diag *diag)
{
    if (from->weights.len != 0 && from->weights.len != 32)
        return refuse(diag, "a weight digest must be 32 bytes long");
    *to = (struct tally_live_query){from->environment, from->after, from->endpoint,
                                    from->weights.len == 0 ? NULL : from->weights.data};
    return TALLY_OK;
}

static enum tally_err take(const Tally__Request *from, struct arena *arena,
                           struct rpc_request *to, struct tally_diag *diag)
{
    to->fresh = from->fresh != 0;
    switch (from->body_case) {
    case TALLY__REQUEST__BODY_APPEND:
        to->kind = RPC_APPEND;
        to->append.batch = bytes_of(from->append->batch.data, from->append->batch.len);
        to->append.ack = (enum tally_ack)from->append->ack;
        to->append.timeout_ms = from->append->timeout_ms;
        return TALLY_OK;
    case TALLY__REQUEST__BODY_GET:
        to->kind = RPC_GET;
        return take_get(from->get, &to->get, diag);
    case TALLY__REQUEST__BODY_LOG:
        to->kind = RPC_LOG;
        to->log = take_log(from->log);
        return TALLY_OK;
    case TALLY__REQUEST__BODY_PROVE:
        to->kind = RPC_PROVE;
        if (from->prove->more >= RPC_PROVE_COUNT_MAX)
            return refuse(diag, "a request may ask for at most 256 receipts");
        to->prove =
            (struct tally_prove_query){.index = from->prove->index,
                                       .count = from->prove->more + 1,
                                       .since = from->prove->since,
                                       .cosignatures_min = from->prove->cosignatures_min,
                                       .wait_ms = from->prove->wait_ms};
        return TALLY_OK;
    case TALLY__REQUEST__BODY_STATUS:
        to->kind = RPC_STATUS;
        return TALLY_OK;
    case TALLY__REQUEST__BODY_KEY:
        to->kind = RPC_KEY;
        return take_hash(from->key->key_id, to->key_id)
                   ? TALLY_OK
                   : refuse(diag, "a key id must be 32 bytes long");
    case TALLY__REQUEST__BODY_SUBJECT:
        to->kind = RPC_SUBJECT;
        to->subject = from->subject->subject;
        to->proof = from->subject->proof != 0;
        return TALLY_OK;
    case TALLY__REQUEST__BODY_TRANSFER:
        to->kind = RPC_TRANSFER;
        return take_transfer(from->transfer, &to->transfer, diag);
    case TALLY__REQUEST__BODY_CHECK:
        to->kind = RPC_CHECK;
        return take_check(from->check, arena, to, diag);
    case TALLY__REQUEST__BODY_SERVING:
        to->kind = RPC_SERVING;
        return take_serving(from->serving, &to->serving, diag);
    case TALLY__REQUEST__BODY_LIVE:
        to->kind = RPC_LIVE;
        return take_live(from->live, &to->live, diag);
    case TALLY__REQUEST__BODY_APPROVALS:
        to->kind = RPC_APPROVALS;
        to->approvals = (struct tally_approvals_query){
            from->approvals->version, from->approvals->environment, from->approvals->person,
            from->approvals->after};
        return TALLY_OK;
    case TALLY__REQUEST__BODY_ASK:
    case TALLY__REQUEST__BODY_EFFECTS:
        to->kind = from->body_case == TALLY__REQUEST__BODY_ASK ? RPC_ASK : RPC_EFFECTS;
        to->event = bytes_of(from->ask->event.data, from->ask->event.len);
        return TALLY_OK;
    case TALLY__REQUEST__BODY_CONFIGS:
        to->kind = RPC_CONFIGS;
        to->config_version = from->configs->version;
        return TALLY_OK;
    case TALLY__REQUEST__BODY__NOT_SET:
    default:
        return refuse(diag, "the request has no body");
    }
}

enum tally_err rpc_request_decode(struct bytes bytes, struct arena *arena,
                                  struct rpc_request *ret_request, struct tally_diag *diag)
{
    struct rpc_request request = {0};
    void *message = NULL;
    enum tally_err err = proto_decode(&tally__request__descriptor, bytes, LIMIT_REQUEST_SIZE,
                                      PROTO_STRICT, arena, &message, diag);

    if (err == TALLY_OK) err = take(message, arena, &request, diag);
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
