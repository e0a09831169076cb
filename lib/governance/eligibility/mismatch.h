/* mismatch - Decides whether an endpoint serves something other than what was deployed there.
 *
 * 'tally status', and with it the console and the API, 'tally report live', the notifier and
 * the dry run all ask this function. It needs only the endpoint's items, so it applies at every
 * feature level. Pure; thread-safe. */
#ifndef GOVERNANCE_ELIGIBILITY_MISMATCH_H
#define GOVERNANCE_ELIGIBILITY_MISMATCH_H

#include <tally/eligibility.h>

#include "governance/state/serving.h"

/* Is `item` the observation of an artifact that is neither live at the endpoint nor being
 * rolled out there? `ever_deployed` says whether the endpoint has an allowed deployment.started
 * event. Without one, its users record only observations, and nothing is a mismatch. */
bool mismatch_is(const struct endpoint *endpoint, bool ever_deployed,
                 const struct served *item);

/* The type of the warning about a mismatch, and its text after the endpoint's name. */
#define MISMATCH_WARNING "not_deployed"
#define MISMATCH_TEXT    " serves this artifact, but it is not deployed there"

/* Add that warning to the answer for `item`, in `arena`. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err mismatch_warn(const char *endpoint, const struct served *item,
                                             struct arena *arena, struct tally_answer *answer);

#endif
