/* test_digest - Chooses the test digest that an evaluation from a result file records.
 *
 * A ledger may know the file's test under an alias: the digest that an earlier release derived,
 * or that of a run without samples. Only equal digests are compared and clear failures, so the
 * evaluation continues with the digest that is in use. One thread. */
#ifndef DEFAULTS_TEST_DIGEST_H
#define DEFAULTS_TEST_DIGEST_H

#include "artifact/results/results.h"
#include "client/build/workflow.h"

/* Set `suite_digest`; the category and the suite must be set. A failed look-up is only noted.
 * Errors, reported: TALLY_E_NO_MEMORY. */
enum tally_err find_test_digest(struct workflow_run *run, const struct results_task *task);

#endif
