/* results - Lists the results of a version for a node that does not judge them: one of an older
 * release, or one of a ledger below feature level 5. Pure and thread-safe. */
#ifndef OLDER_RESULTS_H
#define OLDER_RESULTS_H

#include "client/read/history.h"

/* Set to->judged to the artifact's unretracted results, newest first, in the arena. The newest
 * one represents its suite, and none has an outcome. `history` is that of a registered version.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err older_results_list(const struct history *history,
                                                  struct arena *arena,
                                                  struct tally_approvals_result *to);

#endif
