/* workflow_command - Generates a command, with its options, help and implementation, from each
 * row of the workflow table in lib/client/workflow. */
#ifndef COMMAND_WORKFLOW_COMMAND_H
#define COMMAND_WORKFLOW_COMMAND_H

#include <stddef.h>
#include <stdio.h>

#include "cli/cli.h"
#include "client/workflow/once.h"
#include "client/workflow/workflow.h"
#include "formats/event/event_types.h"
#include "governance/policy/policy.h"
#include "submit/submit.h"

/* Options of every such command. */
#define WORKFLOW_COMMIT                                                                        \
    OPTION_TEXT(                                                                               \
        "commit", "FILE[,FILE]",                                                               \
        "files to commit to without storing them in the ledger; a salted hash of each is "     \
        "recorded, the salt is written to FILE.salt, and the document store gets both")
#define WORKFLOW_DRAFT                                                                         \
    OPTION_FLAG("draft", "print the event instead of sending it; 'tally policy explain "       \
                         "--dry-run=EVENT.json' shows how the ledger would decide it")

/* Returns the command for workflow_row(n), or NULL if `n` is past the last row. */
const struct cli_command *workflow_command(size_t n);

/* ---- submit ---------------------------------------------------------------------------- */

/* Prepares the submission of an event that lib/client/workflow builds from a
 * command line. */

#define WORKFLOW_ONCE OPTION_FLAG("once", ONCE_TEXT)

struct submit_workflow {
    struct submit submit;
    struct workflow_run run;
};

/* Opens a submission and builds its event in run.event. For a directory, a list of its files is
 * later written next to the receipt. `skip` is for options_name_receipt(), and `yields` counts
 * the earlier attempts that set submit.yielded. Prints errors, which are those of submit_open()
 * and workflow_make(). */
TALLY_NODISCARD enum tally_err submit_workflow_open(struct cli *cli, const struct workflow *row,
                                                    uint32_t skip, uint32_t yields,
                                                    struct submit_workflow *ret_made);
void submit_workflow_close(struct submit_workflow *made); /* also after an error */
/* Prints why nothing needs recording, and saves the receipt that --once found. */
TALLY_NODISCARD enum tally_err submit_workflow_unchanged(struct cli *cli,
                                                         struct submit_workflow *made);

/* ---- table ----------------------------------------------------------------------------- */

/* Generates the documentation table that lists, for each command, the event
 * that it records and the signatures that a policy requires. */

/* Returns the name of the command that records this event type, such as "model create", or NULL
 * if only 'tally append' can record it. */
const char *workflow_command_for(enum event_type type);
/* Print the table as Markdown. */
void workflow_table(FILE *out, const struct policy *policy);

#endif
