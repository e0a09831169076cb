/* same_weights - Warns of a new version whose weights belong to a base or to another model.
 *
 * Findings attach to weights, so a failure or a stop of such a version concerns everything else
 * that has them (docs/spec/eligibility.md, "Weights"). The search uses unverified
 * responses, and changes nothing in the event. One thread. */
#ifndef REGISTER_SAME_WEIGHTS_H
#define REGISTER_SAME_WEIGHTS_H

#include "client/workflow/register/origins.h"
#include "client/workflow/workflow.h"

/* Call it when the version's event is complete. It asks a person if the context can. Errors,
 * reported: TALLY_E_INVALID if the hashes disprove an input (known_weights.h), TALLY_E_SIGNERS
 * if the answer is not yes. A failed search only causes a warning. For an event that the caller
 * has built, give `ret_refusal`. A disproved input then causes a warning, and sets it to the
 * text of the error, in the run's arena. */
TALLY_NODISCARD enum tally_err same_weights_tell(struct workflow_run *run,
                                                 const char **ret_refusal);
/* Only searches for a disproved input. *ret_refusal is that text, in the arena of `origins`, or
 * NULL. Errors, not reported: those of known_weights.h. */
TALLY_NODISCARD enum tally_err same_weights_disprove(const struct origins *origins,
                                                     const char **ret_refusal);

#endif
