/* request_print - Prints the result of review_read() as the text of `tally pending`. One
 * thread. */
#ifndef EVERYDAY_REQUEST_PRINT_H
#define EVERYDAY_REQUEST_PRINT_H

#include "cli/cli.h"
#include "review/review.h"

struct json_t;

/* Print a request that has `facts` as a review page, and any other as an entry of a list.
 * The principals in `review` are replaced with their names. */
void request_print_all(struct cli *cli, const struct review_query *query,
                       struct json_t *review);

#endif
