/* data_set - Adds to the registration of a data set what connects it with other data sets: the
 * digests of its files, the names of those that it overlaps, and its file list. One thread. */
#ifndef REGISTER_DATA_SET_H
#define REGISTER_DATA_SET_H

#include "client/build/workflow.h"

/* Call it once the event has its artifact. Below feature level 5 it adds nothing. Errors,
 * reported: TALLY_E_LEVEL, TALLY_E_NO_MEMORY, and those of the client. */
TALLY_NODISCARD enum tally_err data_set_take(struct workflow_run *run);

#endif
