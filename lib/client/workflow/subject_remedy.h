/* subject_remedy - The remedy for a text that workflow_subject() refuses. Thread-safe. */
#ifndef WORKFLOW_SUBJECT_REMEDY_H
#define WORKFLOW_SUBJECT_REMEDY_H

#include "base/text/spelling.h"
#include "formats/event/event_types.h"

/* Return spelling_remedy() for a spelling that workflow_subject() accepts, or "" if there is
 * none. A list has none, because its items are not parts of one name. */
const char *workflow_subject_remedy(enum event_subject_kind kind, const char *text,
                                    char to[SPELLING_REMEDY_SIZE]);

#endif
