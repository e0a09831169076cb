/* in_force - Finds the policy in force at a given time and caches its decoded form.
 *
 * The version in force depends only on the state entries and on the record's time, never on the
 * contents of the cache. A struct in_force may be used by one thread at a time. */
#ifndef STANDING_IN_FORCE_H
#define STANDING_IN_FORCE_H

#include "governance/authority/compromise.h"
#include "governance/policy/policy.h"
#include "governance/state/governance.h"

/* The grace period for withdrawn data under a policy that states none. */
static const uint64_t default_grace_ms = UINT64_C(30) * 24 * 60 * 60 * 1000;

enum { POLICIES_BACK_MAX = 64 }; /* versions that a search for an unaffected policy reads */

/* The facts that are gathered only if a clause needs them. */
enum {
    ASKS_FIELDS = 1,
    ASKS_EVIDENCE = 2,
    ASKS_INPUTS = 4,
    ASKS_LICENCES = 8,
    ASKS_STATES = 16,
    ASKS_CLASSES = 32
};

struct in_force {
    struct arena *arena;
    uint64_t version; /* 0: none is in force */
    struct tally_hash digest;
    struct policy policy;
    uint64_t quorum_roles;             /* role bits that may approve, or publish policies */
    uint8_t asks[POLICY_EVENTS_COUNT]; /* for each event type, a set of ASKS_* */
    /* The arguments and the result of the last call of in_force_stand_in(). */
    uint64_t asked, answer;
    uint32_t asked_key_compromises;
    struct other_policy *others; /* the cache of rules/people/retrial.c, in `arena` */
};

/* Load the policy that decides a record with this time into *in_force. Errors: those of the
 * entries. */
TALLY_NODISCARD enum tally_err in_force_find(const struct entries *entries,
                                             const struct governance *governance,
                                             uint64_t time_ms, struct in_force *in_force);
/* Load any version but 0 into *in_force, whose arena must be set and is not reset. */
TALLY_NODISCARD enum tally_err in_force_load(const struct entries *entries, uint64_t version,
                                             struct in_force *in_force);
/* Find only the version of that policy. */
TALLY_NODISCARD enum tally_err in_force_version(const struct entries *entries, uint64_t time_ms,
                                                uint64_t *ret_version);
/* Decode the policy with this version into the arena of the entries, without a cache. */
TALLY_NODISCARD enum tally_err in_force_decode(const struct entries *entries, uint64_t version,
                                               struct policy *ret_policy);
/* Find the grace period for withdrawn data of the policy in force. */
TALLY_NODISCARD enum tally_err in_force_grace(const struct entries *entries, uint64_t time_ms,
                                              uint64_t *ret_grace_ms);
/* If policy *version depends on a compromised key, replace it with the newest earlier version
 * that does not, or else with the first version. */
TALLY_NODISCARD enum tally_err in_force_stand_in(const struct entries *entries,
                                                 const struct compromises *compromises,
                                                 uint64_t *version);
/* Does the publication of this policy version depend on a compromised key? */
TALLY_NODISCARD enum tally_err in_force_compromise(const struct entries *entries,
                                                   const struct compromises *compromises,
                                                   uint64_t version, bool *ret_compromised);

/* Find the version in force at this time if no key were compromised; 0: none. */
TALLY_NODISCARD enum tally_err in_force_scheduled(const struct entries *entries,
                                                  const struct governance *governance,
                                                  uint64_t time_ms, uint64_t *ret_version);

#endif
