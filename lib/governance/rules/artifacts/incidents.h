/* incidents - lists an open incident with whatever it is about, so that answers can warn of it.
 * This state is kept at every feature level. */
#ifndef GOVERNANCE_RULES_INCIDENTS_H
#define GOVERNANCE_RULES_INCIDENTS_H

#include "governance/rules/govern.h"

/* For any allowed event. Errors are those of the entries. */
TALLY_NODISCARD enum tally_err incidents_change(const struct govern *govern,
                                                const struct event *event);

#endif
