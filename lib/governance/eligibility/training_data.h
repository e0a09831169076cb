/* training_data - Finds the evaluations of an artifact that were measured on the data on which
 * a version of it was trained. docs/reference/eligibility.md defines the term. Pure and
 * thread-safe. */
#ifndef GOVERNANCE_ELIGIBILITY_TRAINING_DATA_H
#define GOVERNANCE_ELIGIBILITY_TRAINING_DATA_H

#include "governance/eligibility/provenance.h"
#include "governance/state/test_data.h"

/* The subject of the first training data set of the provenance that the result with this number
 * was measured on, or NULL. */
const char *training_data_of(uint32_t level, const struct provenance *provenance,
                             const struct test_data_list *list, uint32_t number);

#endif
