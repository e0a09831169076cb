#include "formats/record/record.h"

#include <string.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "formats/event/canon.h"
#include "ledger.pb-c.h"

_Static_assert((int)RECORD_EVENT == (int)TALLY__RECORD__BODY_EVENT, "kinds");
_Static_assert((int)RECORD_VOID == (int)TALLY__RECORD__BODY_VOID, "kinds");

const char *record_kind_name(enum record_kind kind)
{
    static const char *const names[] = {
        [RECORD_EVENT] = "event", [RECORD_STATE] = "state", [RECORD_CONFIG] = "config",
        [RECORD_TERM] = "term",   [RECORD_TICK] = "tick",   [RECORD_VOID] = "void"};

    return (size_t)kind < COUNT(names) && names[kind] != NULL ? names[kind] : "?";
}

/* ---- assertions ---- */

/* The genesis event has more signers, but none of them is a passkey. */
_Static_assert(LIMIT_EVENT_SIGNERS * (128 + LIMIT_ASSERTION_SIZE + RS256_BYTES) <=
                   LIMIT_GENESIS_SIGNERS * (128 + LIMIT_ASSERTION_SIZE),
               "RS256 signatures fit the space that a record has for signers");

enum tally_err record_signature_of(struct bytes signature, struct bytes authenticator_data,
                                   struct bytes client_data, struct arena *arena,
                                   uint8_t ret_signature[SIGN_SIGNATURE_BYTES],
                                   const struct webauthn_assertion **ret_assertion)
{
    struct webauthn_assertion given = {authenticator_data, client_data, {0}};

    *ret_assertion = NULL;
    if (signature.size == SIGN_SIGNATURE_BYTES) {
        memmove(ret_signature, signature.data, SIGN_SIGNATURE_BYTES);
        if (authenticator_data.size == 0 && client_data.size == 0) return TALLY_OK;
    } else {
        if (signature.size != RS256_BYTES) return TALLY_E_MALFORMED;
        memset(ret_signature, 0, SIGN_SIGNATURE_BYTES);
        given.rs256_signature = signature;
    }
    if (!webauthn_sizes_valid(&given)) return TALLY_E_MALFORMED;
    struct webauthn_assertion *copy = arena_alloc(arena, sizeof *copy);
    if (copy == NULL) return TALLY_E_NO_MEMORY;
    *copy = given;
    *ret_assertion = copy;
    return TALLY_OK;
}

struct bytes record_signature_field(const uint8_t signature[SIGN_SIGNATURE_BYTES],
                                    const struct webauthn_assertion *assertion)
{
    return assertion != NULL && assertion->rs256_signature.size > 0
               ? assertion->rs256_signature
               : bytes_of(signature, SIGN_SIGNATURE_BYTES);
}

/* The encoded size of a field of fewer than 16,384 bytes, with its tag and length. */
static size_t field_size(struct bytes value)
{
    return (value.size < 0x80 ? 2 : 3) + value.size;
}

/* The bytes that assertions add to a record. Each also makes its Signer longer than 127 bytes,
 * and so adds a byte to that length. An RS256 signature counts as far as it is the longer
 * one. */
static size_t assertions_size(const struct record *record)
{
    size_t size = 0;

    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct webauthn_assertion *one = record->event.signers[i].assertion;

        if (one == NULL) continue;
        size += field_size(one->authenticator_data) + field_size(one->client_data) + 1;
        if (one->rs256_signature.size > 0)
            size += field_size(one->rs256_signature) - (2 + SIGN_SIGNATURE_BYTES);
    }
    return size;
}

bool record_fits_denied(const struct record *record, size_t size)
{
    return size <= LIMIT_DENIED_LEAF_SIZE + assertions_size(record);
}

/* ---- the record of an event ----
 * Every member encodes every event of the ledger here, so speed matters. The record is written
 * backwards, which makes a message's length known once its fields are written. protobuf-c would
 * first measure each message several times. The field numbers are those of
 * proto/ledger.proto. */

struct backward {
    uint8_t *begin, *at; /* the buffer; the output runs from `at` to its end */
};

static inline void put_varint(struct backward *to, uint64_t value)
{
    size_t size = 1;

    for (uint64_t rest = value >> 7; rest > 0; rest >>= 7) size++;
    ASSERT(size <= (size_t)(to->at - to->begin));
    uint8_t *next = to->at -= size;

    for (; value >= 0x80; value >>= 7) *next++ = (uint8_t)(value | 0x80);
    *next = (uint8_t)value;
}

static void put_number(struct backward *to, uint32_t field, uint64_t value)
{
    if (value == 0) return;
    put_varint(to, value);
    put_varint(to, field << 3);
}

/* Prefix the bytes written before `end` with their length and the field's tag. */
static void put_length(struct backward *to, uint32_t field, const uint8_t *end)
{
    put_varint(to, (uint64_t)(end - to->at));
    put_varint(to, field << 3 | 2);
}

static void put_bytes(struct backward *to, uint32_t field, const void *data, size_t size)
{
    const uint8_t *end = to->at;

    if (size == 0) return;
    ASSERT(size <= (size_t)(to->at - to->begin));
    to->at -= size;
    memcpy(to->at, data, size);
    put_length(to, field, end);
}

static void put_decision(struct backward *to, const struct record_decision *decision)
{
    const uint8_t *end = to->at, *rules_end;

    if (decision->has_policy_digest) put_bytes(to, 4, decision->policy_digest.bytes, 32);
    put_number(to, 3, decision->policy_version);
    rules_end = to->at;
    for (uint32_t i = decision->failed_rules_count; i > 0; i--)
        put_varint(to, decision->failed_rules[i - 1]);
    if (to->at != rules_end) put_length(to, 2, rules_end);
    put_number(to, 1,
               decision->allowed ? TALLY__VERDICT__VERDICT_ALLOW
                                 : TALLY__VERDICT__VERDICT_DENY);
    put_length(to, 3, end);
}

static void put_signer(struct backward *to, const struct record_signer *signer)
{
    const struct webauthn_assertion *assertion = signer->assertion;
    const struct bytes signature = record_signature_field(signer->signature, assertion);
    const uint8_t *end = to->at;

    if (assertion != NULL) {
        put_bytes(to, 7, assertion->client_data.data, assertion->client_data.size);
        put_bytes(to, 6, assertion->authenticator_data.data,
                  assertion->authenticator_data.size);
    }
    put_number(to, 5, signer->batch_index);
    put_number(to, 4, signer->batch_size);
    put_bytes(to, 3, signature.data, signature.size);
    put_number(to, 2, signer->meaning);
    put_bytes(to, 1, signer->key_id.bytes, sizeof signer->key_id.bytes);
    put_length(to, 2, end);
}

static struct bytes encode_event(const struct record *record, struct arena *arena)
{
    enum { SIGNER_MAX = 144, RULE_MAX = 3, REST_MAX = 160 };
    const struct record_decision *decision = &record->event.decision;
    const size_t capacity = record->event.event.size + assertions_size(record) +
                            (size_t)record->event.signers_count * SIGNER_MAX +
                            (size_t)decision->failed_rules_count * RULE_MAX + REST_MAX;
    struct backward to = {.begin = arena_alloc(arena, capacity)};
    const uint8_t *end;

    ASSERT(record->event.signers_count <= LIMIT_GENESIS_SIGNERS);
    ASSERT(decision->failed_rules_count <= LIMIT_FAILED_RULES);
    if (to.begin == NULL) return (struct bytes){0};
    end = to.at = to.begin + capacity;
    if (record->event.cut) put_bytes(&to, 4, record->event.event_hash.bytes, 32);
    put_decision(&to, decision);
    for (uint32_t i = record->event.signers_count; i > 0; i--)
        put_signer(&to, &record->event.signers[i - 1]);
    put_bytes(&to, 1, record->event.event.data, record->event.event.size);
    put_length(&to, RECORD_EVENT, end);
    put_number(&to, 2, record->time_ms);
    put_number(&to, 1, record->index);
    return bytes_of(to.at, (size_t)(end - to.at));
}

bool record_is_only_late(const struct record_decision *decision)
{
    return decision->failed_rules_count == 1 &&
           decision->failed_rules[0] == RECORD_RULE_LATE_EVENT;
}

static struct bytes encode_event_record(const struct record *record, struct arena *arena)
{
    struct bytes bytes = encode_event(record, arena);
    struct record cut;

    if (bytes.data == NULL || record->event.decision.allowed || record->event.cut ||
        record_fits_denied(record, bytes.size) ||
        record_is_only_late(&record->event.decision)) {
        return bytes;
    }
    cut = *record;
    cut.event.cut = true;
    event_hash(record->event.event, &cut.event.event_hash);
    cut.event.event = event_cut(record->event.event, arena);
    return cut.event.event.data == NULL ? (struct bytes){0} : encode_event(&cut, arena);
}

struct bytes record_encode(const struct record *record, struct arena *arena)
{
    Tally__Record encoded = TALLY__RECORD__INIT;
    Tally__StateRoot state = TALLY__STATE_ROOT__INIT;
    Tally__TermStart term = TALLY__TERM_START__INIT;
    Tally__ClockTick tick = TALLY__CLOCK_TICK__INIT;
    Tally__Void void_ = TALLY__VOID__INIT;
    ProtobufCMessage *config = NULL;
    struct bytes bytes;

    encoded.index = record->index;
    encoded.time_ms = record->time_ms;
    encoded.body_case = (Tally__Record__BodyCase)record->kind;
    switch (record->kind) {
    case RECORD_EVENT:
        bytes = encode_event_record(record, arena);
        ASSERT(bytes.size <= LIMIT_RECORD_SIZE);
        return bytes;
    case RECORD_STATE:
        state.covers = record->state.covers;
        state.map_root = canon_data(record->state.map_root.bytes, 32);
        state.subjects = record->state.subjects;
        state.taint_pending = record->state.taint_pending;
        encoded.state = &state;
        break;
    case RECORD_CONFIG:
        if (canon_unpack(&tally__config__descriptor, record->config, arena, &config, NULL) !=
            TALLY_OK) {
            return (struct bytes){0};
        }
        encoded.config = (Tally__Config *)config;
        break;
    case RECORD_TERM:
        term.term = record->term.term;
        term.leader = record->term.leader;
        encoded.term = &term;
        break;
    case RECORD_TICK:
        encoded.tick = &tick;
        break;
    case RECORD_VOID:
        void_.block_hash = canon_data(record->void_.block_hash.bytes, 32);
        void_.reason = (Tally__VoidReason)record->void_.reason;
        void_.leader = record->void_.leader;
        void_.head = canon_data(record->void_.head.data, record->void_.head.size);
        encoded.void_ = &void_;
        break;
    }
    bytes = canon_pack(&encoded, arena);
    ASSERT(bytes.size <= LIMIT_RECORD_SIZE);
    return bytes;
}

static enum tally_err malformed(struct tally_diag *diag, const char *what)
{
    return fail(diag, TALLY_E_MALFORMED, "the record's %s", what);
}

static enum tally_err decode_decision(const Tally__Decision *from, struct arena *arena,
                                      struct record_decision *to, struct tally_diag *diag)
{
    uint16_t *rules;

    if (from == NULL || from->verdict == TALLY__VERDICT__VERDICT_UNSPECIFIED) {
        return malformed(diag, "decision is missing");
    }
    to->allowed = from->verdict == TALLY__VERDICT__VERDICT_ALLOW;
    if (from->n_failed_rules > LIMIT_FAILED_RULES)
        return malformed(diag, "list of failed rules is too long");
    if (to->allowed != (from->n_failed_rules == 0)) {
        return malformed(diag, "verdict and failed rules contradict each other");
    }
    rules = arena_zalloc(arena, from->n_failed_rules, sizeof *rules);
    if (rules == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < from->n_failed_rules; i++) {
        if (from->failed_rules[i] == 0 || from->failed_rules[i] > UINT16_MAX ||
            (i > 0 && from->failed_rules[i] <= from->failed_rules[i - 1])) {
            return malformed(diag, "failed rules are not valid ids in ascending order");
        }
        rules[i] = (uint16_t)from->failed_rules[i];
    }
    to->failed_rules = rules;
    to->failed_rules_count = (uint16_t)from->n_failed_rules;
    to->policy_version = from->policy_version;
    to->has_policy_digest = from->policy_digest.len > 0;
    if (from->policy_digest.len != (from->policy_version == 0 ? 0 : 32)) {
        return malformed(
            diag,
            "policy digest must be absent for policy version 0 and have 32 bytes otherwise");
    }
    if (to->has_policy_digest) memcpy(to->policy_digest.bytes, from->policy_digest.data, 32);
    return TALLY_OK;
}

static enum tally_err decode_event(const Tally__SequencedEvent *from, struct arena *arena,
                                   struct record *to, struct tally_diag *diag)
{
    if (from->n_signers == 0 || from->n_signers > LIMIT_GENESIS_SIGNERS) {
        return malformed(diag, "list of signers is empty or too long");
    }
    for (size_t i = 0; i < from->n_signers; i++) {
        const Tally__Signer *signer = from->signers[i];
        struct record_signer *view = &to->event.signers[i];

        if (signer->key_id.len != 32 ||
            (signer->signature.len != SIGN_SIGNATURE_BYTES && signer->client_data.len == 0) ||
            signer->meaning == TALLY__MEANING__MEANING_UNSPECIFIED || signer->batch_size == 0 ||
            signer->batch_size > LIMIT_BLOCK_EVENTS ||
            signer->batch_index >= signer->batch_size) {
            return malformed(diag, "signer is malformed");
        }
        const enum tally_err err = record_signature_of(
            canon_bytes(signer->signature), canon_bytes(signer->authenticator_data),
            canon_bytes(signer->client_data), arena, view->signature, &view->assertion);
        if (err == TALLY_E_MALFORMED)
            return malformed(diag, "passkey assertion has an invalid size");
        if (err != TALLY_OK) return err;
        memcpy(view->key_id.bytes, signer->key_id.data, 32);
        view->meaning = (uint8_t)signer->meaning;
        view->batch_size = signer->batch_size;
        view->batch_index = signer->batch_index;
    }
    to->event.signers_count = (uint32_t)from->n_signers;
    to->event.event = canon_bytes(from->event);
    if (to->event.event.size > LIMIT_EVENT_SIZE) return malformed(diag, "event is too large");
    to->event.cut = from->event_hash.len > 0;
    if (to->event.cut && from->event_hash.len != 32)
        return malformed(diag, "event hash is not 32 bytes long");
    canon_hash(&to->event.event_hash, from->event_hash);
    if (!to->event.cut) event_hash(to->event.event, &to->event.event_hash);
    const enum tally_err err =
        decode_decision(from->decision, arena, &to->event.decision, diag);

    if (err == TALLY_OK && to->event.cut && to->event.decision.allowed) {
        return malformed(diag, "event is truncated although it was allowed");
    }
    return err;
}

enum tally_err record_decode(struct bytes bytes, struct arena *arena, struct record *ret_record,
                             struct tally_diag *diag)
{
    ProtobufCMessage *message = NULL;
    struct record record = {0};
    const Tally__Record *from;
    enum tally_err err;

    if (bytes.size > LIMIT_RECORD_SIZE)
        return fail(diag, TALLY_E_TOO_LARGE, "the record has %zu bytes, over the limit of %d",
                    bytes.size, (int)LIMIT_RECORD_SIZE);
    err = canon_unpack(&tally__record__descriptor, bytes, arena, &message, diag);
    if (err != TALLY_OK) return err;
    from = (const Tally__Record *)message;
    if (from->index > INT64_MAX || from->time_ms > INT64_MAX)
        return malformed(diag, "index or time is out of range");
    record.index = from->index;
    record.time_ms = from->time_ms;
    record.kind = (enum record_kind)from->body_case;
    switch (from->body_case) {
    case TALLY__RECORD__BODY_EVENT:
        err = decode_event(from->event, arena, &record, diag);
        break;
    case TALLY__RECORD__BODY_STATE:
        if (from->state->map_root.len != 32)
            return malformed(diag, "state tree root is not 32 bytes long");
        record.state.covers = from->state->covers;
        memcpy(record.state.map_root.bytes, from->state->map_root.data, 32);
        record.state.subjects = from->state->subjects;
        record.state.taint_pending = from->state->taint_pending;
        break;
    case TALLY__RECORD__BODY_CONFIG:
        record.config = canon_pack(from->config, arena);
        if (record.config.data == NULL) return TALLY_E_NO_MEMORY;
        break;
    case TALLY__RECORD__BODY_TERM:
        record.term.term = from->term->term;
        record.term.leader = from->term->leader;
        break;
    case TALLY__RECORD__BODY_TICK:
        break;
    case TALLY__RECORD__BODY_VOID:
        if (from->void_->block_hash.len != 32 || from->void_->head.len > 64 ||
            from->void_->reason == TALLY__VOID_REASON__VOID_REASON_UNSPECIFIED) {
            return malformed(diag, "void entry is malformed");
        }
        memcpy(record.void_.block_hash.bytes, from->void_->block_hash.data, 32);
        record.void_.reason = (uint8_t)from->void_->reason;
        record.void_.leader = from->void_->leader;
        record.void_.head = canon_bytes(from->void_->head);
        break;
    default: /* a oneof of the generated code: not set */
        return malformed(diag, "body is missing");
    }
    if (err == TALLY_OK) *ret_record = record;
    return err;
}

enum tally_err record_event(const struct record *record, struct arena *arena,
                            struct event *ret_event, struct tally_diag *diag)
{
    if (record->kind != RECORD_EVENT)
        return fail(diag, TALLY_E_INVALID, "record %llu is not an event; its kind is %s",
                    (unsigned long long)record->index, record_kind_name(record->kind));
    return event_decode_known(record->event.event, &record->event.event_hash, record->event.cut,
                              arena, ret_event, diag);
}
