/* request_metrics - The table of metrics and thresholds on the review page of a request. */
#ifndef REVIEW_REQUEST_METRICS_H
#define REVIEW_REQUEST_METRICS_H

#include <tally/client.h>

struct output;
struct json_t;

/* Add `metrics`, and `version_in_use` and `metrics_omitted` if they apply, to a request. */
void request_metrics_add(const struct tally_approval_metrics *metrics, struct json_t *row);
/* Print the table of such a row, unless it has no metrics. */
void request_metrics_print(struct output *output, const struct json_t *row);

#endif
