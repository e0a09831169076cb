/* ledger_internal - The state of an open ledger, for the code that changes it: apply, replay
 * and the state tree. Code that only reads flushed data includes read/read.h instead. */
#ifndef LEDGER_LEDGER_INTERNAL_H
#define LEDGER_LEDGER_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>

#include "formats/merkle/merkle.h"
#include "formats/record/block.h"
#include "formats/record/record.h"
#include "governance/rules/govern.h"
#include "ledger/apply/batch_cache.h"
#include "ledger/ledger.h"
#include "ledger/state_tree/keeper.h"
#include "ledger/state_tree/state_tree.h"
#include "ledger/storage/codec.h"
#include "ledger/storage/entries.h"
#include "ledger/storage/locators.h"
#include "ledger/storage/state.h"

/* The version of the derived data: 1 in the first release, which does not store it; 7 in the
 * second; 8 with the state of feature level 4. */
enum { LEDGER_DERIVED_VERSION = 8 };

/* Which versions of the state tree a ledger has. */
enum ledger_tree {
    LEDGER_TREE_BOUNDARIES, /* it retains one at each StateRoot */
    LEDGER_TREE_CHOSEN,     /* its owner calls state_tree_keep() */
    LEDGER_TREE_NONE,       /* it has no tree, and cannot compute a StateRoot */
};

/* A large state tree is rebuilt by a background thread, which is not waited for until the next
 * block is applied. */
struct ledger_mapping {
    pthread_t thread;
    bool begun; /* and not joined yet */
    atomic_bool running;
    atomic_bool stop;       /* cancels the work, which leaves the tree incomplete */
    struct tally_hash root; /* that the last flush stored */
    enum tally_err err;
    struct tally_diag diag;
};

/* Owned by the apply thread. */
struct ledger {
    struct store *store;
    struct ledger_state *state;
    struct batch_cache *batch_cache;
    struct arena *results;           /* results for callers, until the next flush */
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
    struct govern govern;         /* its ledger id is zeros until genesis is applied */
    const struct event *applying; /* NULL between events */
    bool is_trial; /* it has no trees, and never writes to the store (apply/trial.h) */
    enum ledger_tree tree;
    struct state_tree *state_tree;    /* the state tree; readers use it for proofs */
    struct state_tree_keeper *keeper; /* persists the state tree */
    bool mapped;                      /* the tree is populated (feature level 3 and up) */
    uint32_t state_tree_level;        /* feature level whose entries the tree contains */
    struct ledger_mapping mapping;    /* once begun, it owns the four fields above */
};

/* Like ledger_open(), for a store without tree nodes and locators. `frontier` is that of its
 * last flush; with NULL, it is read from the store. */
TALLY_NODISCARD enum tally_err ledger_open_at(struct store *store,
                                              const struct merkle_frontier *frontier,
                                              enum ledger_tree tree, struct ledger **ret_ledger,
                                              struct tally_diag *diag);
/* Like ledger_write(), but also if no block was applied since the last write. */
TALLY_NODISCARD enum tally_err ledger_write_now(struct ledger *ledger, struct tally_diag *diag);

/* Return the governance context for the next record. */
struct govern *ledger_govern(struct ledger *ledger, struct tally_diag *diag);

/* Add a leaf: its hash to the tree, its locator to the records. This function fills in the
 * locator's hash and time. */
TALLY_NODISCARD enum tally_err ledger_add_leaf(struct ledger *ledger, struct bytes leaf,
                                               struct locator *locator);
/* Add a StateRoot with this root of the state tree, which ends block number `block`. */
TALLY_NODISCARD enum tally_err ledger_add_boundary(struct ledger *ledger, uint64_t block,
                                                   const struct tally_hash *map_root);
/* Add a record that is not an event. This function fills in its index and time. */
TALLY_NODISCARD enum tally_err ledger_add_record(struct ledger *ledger, struct record *record);

/* Mark the store as requiring this feature level. Returns TALLY_E_LEVEL if this
 * program does not support it. */
TALLY_NODISCARD enum tally_err level_need(struct ledger *ledger, uint32_t level,
                                          struct tally_diag *diag);

/* state_tree/update.c keeps the state tree consistent with the entries. */

/* Bring the state tree up to date with all writes so far, if the feature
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

#endif
