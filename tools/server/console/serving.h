/* serving - The parts of 'tally status' that pages show.
 *
 * A row has no `inputs`, which no page shows and which grow with a model's lineage. `refused`
 * always counts the rows of the whole ledger that may not run, and `refused_models` and
 * `refused_unregistered` count the models and the unregistered artifacts of those rows. */
#ifndef CONSOLE_SERVING_H
#define CONSOLE_SERVING_H

#include "server/api/call.h"

/* Returns {refused, serving}, with only the rows of `model`; without that parameter, none. */
enum tally_err console_serving(struct call *call);
/* Returns {refused, serving} with all rows, the gates and the notices. */
enum tally_err console_overview(struct call *call);

#endif
