/* tested_data - Finds the data on which a new result was measured (state/test_data.h). */
#ifndef GOVERNANCE_RULES_TESTED_DATA_H
#define GOVERNANCE_RULES_TESTED_DATA_H

#include "formats/event/event.h"
#include "governance/state/test_data.h"

/* Errors are those of the entries. */
TALLY_NODISCARD enum tally_err tested_data_of(const struct entries *entries,
                                              const struct event *event,
                                              struct test_data *ret_data);

#endif
