/* turnover - Stores when artifacts began and ceased to serve at an endpoint, from feature level
 * 6 on (entry.h). Only the opening of an incident reads these entries.
 *
 *   key                            value
 *   'H' endpoint, 0, number u64    struct turnover, from 0; struct endpoint counts them */
#ifndef STATE_TURNOVER_H
#define STATE_TURNOVER_H

#include "governance/state/serving.h"
#include "governance/state/value.h"

/* The manifest roots that one record brought to an endpoint, and those that it took away. */
struct turnover {
    uint64_t time_ms;
    struct hashes arrived, left;
};
/* Store it as the newest of the endpoint, unless it is empty. The caller stores `endpoint`. */
TALLY_NODISCARD enum tally_err turnover_add(const struct entries *entries, const char *path,
                                            struct endpoint *endpoint,
                                            const struct turnover *turnover);

enum { TURNOVERS_UNDONE_MAX = 4096 };
/* List the roots that an endpoint served in the millisecond `time_ms`, or as near to it as the
 * newest TURNOVERS_UNDONE_MAX turnovers reach. 0 stands for the present. */
TALLY_NODISCARD enum tally_err turnover_roots_at(const struct entries *entries,
                                                 const char *path, uint64_t time_ms,
                                                 struct hashes *ret_roots);

#endif
