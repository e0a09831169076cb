/* ledger - what committed blocks mean: records, the tree, and who may do what.
 *
 * What it is    apply: a pure function from (state so far, block) to (records, state). Every
 *               replica applies the same blocks and gets the same tree; every committed byte
 *               string has exactly one outcome (table in docs/formats.md).
 * Never does    let a clock, randomness or threads reach a result. It reads the store and
 *               writes it through one store_put per ledger_flush.
 * Who calls it  The apply thread owns a `struct ledger`. The ledger_read_* functions below need
 *               only the store; they are thread-safe and see what the last flush wrote.
 * Ownership     Results live in the ledger's arena until the next ledger_flush.
 * Invariants    applied index, tree frontier and state are written in one put; a record's index
 *               is one past the last; record time never decreases.
 * Read first    docs/architecture.md "Apply", then ledger_apply(). */
#ifndef LEDGER_LEDGER_H
#define LEDGER_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/limits.h"
#include "governance/state/people.h"
#include "store/store.h"

struct ledger;
struct shelf;                 /* ledger/shelf.h */
struct map;                   /* map/map.h */
struct proof_extra;           /* record/proof_extra.h */
struct batch;                 /* record/batch.h */
struct tally_approvals_query; /* these four: tally/client.h */
struct tally_approvals_result;
struct tally_live_query;
struct tally_live_result;
struct tally_answer; /* these four: tally/eligibility.h */
struct tally_question;
struct tally_serving_query;
struct tally_serving_result;

/* What became of one event of an applied block. */
enum ledger_outcome {
    LEDGER_RECORDED, /* a new leaf, allowed or denied */
    LEDGER_REPEATED, /* known: the first result again, no leaf */
    LEDGER_CONFLICT, /* its batch was refused: event id known with other bytes, or mixed; no
                        leaf */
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
    uint64_t policy_version;      /* that decided; 0: none was in force */
};

/* What became of one block. */
struct ledger_block_result {
    uint64_t block;         /* block index */
    uint64_t first_record;  /* index of its first new record */
    uint64_t size;          /* records after it */
    uint64_t time_ms;       /* record time after it */
    bool boundary;          /* its last record is a StateRoot; (size, root) is to be cosigned */
    struct tally_hash root; /* valid when boundary */
    const struct ledger_event_result *events; /* in block order */
    uint32_t events_count;
    uint32_t voids_count; /* things that failed verification: raise an alarm */
    struct bytes
        pending; /* encoded Config that an event of this block authorised; size 0: none */
    uint64_t pending_index; /* that event's record */
    struct bytes config;    /* encoded Config that this block put in force; size 0: none */
};

/* Set up an empty store from the sealed genesis file: block 1 of term 0 (event/block.h) becomes
 * durable, is applied and flushed. Errors: TALLY_E_MALFORMED, TALLY_E_SIGNATURE,
 * TALLY_E_SIGNERS (genesis), TALLY_E_CONFLICT (the store holds blocks), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_create(struct store *store, struct bytes genesis_file,
                                             struct tally_diag *diag);

/* The same from block 1 itself, as a store of this ledger holds it.
 * Errors: TALLY_E_CORRUPT (it is no genesis block of the ledger `ledger_id`), TALLY_E_CONFLICT,
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_create_block(struct store *store,
                                                   const struct tally_hash *ledger_id,
                                                   struct bytes block, struct tally_diag *diag);

/* Open the ledger of a store that ledger_create made. State is that of the last flush that
 * survived: apply blocks from ledger_applied() + 1 on (that is 1, genesis, when a crash took
 * every flush).
 * Errors: TALLY_E_NOT_FOUND (never created), TALLY_E_LEVEL (a newer program is needed),
 * TALLY_E_CORRUPT, TALLY_E_NO_MEMORY, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_open(struct store *store, struct ledger **ret_ledger,
                                           struct tally_diag *diag);
/* What proofs of the present are made of is in a file beside the store (map_keeper.h). Without
 * that, it is still being read when a large ledger is open. Wait for it; applying a block does,
 * too. Errors: TALLY_E_CORRUPT (it is not what was written), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_wait(struct ledger *ledger, struct tally_diag *diag);
bool ledger_is_reading(const struct ledger *ledger); /* would it wait? Thread-safe. */
/* True once for each time that the file could not be written. */
bool ledger_start_is_slow(struct ledger *ledger, struct tally_diag *ret_why);
void ledger_close(struct ledger *ledger); /* NULL is accepted; what is not flushed is dropped */

/* A later version of this program keeps more of each record than an earlier one. When something
 * is missing that this one keeps, forget all that was worked out from the blocks and apply
 * block 1 again; the others follow as after any start. Before ledger_open, on a store that can
 * be written. Errors: as ledger_open and ledger_apply. */
TALLY_NODISCARD enum tally_err ledger_renew(struct store *store, bool *ret_renewed,
                                            struct tally_diag *diag);

/* Apply the next block.
 *   block     header and body as stored; its chain was checked by the caller
 *   verified  every signature in it was verified on this node already (batch_check gave OK for
 *             every batch); false: they are checked here, and what fails becomes Void
 * *ret_result lives until the next ledger_flush.
 * Errors: TALLY_E_INVALID (not the next block), TALLY_E_LEVEL (an event in it begins a feature
 * level that this program does not know), TALLY_E_CORRUPT (state in the store), TALLY_E_BUSY
 * (the file of the map was damaged and is gone: open the ledger again), TALLY_E_IO,
 * TALLY_E_NO_MEMORY; after any of them the ledger must be closed. */
TALLY_NODISCARD enum tally_err ledger_apply(struct ledger *ledger, struct bytes block,
                                            bool verified,
                                            struct ledger_block_result *ret_result,
                                            struct tally_diag *diag);
/* Where it looks for the batches of a block that was verified. For any thread. */
struct shelf *ledger_shelf(const struct ledger *ledger);
/* Write what was applied since the last flush in one store_put. Errors: as store_put. */
TALLY_NODISCARD enum tally_err ledger_flush(struct ledger *ledger, struct tally_diag *diag);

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
/* Has the principal of this key, enrolled and not revoked, a role of this name at this ledger
 * time? */
TALLY_NODISCARD enum tally_err ledger_read_may(struct store *store, const uint8_t key_id[32],
                                               const char *role, uint64_t time_ms,
                                               bool *ret_may, struct tally_diag *diag);
/* The id that the next new member gets: none is ever used again. */
TALLY_NODISCARD enum tally_err ledger_read_next_member(struct store *store, uint32_t *ret_id,
                                                       struct tally_diag *diag);

/* The version of the policy that would decide a record with this time; 0: none. */
TALLY_NODISCARD enum tally_err ledger_read_policy(struct store *store, uint64_t time_ms,
                                                  uint64_t *ret_version,
                                                  struct tally_diag *diag);
/* The feature level of the next record (event/level.h). */
TALLY_NODISCARD enum tally_err ledger_read_level(struct store *store, uint32_t *ret_level,
                                                 struct tally_diag *diag);

/* Everything a receipt needs about one record, rebuilt from the block that holds its event. */
struct ledger_leaf {
    uint64_t index;
    struct bytes record;    /* the leaf bytes */
    struct tally_hash hash; /* leaf hash */
    /* Of ledger_leaf_signers(); of genesis they are there at once. */
    const struct tally_hash *batch_path; /* of its event in the signed batch */
    uint32_t batch_path_count;
    const uint8_t (*public_keys)[32]; /* in the order of its signers */
    uint32_t public_keys_count;
    /* What it was rebuilt from, for the next one. */
    uint64_t block; /* 0: none */
    struct bytes body;
    struct ledger_batch *batch; /* NULL: it is of none */
    uint32_t place;             /* of its event in that */
    uint64_t policy;            /* version that decided; 0: none */
    struct tally_hash policy_digest;
    struct ledger_ahead *ahead; /* where the next ones are; NULL: nobody looked */
    struct ledger_nodes *nodes; /* of their paths; NULL: nobody asked for one */
};
/* Errors: TALLY_E_NOT_FOUND (index >= size), TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ledger_read_leaf(struct store *store, uint64_t index,
                                                struct arena *arena,
                                                struct ledger_leaf *ret_leaf,
                                                struct tally_diag *diag);
/* The same of one after the other: what *ret_leaf, which is zeros or lives in the same arena,
 * and the next one have in common is read once. */
TALLY_NODISCARD enum tally_err ledger_read_next_leaf(struct store *store, uint64_t index,
                                                     struct arena *arena,
                                                     struct ledger_leaf *ret_leaf,
                                                     struct tally_diag *diag);
/* Who signed its event, and the event's path in the batch that they signed: for a receipt.
 * Nothing for a leaf that was signed by nobody. */
TALLY_NODISCARD enum tally_err ledger_leaf_signers(struct arena *arena,
                                                   struct ledger_leaf *leaf);
/* Records applied as of the last flush. */
TALLY_NODISCARD enum tally_err ledger_read_size(struct store *store, uint64_t *ret_size,
                                                struct tally_diag *diag);
/* Nodes of the tree that were read last, each in the place of its number: a tree that grows
 * keeps them. Begins with zeros; belongs to one thread at a time. */
struct ledger_nodes {
    struct ledger_node {
        bool known;
        uint32_t level;
        uint64_t index;
        struct tally_hash hash;
    } places[256];
    uint64_t size;  /* the tree has so many leaves at least */
    uint64_t page;  /* of `leaves` */
    uint32_t known; /* of those, a bit for each */
    struct tally_hash leaves[32];
};
/* Inclusion path of `index` in the tree of `size` leaves; index < size <= records.
 *   nodes      for paths of one leaf after the other: what they have in common is read once.
 *              May be NULL
 *   ret_proof  holds LIMIT_PROOF_HASHES
 * Errors: TALLY_E_INVALID, TALLY_E_CORRUPT, TALLY_E_IO.
 */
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
/* Up to `limit` record indexes >= from, < to, ascending, of a subject and everything below it
 * (empty: all) and of one event type (0: all records). *ret_next: where to ask on. */
TALLY_NODISCARD enum tally_err ledger_read_list(struct store *store, const char *subject,
                                                uint32_t type, uint64_t from, uint64_t to,
                                                uint32_t limit, uint64_t *ret_indexes,
                                                uint32_t *ret_count, uint64_t *ret_next,
                                                struct tally_diag *diag);
/* The enrolled key with this id. TALLY_E_NOT_FOUND. */
TALLY_NODISCARD enum tally_err ledger_read_key(struct store *store, const uint8_t key_id[32],
                                               struct ledger_key *ret_key,
                                               struct tally_diag *diag);
/* What is known of a subject now. TALLY_E_NOT_FOUND when no allowed event names it. */
struct ledger_subject {
    struct tally_hash head;          /* event hash of the last state-changing event */
    struct tally_hash registered;    /* event hash of the event that created it */
    struct tally_hash manifest_root; /* zeros when the subject has no bytes */
    uint64_t head_index;
    uint64_t events;
};
TALLY_NODISCARD enum tally_err ledger_read_subject(struct store *store, const char *subject,
                                                   struct ledger_subject *ret_subject,
                                                   struct tally_diag *diag);

/* May this artifact run there (docs/eligibility.md)? The time of the question is `now_ms`, or
 * that of the newest record if it is later. The answer lives in `arena`.
 *   TALLY_E_NOT_FOUND  the environment, endpoint or version is not registered
 *   TALLY_E_BUSY       the entries of the answer kept changing while they were read */
TALLY_NODISCARD enum tally_err ledger_check(struct store *store, struct arena *arena,
                                            const struct tally_question *question,
                                            uint64_t now_ms, struct tally_answer *ret_answer,
                                            struct tally_diag *diag);

struct map *ledger_map(const struct ledger *ledger); /* for any thread, while it is open */
/* The same as of the tree of `size` records, which a published checkpoint has, and what proves
 * it: the entries that it rests on and their place in the map, in *ret_extra. All lives in
 * `arena`.
 *   TALLY_E_BUSY       one of them changed since, the answer can have changed with time by
 *                      `now_ms`, or the map of that tree is not kept: ask for a newer one
 *   TALLY_E_LEVEL      the feature level is below 3, or below 4 with a base or strict
 *   TALLY_E_TOO_LARGE  it rests on too much for one file */
TALLY_NODISCARD enum tally_err ledger_prove_check(
    struct store *store, struct map *map, struct arena *arena,
    const struct tally_question *question, uint64_t size, uint64_t now_ms,
    struct tally_answer *ret_answer, struct proof_extra *ret_extra, struct tally_diag *diag);

/* Prove how many records were about exactly this subject in the tree of `size` records, and
 * which. Errors as above. */
TALLY_NODISCARD enum tally_err ledger_prove_subject(struct store *store, struct map *map,
                                                    struct arena *arena, const char *subject,
                                                    uint64_t size,
                                                    struct proof_extra *ret_extra,
                                                    struct tally_diag *diag);

/* A page of what is serving, each item with the answer of ledger_check(). The result lives in
 * `arena`. Errors: as ledger_check(), and TALLY_E_INVALID (query->after). */
TALLY_NODISCARD enum tally_err ledger_serving(struct store *store, struct arena *arena,
                                              const struct tally_serving_query *query,
                                              uint64_t now_ms,
                                              struct tally_serving_result *ret_result,
                                              struct tally_diag *diag);
/* The same for tally_client_live(). The result also borrows from `query`. */
TALLY_NODISCARD enum tally_err ledger_live(struct store *store, struct arena *arena,
                                           const struct tally_live_query *query,
                                           uint64_t now_ms,
                                           struct tally_live_result *ret_result,
                                           struct tally_diag *diag);

/* Versions on their way to approval, and what the policy in force at `now_ms` still asks for;
 * *ret_result lives in `arena`. TALLY_E_NOT_FOUND: the version is not registered. */
TALLY_NODISCARD enum tally_err ledger_approvals(struct store *store, struct arena *arena,
                                                const struct tally_approvals_query *query,
                                                uint64_t now_ms,
                                                struct tally_approvals_result *ret_result,
                                                struct tally_diag *diag);

/* What would become of an event now, if all signed whom it requires? By the functions that
 * decide when it is applied; nothing is written.
 *   event    encoded; any bytes
 *   time_ms  now; its record would have this time, or that of the newest record if it is later
 * ret_result->outcome is LEDGER_REPEATED when it is recorded already, else LEDGER_RECORDED and
 * the index is 0. *ret_slip: it would be denied, and for slips alone (governance/rules/slip.h).
 * Errors: those of batch_decode and ledger_ingress; TALLY_E_BUSY (blocks are applied faster
 * than can be looked at). */
TALLY_NODISCARD enum tally_err ledger_ask(struct store *store, struct bytes event,
                                          uint64_t time_ms, struct arena *arena,
                                          struct ledger_event_result *ret_result,
                                          bool *ret_slip, struct tally_diag *diag);

/* Ingress: may this batch be proposed? It passed batch_check. Looks at applied state only, so a
 * later apply may still differ; apply has the last word.
 *
 *   TALLY_OK             propose it, unless *ret_known
 *   TALLY_E_MALFORMED    the ledger's feature level does not know a type yet
 *   TALLY_E_UNKNOWN_KEY  a signer's key is not enrolled
 *   TALLY_E_SIGNERS      not exactly one signature of the actor with the meaning its type
 *                        requires, or none of the principal it acts for
 *   TALLY_E_CONFLICT     an event id is known with other bytes, the batch mixes known and new,
 *                        or it has one id twice
 *
 * *ret_known: every event is known with the same bytes; ret_results (one for each event of the
 * batch) then holds the first results, rules in `arena`. */
TALLY_NODISCARD enum tally_err ledger_ingress(struct store *store, const struct batch *batch,
                                              struct arena *arena, bool *ret_known,
                                              struct ledger_event_result *ret_results,
                                              struct tally_diag *diag);

#endif
