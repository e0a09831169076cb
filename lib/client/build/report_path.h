/* report_path - Resolves a --report that names a tool's output folder to the result file in it.
 *
 * Errors, reported: TALLY_E_INVALID if the folder has several result files, TALLY_E_IO,
 * TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY. One thread. */
#ifndef BUILD_REPORT_PATH_H
#define BUILD_REPORT_PATH_H

#include "client/build/workflow.h"

/* Return the only result file of the folder `path`, in the arena, and name it in a note. Return
 * `path` itself if it is no folder, if it has no result file, or if the context is remote. */
TALLY_NODISCARD enum tally_err report_path_resolve(const struct command_context *context,
                                                   const char *path, struct arena *arena,
                                                   const char **ret_path);
/* Set run->report from --report. Only `tally evaluate` and `tally monitor` resolve a folder,
 * and only if they need to read it. */
TALLY_NODISCARD enum tally_err report_path_take(struct workflow_run *run);

#endif
