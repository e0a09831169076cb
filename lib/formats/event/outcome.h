/* outcome - The outcomes that events state, with the values of proto/event.proto. Pure. */
#ifndef FORMATS_EVENT_OUTCOME_H
#define FORMATS_EVENT_OUTCOME_H

#include "formats/event/event.h"

enum { RESULT_PASSED = 1, RESULT_FAILED = 2, RESULT_INCONCLUSIVE = 3 }; /* Result */
enum { ATTESTATION_VERIFIED = 1, ATTESTATION_FAILED = 3 };              /* AttestationVerdict */
enum { OUTCOME_WARNING = 2, OUTCOME_BREACH = 3 };                       /* MonitoringOutcome */
enum { STATUS_NONE = 0, STATUS_REVOKED = 3 };                           /* BaseStatus */

/* Does the event retire a version for a cause, which is any but `replaced` and `age`? */
static inline bool event_retires(const struct event *event)
{
    enum { END_CAUSE_AGE = 2 };

    return event->type == EVENT_VERSION_RETIRED && event->bytes_changed.cause > END_CAUSE_AGE;
}

/* Is this EndCause about what a version does, and not about its weights or their origin? */
static inline bool retirement_for_behaviour(uint32_t cause)
{
    enum { END_CAUSE_SAFETY = 3, END_CAUSE_QUALITY = 7, END_CAUSE_FAIRNESS = 9 };

    return cause == END_CAUSE_SAFETY || cause == END_CAUSE_QUALITY ||
           cause == END_CAUSE_FAIRNESS;
}

#endif
