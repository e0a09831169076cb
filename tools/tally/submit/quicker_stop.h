/* quicker_stop - Names the stop that one person can record instead of one that lacks signers.
 *
 * The quarantine of a revocation is recorded instead (companion_stops.h). This module ignores
 * other events, and never fails. One thread. */
#ifndef SUBMIT_QUICKER_STOP_H
#define SUBMIT_QUICKER_STOP_H

#include "submit/submit.h"

/* Prints a note about submit->pending, which was denied with `denial`, or else (NULL) waits
 * for a signature. It asks a node whether the actor may record the other stop. */
void quicker_stop_tell(struct submit *submit, const struct tally_outcome *denial);

#endif
