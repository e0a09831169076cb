/* slip - was an event denied for slips alone (governance/rules/rules.h)? */
#ifndef GOVERN_SLIP_H
#define GOVERN_SLIP_H

#include "base/arena.h"
#include "governance/rules/decide.h"

/* Of a denial and the facts that it was decided by. Of a policy's rules these are slips: votes,
 * evidence, inputs, fields or a delay that are missing, and a version that is not as far yet.
 * No slips are a role that the actor does not have, a rule that forbids, a failed result, and
 * bytes, bases or data that are bad. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err slip_alone(const struct decide_facts *facts,
                                          const struct decide_verdict *verdict,
                                          struct arena *arena, bool *ret_slip);

#endif
