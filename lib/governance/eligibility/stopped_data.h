/* stopped_data - Finds the passes that were measured on data that are in quarantine or
 * withdrawn. Only results from feature level 6 on name their data sets. Results live in the
 * inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_STOPPED_DATA_H
#define GOVERNANCE_ELIGIBILITY_STOPPED_DATA_H

#include "governance/eligibility/concerns.h"

struct stopped_data {
    const char *set; /* NULL: the data are not stopped */
    const struct finding *finding;
};
/* Find the first of these data sets that a new approval of the version cannot use. For a
 * warning, a withdrawal counts before it takes effect, and not once it was overridden. */
TALLY_NODISCARD enum tally_err stopped_data_find(struct inquiry *inquiry, const char *version,
                                                 const struct names *sets, bool for_warning,
                                                 struct stopped_data *ret_stop);

#endif
