/* record - Encodes and decodes records, the leaves of the ledger's Merkle tree.
 *
 * An encoded record is canonical protobuf of at most LIMIT_RECORD_SIZE bytes
 * (docs/spec/formats.md, "Records"). Structs borrow from the arena or from their encoding.
 * Thread-safe. */
#ifndef RECORD_RECORD_H
#define RECORD_RECORD_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/sign.h"
#include "crypto/webauthn.h"
#include "formats/event/event.h"

enum record_kind {
    RECORD_EVENT = 3, /* the field numbers of proto/ledger.proto */
    RECORD_STATE = 4,
    RECORD_CONFIG = 5,
    RECORD_TERM = 6,
    RECORD_TICK = 7,
    RECORD_VOID = 8,
};

struct record_signer {
    struct tally_hash key_id;
    uint8_t meaning;
    uint8_t signature[SIGN_SIGNATURE_BYTES];
    uint64_t batch_size, batch_index;
    const struct webauthn_assertion *assertion; /* NULL unless the key is a passkey */
};

struct record_decision {
    bool allowed;
    uint16_t failed_rules_count;
    const uint16_t *failed_rules; /* ascending, each once */
    uint64_t policy_version;      /* 0: the rule built into feature level 1 */
    bool has_policy_digest;
    struct tally_hash policy_digest;
};

struct record {
    uint64_t index, time_ms;
    enum record_kind kind;
    union {
        struct {
            struct bytes event; /* as signed, or truncated */
            struct record_signer signers[LIMIT_GENESIS_SIGNERS];
            uint32_t signers_count;
            struct record_decision decision;
            bool cut;                     /* denied, and truncated to LIMIT_DENIED_LEAF_SIZE */
            struct tally_hash event_hash; /* the hash before truncation */
        } event;
        struct {
            uint64_t covers;
            struct tally_hash map_root;
            uint64_t subjects, taint_pending;
        } state;
        struct bytes config; /* encoded Config */
        struct {
            uint64_t term;
            uint32_t leader;
        } term;
        struct {
            struct tally_hash block_hash;
            uint8_t reason; /* VoidReason */
            uint32_t leader;
            struct bytes head; /* at most 64 bytes */
        } void_;
    };
};

enum { RECORD_RULE_LATE_EVENT = 166 }; /* the number of the rule late_event */

/* Did only that rule fail? The record then keeps the whole event, because clients compare their
 * events with it so as not to draft the same one again. Its actor could have stored an allowed
 * event of the same size. */
bool record_is_only_late(const struct record_decision *decision);

/* Encode into the arena. A denied event's record is truncated if it exceeds
 * LIMIT_DENIED_LEAF_SIZE without its assertions, unless record_is_only_late(). Anything that a
 * committed block can hold fits LIMIT_RECORD_SIZE. `data` is NULL if out of memory. */
struct bytes record_encode(const struct record *record, struct arena *arena);
/* Decode and check the form; the event inside is not decoded (record_event does).
 * Errors: TALLY_E_MALFORMED, TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err record_decode(struct bytes bytes, struct arena *arena,
                                             struct record *ret_record,
                                             struct tally_diag *diag);
/* Decode the event in an event record. If it was truncated, its hash is still that of the whole
 * event. Errors: as event_decode(), and TALLY_E_INVALID for another kind of record. */
TALLY_NODISCARD enum tally_err record_event(const struct record *record, struct arena *arena,
                                            struct event *ret_event, struct tally_diag *diag);
/* Returns whether the record of an event, which has `size` bytes, would fit
 * LIMIT_DENIED_LEAF_SIZE if its signers had no assertions. */
bool record_fits_denied(const struct record *record, size_t size);
/* Take a signer's signature and assertion from their three fields. The assertion borrows them,
 * and is NULL if both of its own fields are empty. Errors: TALLY_E_MALFORMED (a size is
 * invalid), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err record_signature_of(
    struct bytes signature, struct bytes authenticator_data, struct bytes client_data,
    struct arena *arena, uint8_t ret_signature[SIGN_SIGNATURE_BYTES],
    const struct webauthn_assertion **ret_assertion);
/* The reverse: return the field `signature`, which borrows. `assertion` may be NULL. */
struct bytes record_signature_field(const uint8_t signature[SIGN_SIGNATURE_BYTES],
                                    const struct webauthn_assertion *assertion);
const char *record_kind_name(enum record_kind kind); /* "event"; "?" if unknown */

#endif
