/* ordinary_end - Tells the ordinary end of a version from one that needs attention. Pure. */
#ifndef VIEWS_ORDINARY_END_H
#define VIEWS_ORDINARY_END_H

#include <stdbool.h>
#include <stdint.h>

#include "base/text/text.h"

enum { END_FOR_REPLACEMENT = 1, END_FOR_AGE = 2 }; /* EndCause of proto/event.proto */

/* Is a retirement with this EndCause, which an event has in `bytes_changed.cause`, ordinary? A
 * revocation never is, whatever its cause. Other stops can still apply to the version. */
static inline bool retirement_is_ordinary(uint32_t cause)
{
    return cause == END_FOR_REPLACEMENT || cause == END_FOR_AGE;
}

/* Is the archiving of a model ordinary? `cause` is the word of its ArchiveCause, or NULL. */
static inline bool archiving_is_ordinary(const char *cause)
{
    return cause != NULL && (text_same(cause, "replaced") || text_same(cause, "unused"));
}

#endif
