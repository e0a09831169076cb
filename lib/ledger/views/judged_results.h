/* judged_results - Lists the results that concern a version, with what the ledger makes of
 * each.
 *
 * It decides nothing itself. The terms that an approval would keep tell which results count,
 * the concerns tell which failures are open, and the policy's clauses explain the rest. It is
 * for feature level 5 and later. Results live in the arena of the checker's entries, and errors
 * are those of the entries. */
#ifndef VIEWS_JUDGED_RESULTS_H
#define VIEWS_JUDGED_RESULTS_H

#include <tally/client.h>

#include "governance/policy/policy_decide.h"
#include "ledger/answers/approval_check.h"

struct judged_results {
    uint32_t count;
    struct tally_version_result *items; /* newest first */
};

/* If `tried` is true, approval_check_try() has just evaluated this version under a policy.
 * Otherwise no clause is asked, and so no result counts. */
TALLY_NODISCARD enum tally_err judged_results_find(const struct approval_check *checker,
                                                   const char *version, bool tried,
                                                   struct judged_results *ret_results);

/* ---- metric rows ----------------------------------------------------------------------- */

/* Lists the metrics of a version for its approvers, each beside its thresholds
 * and the value of the version in use. Pure and thread-safe. */

/* List the evaluation that represents each category and suite in the view of a transition: the
 * one that `judged` names or, if that is NULL, the newest. The list is in the arena and borrows
 * from the view. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metric_rows_of(const struct policy *policy,
                                              const struct policy_view *facts,
                                              const struct judged_results *judged,
                                              struct arena *arena,
                                              struct tally_approval_metrics *ret_metrics);

#endif
