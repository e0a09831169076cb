/* weights - who made some weights, and for which tier they are: kept when bytes are registered,
 * or come out of a run (governance/state/legacy/weights.h). */
#ifndef GOVERN_WEIGHTS_H
#define GOVERN_WEIGHTS_H

#include <tally/err.h>

struct event;
struct govern;

/* After subjects_change(), which keeps the authors. Errors: as entries. */
TALLY_NODISCARD enum tally_err weights_change(struct govern *govern, const struct event *event);

#endif
