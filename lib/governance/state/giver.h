/* giver - Stores until when a service can depend on a delegation by each person (entry.h).
 *
 *   key                    value
 *   'H' 'g', 0, principal  u64: a ledger time; only from LEVEL_EVIDENCE on
 *
 * It is the latest expiry among the person's delegations that were granted or used at that
 * level. It is not lowered when a delegation ends early. No answer reads this entry. */
#ifndef STATE_GIVER_H
#define STATE_GIVER_H

#include "governance/state/entry.h"

/* `person` is principal/<id>. The time is 0 for a person without such a delegation. */
TALLY_NODISCARD enum tally_err giver_until_get(const struct entries *entries,
                                               struct bytes person, uint64_t *ret_until_ms);
TALLY_NODISCARD enum tally_err giver_until_put(const struct entries *entries,
                                               struct bytes person, uint64_t until_ms);

#endif
