/* outcome - The outcomes that events state, with the values of proto/event.proto. Pure. */
#ifndef FORMATS_EVENT_OUTCOME_H
#define FORMATS_EVENT_OUTCOME_H

#include "formats/event/event.h"

enum { RESULT_PASSED = 1, RESULT_FAILED = 2, RESULT_INCONCLUSIVE = 3 }; /* Result */
enum { ATTESTATION_VERIFIED = 1, ATTESTATION_FAILED = 3 };              /* AttestationVerdict */
enum { ATTESTATION_DATA_QUALITY = 12 };                                 /* AttestationKind */
enum { OUTCOME_WARNING = 2, OUTCOME_BREACH = 3 };                       /* MonitoringOutcome */
enum { STATUS_NONE = 0, STATUS_REVOKED = 3 };                           /* BaseStatus */

/* Is the event an attestation that states the result of a check of a data set? */
static inline bool event_checks_data(const struct event *event)
{
    return event->type == EVENT_ATTESTATION_ATTACHED &&
           event->judged.kind == ATTESTATION_DATA_QUALITY;
}

/* Is it an attestation of a signature that does not verify, or of a check that failed? */
static inline bool event_attestation_failed(const struct event *event)
{
    return event->type == EVENT_ATTESTATION_ATTACHED &&
           (event->judged.verdict == ATTESTATION_FAILED ||
            event->judged.result == RESULT_FAILED);
}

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
