/* outcome - Tells a retirement that is an adverse record from a routine one. Pure. */
#ifndef FORMATS_EVENT_OUTCOME_H
#define FORMATS_EVENT_OUTCOME_H

#include "formats/event/event.h"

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
