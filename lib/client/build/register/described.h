/* described - Inspects a version that a remote caller has described by a list of files. */
#ifndef REGISTER_DESCRIBED_H
#define REGISTER_DESCRIBED_H

#include "artifact/kind.h"
#include "client/build/workflow.h"

/* Add the artifact to the event, and fill the zeroed `adapter` and `view` with what the names
 * of the files and an uploaded adapter_config.json show. adapter->pickles stays NULL. Errors,
 * reported: those of workflow_described() and adapter_parse(), and TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err described_inspect(struct workflow_run *run,
                                                 struct adapter *adapter,
                                                 struct kind_view *view);

#endif
