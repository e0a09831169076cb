/* suspension - The rule by which nodes and servers end a person's credentials.
 *
 * A credential is refused while its person is suspended, and for good if it is not newer than a
 * suspension for a compromise. Times are in milliseconds since 1970. Thread-safe. */
#ifndef EVENT_SUSPENSION_H
#define EVENT_SUSPENSION_H

#include "base/text/text.h"
#include "formats/event/event.h"
#include "formats/event/event_values.h"

/* Returns the time of issue from which a person's credentials outlast a suspension that was
 * recorded at `time_ms`. A cause that cannot be read counts as a compromise. */
static inline uint64_t suspension_spares_from(const struct event *suspension, uint64_t time_ms,
                                              struct arena *arena)
{
    const char *cause = event_value_text(suspension->bytes, "cause", arena);

    return cause == NULL || text_same(cause, "compromise") ? time_ms + 1 : 0;
}

#endif
