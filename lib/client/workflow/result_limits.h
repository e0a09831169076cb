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

#endif
