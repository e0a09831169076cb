/* same_weights - Finds a registered version that has the same weights as an unknown folder.
 *
 * The result only explains an answer; no verdict depends on it. One thread for each client. */
#ifndef REGISTER_SAME_WEIGHTS_H
#define REGISTER_SAME_WEIGHTS_H

#include <tally/eligibility.h>

#include "client/read/cluster.h"

/* Like tally_client_same_weights(), through a struct cluster. */
TALLY_NODISCARD enum tally_err same_weights_find(struct cluster cluster,
                                                 const char *environment, const char *directory,
                                                 const struct tally_manifest *manifest,
                                                 struct tally_same_weights *ret_same,
                                                 struct tally_diag *diag);

#endif
