/* result_file - The `take` callbacks that fill an evaluation or a monitoring report from the
 * result file of --report (artifact/results/results.h).
 *
 * Options have priority over the file. Errors, reported: TALLY_E_INVALID, TALLY_E_TOO_LARGE,
 * TALLY_E_LEVEL, TALLY_E_NO_MEMORY, and those of files and of the client. One thread. */
#ifndef BUILD_RESULT_FILE_H
#define BUILD_RESULT_FILE_H

#include "client/build/result_values.h"
#include "client/build/workflow.h"

/* The suite, test digest, metrics, tool and result of `tally evaluate`. */
enum tally_err take_evaluation(struct workflow_run *run);
/* The metrics, tool and outcome of `tally monitor`, after take_version(). */
enum tally_err take_monitoring(struct workflow_run *run);

/* ---- measured run ---------------------------------------------------------------------- */

/* Records how many samples a result file covers and which model it names, and
 * remarks if that model is not the version.
 *
 * The remark also becomes part of the field `measured_model`, so that approvers see it. Below
 * feature level 5 no field is set. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_NO_MEMORY, and those of the client. One thread. */

/* What precedes the remark in `measured_model`. */
#define MEASURED_RUN_WARNING " (warning: "

#endif
