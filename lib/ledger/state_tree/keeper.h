/* keeper - Persists the state tree, so that startup need not rebuild it from all entries.
 *
 * A file beside the store holds a snapshot of the tree. Leaves that changed since then are
 * logged as "notes" in STORE_META, in the same write as their entries. When enough notes
 * accumulate, a background thread gets a copy of the nodes that the snapshot lacks, and saves
 * them. The notes are then erased.
 *
 * The stored notes are contiguous up to the last flush, so they give the same tree from any
 * snapshot that is not older than the first note. The file is not trusted: a restored tree is
 * used only if it has the expected root. Losing the file only makes the next startup slower.
 *
 * The keeper also holds the tree within its share of the memory budget (store/budget.h). After
 * a save, a tree that has grown large keeps only the nodes that the snapshot lacks. If the
 * tree grows faster than it is saved, keeper_flushed() waits for the save.
 *
 * Only one thread at a time may use a keeper. */
#ifndef STATE_TREE_KEEPER_H
#define STATE_TREE_KEEPER_H

#include "ledger/state_tree/state_tree.h"
#include "ledger/storage/state.h"

/* The snapshot is updated after KEEPER_DUE changed leaves. Each keeper_note() counts as
 * KEEPER_NOTE_WEIGHT more. */
enum { KEEPER_DUE = 16384, KEEPER_NOTE_WEIGHT = 8 };
/* A save is cancelled if fewer than this many bytes are free on the file system. */
enum { KEEPER_SPACE_LEFT = 640 << 20 };

struct state_tree_keeper;

/* Returns NULL if out of memory. The keeper does nothing for a store without a path, because
 * `tallyd check` must read all entries and a read-only node could not repair a damaged file. */
struct state_tree_keeper *keeper_open(struct store *store);
void keeper_stop(struct state_tree_keeper *keeper);  /* cancels saves; thread-safe */
void keeper_close(struct state_tree_keeper *keeper); /* stops it; NULL is accepted */

/* For a store without a path: hold the tree within its budget by means of unlinked files, from
 * now on. Call it again as the tree grows. Errors: those of state_tree_spill(). */
TALLY_NODISCARD enum tally_err keeper_spill(struct state_tree_keeper *keeper,
                                            struct state_tree *state_tree,
                                            struct tally_diag *diag);

/* At startup, restore the state tree of the last flush, which must have this root.
 * *ret_state_tree is NULL if the file and the notes do not produce it. Errors, from the store:
 * TALLY_E_CORRUPT, TALLY_E_IO. */
TALLY_NODISCARD enum tally_err keeper_restore(struct state_tree_keeper *keeper,
                                              const struct tally_hash *root,
                                              struct state_tree **ret_state_tree,
                                              struct tally_diag *diag);
/* Write a complete new snapshot now. `state_tree` must be the tree of the last flush. */
void keeper_renew(struct state_tree_keeper *keeper, struct state_tree *state_tree);
/* Report that the tree changed without a note. The file is rewritten after the next flush. */
void keeper_outdate(struct state_tree_keeper *keeper);
/* Delete the damaged file, and describe that in `diag`. */
void keeper_give_up(struct state_tree_keeper *keeper, struct tally_diag *diag);

/* Log leaves that change with the next flush. This and keeper_flush() can fail with
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err keeper_note(struct state_tree_keeper *keeper,
                                           struct ledger_state *state,
                                           const struct state_tree_leaf *leaves, size_t count);
/* Call these before and after each flush, respectively. */
TALLY_NODISCARD enum tally_err keeper_flush(struct state_tree_keeper *keeper,
                                            struct ledger_state *state);
void keeper_flushed(struct state_tree_keeper *keeper, struct state_tree *state_tree);

/* For inserting more leaves than fit in memory, without notes: if the tree is large, move it to
 * a temporary file. A failure leaves it in memory. Call keeper_end_parking() afterwards. */
void keeper_park(struct state_tree_keeper *keeper, struct state_tree *state_tree);
void keeper_end_parking(struct state_tree_keeper *keeper);
/* Return the descriptor of a new file without a name, which the caller closes, or -1. */
int keeper_scratch_file(const struct state_tree_keeper *keeper);
/* Return false if disk space is low or the keeper was stopped. Thread-safe. */
bool keeper_may_write(const struct state_tree_keeper *keeper);

/* Return true once after each failure to write the file. */
bool keeper_failed(struct state_tree_keeper *keeper, struct tally_diag *ret_why);

#endif
