/* proven - Builds the state tree proof for the entries that an answer has read. Any thread may
 * call it. */
#ifndef ANSWERS_PROVEN_H
#define ANSWERS_PROVEN_H

#include "ledger/ledger.h"
#include "ledger/state_tree/state_tree.h"

/* Prove that the state tree at `size` records contained the entries in
 * `notes`. They may have changed since. Errors: as ledger_prove_check(). */
struct status_notes;
TALLY_NODISCARD enum tally_err ledger_prove_notes(struct state_tree *state_tree, uint64_t size,
                                                  const struct status_notes *notes,
                                                  struct arena *arena,
                                                  struct proof_extra *extra,
                                                  struct tally_diag *diag);

#endif
