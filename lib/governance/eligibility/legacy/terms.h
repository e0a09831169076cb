/* terms - Completes the terms of an approval that was given below feature level 5, so that the
 * rules of level 5 can judge it. It reads only entries that a status proof can contain. */
#ifndef GOVERNANCE_ELIGIBILITY_LEGACY_TERMS_H
#define GOVERNANCE_ELIGIBILITY_LEGACY_TERMS_H

#include "governance/state/registration.h"
#include "governance/state/terms.h"

/* Add the rest of each clause from the policy with this version, which decided the approval,
 * and the results that the approval depends on. Complete terms are left as they are. Errors:
 * those of the entries. */
TALLY_NODISCARD enum tally_err legacy_terms_complete(const struct entries *entries,
                                                     const char *version,
                                                     const struct registration *registration,
                                                     uint64_t policy_version,
                                                     struct terms *terms);

#endif
