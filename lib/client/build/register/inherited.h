/* inherited - Warns of findings that a new data set may inherit without the ledger knowing it.
 *
 * The node's remarks name those that the ledger knows. The JSON objects are sets of subjects.
 * Errors, reported: those of the client, TALLY_E_NO_MEMORY. One thread. */
#ifndef REGISTER_INHERITED_H
#define REGISTER_INHERITED_H

#include "client/build/register/overlaps.h"

/* Add the data sets that were ever withdrawn or quarantined. */
TALLY_NODISCARD enum tally_err inherited_find_flagged(struct workflow_run *run,
                                                      struct json_t *flagged);
/* Print a note for each open finding of a data set that could not be compared. */
TALLY_NODISCARD enum tally_err inherited_tell_uncompared(struct workflow_run *run,
                                                         const struct overlaps *overlaps);

#endif
