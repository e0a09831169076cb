/* metrics - parses measured values as evaluation tools print them.
 *
 * A number is recorded with exactly the digits that were written. One thread. */
#ifndef WORKFLOW_METRICS_H
#define WORKFLOW_METRICS_H

#include "workflow/workflow.h"

/* "0.93" or "1.2e21" as a new JSON Decimal. NULL: it is no such number, or it has more than 18
 * significant digits. */
struct json_t *metrics_decimal(const char *text);

/* NAME=VALUE[,...] as a new JSON list of Metric. A name ends at "=", so it can contain commas.
 * The nodes are asked for the feature level if a name needs level 4. Errors, which are said:
 * TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metrics_parse(struct workflow_run *run, const char *option,
                                             const char *text, struct json_t **ret_list);

#endif
