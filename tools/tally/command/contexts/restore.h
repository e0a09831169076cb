/* restore - Replaces a principal's key in the ledger with the help of a copy. One thread. */
#ifndef CONTEXTS_RESTORE_H
#define CONTEXTS_RESTORE_H

#include "cli/cli.h"

/* Asks for a key's passphrase, if it has one. The process then remembers the key. Errors: those
 * of keyfile_user_load() and key_source_unlock(). */
TALLY_NODISCARD enum tally_err restore_unlock(const char *key_file, struct tally_diag *diag);
/* Rotates the key of --restore to that of `new_file`, in the ledger of the context in `folder`,
 * unless an earlier run did. `is_new`: no earlier run had that key. It unsets the variables
 * that may belong to another ledger. Errors, printed: those of `tally key rotate`. */
TALLY_NODISCARD enum tally_err restore_rotate(struct cli *cli, const char *folder,
                                              const char *new_file, bool is_new);

#endif
