/* incidents - Links each open incident to the subjects and weights that it is about, so that
 * eligibility answers can warn of it. This state is maintained at every feature level. */
#ifndef GOVERNANCE_RULES_INCIDENTS_H
#define GOVERNANCE_RULES_INCIDENTS_H

#include "governance/rules/govern.h"

/* For any allowed event. Errors are those of the entries. */
TALLY_NODISCARD enum tally_err incidents_change(const struct govern *govern,
                                                const struct event *event, uint32_t level);

#endif
