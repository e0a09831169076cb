/* in_force - the policy in force, decoded.
 *
 * A cache of what the entries say at the time of a record: which version it is follows from
 * them and that time alone. One thread at a time. */
#ifndef STANDING_IN_FORCE_H
#define STANDING_IN_FORCE_H

#include "governance/authority/doubt.h"
#include "governance/policy/policy.h"
#include "governance/state/governance.h"

/* The grace period for withdrawn data under a policy that states none. */
static const uint64_t default_grace_ms = UINT64_C(30) * 24 * 60 * 60 * 1000;

struct in_force {
    struct arena *arena;
    uint64_t version; /* 0: none is in force */
    struct tally_hash digest;
    struct policy policy;
    uint64_t quorum_roles; /* roles that approve or publish policies: bits of its roles */
    uint64_t fields[2];    /* events that some rule with a FIELD clause names */
    uint64_t evidence[2];  /* the same of EVIDENCE clauses */
    uint64_t inputs[2];    /* and of BASE_OK and DATA_OK clauses */
    uint64_t states[2];    /* and of STATE clauses */
    /* Which version stands in for one that is in doubt: the last answer, and what was asked. */
    uint64_t asked, answer;
    uint32_t asked_thefts;
};

/* The policy that decides a record with this time is in *in_force. Errors: as entries. */
TALLY_NODISCARD enum tally_err in_force_find(const struct entries *entries,
                                             const struct governance *governance,
                                             uint64_t time_ms, struct in_force *in_force);
/* Its version alone. */
TALLY_NODISCARD enum tally_err in_force_version(const struct entries *entries, uint64_t time_ms,
                                                uint64_t *ret_version);
/* Its grace period for withdrawn data. */
TALLY_NODISCARD enum tally_err in_force_grace(const struct entries *entries, uint64_t time_ms,
                                              uint64_t *ret_grace_ms);
/* The version that holds in the place of *version: that one, unless it is in doubt. Then the
 * newest before it that is not, or the first one. */
TALLY_NODISCARD enum tally_err in_force_stand_in(const struct entries *entries,
                                                 const struct doubts *doubts,
                                                 uint64_t *version);
/* Was this version published by signatures that do not count? */
TALLY_NODISCARD enum tally_err in_force_doubt(const struct entries *entries,
                                              const struct doubts *doubts, uint64_t version,
                                              bool *ret_in_doubt);

#endif
