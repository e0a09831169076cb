/* compromise_time - Turns the time of --compromised-since into a record index. One thread. */
#ifndef WORKFLOW_COMPROMISE_TIME_H
#define WORKFLOW_COMPROMISE_TIME_H

#include "client/workflow/workflow.h"

/* Find the first record that the payload's key may have signed at or after `time_ms` (since
 * 1970), which the user wrote as `text`. If nothing has been recorded since, that is the next
 * record. Errors, which are reported: TALLY_E_NOT_FOUND (the time is in the future), and those
 * of the client. */
TALLY_NODISCARD enum tally_err compromise_time_find(struct workflow_run *run, const char *text,
                                                    uint64_t time_ms, uint64_t *ret_index);

#endif
