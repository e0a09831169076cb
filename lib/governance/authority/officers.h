/* officers - the persons who can publish policies.
 *
 * Each role has a roster of persons who have it where policies are, kept when roles are granted
 * and revoked. The policy is asked whether those on the rosters could publish the next one.
 * Roles that expire do not count for that: time would take them away, and nobody could deny
 * it. */
#ifndef STANDING_OFFICERS_H
#define STANDING_OFFICERS_H

#include "governance/authority/in_force.h"
#include "governance/authority/person.h"

/* This principal has the role, or has it no longer. */
TALLY_NODISCARD enum tally_err officers_keep(const struct entries *entries, const char *subject,
                                             const struct principal *principal,
                                             struct bytes role);
/* How many persons are admins of everything at this time? */
TALLY_NODISCARD enum tally_err officers_admins(const struct entries *entries,
                                               const struct doubts *doubts, uint64_t time_ms,
                                               uint32_t *ret_count);
/* Is the principal one who can publish, as far as its roles go? */
bool officers_has(const struct in_force *in_force, const struct principal *principal);

/* An event that changes its principal, to be tried: record `index`. */
struct officers_change {
    const struct event *event;
    uint64_t index;
};
/* Could a next version be published under this policy (NULL: while there is none), by roles
 * that do not expire? After `change`, if it is not NULL. */
TALLY_NODISCARD enum tally_err officers_could_publish(const struct entries *entries,
                                                      const struct doubts *doubts,
                                                      const struct policy *policy,
                                                      const struct officers_change *change,
                                                      bool *ret_could);

#endif
