/* bundle_shared - Finds the records under other names that decide about a version: the results
 * of its copies, the failures of its weights, and the withdrawals that cover it. One thread. */
#ifndef REPORT_BUNDLE_SHARED_H
#define REPORT_BUNDLE_SHARED_H

#include "governance/eligibility/provenance.h"
#include "report/report.h"

/* Can an allowed event of this type be such a record, or end one? */
bool bundle_shared_type(enum event_type type);
/* Add the indexes of these records to a map of lineage.h. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err bundle_shared_add(const struct entries *entries,
                                                 const struct provenance *provenance,
                                                 struct json_t *map);

#endif
