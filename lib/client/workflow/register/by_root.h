/* by_root - The reader of the options with which a program registers a version by its digests.
 *
 * docs/reference/python-api.md, "Ledger.register()", describes them. They become the artifact
 * that a caller of the HTTP API would send, so both record the same event. One thread. */
#ifndef REGISTER_BY_ROOT_H
#define REGISTER_BY_ROOT_H

#include "base/arena.h"
#include "client/command_context.h"

/* If `context` has the option "root", moves it and "weights", "secondary-weights", "behaviour"
 * and "pickle" from its options into context->remote. The new values live in `arena`. Errors,
 * reported: TALLY_E_INVALID and TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err by_root_take(struct command_context *context,
                                            struct arena *arena);

#endif
