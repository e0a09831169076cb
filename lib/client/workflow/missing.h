/* missing - Finds the options that a command lacks, so that one error names them all.
 *
 * Some options are needed only in the absence of others. The code of the row reports such an
 * option with more advice than a list can give, so the list names it only beside another
 * missing option. Thread-safe. */
#ifndef WORKFLOW_MISSING_H
#define WORKFLOW_MISSING_H

#include "client/workflow/workflow.h"

/* Return whether the row needs this option because no option that can replace it is given. */
bool missing_is_needed(const struct command_context *context, const struct workflow *row,
                       const char *option);
/* Return whether a caller on another machine must give the option. */
bool missing_is_required_remotely(const struct workflow *row,
                                  const struct workflow_option *option);
/* Return whether the row needs a directory, and the context has none. */
bool missing_directory(const struct command_context *context, const struct workflow *row);
/* Fail if a required option or the directory is absent. Errors, reported: TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err missing_check(const struct command_context *context,
                                             const struct workflow *row);

#endif
