/* service_output - Presents a page of service periods as a table or as JSON, whose schema is in
 * server/api/routes_periods.c. One thread for each output. */
#ifndef STATUS_SERVICE_OUTPUT_H
#define STATUS_SERVICE_OUTPUT_H

#include "auditor/status/undeployed_reader.h"
#include "output/output.h"

/* Returns a new array, or NULL without memory. */
struct json_t *service_page_json(const struct service_page *page);
/* Prints nothing for an empty page. */
void service_page_print(struct output *output, const struct service_page *page);
/* Likewise for the periods of aliases and observations. A partial page says so even if it is
 * empty. */
struct json_t *undeployed_page_json(const struct undeployed_page *page);
void undeployed_page_print(struct output *output, const struct undeployed_page *page);
/* Says which of the page's open periods are observed stopped. `observed` may be NULL. */
void service_page_print_stops(struct output *output, const struct service_page *page,
                              const struct observed_periods *observed);

#endif
