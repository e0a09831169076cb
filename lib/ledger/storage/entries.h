/* entries - Adapters that expose the ledger's state as a struct entries (entry.h),
 * either with apply's pending writes or as stored. */
#ifndef STORAGE_ENTRIES_H
#define STORAGE_ENTRIES_H

#include "governance/state/entry.h"
#include "ledger/storage/state.h"
#include "store/store.h"

/* Read and changed by apply. */
struct entries entries_pending(struct ledger_state *state, struct arena *arena);
/* Read only, as of the last flush. Thread-safe, with an arena of one's own. */
struct entries entries_stored(struct store *store, struct arena *arena,
                              struct tally_diag *diag);

#endif
