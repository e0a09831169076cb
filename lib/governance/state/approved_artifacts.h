/* approved_artifacts - Indexes the approvals of the artifacts that share a list of results
 * (entry.h, results.h). The entries exist from feature level 5 on.
 *
 *   key                           value
 *   'J' 'a', 0, list of results   struct approved_artifacts */
#ifndef GOVERNANCE_STATE_APPROVED_ARTIFACTS_H
#define GOVERNANCE_STATE_APPROVED_ARTIFACTS_H

#include "governance/state/value.h"

/* The artifacts that were ever approved, and the
 * environments in which one of them was. */
struct approved_artifacts {
    struct hashes roots;
    struct names environments;
};
TALLY_NODISCARD enum tally_err approved_artifacts_get(const struct entries *entries,
                                                      const struct tally_hash *list,
                                                      struct approved_artifacts *ret_approved);
TALLY_NODISCARD enum tally_err approved_artifacts_add(const struct entries *entries,
                                                      const struct tally_hash *list,
                                                      const struct tally_hash *root,
                                                      const char *environment);

#endif
