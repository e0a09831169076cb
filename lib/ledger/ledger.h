/* ledger - The replicated state machine: applies committed blocks and reads the resulting
 * records, Merkle tree and governance state.
 *
 * Apply is a pure function from (state, block) to (records, state). Every replica applies the
 * same blocks and gets the same tree, and every possible committed byte string has exactly one
 * outcome (see the table in docs/spec/formats.md). No result depends on a clock,
 * randomness or thread timing.
 *
 * Each ledger_flush() writes the applied index, the tree frontier and the state in one
 * store_put(). Record indexes are consecutive, and record times never decrease.
 *
 * The apply thread owns the struct ledger. Results live in its arena until the next
 * ledger_flush(). The ledger_read_*() functions need only the store; they are thread-safe and
 * see the state of the last flush.
 *
 * Start with "Apply" in docs/internals/architecture.md, then ledger_apply(). */
#ifndef LEDGER_LEDGER_H
#define LEDGER_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/effects.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "formats/record/proof_extra.h"
#include "governance/state/people.h"
#include "store/store.h"

struct ledger;
struct batch_cache;           /* ledger/apply/batch_cache.h */
struct state_tree;            /* ledger/state_tree/state_tree.h */
struct batch;                 /* formats/record/batch.h */
struct event;                 /* formats/event/event.h */
struct tally_approvals_query; /* these four: tally/client.h */
struct tally_approvals_result;
struct tally_remark_facts;
struct tally_why_part;
struct tally_live_query;
struct tally_live_result;
struct tally_answer; /* these four: tally/eligibility.h */
struct tally_question;
struct tally_serving_query;
struct tally_serving_result;
struct validity_query; /* these two: formats/record/validity.h */
struct validity_page;

/* The outcome of one event in an applied block. */
enum ledger_outcome {
    LEDGER_RECORDED, /* a new leaf, allowed or denied */
    LEDGER_REPEATED, /* a duplicate: the original result, and no new leaf */
    LEDGER_CONFLICT, /* no leaf: the batch reused an event id, or mixed old and new */
    LEDGER_VOID,     /* failed verification though committed; a Void leaf */
};

struct ledger_event_result {
    struct tally_hash event_hash;
    enum ledger_outcome outcome;
    uint64_t index;   /* of the leaf (of the first one when repeated); 0 for a conflict */
    uint64_t time_ms; /* of that leaf */
    bool allowed;
    uint16_t failed_rules_count;
    const uint16_t *failed_rules; /* ascending */
    uint64_t policy_version;      /* of the deciding policy; 0 if none was in force */
    /* Only ledger_ask() sets the following, as in struct tally_ask_result. They are zeros
     * unless the outcome is LEDGER_RECORDED. */
    const char *why, *miss;
    const struct tally_why_part *why_parts;
    size_t why_parts_count;
    const char *const *remarks;
    const struct tally_remark_facts *remark_facts;
    size_t remarks_count;
    bool changes_approved, miss_of_approval;
    uint64_t late_claimed_time_ms, late_restriction_time_ms, late_restriction_index;
};

/* The outcome of one block. */
struct ledger_block_result {
    uint64_t block;         /* block index */
    uint64_t first_record;  /* index of its first new record */
    uint64_t size;          /* records after it */
    uint64_t time_ms;       /* record time after it */
    bool boundary;          /* its last record is a StateRoot; (size, root) is to be cosigned */
    struct tally_hash root; /* valid when boundary */
    const struct ledger_event_result *events; /* in block order */
    uint32_t events_count;
    uint32_t voids_count; /* Void records; any is cause for an alert */
    struct bytes
        pending; /* encoded Config that an event of this block authorised; size 0: none */
    uint64_t pending_index; /* that event's record */
    struct bytes config;    /* encoded Config that this block put in force; size 0: none */
};

/* Set up an empty store from the sealed genesis file: block 1 of term 0 (record/block.h)
 * becomes durable, is applied and flushed. Errors: TALLY_E_MALFORMED, TALLY_E_SIGNATURE,
 * TALLY_E_SIGNERS (genesis), TALLY_E_CONFLICT (the store holds blocks), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_create(struct store *store, struct bytes genesis_file,
                                             struct tally_diag *diag);

/* Like ledger_create(), but from block 1 as a store of this ledger holds it. Errors:
 * TALLY_E_CORRUPT (it is not the genesis block of `ledger_id`), TALLY_E_CONFLICT, TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_create_block(struct store *store,
                                                   const struct tally_hash *ledger_id,
                                                   struct bytes block, struct tally_diag *diag);

/* Open the ledger in a store that ledger_create() initialised. The state is that of the last
 * durable flush, and the caller applies blocks from ledger_applied() + 1. That is block 1, the
 * genesis, if a crash lost every flush.
 * Errors: TALLY_E_NOT_FOUND (never created), TALLY_E_LEVEL (a newer program is needed),
 * TALLY_E_CORRUPT, TALLY_E_NO_MEMORY, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_open(struct store *store, struct ledger **ret_ledger,
                                           struct tally_diag *diag);
/* Wait until the state tree is loaded. It normally comes from a file beside the store
 * (state_tree/keeper.h). Without that file, a large ledger rebuilds it in the background after
 * ledger_open(). Applying a block also waits. Errors: TALLY_E_CORRUPT (the state does not match
 * its stored root), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_wait(struct ledger *ledger, struct tally_diag *diag);
bool ledger_is_reading(const struct ledger *ledger); /* still loading? Thread-safe. */
/* Return true once after each failure to write the state tree file. */
bool ledger_start_is_slow(struct ledger *ledger, struct tally_diag *ret_why);
void ledger_close(struct ledger *ledger); /* NULL is accepted; unflushed changes are lost */

/* If an older version of the program stored less derived data than this one needs, delete all
 * derived data and apply block 1 again. The other blocks are then applied as after any start.
 * Call this before ledger_open(), on a writable store. Errors: as ledger_open and
 * ledger_apply. */
TALLY_NODISCARD enum tally_err ledger_renew(struct store *store, bool *ret_renewed,
                                            struct tally_diag *diag);

/* Apply the next block. *ret_result is valid until the next ledger_flush().
 *   block     the stored header and body; the caller has checked the hash chain
 *   verified  true if this node already verified every signature (batch_check passed for every
 *             batch); otherwise they are verified here, and failures become Void records
 * Errors: TALLY_E_INVALID (not the next block), TALLY_E_LEVEL (an event enables a feature level
 * that this program does not support), TALLY_E_CORRUPT (stored state), TALLY_E_BUSY (the state
 * tree file was damaged and has been deleted; reopen the ledger), TALLY_E_IO,
 * TALLY_E_NO_MEMORY. After any error the ledger must be closed. */
TALLY_NODISCARD enum tally_err ledger_apply(struct ledger *ledger, struct bytes block,
                                            bool verified,
                                            struct ledger_block_result *ret_result,
                                            struct tally_diag *diag);
/* After ledger_apply() has failed, return the event that it was deciding, or NULL. It is valid
 * until the ledger is closed. */
const struct event *ledger_failed_event(const struct ledger *ledger);
/* Return the decoded-batch cache that apply uses for verified blocks. Thread-safe. */
struct batch_cache *ledger_batch_cache(const struct ledger *ledger);
/* The cache for ledger_effects(), which lives as long as the ledger. Thread-safe. */
struct answer_reads *ledger_answer_reads(const struct ledger *ledger);
/* Write all changes since the last flush in one store_put(). Errors: as store_put. */
TALLY_NODISCARD enum tally_err ledger_flush(struct ledger *ledger, struct tally_diag *diag);
/* The same, but the results of ledger_apply() stay valid. */
TALLY_NODISCARD enum tally_err ledger_write(struct ledger *ledger, struct tally_diag *diag);

uint64_t ledger_applied(const struct ledger *ledger); /* block index */
uint64_t ledger_size(const struct ledger *ledger);    /* records */
uint32_t ledger_level(const struct ledger *ledger);   /* feature level of the next record */
uint64_t ledger_time_ms(const struct ledger *ledger); /* of the last record */

/* The newest boundary at or below the applied index: its block, the tree that its StateRoot
 * ends, and that record's time; size 0: none. */
struct ledger_boundary {
    uint64_t block, size, time_ms;
    struct tally_hash root;
};
struct ledger_boundary ledger_boundary(const struct ledger *ledger);

/* ---- reading: thread-safe, from the store, as of the last flush ---- */

/* Identity of the ledger in a store. Borrowed strings live in `arena`. */
struct ledger_identity {
    struct tally_hash ledger_id;
    char name[LIMIT_NAME_SIZE + 1];
    char origin[LIMIT_NAME_SIZE + 1 + 32 + 1]; /* <name>/<32 hex digits> */
    struct bytes config;                       /* encoded Config now in force */
};
TALLY_NODISCARD enum tally_err ledger_read_identity(struct store *store, struct arena *arena,
                                                    struct ledger_identity *ret_identity,
                                                    struct tally_diag *diag);

/* The Config before the one in force. TALLY_E_NOT_FOUND: none. */
TALLY_NODISCARD enum tally_err ledger_read_former(struct store *store, struct arena *arena,
                                                  struct bytes *ret_config,
                                                  struct tally_diag *diag);

/* The Config that an event authorised and no CONFIG block put in force yet, and that event's
 * record. TALLY_E_NOT_FOUND: none. */
TALLY_NODISCARD enum tally_err ledger_read_pending(struct store *store, struct arena *arena,
                                                   struct bytes *ret_config,
                                                   uint64_t *ret_index,
                                                   struct tally_diag *diag);
/* Check whether this key is enrolled and not revoked, and its principal has `role` at the given
 * ledger time. */
TALLY_NODISCARD enum tally_err ledger_read_may(struct store *store, const uint8_t key_id[32],
                                               const char *role, uint64_t time_ms,
                                               bool *ret_may, struct tally_diag *diag);
/* The `changes` of struct reading_state, from apply's cache. Must not overlap with
 * ledger_apply(). */
TALLY_NODISCARD enum tally_err ledger_reading_changes(struct ledger *ledger,
                                                      uint64_t *ret_changes,
                                                      struct tally_diag *diag);
/* Is the reader certificate with this serial number revoked? */
TALLY_NODISCARD enum tally_err ledger_read_reader_revoked(struct store *store, uint64_t serial,
                                                          bool *ret_revoked,
                                                          struct tally_diag *diag);
/* Read the id for the next new member. Ids are never reused. */
TALLY_NODISCARD enum tally_err ledger_read_next_member(struct store *store, uint32_t *ret_id,
                                                       struct tally_diag *diag);

/* The version of the policy that would decide a record with this time; 0: none. */
TALLY_NODISCARD enum tally_err ledger_read_policy(struct store *store, uint64_t time_ms,
                                                  uint64_t *ret_version,
                                                  struct tally_diag *diag);
/* The feature level of the next record (formats/event/level.h). */
TALLY_NODISCARD enum tally_err ledger_read_level(struct store *store, uint32_t *ret_level,
                                                 struct tally_diag *diag);

/* Everything a receipt needs about one record, rebuilt from the block that holds its event. */
struct ledger_leaf {
    uint64_t index;
    struct bytes record;    /* the leaf bytes */
    struct tally_hash hash; /* leaf hash */
    /* Filled by ledger_leaf_signers(). */
    const struct tally_hash *batch_path; /* of its event in the signed batch */
    uint32_t batch_path_count;
    const struct bytes *public_keys; /* in the order of its signers */
    uint32_t public_keys_count;
    /* Cached inputs, reused when the next leaf is read. */
    uint64_t block; /* 0: none */
    struct bytes body;
    struct store *history;            /* its store if `block` holds whole records, else NULL */
    struct ledger_siblings *siblings; /* the last batch in which a path was needed */
    struct ledger_batch *batch;       /* NULL if it belongs to no batch */
    uint32_t position;                /* the event's position in the batch */
    uint64_t policy;                  /* version that decided; 0: none */
    struct tally_hash policy_digest;
    struct ledger_ahead *ahead; /* prefetched locators, or NULL */
    struct ledger_nodes *nodes; /* cached path nodes, or NULL */
};
/* Errors: TALLY_E_NOT_FOUND (index >= size), TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_read_leaf(struct store *store, uint64_t index,
                                                struct arena *arena,
                                                struct ledger_leaf *ret_leaf,
                                                struct tally_diag *diag);
/* Like ledger_read_leaf(), for sequential reads. *ret_leaf must be zeroed or hold an earlier
 * leaf from the same arena, whose cached data is then reused. */
TALLY_NODISCARD enum tally_err ledger_read_next_leaf(struct store *store, uint64_t index,
                                                     struct arena *arena,
                                                     struct ledger_leaf *ret_leaf,
                                                     struct tally_diag *diag);
/* Add the signers' public keys and the event's path in the signed batch, which a receipt needs.
 * Does nothing for an unsigned leaf. */
TALLY_NODISCARD enum tally_err ledger_leaf_signers(struct arena *arena,
                                                   struct ledger_leaf *leaf);
/* Records applied as of the last flush. */
TALLY_NODISCARD enum tally_err ledger_read_size(struct store *store, uint64_t *ret_size,
                                                struct tally_diag *diag);
/* A direct-mapped cache of Merkle tree nodes, which stays valid as the tree grows. Initialise
 * it with zeros. Only one thread at a time may use it. */
struct ledger_nodes {
    struct ledger_node {
        bool known;
        uint32_t level;
        uint64_t index;
        struct tally_hash hash;
    } slots[256];
    uint64_t size;  /* a lower bound on the tree size */
    uint64_t page;  /* of `leaves` */
    uint32_t known; /* bitmap of the valid `leaves` */
    struct tally_hash leaves[32];
};
/* Read the inclusion path of `index` in the tree of `size` leaves; index < size <= records.
 *   nodes      a cache that speeds up consecutive paths; may be NULL
 *   ret_proof  an array of LIMIT_PROOF_HASHES
 * Errors: TALLY_E_INVALID, TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_read_inclusion(struct store *store, uint64_t index,
                                                     uint64_t size, struct ledger_nodes *nodes,
                                                     struct tally_hash *ret_proof,
                                                     uint32_t *ret_count,
                                                     struct tally_diag *diag);
/* Consistency path from the tree of `old_size` leaves to that of `new_size`; 1 <= old_size <=
 * new_size <= records. `ret_proof` and errors as ledger_read_inclusion. */
TALLY_NODISCARD enum tally_err ledger_read_consistency(struct store *store, uint64_t old_size,
                                                       uint64_t new_size,
                                                       struct tally_hash *ret_proof,
                                                       uint32_t *ret_count,
                                                       struct tally_diag *diag);
/* Root of the first `size` records; 1 <= size <= records. */
TALLY_NODISCARD enum tally_err ledger_read_root(struct store *store, uint64_t size,
                                                struct tally_hash *ret_root,
                                                struct tally_diag *diag);
/* The record of an event by its hash. TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err ledger_read_event_index(struct store *store,
                                                       const struct tally_hash *event_hash,
                                                       uint64_t *ret_index,
                                                       struct tally_diag *diag);
/* List up to `limit` record indexes in [from, to), in ascending order. `subject` selects a
 * subject and all subjects below it (empty: all), and `type` an event type (0: all records).
 * *ret_next is the `from` of the next page. */
TALLY_NODISCARD enum tally_err ledger_read_list(struct store *store, const char *subject,
                                                uint32_t type, uint64_t from, uint64_t to,
                                                uint32_t limit, uint64_t *ret_indexes,
                                                uint32_t *ret_count, uint64_t *ret_next,
                                                struct tally_diag *diag);
/* The enrolled key with this id. TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err ledger_read_key(struct store *store, const uint8_t key_id[32],
                                               struct ledger_key *ret_key,
                                               struct tally_diag *diag);
/* The current state of a subject. Reading it fails with TALLY_E_NOT_FOUND if no allowed event
 * names the subject. */
struct subject_state;
TALLY_NODISCARD enum tally_err ledger_read_subject(struct store *store, const char *subject,
                                                   struct subject_state *ret_subject,
                                                   struct tally_diag *diag);
/* Add the delegations to a subject that have lapsed at `now_ms`, or at the time of the newest
 * record if that is later. */
struct tally_subject_result;
TALLY_NODISCARD enum tally_err ledger_read_lapsed(struct store *store, const char *subject,
                                                  uint64_t now_ms,
                                                  struct tally_subject_result *to,
                                                  struct tally_diag *diag);

/* Decide whether an artifact may run in an environment (docs/spec/eligibility.md), at
 * `now_ms` or the time of the newest record, whichever is later. The answer lives in `arena`.
 * *ret_changes_ms, unless it is NULL, receives the first later time at which the answer can
 * change without a new record, or 0 if there is none. Errors:
 *   TALLY_E_NOT_FOUND  the environment, endpoint or version is not registered
 *   TALLY_E_BUSY       the state entries kept changing while they were read */
TALLY_NODISCARD enum tally_err ledger_check(struct store *store, struct arena *arena,
                                            const struct tally_question *question,
                                            uint64_t now_ms, struct tally_answer *ret_answer,
                                            uint64_t *ret_changes_ms, struct tally_diag *diag);

struct state_tree *
ledger_state_tree(const struct ledger *ledger); /* thread-safe while the ledger is open */
/* Like ledger_check(), but at the time of the published checkpoint of `size` records.
 * *ret_notes receives the entries of the current state that the answer depends on. All results
 * live in `arena`. Errors:
 *   TALLY_E_BUSY       retry with a newer checkpoint: the answer may have changed with time, by
 *                      `now_ms` or by the newest record
 *   TALLY_E_LEVEL      the feature level is below 3, or below 4 for a question with a base or
 *                      `strict`
 *   TALLY_E_TOO_LARGE  the proof would exceed `limit` */
struct status_notes;
TALLY_NODISCARD enum tally_err ledger_note_check(
    struct store *store, struct arena *arena, const struct tally_question *question,
    uint64_t size, uint64_t now_ms, enum proof_limit limit, struct tally_answer *ret_answer,
    const struct status_notes **ret_notes, struct tally_diag *diag);
/* Prove that the state tree at `size` records contained these entries. Errors: as above, where
 * TALLY_E_BUSY means that an entry has changed, or that this tree is not retained. */
TALLY_NODISCARD enum tally_err ledger_prove_notes(struct state_tree *state_tree, uint64_t size,
                                                  const struct status_notes *notes,
                                                  struct arena *arena,
                                                  struct proof_extra *extra,
                                                  struct tally_diag *diag);

/* Prove how many records were about exactly this subject in the tree of `size` records, and
 * which. Errors as above. */
TALLY_NODISCARD enum tally_err ledger_prove_subject(
    struct store *store, struct state_tree *state_tree, struct arena *arena,
    const char *subject, uint64_t size, struct proof_extra *ret_extra, struct tally_diag *diag);

/* List one page of the serving artifacts, each with the answer of ledger_check(). The result
 * lives in `arena`. Errors: as ledger_check(), and TALLY_E_INVALID (query->after). */
TALLY_NODISCARD enum tally_err ledger_serving(struct store *store, struct arena *arena,
                                              const struct tally_serving_query *query,
                                              uint64_t now_ms,
                                              struct tally_serving_result *ret_result,
                                              struct tally_diag *diag);
/* Like ledger_serving(), for tally_client_live(). The result also borrows from `query`. */
TALLY_NODISCARD enum tally_err ledger_live(struct store *store, struct arena *arena,
                                           const struct tally_live_query *query,
                                           uint64_t now_ms,
                                           struct tally_live_result *ret_result,
                                           struct tally_diag *diag);

/* List the versions that await approval, and what the policy in force at `now_ms` still
 * requires. *ret_result lives in `arena`. TALLY_E_NOT_FOUND: the version is not registered. */
TALLY_NODISCARD enum tally_err ledger_approvals(struct store *store, struct arena *arena,
                                                const struct tally_approvals_query *query,
                                                uint64_t now_ms,
                                                struct tally_approvals_result *ret_result,
                                                struct tally_diag *diag);

/* List one page of the delegations, recipes, deadlines or releases that match the query, as of
 * `now_ms` or the time of the newest record, whichever is later. The page lives in `arena`.
 * Errors: TALLY_E_INVALID (the type sets no deadline and is no release), and those of
 * consistent_read(). */
TALLY_NODISCARD enum tally_err ledger_validity(struct store *store, struct arena *arena,
                                               const struct validity_query *query,
                                               uint64_t now_ms, struct validity_page *ret_page,
                                               struct tally_diag *diag);

struct overlay;

/* Limits the searches of a dry run. */
struct ledger_effects_options {
    struct answer_reads *answer_reads; /* from ledger_answer_reads(); NULL: use no cache */
    /* Called now and then; true ends the search with an incomplete result. NULL: no limit. */
    bool (*expired)(void *context);
    /* Has the endpoint an allowed deployment.started event? Needed only for the store of a
     * replay, which has no lists of records; otherwise NULL. */
    bool (*ever_deployed)(void *context, const char *endpoint);
    void *context;
    /* NULL, or a zeroed overlay (effects/overlay.h) for one event. ledger_ask() fills it, in
     * its arena, so that ledger_effects() decides the event again only after a flush. */
    struct overlay *decided;
};

/* Evaluate an event as a dry run, assuming that all required signers have signed it. This uses
 * the same functions as apply and writes nothing.
 *   event    the encoded event; untrusted
 *   time_ms  the current time; the time of the newest record is used if it is later
 *   options  for the search for remarks; may be NULL
 * ret_result->outcome is LEDGER_REPEATED if the event is already recorded, and otherwise
 * LEDGER_RECORDED with index 0. *ret_precondition_failure is true if it would be denied only
 * for precondition failures.
 * Errors: those of batch_decode and ledger_ingress; TALLY_E_BUSY (the state kept changing). */
TALLY_NODISCARD enum tally_err ledger_ask(struct store *store, struct bytes event,
                                          uint64_t time_ms,
                                          const struct ledger_effects_options *options,
                                          struct arena *arena,
                                          struct ledger_event_result *ret_result,
                                          bool *ret_precondition_failure,
                                          struct tally_diag *diag);

/* Find what the event of a dry run would change in the result of ledger_serving(), as
 * tally/effects.h describes. `options` may be NULL. The other parameters and the errors are
 * those of ledger_ask(). */
TALLY_NODISCARD enum tally_err ledger_effects(struct store *store, struct bytes event,
                                              uint64_t time_ms,
                                              const struct ledger_effects_options *options,
                                              struct arena *arena,
                                              struct tally_effects *ret_effects,
                                              struct tally_diag *diag);

/* Check whether a batch that passed batch_check may be proposed. This sees only applied state,
 * so apply may still decide differently.
 *   TALLY_OK             propose it, unless *ret_known
 *   TALLY_E_MALFORMED    an event type requires a higher feature level
 *   TALLY_E_UNKNOWN_KEY  a signer's key is not enrolled
 *   TALLY_E_SIGNERS      there is not exactly one signature by the actor with the meaning that
 *                        the type requires, or none by the principal that it acts for
 *   TALLY_E_CONFLICT     an event id was used for a different event, occurs twice, or the batch
 *                        mixes recorded and new events
 * *ret_known is true if every event is already recorded unchanged. ret_results (one per event)
 * then holds the original results, whose rules live in `arena`. */
TALLY_NODISCARD enum tally_err ledger_ingress(struct store *store, const struct batch *batch,
                                              struct arena *arena, bool *ret_known,
                                              struct ledger_event_result *ret_results,
                                              struct tally_diag *diag);

enum { LEDGER_BARRED_EVENTS = 64 }; /* the events that a leader admits for one account */

/* A batch is barred if the applied state denies all of its events because a signing key is
 * revoked, a party is suspended, or one of them depends on a compromised key. */
struct ledger_barred {
    uint32_t events_count;     /* 0: the batch is not barred */
    struct tally_hash account; /* names the allowance of the first event's actor */
    uint64_t batch_id;         /* the same for every retry of the batch */
};
/* Find out whether a new batch that passed ledger_ingress() is barred. If it is, `diag` holds
 * the message for a refusal. Errors: those of reading. */
TALLY_NODISCARD enum tally_err ledger_barred(struct store *store, const struct batch *batch,
                                             struct arena *arena,
                                             struct ledger_barred *ret_barred,
                                             struct tally_diag *diag);

#endif
