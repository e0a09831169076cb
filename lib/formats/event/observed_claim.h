/* observed_claim - What an observation claims about its gate, and when that claim is overdue.
 *
 * Times are in milliseconds since 1970. Thread-safe. */
#ifndef EVENT_OBSERVED_CLAIM_H
#define EVENT_OBSERVED_CLAIM_H

#include "formats/event/event.h"

/* The first two members are as in struct event_deployment. */
struct observed_claim {
    uint32_t gate_mode;
    uint64_t renew_within_ms;
    uint64_t time_ms; /* of its record */
};
struct observed_claim observed_claim_of(const struct event *event, uint64_t time_ms);

/* Returns the first time at which an observation is overdue, which is when two of its intervals
 * have passed since its record. Its replica is then known neither to run nor to have stopped. A
 * mode without an interval has that of one day. An observation with neither promises no
 * renewal, and gives UINT64_MAX. */
uint64_t observed_overdue_from_ms(const struct observed_claim *claim);

#endif
