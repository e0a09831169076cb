/* state - A ledger's governance state in an undo_map, for the real rules to read and change.
 *
 * An error ends the process. A state belongs to one thread at a time. */
#ifndef EXPLORER_STATE_H
#define EXPLORER_STATE_H

#include "explorer/undo_map.h"
#include "governance/state/entry.h"
#include "store/store.h"

/* Copy the state of a store into the map, and return entries that borrow the other
 * arguments. */
struct entries state_copy(struct store *store, struct undo_map *map, struct arena *arena,
                          struct tally_diag *diag);

#endif
