/* history - Reads the recoveries of a ledger, its root keys, and the signers of records that a
 * recovery took over from a snapshot. The functions need only the store, so any thread may call
 * them. Results live in the arena. Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
#ifndef READ_HISTORY_H
#define READ_HISTORY_H

#include "formats/event/event.h"
#include "governance/state/member.h"
#include "ledger/ledger.h"

/* Find the first allowed event of this type at record *index or later, and set *index to its
 * record. TALLY_E_NOT_FOUND: there is none. */
TALLY_NODISCARD enum tally_err ledger_read_allowed(struct store *store, enum event_type type,
                                                   uint64_t *index, struct arena *arena,
                                                   struct event *ret_event,
                                                   struct tally_diag *diag);

/* Read the current root keys. */
TALLY_NODISCARD enum tally_err ledger_read_roots(struct store *store, struct arena *arena,
                                                 struct root_keys *ret_roots,
                                                 struct tally_diag *diag);

/* ledger_leaf_signers() for a leaf from a HISTORY block, which holds no batches. */
TALLY_NODISCARD enum tally_err history_leaf_signers(struct arena *arena,
                                                    struct ledger_leaf *leaf);

#endif
