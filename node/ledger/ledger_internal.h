/* ledger_internal - The internal state of a ledger and of the block being applied, shared by
 * the files in node/ledger. */
#ifndef LEDGER_LEDGER_INTERNAL_H
#define LEDGER_LEDGER_INTERNAL_H

#include <stdatomic.h>

#include "formats/merkle/merkle.h"
#include "formats/record/batch.h"
#include "formats/record/block.h"
#include "formats/record/body.h"
#include "formats/record/record.h"
#include "formats/state_tree/state_tree.h"
#include "governance/rules/govern.h"
#include "ledger/apply/batch_cache.h"
#include "ledger/ledger.h"
#include "ledger/state_tree/keeper.h"
#include "ledger/storage/codec.h"
#include "ledger/storage/entries.h"
#include "ledger/storage/locators.h"
#include "ledger/storage/state.h"

/* Owned by the apply thread. */
struct ledger {
    struct store *store;
    struct ledger_state *state;
    struct batch_cache *batch_cache;
    struct arena *results;           /* what callers see, until the next flush */
    struct arena *block;             /* the decoded block that is being applied */
    struct arena *scratch;           /* one event or record */
    struct merkle_frontier frontier; /* frontier.size == applied.size */
    struct locators locators;
    struct applied applied;
    uint64_t flushed;       /* the applied index in the store */
    uint32_t level;         /* the feature level that the store is for; 0: none yet */
    struct tally_hash leaf; /* hash of the newest leaf that was added */
    struct bytes expected;  /* the predicted next leaf; empty if there is none */
    const struct tally_hash *expected_hash; /* its hash */
    struct govern govern;             /* its ledger id is zeros until genesis is applied */
    struct state_tree *state_tree;    /* the state tree; readers use it for proofs */
    struct state_tree_keeper *keeper; /* persists the state tree */
    bool mapped;                      /* the tree is populated (feature level 3 and up) */
    uint32_t state_tree_level;        /* feature level whose entries the tree contains */
    struct ledger_mapping *mapping;   /* background load; it owns the four fields above */
    atomic_bool reading;              /* the background load is running */
};

/* Return the governance context for the next record. */
struct govern *ledger_govern(struct ledger *ledger, struct tally_diag *diag);

/* The block that is being applied. */
struct apply {
    struct ledger *ledger;
    struct block_header header;
    struct tally_hash hash; /* of the block */
    struct bytes body;
    bool verified; /* its signatures were verified on this node */
    struct ledger_block_result *result;
    struct ledger_event_result *events; /* room for the events of the block */
    /* The predicted leaves and their hashes, indexed like `events`; or NULL. */
    struct bytes *leaves;
    struct tally_hash *hashes;
    struct tally_diag *diag;
};

/* One stored node of the tree, of LOCATORS_LEVEL or above. Errors: TALLY_E_CORRUPT (also when
 * it is missing), TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_read_node(struct store *store, uint32_t level,
                                                uint64_t index, struct tally_hash *ret_hash,
                                                struct tally_diag *diag);
/* Read the frontier of the tree of `size` records. Errors: as ledger_read_node. */
TALLY_NODISCARD enum tally_err ledger_read_frontier(struct store *store, uint64_t size,
                                                    struct merkle_frontier *ret_frontier,
                                                    struct tally_diag *diag);

/* How far apply was at the last flush. Errors: TALLY_E_NOT_FOUND (nothing was flushed yet),
 * TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err ledger_read_applied(struct store *store,
                                                   struct applied *ret_applied,
                                                   struct tally_diag *diag);

/* Add a leaf: its hash to the tree, its locator to the records. `locator` is `size` encoded
 * bytes, into which the leaf hash is filled here. */
TALLY_NODISCARD enum tally_err ledger_add_leaf(struct ledger *ledger, struct bytes leaf,
                                               uint8_t *locator, size_t size);
/* Add a record that is no event; index and time are filled in here. */
TALLY_NODISCARD enum tally_err ledger_add_record(struct ledger *ledger, struct record *record);
/* Add a Void record that keeps the first 64 bytes of `thing`. */
TALLY_NODISCARD enum tally_err ledger_add_void(struct apply *apply, uint8_t reason,
                                               struct bytes thing);

/* Apply the body of an EVENTS block. */
TALLY_NODISCARD enum tally_err apply_events(struct apply *apply);
/* The following steps of apply are shared with the offline replay (replay.h). This one copies a
 * batch's signers into a record. */
void apply_signers(const struct batch *batch, struct record *record);
/* Decide event number `place` of a new, authenticated batch, append its leaf at the ledger's
 * current size and time, and write its effects. `record` holds the signers, and `part` is the
 * batch's position in the block. */
TALLY_NODISCARD enum tally_err apply_event(struct apply *apply, const struct batch *batch,
                                           uint32_t part, uint32_t place, struct record *record,
                                           struct facts *facts,
                                           struct decide_verdict *ret_verdict);
/* Add the StateRoot leaf that ends a boundary block. */
TALLY_NODISCARD enum tally_err apply_boundary(struct apply *apply);
/* Apply a CONFIG block. It becomes a Void record unless it is identical to the authorised
 * Config. */
TALLY_NODISCARD enum tally_err apply_config(struct apply *apply);
/* Apply the genesis block: record 0, its principals and keys, the ledger's identity. */
TALLY_NODISCARD enum tally_err apply_genesis(struct apply *apply);

/* answers/duties.c: add the duties to `result`, omitting those that `person` (which may be
 * NULL) cannot perform. */
struct tally_approvals_result;
TALLY_NODISCARD enum tally_err ledger_duties(struct store *store, const struct entries *entries,
                                             const char *person,
                                             struct tally_approvals_result *result);
/* The event of a record, in `scratch`, which is reset before. Errors: as ledger_read_leaf. */
TALLY_NODISCARD enum tally_err ledger_read_event(struct store *store, uint64_t index,
                                                 struct arena *scratch, struct event *ret_event,
                                                 struct tally_diag *diag);

/* read/ingress.c: read the original results of an already recorded batch, with outcome
 * LEDGER_REPEATED. The rules live in `results`. */
TALLY_NODISCARD enum tally_err ledger_first_results(const struct entries *entries,
                                                    const struct batch *batch,
                                                    struct arena *results,
                                                    struct ledger_event_result *ret_results);

/* apply/effects.c: enter the newest record's event in all its lists, and write what it changed.
 * `facts` are those of the decision. */
TALLY_NODISCARD enum tally_err effects_put(struct ledger *ledger, const struct event *event,
                                           struct facts *facts, bool allowed,
                                           struct tally_diag *diag);
/* Enter record `index` in the list of a topic; the topic gets its list number if it is new. */
TALLY_NODISCARD enum tally_err effects_list(struct ledger *ledger,
                                            struct subject_state *subject_state, bool found,
                                            uint64_t index, uint32_t type);
TALLY_NODISCARD enum tally_err
effects_subject_state_put(struct ledger *ledger, const struct entry_key *key,
                          const struct subject_state *subject_state);

/* ledger_level.c: mark the store as requiring this feature level. Returns TALLY_E_LEVEL if this
 * program does not support it. */
TALLY_NODISCARD enum tally_err level_need(struct ledger *ledger, uint32_t level,
                                          struct tally_diag *diag);
/* Check that this program supports the store's feature level. Errors: TALLY_E_LEVEL, and those
 * of reading. */
TALLY_NODISCARD enum tally_err level_check(struct ledger *ledger, struct tally_diag *diag);

/* Apply block 1 of a store in which nothing was applied, and flush. */
TALLY_NODISCARD enum tally_err ledger_apply_first(struct store *store, struct bytes block,
                                                  struct tally_diag *diag);

/* answers/proven.c: prove that the state tree at `size` records contained the entries in
 * `notes`. They may have changed since. Errors: as ledger_prove_check(). */
struct status_notes;
TALLY_NODISCARD enum tally_err ledger_prove_notes(struct state_tree *state_tree, uint64_t size,
                                                  const struct status_notes *notes,
                                                  struct arena *arena,
                                                  struct proof_extra *extra,
                                                  struct tally_diag *diag);

/* state_tree/update.c: bring the state tree up to date with all writes so far, if the feature
 * level has one. Errors: those of scans; TALLY_E_CORRUPT; TALLY_E_BUSY as for ledger_apply. */
TALLY_NODISCARD enum tally_err ledger_state_tree_follow(struct ledger *ledger,
                                                        struct tally_diag *diag);
/* Like ledger_state_tree_follow(), and store the root with the next flush. */
TALLY_NODISCARD enum tally_err ledger_state_tree_note(struct ledger *ledger,
                                                      struct tally_diag *diag);
/* Load the state tree at startup. A large one may be rebuilt in the background; see
 * ledger_wait(). */
TALLY_NODISCARD enum tally_err ledger_state_tree_restore(struct ledger *ledger,
                                                         struct tally_diag *diag);
/* Cancel the background load before the ledger is closed. */
void ledger_state_tree_stop(struct ledger *ledger);

/* ledger_renew.c: record with each flush that this version of the program derived the data up
 * to the applied index. */
TALLY_NODISCARD enum tally_err renew_say_kept(struct ledger *ledger);

#endif
