/* walk_compare - Compares the arguments and the results of lineage walks, for walk_cache.h. */
#ifndef REPLAY_WALK_COMPARE_H
#define REPLAY_WALK_COMPARE_H

#include "governance/eligibility/provenance_source.h"

/* Are all fields equal, including those that are not stored? */
bool walk_same_registration(const struct registration *a, const struct registration *b);
/* Walk again, and abort unless that gives `kept` and costs `work`. Errors: as the walk. */
TALLY_NODISCARD enum tally_err walk_check(const struct entries *entries,
                                          const struct provenance_query *query,
                                          const struct provenance *kept, uint64_t work);

#endif
