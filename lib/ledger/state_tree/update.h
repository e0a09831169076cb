/* update - Keeps a ledger's state tree consistent with its entries, and loads it at startup.
 * Call these functions on the thread that owns the ledger. */
#ifndef STATE_TREE_UPDATE_H
#define STATE_TREE_UPDATE_H

#include "ledger/ledger.h"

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
