/* restored_tokens - Makes the tokens from before a restore wait for the operator, because a
 * token file from a backup lacks the later revocations.
 *
 * The restore leaves an empty file in the server's state folder, whose modification time is
 * that of the restore. The operator's confirmation removes the file. Thread-safe. */
#ifndef SERVE_RESTORED_TOKENS_H
#define SERVE_RESTORED_TOKENS_H

#include <tally/err.h>

#include "server/api/caller.h"

/* Errors of both: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err restored_tokens_hold(const char *state, struct tally_diag *diag);
TALLY_NODISCARD enum tally_err restored_tokens_confirm(const char *state,
                                                       struct tally_diag *diag);
/* Applies caller_await_operator() if the caller's token has full access and waits. `state` may
 * be NULL. */
void restored_tokens_apply(const char *state, struct caller *caller);

#endif
