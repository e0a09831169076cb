/* fill - Computes state tree leaves from state entries, and inserts those of a whole store.
 * Call these functions on the thread that owns the ledger's state tree. */
#ifndef STATE_TREE_FILL_H
#define STATE_TREE_FILL_H

#include "ledger/ledger_internal.h"

/* A ledger with more records than this is read by one thread per key prefix. */
enum { FILL_LARGE = 4096 };

/* A growing list. The caller frees `items`. */
struct fill_leaves {
    struct state_tree_leaf *items;
    size_t count, capacity;
    uint32_t above, up_to; /* collect entries introduced at levels in (above, up_to] */
};

/* Add the leaf of an entry, if it has one, to the struct fill_leaves in `context`. */
state_visit fill_add;

/* Insert the stored entries that were introduced at feature levels in (above, up_to] into the
 * ledger's state tree. If they exceed the memory budget, temporary files hold the rest.
 *   stop     cancels the work, which leaves the tree incomplete; may be NULL
 *   ret_any  is set to true if there was such an entry
 * Errors: those of scans; TALLY_E_BUSY (a file of the tree cannot be read). */
TALLY_NODISCARD enum tally_err fill_from_store(struct ledger *ledger, uint32_t above,
                                               uint32_t up_to, const atomic_bool *stop,
                                               bool *ret_any, struct tally_diag *diag);

#endif
