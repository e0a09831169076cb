/* weights - Records the makers and the risk tier of a set of weights when an artifact is
 * registered or produced by a run (governance/state/legacy/weights.h). */
#ifndef GOVERN_WEIGHTS_H
#define GOVERN_WEIGHTS_H

#include <tally/err.h>

struct event;
struct govern;

/* Call it after subjects_change(), which stores the authors. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err weights_change(struct govern *govern, const struct event *event);

#endif
