/* unjudged_results - Lists the results of a version in a ledger below feature level 5, whose
 * nodes do not judge them. Pure and thread-safe. */
#ifndef REVIEW_UNJUDGED_RESULTS_H
#define REVIEW_UNJUDGED_RESULTS_H

#include "client/read/history.h"

/* Set to->judged to the artifact's unretracted results, newest first, in the arena. The newest
 * one represents its suite, and none has an outcome. `history` is that of a registered version.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err unjudged_results_list(const struct history *history,
                                                     struct arena *arena,
                                                     struct tally_approvals_result *to);

#endif
