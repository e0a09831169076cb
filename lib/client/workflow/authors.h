/* authors - Reads the option --authors of a run or a version. One thread. */
#ifndef WORKFLOW_AUTHORS_H
#define WORKFLOW_AUTHORS_H

#include "client/workflow/workflow.h"

/* Set the payload's `authors`, if the option is given. A repeated principal is listed once.
 * Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY, TALLY_E_LEVEL below feature level 8,
 * and those of the client. */
TALLY_NODISCARD enum tally_err authors_take(struct workflow_run *run);
/* Set *ret_refusal if the payload names only `actor`, and that is a service. The name would
 * meet a policy's demand for an author without adding one. Errors: those of find_history(). */
TALLY_NODISCARD enum tally_err authors_find_fault(struct workflow_run *run, const char *actor,
                                                  const char **ret_refusal);

#endif
