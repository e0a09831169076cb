/* result_warnings - Collects the warnings about a version's results that do not depend on its
 * training data. Results live in the inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_RESULT_WARNINGS_H
#define GOVERNANCE_ELIGIBILITY_RESULT_WARNINGS_H

#include "governance/eligibility/warnings.h"

/* Add reused_report and missed_other_tests, which exist from feature level 5 on. */
TALLY_NODISCARD enum tally_err result_warnings_add(struct inquiry *inquiry,
                                                   const struct verdict *verdict,
                                                   struct warnings *warnings);
/* Add stale_evaluation for each of these clauses whose results are too old. */
TALLY_NODISCARD enum tally_err result_warnings_add_stale(struct inquiry *inquiry,
                                                         const struct verdict *verdict,
                                                         const struct requirements *clauses,
                                                         struct warnings *warnings);

#endif
