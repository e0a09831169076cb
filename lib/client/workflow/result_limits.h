/* result_limits - The lookup of the policies and the baseline that will judge the groups of a
 * result file. One thread. */
#ifndef WORKFLOW_RESULT_LIMITS_H
#define WORKFLOW_RESULT_LIMITS_H

#include "client/workflow/group_limits.h"
#include "client/workflow/result_values.h"
#include "client/workflow/workflow.h"

/* The file needs a selected task or a typed suite. The result lives in the run's arena. The
 * number of requests is fixed, and one that fails only sets `is_unknown`, because the result
 * may be a stop. */
struct group_limits result_limits_find(struct workflow_run *run,
                                       const struct result_values *file);

/* How the metrics of a finished evaluation differ from the policy in force. */
struct result_spelling {
    struct near_name near;         /* the first difference; both are NULL if there is none */
    struct group_values respelled; /* the event's metrics in order, with the policy's case */
    bool is_missed;                /* those values miss an absolute limit */
};

/* The result lives in the run's arena. A failed or inconclusive result has no difference.
 * Errors, not reported: TALLY_E_NO_MEMORY, and those of the client. */
TALLY_NODISCARD enum tally_err result_limits_spelling(struct workflow_run *run,
                                                      const struct event *evaluation,
                                                      struct result_spelling *ret_spelling);

#endif
