/* request_print - a request for approval as text, from its JSON in `tally pending`. One
 * thread. */
#ifndef REPORT_REQUEST_PRINT_H
#define REPORT_REQUEST_PRINT_H

#include "cli/cli.h"

struct json_t;

/* An open request, with the facts to judge it by. */
void request_print(struct cli *cli, const struct json_t *row);
/* A request that can no longer be completed. */
void request_print_stuck(struct cli *cli, const struct json_t *row);

#endif
