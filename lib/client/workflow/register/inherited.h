/* inherited - Tells the user which withdrawals and quarantines a new data set inherits.
 *
 * The ledger decides this itself whenever the data set is used; the notes only tell the user at
 * once. The JSON objects are sets of subjects. Errors, reported: those of the client,
 * TALLY_E_NO_MEMORY. One thread. */
#ifndef REGISTER_INHERITED_H
#define REGISTER_INHERITED_H

#include "client/workflow/register/overlaps.h"

/* Add the data sets that were ever withdrawn or quarantined. */
TALLY_NODISCARD enum tally_err inherited_find_flagged(struct workflow_run *run,
                                                      struct json_t *flagged);
/* Print a note for each open finding that comes from an overlap or a source in run->payload,
 * and for each that may come from a data set which could not be compared. */
TALLY_NODISCARD enum tally_err inherited_tell(struct workflow_run *run,
                                              const struct overlaps *overlaps);

#endif
