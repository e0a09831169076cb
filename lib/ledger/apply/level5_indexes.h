/* level5_indexes - Builds the entries that feature level 5 needs about what was recorded below
 * it, when a ledger reaches that level. Only the apply thread calls it. */
#ifndef APPLY_LEVEL5_INDEXES_H
#define APPLY_LEVEL5_INDEXES_H

#include "ledger/ledger.h"

/* The result depends only on the state, and not on which part of it has been flushed. Errors:
 * TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err level5_indexes_build(struct ledger *ledger,
                                                    struct tally_diag *diag);

#endif
