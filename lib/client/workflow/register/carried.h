/* carried - Finds the versions whose weights a new version's folder holds but does not load.
 *
 * Preference tuning saves its starting adapter in a subfolder. A version owns the primary
 * weights that no direct input contains (docs/spec/eligibility.md, "Weights"), so a stop of the
 * new version spares the starting one only if that is declared as an input. The search uses
 * unverified responses. One thread. */
#ifndef REGISTER_CARRIED_H
#define REGISTER_CARRIED_H

#include "client/workflow/register/origins.h"
#include "client/workflow/workflow.h"

/* Declare the carried versions of the same model as inputs in run->event, which
 * origins->version must equal. Warn of other weights that the version shares in part. A failed
 * search only causes a warning. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err carried_take(struct workflow_run *run,
                                            const struct origins *origins);
/* Only searches, without the folder, for a version of the same model that is no input although
 * a subfolder holds its weights. It cannot tell whether a server loads them. *ret_subject is
 * NULL if there is none. Errors, not reported: those of search_add(). */
TALLY_NODISCARD enum tally_err carried_find(struct workflow_run *run,
                                            const struct origins *origins,
                                            const char **ret_subject);
/* Declare the carried versions that an earlier attempt declared. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err carried_repeat(struct workflow_run *run,
                                              const struct event *prior);

#endif
