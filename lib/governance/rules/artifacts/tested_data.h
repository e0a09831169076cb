/* tested_data - Finds the data on which a new result was measured (state/test_data.h). */
#ifndef ARTIFACTS_TESTED_DATA_H
#define ARTIFACTS_TESTED_DATA_H

#include "governance/rules/module.h"
#include "governance/state/test_data.h"

/* From feature level 7 on, this stores the entries that the data refer to, so call it only when
 * the event is applied. Errors are those of the entries. */
TALLY_NODISCARD enum tally_err tested_data_of(const struct entries *entries,
                                              const struct event *event, uint32_t level,
                                              struct test_data *ret_data);

#endif
