/* retirement - Tells a retirement that is an adverse record from a routine one. Pure. */
#ifndef FORMATS_EVENT_RETIREMENT_H
#define FORMATS_EVENT_RETIREMENT_H

#include "formats/event/event.h"

/* Does the event retire a version for a cause, which is any but `replaced` and `age`? */
static inline bool event_retires(const struct event *event)
{
    enum { END_CAUSE_AGE = 2 };

    return event->type == EVENT_VERSION_RETIRED && event->bytes_changed.cause > END_CAUSE_AGE;
}

#endif
