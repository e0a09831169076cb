/* same_weights - Warns of a new version whose weights belong to a base or to another model.
 *
 * Findings attach to weights, so a failure or a stop of such a version concerns everything else
 * that has them (docs/spec/eligibility.md, "Weights"). The search uses unverified
 * responses, and changes nothing in the event. One thread. */
#ifndef REGISTER_SAME_WEIGHTS_H
#define REGISTER_SAME_WEIGHTS_H

#include "client/workflow/workflow.h"

/* Call it when the version's event is complete. It asks a person if the context can. Errors,
 * reported: TALLY_E_INVALID if the hashes disprove an input (known_weights.h), TALLY_E_SIGNERS
 * if the answer is not yes. A failed search only causes a warning. */
TALLY_NODISCARD enum tally_err same_weights_tell(struct workflow_run *run);

#endif
