/* result_file - The `take` callbacks that fill an evaluation or a monitoring report from the
 * result file of --report (artifact/results/results.h).
 *
 * Options have priority over the file. Errors, reported: TALLY_E_INVALID, TALLY_E_TOO_LARGE,
 * TALLY_E_LEVEL, TALLY_E_NO_MEMORY, and those of files and of the client. One thread. */
#ifndef WORKFLOW_RESULT_FILE_H
#define WORKFLOW_RESULT_FILE_H

#include "client/workflow/workflow.h"

/* The suite, test digest, metrics, tool and result of `tally evaluate`. */
enum tally_err take_evaluation(struct workflow_run *run);
/* The metrics, tool and outcome of `tally monitor`, after take_version(). */
enum tally_err take_monitoring(struct workflow_run *run);

/* ---- the path of the file ---------------------------------------------------------------- */

/* Return the only result file of a tool's output folder `path`, in the arena, and name it in a
 * note. Return `path` itself if it is no folder, if it has no result file, or if the context is
 * remote. A folder with several is TALLY_E_INVALID, or with `may_stay` is returned too. */
TALLY_NODISCARD enum tally_err report_path_resolve(const struct command_context *context,
                                                   const char *path, bool may_stay,
                                                   struct arena *arena, const char **ret_path);
/* Set run->report from --report. Only `tally evaluate` and `tally monitor` resolve a folder,
 * and only if they need to read it. */
TALLY_NODISCARD enum tally_err report_path_take(struct workflow_run *run);

#endif
