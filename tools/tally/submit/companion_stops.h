/* companion_stops - Records the further stops that belong to the submitted event, and reports
 * them (client/workflow/forms/companions.h).
 *
 * The functions ignore events without companions, and never prevent the event. One thread. */
#ifndef SUBMIT_COMPANION_STOPS_H
#define SUBMIT_COMPANION_STOPS_H

#include "submit/submit.h"

/* Call it after the dry run, whose outcome may be NULL, and before the first signature. It
 * records a revocation's quarantine, and makes that the expected head of a new revocation. With
 * --dry-run, it only finds the companions. */
void companion_stops_before(struct submit *submit, const struct tally_outcome *foreseen);
/* Call it with the outcome of the event's record. It retires a version's conversions. */
void companion_stops_after(struct submit *submit, const struct tally_outcome *outcome);

/* Adds the member `companions` to a command's JSON unless there are none, and returns it. */
struct json_t *companion_stops_json(const struct submit *submit, struct json_t *object);
/* Prints a note for each companion. */
void companion_stops_tell(const struct submit *submit);

#endif
