/* passes - Decides which passes clear a failure, replace a retracted pass or end a stale
 * evaluation at feature level 4. Errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_LEGACY_PASSES_H
#define GOVERNANCE_ELIGIBILITY_LEGACY_PASSES_H

#include "governance/eligibility/verdict.h"

TALLY_NODISCARD enum tally_err legacy_failure_cleared(struct inquiry *inquiry,
                                                      const struct provenance_item *version,
                                                      const struct concern *concern,
                                                      bool *ret_cleared);
TALLY_NODISCARD enum tally_err legacy_pass_replaced(struct inquiry *inquiry,
                                                    const struct verdict *verdict,
                                                    const struct approval_pass *lost,
                                                    bool *ret_replaced);
/* The newest pass of the verdict's artifact of this kind and suite (NULL: of any suite) that
 * counts. A pass under another model counts only if its record is before `others_before`.
 * With thresholds (NULL: none), a pass is a passed or measured result that meets the absolute
 * ones. ret_pass->index is 0 if there is none. */
TALLY_NODISCARD enum tally_err legacy_newest_pass(
    struct inquiry *inquiry, const struct verdict *verdict, uint8_t kind, const char *suite,
    const struct thresholds *thresholds, uint64_t others_before, struct result *ret_pass);

#endif
