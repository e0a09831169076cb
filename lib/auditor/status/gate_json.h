/* gate_json - Makes the JSON of an endpoint's gates, for the status and for a statement.
 * Thread-safe. */
#ifndef STATUS_GATE_JSON_H
#define STATUS_GATE_JSON_H

#include "ledger/views/gate_coverage.h"

struct json_t;

/* Returns a new list, or NULL without memory. Only a period has durations. */
struct json_t *gate_json(struct gate_summaries summaries, bool is_period);

#endif
