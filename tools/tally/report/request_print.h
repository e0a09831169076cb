/* request_print - Prints an approval request from its JSON form in `tally pending`. One
 * thread. */
#ifndef REPORT_REQUEST_PRINT_H
#define REPORT_REQUEST_PRINT_H

#include "cli/cli.h"

struct json_t;

/* Print an open request with the facts that an approver needs. */
void request_print(struct cli *cli, const struct json_t *row);
/* Print a request that cannot be completed. */
void request_print_stuck(struct cli *cli, const struct json_t *row);

#endif
