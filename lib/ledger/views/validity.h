/* validity - The part of ledger_validity() that a reader of a replay needs. One thread. */
#ifndef VIEWS_VALIDITY_H
#define VIEWS_VALIDITY_H

#include "governance/state/value.h"

/* Has the release of a quarantine in record `index` stopped counting, because it depends on a
 * compromised key? Errors: those of the entries. */
TALLY_NODISCARD enum tally_err release_is_undone(const struct entries *entries, uint64_t index,
                                                 uint64_t time_ms, bool *ret_undone);

#endif
