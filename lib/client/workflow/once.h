/* once - The option --once, with which a job can be repeated: a command records nothing if its
 * actor has already recorded the same event.
 *
 * The comparison uses an unverified response. It only omits an event, and the ledger decides
 * about every event that differs. One thread. */
#ifndef WORKFLOW_ONCE_H
#define WORKFLOW_ONCE_H

#include "client/workflow/workflow.h"

#define ONCE_TEXT "record nothing, and succeed, if you have already recorded the same event"

/* Return whether the command that records this type has the option. */
bool once_is_offered(enum event_type type);
/* With --once, look for an allowed event that equals run->event. If there is one, set
 * run->repeated and run->unchanged, unless it is a failure that has ended or the promotion of a
 * version that may not run. Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY, and those of
 * the client. */
TALLY_NODISCARD enum tally_err once_find(struct workflow_run *run);

#endif
