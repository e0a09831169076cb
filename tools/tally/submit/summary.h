/* summary - The first line of a recording command: what its event did, and the state of the
 * version that the event is about.
 *
 * The state is a node's unverified response after the event, and is never inferred from the
 * event. The queries get two seconds, and their failure is not an error of the command. One
 * thread for each client. */
#ifndef SUBMIT_SUMMARY_H
#define SUBMIT_SUMMARY_H

#include "client/read/cluster.h"
#include "formats/event/event.h"
#include "program/region.h"

struct summary {
    const char *line;     /* complete sentences, for out_line() */
    const char *next;     /* the next step, or NULL */
    const char *restored; /* the subject of the version that a rollback made live, or NULL */
};

/* Summarises an event that was recorded as allowed. `next` is the step that the command
 * suggests, or NULL; it is replaced if the version turns out to be stopped. The other texts are
 * in the region. */
struct summary summary_of_record(struct cluster cluster, const struct event *event,
                                 const struct tally_outcome *outcome, const char *next,
                                 struct region *region);
/* Returns the line for a dry run that allowed the event, in the region. */
const char *summary_of_dry_run(struct cluster cluster, const struct event *event,
                               const struct tally_outcome *outcome, struct region *region);

#endif
