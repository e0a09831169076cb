/* metrics - Parses measured values in the form in which evaluation tools print them.
 *
 * A number is recorded with exactly the digits that were written. One thread. */
#ifndef WORKFLOW_METRICS_H
#define WORKFLOW_METRICS_H

#include "client/workflow/workflow.h"

/* Parse "0.93" or "1.2e21" into a new JSON Decimal. Returns NULL if the text is not such a
 * number or has more than 18 significant digits. */
struct json_t *metrics_decimal(const char *text);

/* Return whether a Decimal of metrics_decimal() has the value of the number `text`. */
bool metrics_equal(const struct json_t *decimal, const char *text);

/* Parse NAME=VALUE[,...] into a new JSON list of Metric. A name ends at "=", so it can contain
 * commas. If a name needs level 4, the function asks the nodes for the feature level. Errors,
 * reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err metrics_parse(struct workflow_run *run, const char *option,
                                             const char *text, struct json_t **ret_list);

#endif
