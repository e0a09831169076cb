/* delegation - Stores the delegations of each service or robot (entry.h).
 *
 *   key            value
 *   'D' principal  struct delegations
 *
 * The giver is not stored. It is the principal's responsible person, because the list is
 * emptied when that person changes. No answer reads these entries, so status proofs do not hold
 * them. */
#ifndef STATE_DELEGATION_H
#define STATE_DELEGATION_H

#include "formats/event/delegation.h"
#include "governance/state/entry.h"

struct delegation {
    struct tally_hash event; /* the delegation.granted event */
    uint64_t index;          /* its record */
    struct event_delegation terms;
};

/* Those that are not revoked, oldest first. Some may have expired. */
struct delegations {
    uint32_t count;
    struct delegation items[DELEGATIONS_MAX];
};

/* `service` is principal/<id>. */
TALLY_NODISCARD enum tally_err delegations_get(const struct entries *entries,
                                               const char *service,
                                               struct delegations *ret_delegations);
TALLY_NODISCARD enum tally_err delegations_put(const struct entries *entries,
                                               const char *service,
                                               const struct delegations *delegations);

#endif
