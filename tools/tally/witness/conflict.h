/* conflict - Handles a note of the members that contradicts the witness's copy. Only the thread
 * that follows the log calls it, without the mutex. */
#ifndef WITNESS_CONFLICT_H
#define WITNESS_CONFLICT_H

#include "witness/follow.h"

/* Stops the witness. The caller has proven that neither of the two notes extends the other.
 * `ours` is the copy's note or the audited one. */
TALLY_NODISCARD enum tally_err auditor_conflict(struct auditor_follower *follower,
                                                const struct export_checkpoint *ours,
                                                const struct export_checkpoint *theirs,
                                                struct tally_diag *diag);

#endif
