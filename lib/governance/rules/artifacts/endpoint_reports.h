/* endpoint_reports - Stores the warnings that monitoring reports and rollbacks record against
 * the weights of an artifact, and ends those of monitoring.
 *
 * This state is maintained at every feature level. Errors are those of the entries. */
#ifndef GOVERNANCE_RULES_ENDPOINT_REPORTS_H
#define GOVERNANCE_RULES_ENDPOINT_REPORTS_H

#include "governance/rules/govern.h"

/* Apply a monitoring report or a rollback. `report` holds the members that every finding of the
 * event has; this function completes it. */
TALLY_NODISCARD enum tally_err endpoint_reports_change(const struct govern *govern,
                                                       const struct event *event,
                                                       const struct facts *facts,
                                                       struct finding *report);

#endif
