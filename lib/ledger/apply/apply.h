/* apply - The steps that turn a committed block into records and state changes. The offline
 * replay shares them. They run on the thread that owns the ledger. */
#ifndef APPLY_APPLY_H
#define APPLY_APPLY_H

#include "formats/record/batch.h"
#include "formats/record/block.h"
#include "ledger/ledger_internal.h"

/* The block that is being applied. */
struct apply {
    struct ledger *ledger;
    struct block_header header;
    struct tally_hash hash; /* of the block */
    struct bytes body;
    bool verified; /* its signatures were verified on this node */
    struct ledger_block_result *result;
    struct ledger_event_result *events; /* storage for the results of the block's events */
    /* The predicted leaves and their hashes, indexed like `events`; or NULL. */
    struct bytes *leaves;
    struct tally_hash *hashes;
    struct tally_diag *diag;
};

/* The values of VoidReason (proto/ledger.proto) that enum batch_fault lacks. */
enum { VOID_BLOCK_MALFORMED = 1, VOID_UNKNOWN_KEY = 5 };
enum { VOID_HEAD_SIZE = 64 };
/* Add a Void record that keeps the first 64 bytes of `thing`. */
TALLY_NODISCARD enum tally_err ledger_add_void(struct apply *apply, uint8_t reason,
                                               struct bytes thing);

/* Apply the body of an EVENTS block. */
TALLY_NODISCARD enum tally_err apply_events(struct apply *apply);
/* The following steps of apply are shared with the offline replay (replay.h). This one copies a
 * batch's signers into a record. */
void apply_signers(const struct batch *batch, struct record *record);
/* Append the leaf of a decided event, and write its effects. The event is number `position` of
 * batch number `part` in the block. A HISTORY block counts as one batch. */
TALLY_NODISCARD enum tally_err apply_add_event(struct apply *apply, struct bytes leaf,
                                               uint32_t part, uint32_t position,
                                               const struct record_decision *decision,
                                               const struct event *event, struct facts *facts);
/* Decide event number `position` of a new, authenticated batch, append its leaf at the ledger's
 * current size and time, and write its effects. `record` holds the signers, and `part` is the
 * batch's position in the block. */
TALLY_NODISCARD enum tally_err apply_event(struct apply *apply, const struct batch *batch,
                                           uint32_t part, uint32_t position,
                                           struct record *record, struct facts *facts,
                                           struct decide_verdict *ret_verdict);
/* The two halves of apply_event(), between which a trial chooses the event's budget. */
TALLY_NODISCARD enum tally_err apply_decide(struct apply *apply, const struct batch *batch,
                                            uint32_t position, struct facts *facts,
                                            struct decide_verdict *ret_verdict);
TALLY_NODISCARD enum tally_err apply_record(struct apply *apply, const struct batch *batch,
                                            uint32_t part, uint32_t position,
                                            struct record *record, struct facts *facts,
                                            const struct decide_verdict *verdict);
/* Add the StateRoot leaf that ends a boundary block. */
TALLY_NODISCARD enum tally_err apply_boundary(struct apply *apply);
/* Apply a CONFIG block. It becomes a Void record unless it is identical to the authorised
 * Config. */
TALLY_NODISCARD enum tally_err apply_config(struct apply *apply);
/* Apply the genesis block: record 0, its principals and keys, the ledger's identity. */
TALLY_NODISCARD enum tally_err apply_genesis(struct apply *apply);

/* apply/history.c: apply the body of a HISTORY block. Errors: TALLY_E_MISMATCH or
 * TALLY_E_MALFORMED if its records are not those of this ledger, and as apply_recovery(). */
TALLY_NODISCARD enum tally_err apply_history(struct apply *apply);
/* Verify a ledger.recovered event, append its leaf, raise the feature level and make its Config
 * the pending one. `position` is the record's position in its block. Errors: TALLY_E_MISMATCH,
 * TALLY_E_SIGNERS, TALLY_E_SIGNATURE. */
TALLY_NODISCARD enum tally_err apply_recovery(struct apply *apply, const struct batch *batch,
                                              uint16_t position, struct facts *facts);
/* Find the keys of a recorded event's signers. A root key has no principal. The signers borrow
 * from the keys. TALLY_E_UNKNOWN_KEY: one is not enrolled. */
TALLY_NODISCARD enum tally_err apply_find_signers(const struct entries *entries,
                                                  const struct record *record,
                                                  const struct event *event,
                                                  struct batch_signer *ret_signers,
                                                  struct ledger_key *ret_keys);

/* apply/effects.c: enter the newest record's event in all its lists, and write what it changed.
 * `facts` are those of the decision. */
TALLY_NODISCARD enum tally_err effects_put(struct ledger *ledger, const struct event *event,
                                           struct facts *facts, bool allowed,
                                           struct tally_diag *diag);
/* Append record `index` to a subject's list. A new subject is assigned a list number. */
TALLY_NODISCARD enum tally_err effects_list(struct ledger *ledger,
                                            struct subject_state *subject_state, bool found,
                                            uint64_t index, uint32_t type);
TALLY_NODISCARD enum tally_err effects_subject_state_put(
    struct ledger *ledger, const char *subject, const struct subject_state *subject_state);

#endif
