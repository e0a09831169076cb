/* result_digest - The lookup of the test digest under which a ledger knows the test of a result
 * file. One thread. */
#ifndef WORKFLOW_RESULT_DIGEST_H
#define WORKFLOW_RESULT_DIGEST_H

#include "artifact/results/results.h"
#include "client/workflow/workflow.h"

/* Set `suite_digest`; the category and the suite must be set. A failed look-up is only noted.
 * Errors, reported: TALLY_E_NO_MEMORY. */
enum tally_err find_test_digest(struct workflow_run *run, const struct results_task *task);

#endif
