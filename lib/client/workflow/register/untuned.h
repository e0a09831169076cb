/* untuned - Tells the author of a new version if its files cannot be a working fine-tune.
 *
 * A review repeats the warnings from the stored documents. What it cannot see there is refused.
 * One thread. */
#ifndef REGISTER_UNTUNED_H
#define REGISTER_UNTUNED_H

#include "client/workflow/register/origins.h"
#include "client/workflow/workflow.h"

/* Check the adapters in the local folder of run->manifest, unless the event may be recorded
 * already. Errors, reported: those of adapter_values_check(). */
TALLY_NODISCARD enum tally_err untuned_check_values(struct workflow_run *run);

/* Warn if the adapter of origins->version changes nothing (idle_adapter.h). With `may_be_copy`,
 * also warn if its new weights are not loaded (unmerged.h). Errors, not reported: those of
 * search_add(). */
TALLY_NODISCARD enum tally_err untuned_tell(struct workflow_run *run,
                                            const struct origins *origins, bool may_be_copy);

#endif
