/* approved_artifacts - Indexes the approvals of the artifacts that share a list of results, and
 * of those with which a model has the same weights (entry.h, results.h). The entries exist from
 * feature level 5 on.
 *
 *   key                                 value
 *   'J' 'a', 0, list of results         struct approved_artifacts
 *   'J' 'w', 0, model, 0, content key   the same, with at most APPROVED_OF_WEIGHTS_MAX roots */
#ifndef GOVERNANCE_STATE_APPROVED_ARTIFACTS_H
#define GOVERNANCE_STATE_APPROVED_ARTIFACTS_H

#include "governance/state/registration.h"

enum { APPROVED_OF_WEIGHTS_MAX = 64 }; /* those that were added first are dropped */

/* The artifacts that were ever approved, and the environments in which one of them was. */
struct approved_artifacts {
    struct hashes roots;
    struct names environments;
};
/* Those that share the results of this artifact. */
TALLY_NODISCARD enum tally_err approved_with_results(const struct entries *entries,
                                                     const struct registration *artifact,
                                                     struct approved_artifacts *ret_approved);
/* Those of the version's model that have one of its own weights. */
TALLY_NODISCARD enum tally_err approved_with_weights(const struct entries *entries,
                                                     const char *version,
                                                     const struct registration *registration,
                                                     struct approved_artifacts *ret_approved);
/* Add an approval of the version to both indexes. */
TALLY_NODISCARD enum tally_err approved_artifacts_add(const struct entries *entries,
                                                      const char *version,
                                                      const struct registration *registration,
                                                      const char *environment);

#endif
