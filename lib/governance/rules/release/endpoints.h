/* endpoints - Applies allowed alias.* and deployment.* events to the serving state
 * (state/serving.h). deployments.h has the rules that decide these events. */
#ifndef GOVERNANCE_RULES_ENDPOINTS_H
#define GOVERNANCE_RULES_ENDPOINTS_H

#include "governance/rules/govern.h"

/* For any allowed event. Errors are those of the entries. */
TALLY_NODISCARD enum tally_err endpoints_change(const struct govern *govern,
                                                const struct event *event, struct facts *facts);

#endif
