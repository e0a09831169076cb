/* confirm - The question that a person at a terminal answers before signing an event that
 * changes an approved version. One thread. */
#ifndef SUBMIT_CONFIRM_H
#define SUBMIT_CONFIRM_H

#include <tally/client.h>

#include "output/output.h"

/* Call it after the remarks of the dry run are printed. It asks nothing with --json, without a
 * terminal, or in a background job. Errors, reported: TALLY_E_SIGNERS if the answer is not
 * yes. */
TALLY_NODISCARD enum tally_err confirm_changes(struct output *output,
                                               const struct tally_ask_result *dry_run);

#endif
