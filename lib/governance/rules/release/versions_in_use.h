/* versions_in_use - Tracks the versions that serve through a rollout or an observation
 * (state/in_use.h), from LEVEL_EVIDENCE on.
 *
 * An observation names only an artifact. It counts for the first subject that was registered
 * with the artifact, if that is a version, and for every version with the artifact that was
 * ever approved in the environment. Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_VERSIONS_IN_USE_H
#define GOVERNANCE_RULES_VERSIONS_IN_USE_H

#include "governance/rules/govern.h"

/* Apply the change of an endpoint from `before` to `after`, which keeps the order of the items
 * that both have. */
TALLY_NODISCARD enum tally_err versions_in_use_update(const struct entries *entries,
                                                      const char *endpoint,
                                                      struct bytes environment,
                                                      const struct endpoint *before,
                                                      const struct endpoint *after);
/* Add what an endpoint served below LEVEL_EVIDENCE. Repeating the call changes nothing. */
TALLY_NODISCARD enum tally_err versions_in_use_build(const struct entries *entries,
                                                     const char *endpoint);
/* Apply the registration or approval of a version whose artifact may be observed already. Call
 * it after artifacts_change(). */
TALLY_NODISCARD enum tally_err versions_in_use_change(const struct entries *entries,
                                                      const struct event *event,
                                                      const struct facts *facts);

#endif
