/* replay - Re-executes a ledger from its records alone, for audits.
 *
 * An auditor has only the leaves of the Merkle tree, without blocks or a node's store. The
 * caller pushes the leaves in order, starting with the genesis. A leaf that the ledger would
 * not have produced is an error that names the record and describes the expected one. Events go
 * through apply_event() as on a node, so facts, decisions, effects and encoding are identical.
 *
 * The replay passes each signature to the caller with the public key that was enrolled at that
 * index, so that other threads can verify it. It assumes meanwhile that the signature is valid.
 * If one is not, the results for all later records are meaningless.
 *
 * The leaves do not contain, so the replay cannot check:
 * - the event behind a Void record, beyond its first 64 bytes;
 * - the payload of a truncated denied event, and therefore its type and some failed rules;
 * - retries and blocks.
 *
 * The replay uses no clock. It keeps only the state that decisions need and the tree's
 * frontier, temporarily or in a folder (saved.h). Only one thread at a time may use it. */
#ifndef REPLAY_REPLAY_H
#define REPLAY_REPLAY_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/record/batch.h"
#include "formats/record/record.h"
#include "governance/eligibility/eligibility.h"
#include "governance/rules/decide.h"
#include "ledger/ledger.h"

struct facts; /* governance/rules/govern.h */
struct ledger_replay;
struct proof_extra; /* formats/record/proof_extra.h */

/* A leaf, decoded. */
struct replay_item {
    struct bytes leaf;
    struct tally_hash hash; /* leaf hash */
    struct record record;
    struct event event; /* RECORD_EVENT only */
};

/* Decode leaf number `index`: canonical form of the record and of the event in it, and that it
 * is number `index`. The item borrows from leaf and arena. Needs no replay; thread-safe.
 * Errors: TALLY_E_MALFORMED, TALLY_E_TOO_LARGE, TALLY_E_MISMATCH (another index),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replay_decode(struct bytes leaf, uint64_t index,
                                             struct arena *arena, struct replay_item *ret_item,
                                             struct tally_diag *diag);
/* Like replay_decode(), for a leaf whose hash is already known. */
TALLY_NODISCARD enum tally_err replay_decode_known(struct bytes leaf,
                                                   const struct tally_hash *hash,
                                                   uint64_t index, struct arena *arena,
                                                   struct replay_item *ret_item,
                                                   struct tally_diag *diag);

/* A signature of a batch, which the receiver must verify. */
struct replay_signature {
    uint64_t index;             /* of the batch's first record */
    struct batch_signer signer; /* its key and assertion are borrowed during the callback */
    uint8_t message[BATCH_MESSAGE_BYTES];
};
/* A decision and its inputs, for explaining it. It borrows from the replay until the callback
 * returns. */
struct replay_decision {
    const struct event *event; /* if truncated, it has no type or payload */
    const struct decide_facts *facts;
    const struct decide_verdict *verdict; /* for a truncated event, the recorded verdict */
    const struct policy *policy;          /* in force; NULL: none was, and roles decided */
    uint64_t policy_version;
    struct tally_hash policy_digest;
};
/* Called from replay_push; `decision` also from replay_dry_run. */
struct replay_sink {
    void *context;
    enum tally_err (*signature)(void *context, const struct replay_signature *signature);
    /* Receives the decision on record `asked`, before the event takes effect. May be NULL. */
    enum tally_err (*decision)(void *context, const struct replay_decision *decision);
    uint64_t asked;
    /* Receives each allowed result that the rules count as a failure, and each monitoring
     * report that they count as a breach, in order. A record does not show a missed threshold,
     * and the state forgets old findings, so only a replay can list them all. May be NULL. */
    enum tally_err (*adverse)(void *context, const struct replay_item *item);
};

/* An empty, temporary replay: genesis comes first. State beyond the memory budget
 * (store/budget.h) moves to unlinked files. If they fail, any later call can return TALLY_E_IO
 * or TALLY_E_BUSY, which say nothing about the log. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replay_open(const struct replay_sink *sink,
                                           struct ledger_replay **ret_replay);
void replay_close(struct ledger_replay *replay); /* NULL is accepted */

/* Follows the changes of the state. Both functions are called from replay_push(). */
struct replay_observer {
    void *context;
    /* This record is next, and its batch has not taken effect yet. The state may be read.
     * replay_push() returns its error. */
    enum tally_err (*before)(void *context, const struct replay_item *item);
    /* The entry with this key of ENTRY_STATE was written. The state must not be read. */
    void (*written)(void *context, struct bytes key);
};
/* Set the observer, between batches. It is not told about the genesis. */
void replay_observe(struct ledger_replay *replay, const struct replay_observer *observer);
/* Receives an allowed event directly after it has taken effect, with the facts on which it was
 * decided. It may read the state only through facts->entries. replay_push() returns its
 * error. */
typedef enum tally_err replay_facts_fn(void *context, const struct replay_item *item,
                                       const struct facts *facts);
/* Set that function, between batches. It is not told about the genesis or a recovery. */
void replay_observe_facts(struct ledger_replay *replay, replay_facts_fn *visit, void *context);

/* Replay the next leaf. A batch is evaluated when its last leaf arrives, so its items must stay
 * valid until replay_waits() is false again. After an error, `diag` describes the expected
 * record and the replay must be closed. Errors:
 * - TALLY_E_MISMATCH: the ledger would have produced a different leaf (decision, StateRoot,
 *   Config, time, order, batch or Void);
 * - TALLY_E_UNKNOWN_KEY, TALLY_E_SIGNERS, TALLY_E_WRONG_LEDGER, TALLY_E_CONFLICT: the event
 *   should be void or have no leaf;
 * - TALLY_E_SIGNATURE, TALLY_E_MALFORMED: the genesis is invalid;
 * - TALLY_E_NO_MEMORY, or an error from the sink. */
TALLY_NODISCARD enum tally_err replay_push(struct ledger_replay *replay,
                                           const struct replay_item *item,
                                           struct tally_diag *diag);
/* Return true while a batch is incomplete. */
bool replay_waits(const struct ledger_replay *replay);
/* Check that the log may end here: no batch is incomplete, and the last leaf is a StateRoot.
 * Errors: TALLY_E_MISMATCH. */
TALLY_NODISCARD enum tally_err replay_end(struct ledger_replay *replay,
                                          struct tally_diag *diag);
/* Encode the StateRoot that could be the next record. Call it only between batches. Errors:
 * TALLY_E_NO_MEMORY, and those of the state's files. */
TALLY_NODISCARD enum tally_err replay_next_state_root(struct ledger_replay *replay,
                                                      struct arena *arena,
                                                      struct bytes *ret_leaf,
                                                      struct tally_diag *diag);
/* The record that the last error was about. */
uint64_t replay_fault_index(const struct ledger_replay *replay);

/* Evaluate an event as a dry run, assuming that all required signers have signed it, and pass
 * the result to the sink's `decision`. The event's time is `time_ms` or that of the newest
 * record, whichever is later. Call it only between batches. Errors: those of the sink;
 * TALLY_E_WRONG_LEDGER, TALLY_E_UNKNOWN_KEY, TALLY_E_SIGNERS or TALLY_E_CONFLICT if the event
 * would be rejected without a decision. */
TALLY_NODISCARD enum tally_err replay_dry_run(struct ledger_replay *replay,
                                              const struct event *event, uint64_t time_ms,
                                              struct tally_diag *diag);
/* Call ledger_effects() on the state of the replay, between batches. `options` must have
 * `ever_deployed`. */
TALLY_NODISCARD enum tally_err replay_effects(struct ledger_replay *replay, struct bytes event,
                                              uint64_t time_ms,
                                              const struct ledger_effects_options *options,
                                              struct arena *arena,
                                              struct tally_effects *ret_effects,
                                              struct tally_diag *diag);
/* Find the newest key that is currently valid for principal/<id>, or a passkey if it has no
 * other kind. Errors: TALLY_E_UNKNOWN_KEY (there is none), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err replay_key_of(struct ledger_replay *replay,
                                             const char *principal,
                                             struct pubkey *ret_public_key,
                                             struct tally_diag *diag);

/* Check whether this record depends on a signature by a key that is known to be compromised.
 * This applies only to records about principals, keys, roles, policies, approvals and results.
 * Call it only between batches. */
TALLY_NODISCARD enum tally_err replay_compromised(struct ledger_replay *replay, uint64_t index,
                                                  bool *ret_compromised,
                                                  struct tally_diag *diag);

/* Return the read-only state after the last leaf. Values read from it are valid until the
 * replay is used again. Call it only between batches. */
const struct entries *replay_entries(struct ledger_replay *replay, struct tally_diag *diag);

/* Visit the entries of ENTRY_STATE whose keys begin with `prefix`, in ascending order, until
 * `visit` returns false. It must not use the replay, so collect the keys and read them
 * afterwards. In a private replay, the cost includes the keys that later records added. Call it
 * only between batches. */
TALLY_NODISCARD enum tally_err replay_scan(struct ledger_replay *replay, struct bytes prefix,
                                           store_visit *visit, void *context,
                                           struct tally_diag *diag);

/* eligibility_answer() on that state. A time before the last leaf counts as the time of that
 * leaf. The result lives until the replay is used again. Between batches. */
TALLY_NODISCARD enum tally_err replay_eligibility(struct ledger_replay *replay,
                                                  const struct eligibility_question *question,
                                                  struct eligibility *ret_eligibility,
                                                  struct tally_diag *diag);

/* Check whether an allowed approval.requested or recipe.proposed event waits for the vote of
 * principal/<id>. For a request, votes that were already cast are ignored. Call it only between
 * batches. */
TALLY_NODISCARD enum tally_err replay_waits_for(struct ledger_replay *replay,
                                                const struct event *request,
                                                const char *principal, bool *ret_waits,
                                                struct tally_diag *diag);

/* Prove the record counts of `subjects` against the last leaf, which must be a StateRoot.
 * *ret_extra lives in `arena` and belongs in a receipt for that leaf, which
 * tally_story_verify() checks. Errors: TALLY_E_LEVEL (the feature level is below 3),
 * TALLY_E_TOO_LARGE (too many subjects for one proof). */
TALLY_NODISCARD enum tally_err replay_prove_stories(struct ledger_replay *replay,
                                                    const char *const *subjects, uint32_t count,
                                                    struct arena *arena,
                                                    struct proof_extra *ret_extra,
                                                    struct tally_diag *diag);
/* Prove the answer to a question in the same way, as of the time of the last leaf, for
 * tally_status_verify_at(). If the question names only a model, or an endpoint that has one,
 * the proof also answers it without that model. Errors: as above, and those of status_resolve()
 * and eligibility_answer(). */
TALLY_NODISCARD enum tally_err replay_prove_answer(struct ledger_replay *replay,
                                                   const struct eligibility_question *question,
                                                   enum proof_limit limit, struct arena *arena,
                                                   struct proof_extra *ret_extra,
                                                   struct tally_diag *diag);

/* These are valid once the genesis has been replayed. */
const struct tally_hash *replay_ledger_id(const struct ledger_replay *replay);
const char *replay_ledger_name(const struct ledger_replay *replay);
/* Return the number of replayed leaves, and the root over the leaves that the replay itself
 * produced. */
uint64_t replay_size(const struct ledger_replay *replay);
void replay_root(const struct ledger_replay *replay, struct tally_hash *ret_root);

#endif
