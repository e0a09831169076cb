/* same_weights - explains an unknown folder by a registered version that has its weights.
 *
 * No verdict rests on the result. One thread for each client. */
#ifndef WORKFLOW_SAME_WEIGHTS_H
#define WORKFLOW_SAME_WEIGHTS_H

#include <tally/eligibility.h>

#include "workflow/cluster.h"

/* tally_client_same_weights() of any cluster. */
TALLY_NODISCARD enum tally_err same_weights_find(struct cluster cluster,
                                                 const char *environment, const char *directory,
                                                 const struct tally_manifest *manifest,
                                                 struct tally_same_weights *ret_same,
                                                 struct tally_diag *diag);

#endif
