/* failures - Finds the passes that clear a failure for a version, from feature level 5 on. */
#ifndef GOVERNANCE_ELIGIBILITY_FAILURES_H
#define GOVERNANCE_ELIGIBILITY_FAILURES_H

#include "governance/eligibility/concerns.h"

/* Set concern->remedy. concern->binding must reflect the failure's authority alone. Errors:
 * those of the entries. */
TALLY_NODISCARD enum tally_err failure_find_remedy(const struct evidence *evidence,
                                                   struct concern *concern);

#endif
