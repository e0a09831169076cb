/* ran_again - Refuses a result whose report is older than a restriction that it would lift
 * (client/read/old_report.h), unless the caller states that the test ran again. One thread. */
#ifndef WORKFLOW_RAN_AGAIN_H
#define WORKFLOW_RAN_AGAIN_H

#include "client/workflow/workflow.h"

#define RAN_AGAIN_OPTION "ran-again"
#define RAN_AGAIN_TEXT                                                                         \
    "state that the test ran again and wrote an identical report, which may then end a "       \
    "failure or a retraction"

/* Check run->event, which is an evaluation or an attestation. An offline draft is checked when
 * it is sent. Errors, reported: TALLY_E_INVALID, and those of old_report_find(). */
TALLY_NODISCARD enum tally_err ran_again_require(struct workflow_run *run);

#endif
