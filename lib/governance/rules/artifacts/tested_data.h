/* tested_data - Records the data on which a new result was measured (state/test_data.h). */
#ifndef GOVERNANCE_RULES_TESTED_DATA_H
#define GOVERNANCE_RULES_TESTED_DATA_H

#include "formats/event/event.h"
#include "governance/state/entry.h"

/* `number` is that of the event's result among those of its artifact. Errors are those of the
 * entries. */
TALLY_NODISCARD enum tally_err tested_data_change(const struct entries *entries,
                                                  const struct event *event, uint32_t number);

#endif
