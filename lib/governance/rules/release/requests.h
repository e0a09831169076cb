/* requests - Determines whether an approval request is still open.
 *
 * The rules and the list of pending requests both ask it. From feature level 5 on, a version
 * has at most one open request for an environment: the one that its stage names. Errors and
 * threads are as in govern.h. */
#ifndef GOVERN_REQUESTS_H
#define GOVERN_REQUESTS_H

#include "governance/rules/govern.h"

/* If several apply, the first one is reported. */
enum request_end {
    REQUEST_END_NONE,       /* it is open */
    REQUEST_END_CLOSED,     /* it was rejected, withdrawn or used */
    REQUEST_END_SUPERSEDED, /* by a newer request, approval, withdrawal or rejection */
    REQUEST_END_EXPIRED,
    REQUEST_END_POLICY, /* the policy in force was published after it */
};

/* Judge a request of `version` at govern->time_ms, under govern->policy and this feature
 * level. The results that it lists are not examined. */
TALLY_NODISCARD enum tally_err requests_end(const struct govern *govern, uint32_t level,
                                            const char *version, const struct request *request,
                                            enum request_end *ret_end);
/* Is this the digest of the policy in force, or zeros while none is? */
bool requests_policy_same(const struct govern *govern, const struct tally_hash *digest);

#endif
