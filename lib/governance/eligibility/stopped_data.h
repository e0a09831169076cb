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
/* Find the first data set that a new approval of the version cannot use, among a result's
 * `sets` and the one that its test digest identifies now. An existing approval ignores a set
 * that was registered after the result, or anyone could make its status proof too large. */
TALLY_NODISCARD enum tally_err stopped_data_find(struct inquiry *inquiry, const char *version,
                                                 const struct result *result,
                                                 const struct tally_hash *tests,
                                                 struct names sets,
                                                 struct stopped_data *ret_stop);
/* For a warning, a withdrawal counts before it takes effect, and not once it was overridden. */
TALLY_NODISCARD enum tally_err stopped_data_warning(struct inquiry *inquiry,
                                                    const char *version,
                                                    const struct names *sets,
                                                    struct stopped_data *ret_stop);
/* For an existing approval, only the findings in effect when the pass was recorded count. */
TALLY_NODISCARD enum tally_err stopped_data_before(struct inquiry *inquiry, const char *version,
                                                   const struct pass *pass,
                                                   struct stopped_data *ret_stop);

#endif
