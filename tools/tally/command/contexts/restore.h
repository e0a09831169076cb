/* restore - Replaces a principal's key in the ledger with the help of a copy. One thread. */
#ifndef CONTEXTS_RESTORE_H
#define CONTEXTS_RESTORE_H

#include "cli/cli.h"

/* Rotates the key of `old_file` to that of `new_file`, in the ledger of the context in
 * `folder`, unless an earlier run did. Errors, printed: those of `tally key rotate`. */
TALLY_NODISCARD enum tally_err restore_rotate(struct cli *cli, const char *folder,
                                              const char *old_file, const char *new_file);

#endif
