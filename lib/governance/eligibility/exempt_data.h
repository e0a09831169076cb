/* exempt_data - Applies the overrides that exempt one data set from a finding. It runs on the
 * inquiry's thread. */
#ifndef ELIGIBILITY_EXEMPT_DATA_H
#define ELIGIBILITY_EXEMPT_DATA_H

#include "governance/eligibility/inquiry.h"
#include "governance/eligibility/provenance.h"

/* Is the item a data set that is exempt from the finding, or is it in the provenance only as a
 * source of exempt data sets? Errors: those of the entries. */
TALLY_NODISCARD enum tally_err exempt_data_has(const struct inquiry *inquiry,
                                               const struct provenance *provenance,
                                               const struct provenance_item *item,
                                               const struct finding *finding, bool *ret_exempt);

#endif
