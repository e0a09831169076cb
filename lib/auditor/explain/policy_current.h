/* policy_current - Reads the policy in force, and verifies that it is.
 *
 * A node supplies the rules. A status proof has the digest of the policy in force, so with a
 * trust file a node cannot pass off other rules, such as those of an earlier or a pending
 * version. One thread for each client. */
#ifndef EXPLAIN_POLICY_CURRENT_H
#define EXPLAIN_POLICY_CURRENT_H

#include "client/read/history.h"
#include "program/region.h"

struct policy_current {
    struct history_policy in_force;
    const char *unverified; /* why there is no proof, as a clause; NULL if there is one */
};

/* `trust_file` may be NULL. The result lives in the region. Errors: those of history_policy();
 * TALLY_E_PROOF if the node's rules contradict the proof. */
TALLY_NODISCARD enum tally_err policy_current_read(struct cluster cluster,
                                                   const char *trust_file,
                                                   struct region *region,
                                                   struct policy_current *ret_current,
                                                   struct tally_diag *diag);

#endif
