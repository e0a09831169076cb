/* training_data - Finds the evaluations of an artifact that were measured on the data on which
 * a version of it was trained. docs/reference/eligibility.md defines the term. Results live in
 * entries->arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_TRAINING_DATA_H
#define GOVERNANCE_ELIGIBILITY_TRAINING_DATA_H

#include "governance/eligibility/warnings.h"
#include "governance/state/test_data.h"

/* The subject of the first training data set of the provenance that the result with this number
 * was measured on, or NULL. */
const char *training_data_of(uint32_t level, const struct provenance *provenance,
                             const struct test_data_list *list, uint32_t number);
/* Add the warnings of the type tested_on_training_data. */
TALLY_NODISCARD enum tally_err training_data_warn(struct inquiry *inquiry,
                                                  const struct verdict *verdict,
                                                  struct warnings *warnings);

#endif
