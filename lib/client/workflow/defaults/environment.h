/* environment - Infers the environment of a command that names none. One thread. */
#ifndef DEFAULTS_ENVIRONMENT_H
#define DEFAULTS_ENVIRONMENT_H

#include "client/workflow/workflow.h"

/* Set the payload's environment unless it has one, and say which was taken. Errors, reported:
 * TALLY_E_INVALID (several requests are open, or none), and those of the client. */
TALLY_NODISCARD enum tally_err environment_infer(struct workflow_run *run);
/* Say which environment the only open request has, unless the options name it. */
void environment_tell(const struct workflow_run *run, const char *environment);

#endif
