/* Encodes responses. rpc_response_read.c decodes them, and rpc.c handles requests. */
#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "client/rpc/proto.h"
#include "client/rpc/rpc.h"
#include "client/rpc/rpc_answer.h"
#include "crypto/pubkey.h"
#include "rpc.pb-c.h"

/* ---- read ------------------------------------------------------------------------------ */

/* Decodes responses. */

enum { CODE_MAX = 255 }; /* an exit status */

static enum tally_err refuse(struct tally_diag *diag, const char *what)
{
    return fail(diag, TALLY_E_MALFORMED, "%s", what);
}

static bool take_hash(ProtobufCBinaryData from, uint8_t *to)
{
    if (from.len != 32) return false;
    memcpy(to, from.data, 32);
    return true;
}

static struct tally_bytes take_bytes(ProtobufCBinaryData from)
{
    return (struct tally_bytes){from.data, from.len};
}

static enum tally_err take_data(struct arena *arena, const ProtobufCBinaryData *from,
                                size_t count, const struct tally_bytes **ret_data,
                                size_t *ret_count)
{
    struct tally_bytes *data = arena_zalloc(arena, count, sizeof *data);

    if (data == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) data[i] = take_bytes(from[i]);
    *ret_data = data;
    *ret_count = count;
    return TALLY_OK;
}

static enum tally_err take_outcome(struct arena *arena, const Tally__Outcome *from,
                                   struct tally_outcome *to, struct tally_diag *diag)
{
    uint16_t *rules = NULL;

    if (from->verdict != TALLY__VERDICT__VERDICT_ALLOW &&
        from->verdict != TALLY__VERDICT__VERDICT_DENY)
        return refuse(diag, "an outcome in the response has no verdict");
    if (from->n_failed_rules > LIMIT_FAILED_RULES)
        return refuse(diag, "the response lists too many failed rules");
    if (from->n_failed_rules > 0) {
        rules = arena_zalloc(arena, from->n_failed_rules, sizeof *rules);
        if (rules == NULL) return TALLY_E_NO_MEMORY;
    }
    for (size_t i = 0; i < from->n_failed_rules; i++) {
        if (from->failed_rules[i] > UINT16_MAX)
            return refuse(diag, "the response has a rule number above 65535");
        rules[i] = (uint16_t)from->failed_rules[i];
    }
    *to = (struct tally_outcome){.index = from->index,
                                 .time_ms = from->time_ms,
                                 .allowed = from->verdict == TALLY__VERDICT__VERDICT_ALLOW,
                                 .repeated = from->repeated_request != 0,
                                 .failed_rules = rules,
                                 .failed_rules_count = from->n_failed_rules,
                                 .policy_version = from->policy_version};
    return TALLY_OK;
}

static enum tally_err take_append(struct arena *arena, const Tally__AppendResponse *from,
                                  struct tally_append_result *to, struct tally_diag *diag)
{
    if (from->n_outcomes == 0 || from->n_outcomes > LIMIT_BLOCK_EVENTS)
        return refuse(diag, "the response has no outcomes, or more than a batch can have");
    if (from->n_proofs != 0 && from->n_proofs != from->n_outcomes)
        return refuse(diag, "the response does not have one proof for each event");
    struct tally_outcome *outcomes = arena_zalloc(arena, from->n_outcomes, sizeof *outcomes);
    if (outcomes == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_outcomes; i++) {
        const enum tally_err err = take_outcome(arena, from->outcomes[i], &outcomes[i], diag);
        if (err != TALLY_OK) return err;
    }
    to->outcomes = outcomes;
    to->outcomes_count = from->n_outcomes;
    return take_data(arena, from->proofs, from->n_proofs, &to->proofs, &to->proofs_count);
}

static enum tally_err take_status(struct arena *arena, const Tally__StatusResponse *from,
                                  struct tally_status_result *to, struct tally_diag *diag)
{
    struct tally_member_status *members = arena_zalloc(arena, from->n_members, sizeof *members);

    if (members == NULL) return TALLY_E_NO_MEMORY;
    if (!take_hash(from->ledger_id, to->ledger_id))
        return refuse(diag, "a ledger id must be 32 bytes long");
    for (size_t i = 0; i < from->n_members; i++)
        members[i] =
            (struct tally_member_status){.id = from->members[i]->id,
                                         .name = from->members[i]->name,
                                         .site = from->members[i]->site,
                                         .match = from->members[i]->match,
                                         .reachable = from->members[i]->reachable != 0,
                                         .heard_ms_ago = from->members[i]->heard_ms_ago,
                                         .voter = from->members[i]->voter != 0};
    to->ledger = from->ledger;
    to->origin = from->origin;
    to->node_id = from->node_id;
    to->node_name = from->node_name;
    to->role = from->role;
    to->term = from->term;
    to->leader_id = from->leader_id;
    to->blocks_last = from->blocks_last;
    to->blocks_committed = from->blocks_committed;
    to->blocks_applied = from->blocks_applied;
    to->records = from->records;
    to->published = from->published;
    to->checkpoint = take_bytes(from->checkpoint);
    to->config = take_bytes(from->config);
    to->next_member = from->next_member;
    to->trouble = from->trouble;
    to->trouble_kind = from->trouble_kind;
    to->readers = from->readers;
    to->reading_flags = from->reading_flags;
    to->scrubbed_ms = from->scrubbed_ms;
    to->scrubbed_records = from->scrubbed_records;
    to->policy_version = from->policy_version;
    to->feature_level = from->feature_level;
    to->level_support = take_bytes(from->level_support);
    to->members = members;
    to->members_count = from->n_members;
    to->time_ms = from->time_ms;
    to->disk_written = from->disk_written;
    to->uptime_ms = from->uptime_ms;
    to->version = from->version;
    return TALLY_OK;
}

static enum tally_err take_log(struct arena *arena, const Tally__LogResponse *from,
                               struct tally_log_result *to, struct tally_diag *diag)
{
    if (from->n_records > RPC_LOG_LIMIT_MAX)
        return refuse(diag, "the response has more than 1000 records");
    to->next = from->next;
    to->size = from->size;
    return take_data(arena, from->records, from->n_records, &to->records, &to->records_count);
}

static enum tally_err take_key(const Tally__KeyResponse *from, struct tally_key_result *to,
                               struct tally_diag *diag)
{
    const struct bytes key = bytes_of(from->public_key.data, from->public_key.len);

    if (pubkey_type(key) == PUBKEY_UNKNOWN)
        return refuse(diag, "a public key must be an Ed25519 key, a P-256 key or a passkey");
    if (pubkey_type(key) == PUBKEY_ED25519) memcpy(to->public_key, key.data, key.size);
    to->encoded_key = (struct tally_bytes){key.data, key.size};
    to->principal = from->principal;
    to->revoked = from->revoked != 0;
    return TALLY_OK;
}

static enum tally_err take_subject(const Tally__SubjectResponse *from,
                                   struct tally_subject_result *to, struct tally_diag *diag)
{
    to->has_manifest_root = from->manifest_root.len > 0;
    if (!take_hash(from->head, to->head) || !take_hash(from->registered, to->registered) ||
        (to->has_manifest_root && !take_hash(from->manifest_root, to->manifest_root)))
        return refuse(diag, "a hash must be 32 bytes long");
    to->index = from->index;
    to->events = from->events;
    to->proof = take_bytes(from->proof);
    if (from->n_lapsed != from->n_lapse_causes || from->n_lapsed > COUNT(to->lapsed))
        return refuse(diag, "there must be at most 16 lapsed delegations, each with a cause");
    to->lapsed_count = (uint32_t)from->n_lapsed;
    for (size_t i = 0; i < from->n_lapsed; i++) {
        to->lapsed[i] = from->lapsed[i];
        to->lapse_causes[i] = from->lapse_causes[i];
    }
    return TALLY_OK;
}

/* An absent hash becomes all zeros. */
static bool take_hash_or_none(ProtobufCBinaryData from, uint8_t *to)
{
    return from.len == 0 || take_hash(from, to);
}

static enum tally_err take_live(struct arena *arena, const Tally__LiveResponse *from,
                                struct tally_live_result *to, struct tally_diag *diag)
{
    struct tally_live_endpoint *endpoints =
        arena_zalloc(arena, from->n_endpoints, sizeof *endpoints);

    if (endpoints == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_endpoints; i++) {
        const Tally__LiveEndpoint *endpoint = from->endpoints[i];

        if (endpoint->answer > CODE_MAX)
            return refuse(diag, "the response has an answer code above 255");
        if (!take_hash_or_none(endpoint->manifest_root, endpoints[i].manifest_root) ||
            !take_hash_or_none(endpoint->next_root, endpoints[i].next_root))
            return refuse(diag, "a manifest root must be 32 bytes long");
        endpoints[i].endpoint = endpoint->endpoint;
        endpoints[i].environment = endpoint->environment;
        endpoints[i].version = endpoint->version;
        endpoints[i].answer = (enum tally_err)endpoint->answer;
        endpoints[i].why = endpoint->why;
        endpoints[i].warning = endpoint->warning;
        endpoints[i].deployment = endpoint->deployment;
        endpoints[i].next_deployment = endpoint->next_deployment;
    }
    *to = (struct tally_live_result){endpoints, from->n_endpoints, from->next, from->size};
    return TALLY_OK;
}

static enum tally_err take_approval(struct arena *arena, const Tally__Approval *from,
                                    struct tally_approval *to, struct tally_diag *diag)
{
    struct tally_vote *votes = arena_zalloc(arena, from->n_votes, sizeof *votes);
    struct tally_demand *demands = arena_zalloc(arena, from->n_demands, sizeof *demands);
    bool valid = true;

    if (votes == NULL || demands == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_votes; i++) {
        valid = valid && take_hash(from->votes[i]->event, votes[i].event);
        votes[i].by = from->votes[i]->by;
        votes[i].time_ms = from->votes[i]->time_ms;
        votes[i].lost = from->votes[i]->lost;
    }
    for (size_t i = 0; i < from->n_demands; i++)
        demands[i] = (struct tally_demand){from->demands[i]->text, from->demands[i]->lacks};
    *to = (struct tally_approval){.version = from->version,
                                  .environment = from->environment,
                                  .demands = demands,
                                  .demands_count = from->n_demands,
                                  .votes_needed = from->votes_needed,
                                  .votes_missing = from->votes_missing,
                                  .votes_missing_then = from->votes_missing_then,
                                  .waits = from->waits != 0,
                                  .by = from->by,
                                  .time_ms = from->time_ms,
                                  .expires_ms = from->expires_ms,
                                  .votes = votes,
                                  .votes_count = from->n_votes,
                                  .stuck = from->stuck,
                                  .again = from->again != 0};
    return valid && take_hash(from->manifest_root, to->manifest_root) &&
                   take_hash_or_none(from->transition, to->transition) &&
                   take_hash_or_none(from->request, to->request) &&
                   take_hash_or_none(from->policy_digest, to->policy_digest)
               ? TALLY_OK
               : refuse(diag, "a hash must be 32 bytes long");
}

static enum tally_err take_approvals(struct arena *arena, const Tally__ApprovalsResponse *from,
                                     struct tally_approvals_result *to, struct tally_diag *diag)
{
    struct tally_approval *approvals =
        arena_zalloc(arena, from->n_approvals, sizeof *approvals);
    struct tally_duty *duties = arena_zalloc(arena, from->n_duties, sizeof *duties);
    enum tally_err err = approvals == NULL || duties == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (size_t i = 0; i < from->n_duties && err == TALLY_OK; i++)
        duties[i] = (struct tally_duty){from->duties[i]->type, from->duties[i]->subject,
                                        from->duties[i]->by, from->duties[i]->due_ms};
    for (size_t i = 0; i < from->n_approvals && err == TALLY_OK; i++)
        err = take_approval(arena, from->approvals[i], &approvals[i], diag);
    if (err == TALLY_OK) err = rpc_inputs_take(arena, from, to, diag);
    if (err == TALLY_OK) err = rpc_metrics_take(arena, from, to);
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < from->n_results; i++)
        if (from->results[i].len != 32)
            return refuse(diag, "an event hash must be 32 bytes long");
    if (!take_hash_or_none(from->policy_digest, to->policy_digest))
        return refuse(diag, "a hash must be 32 bytes long");
    to->approvals = approvals;
    to->approvals_count = from->n_approvals;
    to->next = from->next;
    to->size = from->size;
    to->duties = duties;
    to->duties_count = from->n_duties;
    return take_data(arena, from->results, from->n_results, &to->results, &to->results_count);
}

static enum tally_err take_prove(struct arena *arena, const Tally__ProveResponse *from,
                                 struct tally_prove_result *to, struct tally_diag *diag)
{
    struct tally_hash *growth = arena_zalloc(arena, from->n_growth, sizeof *growth);

    if (growth == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_growth; i++)
        if (!take_hash(from->growth[i], growth[i].bytes))
            return refuse(diag, "a hash must be 32 bytes long");
    to->proof = take_bytes(from->proof);
    to->growth = growth;
    to->growth_count = from->n_growth;
    return take_data(arena, from->more, from->n_more, &to->more, &to->more_count);
}

static enum tally_err take_ask(struct arena *arena, const Tally__AskResponse *from,
                               struct tally_ask_result *to, struct tally_diag *diag)
{
    *to = (struct tally_ask_result){.slip = from->slip != 0,
                                    .why = from->why,
                                    .remarks = (const char *const *)from->remarks,
                                    .remarks_count = from->n_remarks};
    if (from->outcome == NULL) return refuse(diag, "the response has no outcome");
    const enum tally_err err = take_outcome(arena, from->outcome, &to->outcome, diag);

    if (err != TALLY_OK || from->effects == NULL) return err;
    return rpc_effects_read(from->effects, arena, &to->effects, diag);
}

static enum tally_err take_body(struct arena *arena, const Tally__Response *from,
                                struct rpc_response *to, struct tally_diag *diag)
{
    switch (from->body_case) {
    case TALLY__RESPONSE__BODY_APPEND:
        to->kind = RPC_APPEND;
        return take_append(arena, from->append, &to->append, diag);
    case TALLY__RESPONSE__BODY_GET:
        to->kind = RPC_GET;
        to->get = (struct tally_get_result){from->get->index, take_bytes(from->get->record),
                                            from->get->size};
        return TALLY_OK;
    case TALLY__RESPONSE__BODY_LOG:
        to->kind = RPC_LOG;
        return take_log(arena, from->log, &to->log, diag);
    case TALLY__RESPONSE__BODY_PROVE:
        to->kind = RPC_PROVE;
        return take_prove(arena, from->prove, &to->prove, diag);
    case TALLY__RESPONSE__BODY_STATUS:
        to->kind = RPC_STATUS;
        return take_status(arena, from->status, &to->status, diag);
    case TALLY__RESPONSE__BODY_KEY:
        to->kind = RPC_KEY;
        return take_key(from->key, &to->key, diag);
    case TALLY__RESPONSE__BODY_SUBJECT:
        to->kind = RPC_SUBJECT;
        return take_subject(from->subject, &to->subject, diag);
    case TALLY__RESPONSE__BODY_TRANSFER:
        to->kind = RPC_TRANSFER;
        return TALLY_OK;
    case TALLY__RESPONSE__BODY_CHECK:
        to->kind = RPC_CHECK;
        return rpc_answer_read(from->check, arena, &to->answer, diag);
    case TALLY__RESPONSE__BODY_SERVING:
        to->kind = RPC_SERVING;
        return rpc_serving_read(from->serving, arena, &to->serving, diag);
    case TALLY__RESPONSE__BODY_LIVE:
        to->kind = RPC_LIVE;
        return take_live(arena, from->live, &to->live, diag);
    case TALLY__RESPONSE__BODY_APPROVALS:
        to->kind = RPC_APPROVALS;
        return take_approvals(arena, from->approvals, &to->approvals, diag);
    case TALLY__RESPONSE__BODY_ASK:
        to->kind = RPC_ASK;
        return take_ask(arena, from->ask, &to->ask, diag);
    case TALLY__RESPONSE__BODY_EFFECTS:
        to->kind = RPC_EFFECTS;
        return take_ask(arena, from->effects, &to->ask, diag);
    case TALLY__RESPONSE__BODY_CONFIGS:
        to->kind = RPC_CONFIGS;
        return take_data(arena, from->configs->proofs, from->configs->n_proofs,
                         &to->configs.proofs, &to->configs.proofs_count);
    case TALLY__RESPONSE__BODY__NOT_SET:
    default:
        return refuse(diag, "the response has no body");
    }
}

enum tally_err rpc_response_decode(struct bytes bytes, struct arena *arena,
                                   struct rpc_response *ret_response, struct tally_diag *diag)
{
    struct rpc_response response = {0};
    void *decoded = NULL;
    enum tally_err err = proto_decode(&tally__response__descriptor, bytes, LIMIT_RESPONSE_SIZE,
                                      PROTO_LENIENT, arena, &decoded, diag);

    if (err != TALLY_OK) return err;
    const Tally__Response *message = decoded;
    if (message->code > CODE_MAX)
        return refuse(diag, "the response has an error code above 255");
    response.code = (enum tally_err)message->code;
    response.message = message->message;
    response.leader_url = message->leader_url;
    response.member_urls = message->member_urls;
    if (response.code == TALLY_OK) err = take_body(arena, message, &response, diag);
    if (err == TALLY_OK && message->n_chain > 0)
        err = take_data(arena, message->chain, message->n_chain, &response.chain.proofs,
                        &response.chain.proofs_count);
    if (err == TALLY_OK) *ret_response = response;
    return err;
}

/* ---- rpc response ---------------------------------------------------------------------- */

static ProtobufCBinaryData data_of(const void *data, size_t size)
{
    return (ProtobufCBinaryData){.len = size, .data = (uint8_t *)(uintptr_t)data};
}

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)(text != NULL ? text : "");
}

/* The storage that a response points to while it is packed. Arrays come from `arena`. */
struct parts {
    struct arena *arena;
    union {
        Tally__AppendResponse append;
        Tally__GetResponse get;
        Tally__LogResponse log;
        Tally__ProveResponse prove;
        Tally__StatusResponse status;
        Tally__KeyResponse key;
        Tally__SubjectResponse subject;
        Tally__TransferResponse transfer;
        Tally__LiveResponse live;
        Tally__ApprovalsResponse approvals;
        struct {
            Tally__AskResponse body;
            Tally__Outcome outcome;
        } ask;
        Tally__ConfigsResponse configs;
    };
};

static bool fill_data(struct parts *parts, const struct tally_bytes *from, size_t count,
                      size_t *ret_count, ProtobufCBinaryData **ret_data)
{
    ProtobufCBinaryData *data = arena_zalloc(parts->arena, count, sizeof *data);

    if (data == NULL) return false;
    for (size_t i = 0; i < count; i++) data[i] = data_of(from[i].data, from[i].size);
    *ret_count = count;
    *ret_data = data;
    return true;
}

static bool fill_hashes(struct parts *parts, const struct tally_hash *from, size_t count,
                        size_t *ret_count, ProtobufCBinaryData **ret_data)
{
    ProtobufCBinaryData *data = arena_zalloc(parts->arena, count, sizeof *data);

    if (data == NULL) return false;
    for (size_t i = 0; i < count; i++) data[i] = data_of(from[i].bytes, sizeof from[i].bytes);
    *ret_count = count;
    *ret_data = data;
    return true;
}

static bool fill_outcome(struct parts *parts, const struct tally_outcome *from,
                         Tally__Outcome *to)
{
    tally__outcome__init(to);
    to->index = from->index;
    to->time_ms = from->time_ms;
    to->verdict = from->allowed ? TALLY__VERDICT__VERDICT_ALLOW : TALLY__VERDICT__VERDICT_DENY;
    to->repeated_request = from->repeated;
    to->policy_version = from->policy_version;
    if (from->failed_rules_count == 0) return true;
    to->failed_rules = arena_zalloc(parts->arena, from->failed_rules_count, sizeof(uint32_t));
    if (to->failed_rules == NULL) return false;
    to->n_failed_rules = from->failed_rules_count;
    for (size_t i = 0; i < from->failed_rules_count; i++)
        to->failed_rules[i] = from->failed_rules[i];
    return true;
}

static bool fill_append(struct parts *parts, const struct tally_append_result *from)
{
    Tally__AppendResponse *to = &parts->append;
    Tally__Outcome *outcomes =
        arena_zalloc(parts->arena, from->outcomes_count, sizeof *outcomes);

    tally__append_response__init(to);
    to->outcomes = arena_zalloc(parts->arena, from->outcomes_count, sizeof *to->outcomes);
    if (outcomes == NULL || to->outcomes == NULL) return false;
    to->n_outcomes = from->outcomes_count;
    for (size_t i = 0; i < from->outcomes_count; i++) {
        to->outcomes[i] = &outcomes[i];
        if (!fill_outcome(parts, &from->outcomes[i], &outcomes[i])) return false;
    }
    return fill_data(parts, from->proofs, from->proofs_count, &to->n_proofs, &to->proofs);
}

static bool fill_status(struct parts *parts, const struct tally_status_result *from)
{
    Tally__StatusResponse *to = &parts->status;
    Tally__MemberStatus *members =
        arena_zalloc(parts->arena, from->members_count, sizeof *members);

    tally__status_response__init(to);
    to->members = arena_zalloc(parts->arena, from->members_count, sizeof *to->members);
    if (members == NULL || to->members == NULL) return false;
    to->n_members = from->members_count;
    for (size_t i = 0; i < from->members_count; i++) {
        tally__member_status__init(&members[i]);
        members[i].id = from->members[i].id;
        members[i].name = text_of(from->members[i].name);
        members[i].site = text_of(from->members[i].site);
        members[i].match = from->members[i].match;
        members[i].reachable = from->members[i].reachable;
        members[i].heard_ms_ago = from->members[i].heard_ms_ago;
        members[i].voter = from->members[i].voter;
        to->members[i] = &members[i];
    }
    to->ledger = text_of(from->ledger);
    to->ledger_id = data_of(from->ledger_id, sizeof from->ledger_id);
    to->origin = text_of(from->origin);
    to->node_id = from->node_id;
    to->node_name = text_of(from->node_name);
    to->role = text_of(from->role);
    to->term = from->term;
    to->leader_id = from->leader_id;
    to->blocks_last = from->blocks_last;
    to->blocks_committed = from->blocks_committed;
    to->blocks_applied = from->blocks_applied;
    to->records = from->records;
    to->published = from->published;
    to->checkpoint = data_of(from->checkpoint.data, from->checkpoint.size);
    to->time_ms = from->time_ms;
    to->disk_written = from->disk_written;
    to->uptime_ms = from->uptime_ms;
    to->version = text_of(from->version);
    to->config = data_of(from->config.data, from->config.size);
    to->next_member = from->next_member;
    to->trouble = text_of(from->trouble);
    to->trouble_kind = from->trouble_kind;
    to->readers = from->readers;
    to->reading_flags = from->reading_flags;
    to->scrubbed_ms = from->scrubbed_ms;
    to->scrubbed_records = from->scrubbed_records;
    to->policy_version = from->policy_version;
    to->feature_level = from->feature_level;
    to->level_support = data_of(from->level_support.data, from->level_support.size);
    return true;
}

static bool fill_log(struct parts *parts, const struct tally_log_result *from)
{
    Tally__LogResponse *to = &parts->log;

    tally__log_response__init(to);
    to->next = from->next;
    to->size = from->size;
    return fill_data(parts, from->records, from->records_count, &to->n_records, &to->records);
}

static void fill_key(struct parts *parts, const struct tally_key_result *from)
{
    Tally__KeyResponse *to = &parts->key;

    tally__key_response__init(to);
    to->public_key = data_of(from->encoded_key.data, from->encoded_key.size);
    to->principal = text_of(from->principal);
    to->revoked = from->revoked;
}

static void fill_subject(struct parts *parts, const struct tally_subject_result *from)
{
    Tally__SubjectResponse *to = &parts->subject;

    tally__subject_response__init(to);
    to->head = data_of(from->head, sizeof from->head);
    to->index = from->index;
    to->registered = data_of(from->registered, sizeof from->registered);
    if (from->has_manifest_root)
        to->manifest_root = data_of(from->manifest_root, sizeof from->manifest_root);
    to->events = from->events;
    to->proof = data_of(from->proof.data, from->proof.size);
    to->n_lapsed = to->n_lapse_causes = from->lapsed_count;
    to->lapsed = (uint64_t *)(uintptr_t)from->lapsed;
    to->lapse_causes = (uint32_t *)(uintptr_t)from->lapse_causes;
}

/* An all-zero hash means that the hash is absent. */
static ProtobufCBinaryData hash_of(const uint8_t hash[32])
{
    static const uint8_t none[32];

    return data_of(hash, memcmp(hash, none, sizeof none) == 0 ? 0 : 32);
}

static bool fill_live(struct parts *parts, const struct tally_live_result *from)
{
    const size_t count = from->endpoints_count;
    Tally__LiveEndpoint *endpoints = arena_zalloc(parts->arena, count, sizeof *endpoints);
    Tally__LiveResponse *to = &parts->live;

    tally__live_response__init(to);
    to->next = text_of(from->next);
    to->size = from->size;
    to->endpoints = arena_zalloc(parts->arena, count, sizeof *to->endpoints);
    if (endpoints == NULL || to->endpoints == NULL) return false;
    to->n_endpoints = count;
    for (size_t i = 0; i < count; i++) {
        const struct tally_live_endpoint *endpoint = &from->endpoints[i];

        to->endpoints[i] = &endpoints[i];
        tally__live_endpoint__init(&endpoints[i]);
        endpoints[i].endpoint = text_of(endpoint->endpoint);
        endpoints[i].environment = text_of(endpoint->environment);
        endpoints[i].version = text_of(endpoint->version);
        endpoints[i].manifest_root = hash_of(endpoint->manifest_root);
        endpoints[i].answer = (uint32_t)endpoint->answer;
        endpoints[i].why = text_of(endpoint->why);
        endpoints[i].warning = text_of(endpoint->warning);
        endpoints[i].deployment = text_of(endpoint->deployment);
        endpoints[i].next_deployment = text_of(endpoint->next_deployment);
        endpoints[i].next_root = hash_of(endpoint->next_root);
    }
    return true;
}

static bool fill_approval(struct parts *parts, const struct tally_approval *from,
                          Tally__Approval *to)
{
    Tally__Vote *votes = arena_zalloc(parts->arena, from->votes_count, sizeof *votes);
    Tally__Demand *demands = arena_zalloc(parts->arena, from->demands_count, sizeof *demands);

    tally__approval__init(to);
    to->votes = arena_zalloc(parts->arena, from->votes_count, sizeof *to->votes);
    to->demands = arena_zalloc(parts->arena, from->demands_count, sizeof *to->demands);
    if (votes == NULL || demands == NULL || to->votes == NULL || to->demands == NULL)
        return false;
    to->n_votes = from->votes_count;
    to->n_demands = from->demands_count;
    for (size_t i = 0; i < from->votes_count; i++) {
        to->votes[i] = &votes[i];
        tally__vote__init(&votes[i]);
        votes[i].event = hash_of(from->votes[i].event);
        votes[i].by = text_of(from->votes[i].by);
        votes[i].time_ms = from->votes[i].time_ms;
        votes[i].lost = text_of(from->votes[i].lost);
    }
    for (size_t i = 0; i < from->demands_count; i++) {
        to->demands[i] = &demands[i];
        tally__demand__init(&demands[i]);
        demands[i].text = text_of(from->demands[i].text);
        demands[i].lacks = text_of(from->demands[i].lacks);
    }
    to->version = text_of(from->version);
    to->environment = text_of(from->environment);
    to->manifest_root = hash_of(from->manifest_root);
    to->transition = hash_of(from->transition);
    to->votes_needed = from->votes_needed;
    to->votes_missing = from->votes_missing;
    to->votes_missing_then = from->votes_missing_then;
    to->waits = from->waits;
    to->request = hash_of(from->request);
    to->by = text_of(from->by);
    to->time_ms = from->time_ms;
    to->expires_ms = from->expires_ms;
    to->policy_digest = hash_of(from->policy_digest);
    to->stuck = text_of(from->stuck);
    to->again = from->again;
    return true;
}

static bool fill_duties(struct parts *parts, const struct tally_approvals_result *from,
                        Tally__ApprovalsResponse *to)
{
    Tally__Duty *duties = arena_zalloc(parts->arena, from->duties_count, sizeof *duties);

    to->duties = arena_zalloc(parts->arena, from->duties_count, sizeof *to->duties);
    if (duties == NULL || to->duties == NULL) return false;
    to->n_duties = from->duties_count;
    for (size_t i = 0; i < from->duties_count; i++) {
        to->duties[i] = &duties[i];
        tally__duty__init(&duties[i]);
        duties[i].type = from->duties[i].type;
        duties[i].subject = text_of(from->duties[i].subject);
        duties[i].by = text_of(from->duties[i].by);
        duties[i].due_ms = from->duties[i].due_ms;
    }
    return true;
}

static bool fill_approvals(struct parts *parts, const struct tally_approvals_result *from)
{
    const size_t count = from->approvals_count;
    Tally__Approval *approvals = arena_zalloc(parts->arena, count, sizeof *approvals);
    Tally__ApprovalsResponse *to = &parts->approvals;

    tally__approvals_response__init(to);
    to->next = text_of(from->next);
    to->policy_digest = hash_of(from->policy_digest);
    to->size = from->size;
    to->approvals = arena_zalloc(parts->arena, count, sizeof *to->approvals);
    if (approvals == NULL || to->approvals == NULL) return false;
    to->n_approvals = count;
    for (size_t i = 0; i < count; i++) {
        to->approvals[i] = &approvals[i];
        if (!fill_approval(parts, &from->approvals[i], &approvals[i])) return false;
    }
    if (!fill_duties(parts, from, to) || !rpc_inputs_fill(parts->arena, from, to) ||
        !rpc_metrics_fill(parts->arena, from, to))
        return false;
    return fill_data(parts, from->results, from->results_count, &to->n_results, &to->results);
}

static bool fill_get(struct parts *parts, const struct tally_get_result *from)
{
    tally__get_response__init(&parts->get);
    parts->get.index = from->index;
    parts->get.record = data_of(from->record.data, from->record.size);
    parts->get.size = from->size;
    return true;
}

static bool fill_prove(struct parts *parts, const struct tally_prove_result *from)
{
    Tally__ProveResponse *to = &parts->prove;

    tally__prove_response__init(to);
    to->proof = data_of(from->proof.data, from->proof.size);
    return fill_data(parts, from->more, from->more_count, &to->n_more, &to->more) &&
           fill_hashes(parts, from->growth, from->growth_count, &to->n_growth, &to->growth);
}

static bool fill_ask(struct parts *parts, const struct tally_ask_result *from)
{
    Tally__AskResponse *to = &parts->ask.body;

    tally__ask_response__init(to);
    to->outcome = &parts->ask.outcome;
    to->slip = from->slip;
    to->remarks = (char **)(uintptr_t)from->remarks;
    to->n_remarks = from->remarks_count;
    if (from->why != NULL) to->why = (char *)(uintptr_t)from->why;
    if (from->effects != NULL) to->effects = rpc_effects_message(from->effects, parts->arena);
    return (from->effects == NULL || to->effects != NULL) &&
           fill_outcome(parts, &from->outcome, to->outcome);
}

static bool fill(const struct rpc_response *from, struct parts *parts, Tally__Response *to)
{
    switch (from->kind) {
    case RPC_NONE:
        return true;
    case RPC_APPEND:
        to->body_case = TALLY__RESPONSE__BODY_APPEND;
        to->append = &parts->append;
        return fill_append(parts, &from->append);
    case RPC_GET:
        to->body_case = TALLY__RESPONSE__BODY_GET;
        to->get = &parts->get;
        return fill_get(parts, &from->get);
    case RPC_LOG:
        to->body_case = TALLY__RESPONSE__BODY_LOG;
        to->log = &parts->log;
        return fill_log(parts, &from->log);
    case RPC_PROVE:
        to->body_case = TALLY__RESPONSE__BODY_PROVE;
        to->prove = &parts->prove;
        return fill_prove(parts, &from->prove);
    case RPC_STATUS:
        to->body_case = TALLY__RESPONSE__BODY_STATUS;
        to->status = &parts->status;
        return fill_status(parts, &from->status);
    case RPC_KEY:
        to->body_case = TALLY__RESPONSE__BODY_KEY;
        to->key = &parts->key;
        fill_key(parts, &from->key);
        return true;
    case RPC_SUBJECT:
        to->body_case = TALLY__RESPONSE__BODY_SUBJECT;
        to->subject = &parts->subject;
        fill_subject(parts, &from->subject);
        return true;
    case RPC_TRANSFER:
        to->body_case = TALLY__RESPONSE__BODY_TRANSFER;
        to->transfer = &parts->transfer;
        tally__transfer_response__init(&parts->transfer);
        return true;
    case RPC_CHECK:
        to->body_case = TALLY__RESPONSE__BODY_CHECK;
        to->check = rpc_answer_message(&from->answer, parts->arena);
        return to->check != NULL;
    case RPC_SERVING:
        to->body_case = TALLY__RESPONSE__BODY_SERVING;
        to->serving = rpc_serving_message(&from->serving, parts->arena);
        return to->serving != NULL;
    case RPC_LIVE:
        to->body_case = TALLY__RESPONSE__BODY_LIVE;
        to->live = &parts->live;
        return fill_live(parts, &from->live);
    case RPC_APPROVALS:
        to->body_case = TALLY__RESPONSE__BODY_APPROVALS;
        to->approvals = &parts->approvals;
        return fill_approvals(parts, &from->approvals);
    case RPC_ASK:
        to->body_case = TALLY__RESPONSE__BODY_ASK;
        to->ask = &parts->ask.body;
        return fill_ask(parts, &from->ask);
    case RPC_EFFECTS:
        to->body_case = TALLY__RESPONSE__BODY_EFFECTS;
        to->effects = &parts->ask.body;
        return fill_ask(parts, &from->ask);
    case RPC_CONFIGS:
        to->body_case = TALLY__RESPONSE__BODY_CONFIGS;
        to->configs = &parts->configs;
        tally__configs_response__init(&parts->configs);
        return fill_data(parts, from->configs.proofs, from->configs.proofs_count,
                         &parts->configs.n_proofs, &parts->configs.proofs);
    }
    UNREACHABLE("unknown response kind");
}

enum tally_err rpc_response_encode(const struct rpc_response *response,
                                   struct buffer **ret_bytes, struct tally_diag *diag)
{
    Tally__Response message;
    struct parts parts;
    char text[LIMIT_TEXT_SIZE + 1];
    enum tally_err err = arena_open(0, &parts.arena);

    ASSERT((response->code == TALLY_OK) == (response->kind != RPC_NONE));
    if (err != TALLY_OK) return err;
    tally__response__init(&message);
    message.code = (uint32_t)response->code;
    message.message = text_of(response->message);
    if (strlen(message.message) > LIMIT_TEXT_SIZE) {
        size_t size = LIMIT_TEXT_SIZE;
        while (size > 0 && (message.message[size] & 0xc0) == 0x80)
            size--; /* cut between characters */
        memcpy(text, message.message, size);
        text[size] = '\0';
        message.message = text;
    }
    message.leader_url = text_of(response->leader_url);
    message.member_urls = text_of(response->member_urls);
    err = fill(response, &parts, &message) &&
                  fill_data(&parts, response->chain.proofs, response->chain.proofs_count,
                            &message.n_chain, &message.chain)
              ? proto_encode(&message, LIMIT_RESPONSE_SIZE, ret_bytes, diag)
              : TALLY_E_NO_MEMORY;
    arena_close(parts.arena);
    return err;
}

struct buffer *rpc_error_encode(enum tally_err code, const char *message,
                                const char *leader_url)
{
    const struct rpc_response response = {
        .code = code, .message = message, .leader_url = leader_url, .kind = RPC_NONE};
    struct buffer *bytes = NULL;

    ASSERT(code != TALLY_OK);
    return rpc_response_encode(&response, &bytes, NULL) == TALLY_OK ? bytes : NULL;
}
