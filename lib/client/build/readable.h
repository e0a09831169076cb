/* readable - Warns the author of an approval request about documents that an approver could not
 * read. One thread. */
#ifndef BUILD_READABLE_H
#define BUILD_READABLE_H

#include "client/build/workflow.h"

/* Looks in the store for the documents that the events of run->subject name, and those of the
 * change request `change`, which may be NULL. The request does not depend on the result, so a
 * failure is only a further warning. */
void readable_warn(struct workflow_run *run, const struct history_event *change);

#endif
