/* submit_ask - Checks an event's preconditions and finds its effects with a dry run, before it
 * is signed. */
#ifndef SUBMIT_SUBMIT_ASK_H
#define SUBMIT_SUBMIT_ASK_H

#include "submit/submit.h"

/* Asks the cluster to evaluate submit->pending. Prints and returns TALLY_E_DENIED if only a
 * precondition would fail and --record-denial is not given. Every other outcome returns
 * TALLY_OK, because an older node does not support the request and the append itself reports
 * other problems.
 *
 * With options.dry_run, it prints the result and returns that of preview_status(), or the
 * reported error of the request. */
TALLY_NODISCARD enum tally_err submit_ask(struct submit *submit);
/* Prints the effects of an event that is expected to be allowed, unless there are none. */
void submit_print_effects(struct submit *submit);
/* Corrects submit->effects if the dry run failed or the record has another decision. Errors,
 * reported: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err submit_settle_effects(struct submit *submit,
                                                     const struct tally_outcome *outcome);

#endif
