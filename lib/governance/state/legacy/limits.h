/* limits - Supports the thresholds of approvals from below feature level 5 (entry.h).
 *
 *   key                          value
 *   'L' 'e', 0, manifest root    the environments where an approval of it had thresholds */
#ifndef GOVERNANCE_STATE_LEGACY_LIMITS_H
#define GOVERNANCE_STATE_LEGACY_LIMITS_H

#include "governance/state/results.h"

/* The environments in which an approval of this artifact has ever had thresholds. */
TALLY_NODISCARD enum tally_err limited_environments_get(const struct entries *entries,
                                                        const struct tally_hash *root,
                                                        struct names *ret_environments);
TALLY_NODISCARD enum tally_err limited_environments_add(const struct entries *entries,
                                                        const struct tally_hash *root,
                                                        const char *environment);

/* Does the result with this number have every metric of the thresholds, and meet the absolute
 * ones? */
TALLY_NODISCARD enum tally_err measurement_meets(const struct entries *entries,
                                                 const struct result *result, uint32_t number,
                                                 const struct thresholds *thresholds,
                                                 bool *ret_meets);

#endif
