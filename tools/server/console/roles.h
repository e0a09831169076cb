/* roles - Answers the console's query about the past and present roles of principals. */
#ifndef CONSOLE_ROLES_H
#define CONSOLE_ROLES_H

#include "server/api/call.h"

/* The handler of a route: {rows, time, size}. The rows are those of `tally report access
 * --json` that belong to a principal. Each also has `compromised`: the record that began it
 * depends on a compromised key. They cover the first `size` records, which were the whole log
 * at `time`. Errors: those of api_mirror_current(). */
enum tally_err roles_list(struct call *call);

#endif
