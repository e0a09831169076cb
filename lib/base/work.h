/* base/work - A meter of the work that the rules do on one thread.
 *
 * A unit is one byte that is read or written, and other steps have a price in those units. The
 * meter uses no clock, so the same event on the same state always costs the same. Only a trial
 * (ledger/apply/trial.h) sets a limit, and no decision depends on the meter. */
#ifndef BASE_WORK_H
#define BASE_WORK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/assert.h"

enum { WORK_ACCESS = 256 }; /* units for reading or writing a state entry, besides its bytes */
enum { WORK_COMPARISON = 4 };
#define WORK_UNLIMITED UINT64_MAX

extern _Thread_local struct work_meter {
    uint64_t done, limit;
} work_meter;

/* Return the units that this thread has been charged since it started. */
static inline uint64_t work_done(void)
{
    return work_meter.done;
}

static inline bool work_is_over_limit(void)
{
    return work_meter.done > work_meter.limit;
}

/* Count work. Above the limit, this leaves the thread's trap (trap.h), so the caller must hold
 * no resource but arenas. That excludes the comparison function of a qsort(). */
static inline void work_charge(uint64_t units)
{
    work_meter.done += units;
    if (work_is_over_limit()) trap_leave("the work budget is exceeded");
}

static inline void work_compare(uint64_t count)
{
    work_charge(WORK_COMPARISON * count);
}

/* Set the highest permitted value of work_done(). It applies at once. */
void work_limit(uint64_t limit);

#endif
