/* judged_results - Lists the results that concern a version, with what the ledger makes of
 * each.
 *
 * It decides nothing itself. The terms that an approval would keep tell which results count,
 * the concerns tell which failures are open, and the policy's clauses explain the rest. It is
 * for feature level 5 and later. Results live in the arena of the checker's entries, and errors
 * are those of the entries. */
#ifndef LEDGER_JUDGED_RESULTS_H
#define LEDGER_JUDGED_RESULTS_H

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
/* Does the result in this record represent its kind and suite? */
bool judged_results_decides(const struct judged_results *results, uint64_t index);

#endif
