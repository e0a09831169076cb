/* register_base - Determines the base model of a version that `tally register` records.
 *
 *   --base=NAME, --base=base/NAME   that subject, even if a path has the same name
 *   --base=DIR                      the only registered base that has the directory's files
 *   no --base                       the base that all of --merges and --quantises share
 *
 * A remote caller cannot name a directory. One thread. */
#ifndef REGISTER_REGISTER_BASE_H
#define REGISTER_REGISTER_BASE_H

#include "client/build/workflow.h"

/* Write the subject of the base model. A subject that --base names need not be registered.
 * Errors, reported: TALLY_E_INVALID, TALLY_E_NOT_FOUND, those of the client and of
 * folder_read(). */
TALLY_NODISCARD enum tally_err register_base(struct workflow_run *run,
                                             char ret_base[LIMIT_SUBJECT_SIZE + 1]);
/* Report that `base`, a result of register_base(), is not registered. Returns
 * TALLY_E_NOT_FOUND. */
enum tally_err register_base_absent(const struct command_context *context, const char *base);

#endif
