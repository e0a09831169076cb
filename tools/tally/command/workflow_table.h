/* workflow_table - which command records what, and whose signatures a policy wants: the table
 * of docs/governance.md. */
#ifndef COMMAND_WORKFLOW_TABLE_H
#define COMMAND_WORKFLOW_TABLE_H

#include <stdio.h>

#include "event/event_types.h"
#include "governance/policy/policy.h"

/* "model create", the command that records such an event; NULL: only 'tally append' does. */
const char *workflow_command_for(enum event_type type);
/* Print the table as Markdown. */
void workflow_table(FILE *out, const struct policy *policy);

#endif
