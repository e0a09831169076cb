/* confirm - The questions that a person at a terminal answers before signing an event. Nobody
 * is asked with --json, without a terminal, or in a background job. One thread. */
#ifndef SUBMIT_CONFIRM_H
#define SUBMIT_CONFIRM_H

#include <tally/client.h>

#include "output/output.h"

bool confirm_can_ask(const struct output *output);
/* Ask for a number from 1 to `max`, and return 0 for any other answer. A person must be able to
 * answer. */
size_t confirm_number(const struct output *output, const char *question, size_t max);

/* Let a workflow ask its questions, if a person can answer. `context` reports to `output`. */
void confirm_offer(const struct output *output, struct command_context *context);

/* Ask about an event that changes an approved version. Call it after the remarks of the dry run
 * are printed. Errors, reported: TALLY_E_SIGNERS if the answer is not yes. */
TALLY_NODISCARD enum tally_err confirm_changes(struct output *output,
                                               const struct tally_ask_result *dry_run);

#endif
