/* submit_ask - Checks an event's preconditions with a dry run before it is signed. */
#ifndef SUBMIT_SUBMIT_ASK_H
#define SUBMIT_SUBMIT_ASK_H

#include "submit/submit.h"

/* Asks the cluster to evaluate submit->pending. Prints and returns TALLY_E_DENIED if only a
 * precondition would fail and --record-denial is not given. Every other outcome returns
 * TALLY_OK, because an older node does not support the request and the append itself reports
 * other problems. */
TALLY_NODISCARD enum tally_err submit_ask(struct submit *submit);

#endif
