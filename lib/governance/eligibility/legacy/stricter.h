/* stricter - Compares the clauses and the tier of an approval from below feature level 6 with
 * those in force. Such an approval does not keep its signers, so the policy cannot decide all
 * of its promotion again. Errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_LEGACY_STRICTER_H
#define GOVERNANCE_ELIGIBILITY_LEGACY_STRICTER_H

#include "governance/eligibility/warnings.h"

/* Add stricter_tier and stricter_policy. *requirements are those of the approval, and become
 * those of the policy in force. */
TALLY_NODISCARD enum tally_err legacy_stricter_warn(struct inquiry *inquiry,
                                                    const struct verdict *verdict,
                                                    struct requirements *requirements,
                                                    struct warnings *warnings);
/* Remove everything from a decoded policy that asks about more than the inputs of a promotion,
 * so that it denies only what the whole policy certainly would. Conditions on the data class
 * stay if `knows_class` is set. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err legacy_stricter_relax(struct arena *arena, bool knows_class,
                                                     struct policy *policy);

#endif
