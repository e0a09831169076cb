/* open_stops - Finds the quarantines or the suspensions of a subject that have not ended, and
 * describes them to the signers of a release or a reinstatement.
 *
 * The results rest on unverified responses. The ledger ends only what an event names, so a
 * wrong response cannot end another quarantine. One thread for each client. */
#ifndef DEFAULTS_OPEN_STOPS_H
#define DEFAULTS_OPEN_STOPS_H

#include "client/workflow/workflow.h"

/* Unless an option has named a stop, these name the subject's only open quarantine, and its
 * newest suspension. Several quarantines are listed instead. Errors: those of defaults.h. */
TALLY_NODISCARD enum tally_err find_released(struct workflow_run *run);
TALLY_NODISCARD enum tally_err find_reinstated(struct workflow_run *run);

/* Does the event name a quarantine or a suspension that it ends? */
bool open_stops_apply(const struct event *event);
/* Returns a JSON array with a sentence about each stop that such an event ends or leaves in
 * force. The caller releases it. A failed request gives a sentence too. */
struct json_t *open_stops_warnings(struct cluster cluster, const struct event *ending);
/* Describes an open quarantine of the same actor and cause that precedes this one, which is the
 * record `index`. Returns NULL if there is none, or if a request fails. */
const char *open_stops_repeated(struct cluster cluster, const struct event *quarantine,
                                uint64_t index, struct arena *arena);

#endif
