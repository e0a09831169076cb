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

/* The newest word from the replicas of an artifact at an endpoint. Zeros: it has none. */
struct observed_last {
    uint64_t confirmed_ms;    /* the time of the newest of their records */
    uint64_t overdue_from_ms; /* from which all of them are overdue; UINT64_MAX: never */
};
struct observed_last observed_last_of(const struct observed_claim *claim);
struct observed_last observed_last_join(struct observed_last a, struct observed_last b);

static inline bool observed_is_overdue(struct observed_last last, uint64_t time_ms)
{
    return last.overdue_from_ms != 0 && time_ms >= last.overdue_from_ms;
}

/* Some observations as they are judged at one time. Zeros: there is none. */
struct confirmation {
    struct observed_last last;
    uint32_t count, overdue_count;
};
/* Judges one observation, or several as one. */
struct confirmation confirmation_at(struct observed_last last, uint64_t now_ms);
void confirmation_merge(struct confirmation *confirmation, struct confirmation more);
/* Are there observations, and is each of them overdue? */
bool confirmation_is_overdue(struct confirmation confirmation);

#endif
