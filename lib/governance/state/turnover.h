/* turnover - Stores when artifacts began and ceased to serve at an endpoint, from feature level
 * 6 on (entry.h). Only the opening of an incident reads these entries.
 *
 *   key                            value
 *   'H' endpoint, 0, number u64    struct turnover, numbered from 1; for 0, their count */
#ifndef STATE_TURNOVER_H
#define STATE_TURNOVER_H

#include "governance/state/value.h"

/* The manifest roots that one record brought to an endpoint, and those that it took away. */
struct turnover {
    uint64_t time_ms;
    struct hashes arrived, left;
};
/* Store it as the newest of the endpoint, unless it is empty. */
TALLY_NODISCARD enum tally_err turnover_add(const struct entries *entries, const char *endpoint,
                                            const struct turnover *turnover);

enum { TURNOVERS_UNDONE_MAX = 4096 };
/* Turn the roots that the endpoint serves into those that it served in the millisecond
 * `time_ms`, or as near to it as the newest TURNOVERS_UNDONE_MAX turnovers reach. */
TALLY_NODISCARD enum tally_err turnovers_undo(const struct entries *entries,
                                              const char *endpoint, uint64_t time_ms,
                                              struct hashes *roots);

#endif
