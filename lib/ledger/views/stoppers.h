/* stoppers - Finds the stops that the present people could not record under a policy.
 *
 * It asks policy_decide() about the best case, in which everybody signs who could help. Clauses
 * about anything but roles and signatures are assumed to be in the signers' favour. Emergencies
 * and the root keys are not considered. Pure and thread-safe. */
#ifndef VIEWS_STOPPERS_H
#define VIEWS_STOPPERS_H

#include "governance/policy/policy_decide.h"
#include "governance/state/people.h"

/* A principal who has a key and is not suspended. */
struct stopper {
    struct policy_person person; /* without its `roles` */
    uint32_t roles_count;
    const struct held_role *roles;
};

enum { STOPPERS_MODELS_MAX = 1024 }; /* that are judged one by one */

struct stoppers {
    struct arena *arena; /* holds the lists and the results */
    uint32_t count;
    struct stopper *items;
    struct names models; /* model/<name>; needed only if stoppers_need_models() */
};

/* Add a principal, unless it cannot sign. `id` and the principal's texts are borrowed. Errors:
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stoppers_add(struct stoppers *stoppers, const char *id,
                                            const struct principal *principal);
/* Does a role or a rule tell models apart? */
bool stoppers_need_models(const struct stoppers *stoppers, const struct policy *policy);
/* Fill `to` with those who have the roles `wanted` over a subject (NULL: over anything) at this
 * time, and with some who have none. Of people whom the policy cannot tell apart, it takes only
 * as many as a clause can ask for. Returns false if they do not all fit. */
bool stoppers_select(const struct stoppers *stoppers, const struct policy *policy,
                     uint64_t wanted, const char *subject, uint64_t time_ms,
                     struct policy_person to[POLICY_PERSONS_MAX], uint32_t *ret_count);

/* List those who could put some base in quarantine without another signer. `policy` is NULL if
 * none is in force. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stoppers_of_bases(const struct stoppers *stoppers,
                                                 const struct policy *policy, uint64_t time_ms,
                                                 struct names *ret_ids);

enum { STOP_KINDS = 11 };

struct stop_gap {
    const char *command; /* that records the stop, such as "revoke" */
    uint32_t cases;   /* models, tiers and the like in which nobody can; 0: there is no gap */
    const char *text; /* "nobody can revoke a version: ..."; NULL without a gap */
};

/* Judge each kind of stop, with the roles at `time_ms`. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stoppers_gaps(const struct stoppers *stoppers,
                                             const struct policy *policy, uint64_t time_ms,
                                             struct stop_gap ret_gaps[STOP_KINDS]);

#endif
