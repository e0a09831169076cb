/* policy_admins - Tracks the policy administrators: the people who can publish a policy.
 *
 * For each role, a roster lists the people who hold it with a scope that covers policies.
 * Granting and revoking roles updates the rosters. To prevent a lock-out, the rules check that
 * the people on the rosters could publish the next policy. Roles with an expiry time are
 * ignored in that check, because they end without an event that could be denied. */
#ifndef AUTHORITY_POLICY_ADMINS_H
#define AUTHORITY_POLICY_ADMINS_H

#include "governance/authority/in_force.h"
#include "governance/authority/person.h"

/* Update the role's roster after the principal gained or lost the role. A full roster drops its
 * oldest person, who from feature level 7 on moves to the role's earlier holders. */
TALLY_NODISCARD enum tally_err policy_admins_keep(const struct entries *entries, uint32_t level,
                                                  const char *subject,
                                                  const struct principal *principal,
                                                  struct bytes role);
/* Count the people who hold the admin role without a scope at this time. */
TALLY_NODISCARD enum tally_err policy_admins_count_admin_role(
    const struct entries *entries, const struct compromises *compromises, uint64_t time_ms,
    uint32_t *ret_count);
/* Does the principal hold a role that takes part in publishing a policy? */
bool policy_admins_has(const struct in_force *policy, const struct principal *principal);
/* The same under the policy with the version `newest`; false if that policy is in force. */
TALLY_NODISCARD enum tally_err policy_admins_has_pending(const struct entries *entries,
                                                         const struct in_force *in_force,
                                                         uint64_t newest,
                                                         const struct principal *principal,
                                                         bool *ret_has);

/* A change to a principal that is being considered: an event and its record index. */
struct policy_admins_change {
    const struct event *event;
    uint64_t index;
};
/* Could the next policy be published under `policy` (NULL: none is in force), using only roles
 * that do not expire? If `change` is not NULL, answer as if it had been applied. */
TALLY_NODISCARD enum tally_err policy_admins_could_publish(
    const struct entries *entries, const struct compromises *compromises,
    const struct policy *policy, const struct policy_admins_change *change, bool *ret_could);
/* The stricter test of feature level 7 (policy_renewal.h), from ledger time `time_ms` on. */
TALLY_NODISCARD enum tally_err
policy_admins_can_renew(const struct entries *entries, const struct compromises *compromises,
                        const struct policy *policy, const struct policy_admins_change *change,
                        uint64_t time_ms, bool *ret_can);

#endif
