/* grounds - Merges the authorisation chains of many records, so that one test tells whether any
 * of them depends on a compromised key (compromise.h). The result has one item for each key
 * rotation chain, however many records there are. It lives in the entries' arena; errors are
 * those of the entries. */
#ifndef AUTHORITY_GROUNDS_H
#define AUTHORITY_GROUNDS_H

#include "governance/authority/compromise.h"
#include "governance/state/finding.h"

TALLY_NODISCARD enum tally_err grounds_merge(struct arena *arena, struct grounds *grounds,
                                             struct grounds others);
/* Add a record, unless it depends on a compromised key already. */
TALLY_NODISCARD enum tally_err grounds_add(const struct entries *entries,
                                           const struct compromises *compromises,
                                           uint64_t index, struct grounds *grounds);

#endif
