/* period - Stores the period that each monitoring breach is about (entry.h).
 *
 *   key                 value
 *   'H' 'b' record u64  struct period of the breach that this record reported
 *   'H' 'u'             struct period of every breach that was recorded below LEVEL_EVIDENCE
 *
 * The entries exist only from LEVEL_EVIDENCE on. No answer reads them, so status proofs do not
 * hold them. */
#ifndef GOVERNANCE_STATE_PERIOD_H
#define GOVERNANCE_STATE_PERIOD_H

#include "governance/state/value.h"

struct period {
    uint64_t start_ms, end_ms;
};

/* Read the period of the breach with this record index. */
TALLY_NODISCARD enum tally_err period_get(const struct entries *entries, uint64_t index,
                                          struct period *ret_period);
TALLY_NODISCARD enum tally_err period_put(const struct entries *entries, uint64_t index,
                                          struct period period);
/* The ledger reaches LEVEL_EVIDENCE at this time. The periods of earlier breaches were not
 * stored, so they count as lasting until now. */
TALLY_NODISCARD enum tally_err period_upgrade(const struct entries *entries, uint64_t time_ms);

#endif
