/* ledger_entries - the entries of a ledger (entry.h): as they are with what apply has pending,
 * or as the store has them. */
#ifndef LEDGER_LEDGER_ENTRIES_H
#define LEDGER_LEDGER_ENTRIES_H

#include "governance/state/entry.h"
#include "ledger/ledger_codec.h"
#include "ledger/ledger_state.h"
#include "store/store.h"

/* Read and changed by apply. */
struct entries entries_pending(struct ledger_state *state, struct arena *arena);
/* Read only, as of the last flush. Thread-safe, with an arena of one's own. */
struct entries entries_stored(struct store *store, struct arena *arena,
                              struct tally_diag *diag);

#endif
