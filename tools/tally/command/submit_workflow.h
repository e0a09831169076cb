/* submit_workflow - Prepares the submission of an event that lib/client/workflow builds from a
 * command line. */
#ifndef COMMAND_SUBMIT_WORKFLOW_H
#define COMMAND_SUBMIT_WORKFLOW_H

#include "cli/cli.h"
#include "client/build/once.h"
#include "client/build/workflow.h"
#include "submit/submit.h"

#define WORKFLOW_ONCE {.name = "once", .type = CLI_FLAG, .text = ONCE_TEXT}

struct submit_workflow {
    struct submit submit;
    struct workflow_run run;
    struct tally_signer signer;
    char out[DISK_PATH_MAX]; /* the receipt, when --out is not given */
};

/* Opens a submission and builds its event in run.event. For a directory, a list of its files is
 * later written next to the receipt. `skip` is for options_name_receipt(). Prints errors, which
 * are those of submit_open() and workflow_make(). */
TALLY_NODISCARD enum tally_err submit_workflow_open(struct cli *cli, const struct workflow *row,
                                                    uint32_t skip,
                                                    struct submit_workflow *ret_made);
void submit_workflow_close(struct submit_workflow *made); /* also after an error */
/* Prints why nothing needs recording (run->unchanged). */
TALLY_NODISCARD enum tally_err submit_workflow_unchanged(struct cli *cli,
                                                         const struct workflow_run *run);

#endif
