/* base/trap - Runs a function so that a failed assertion, or an overrun of the work limit
 * (work.h), becomes an error.
 *
 * The function is left with longjmp(). The arenas that it has opened are then closed, so it
 * must not give one to an owner that outlives the failure, or to another thread. It may hold
 * any other resource only between trap_suspend() and trap_resume() (assert.h), as the store
 * does. The caller must discard whatever the function was changing. Traps can be nested, and
 * each thread has its own. */
#ifndef BASE_TRAP_H
#define BASE_TRAP_H

#include <tally/err.h>

#include "base/assert.h"

typedef enum tally_err trap_body(void *context);

/* Returns the result of `body`, or TALLY_E_FAULT with the cause in `diag` if it was left. */
TALLY_NODISCARD enum tally_err trap_run(trap_body *body, void *context,
                                        struct tally_diag *diag);

/* Make the traps of a server catch failed assertions, unless its environment has
 * TALLY_ASSERTIONS=abort. Call it before the first thread starts. */
void trap_setup_server(void);

#endif
