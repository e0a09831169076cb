/* register - Builds the version.registered event of `tally register` from a model's folder. */
#ifndef REGISTER_REGISTER_H
#define REGISTER_REGISTER_H

#include "client/build/workflow.h"

/* The implementations of workflow_begin() and workflow_make() for workflow_register. */
TALLY_NODISCARD enum tally_err register_subject(struct workflow_run *run);
TALLY_NODISCARD enum tally_err register_make(struct workflow_run *run);

#endif
