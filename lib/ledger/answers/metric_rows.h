/* metric_rows - Lists the metrics of a version for its approvers, each beside its thresholds
 * and the value of the version in use. Pure and thread-safe. */
#ifndef LEDGER_METRIC_ROWS_H
#define LEDGER_METRIC_ROWS_H

#include <tally/client.h>

#include "governance/policy/policy_decide.h"
#include "ledger/answers/judged_results.h"

/* List the evaluation that represents each category and suite in the view of a transition: the
 * one that `judged` names or, if that is NULL, the newest. The list is in the arena and borrows
 * from the view. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metric_rows_of(const struct policy *policy,
                                              const struct policy_view *facts,
                                              const struct judged_results *judged,
                                              struct arena *arena,
                                              struct tally_approval_metrics *ret_metrics);

#endif
