/* stopped_data - Finds the passes that were measured on data that are in quarantine or
 * withdrawn. Only results from feature level 6 on name their data sets. Results live in the
 * inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_STOPPED_DATA_H
#define GOVERNANCE_ELIGIBILITY_STOPPED_DATA_H

#include "governance/eligibility/warnings.h"
#include "governance/state/test_data.h"

/* The first data set among these that a new approval of the version cannot use; or NULL. */
TALLY_NODISCARD enum tally_err stopped_data_of(struct inquiry *inquiry, const char *version,
                                               const struct test_data *data,
                                               const char **ret_set);
/* Add the warnings of the type tested_on_stopped_data. */
TALLY_NODISCARD enum tally_err stopped_data_warn(const struct evidence *evidence,
                                                 struct warnings *warnings);

#endif
