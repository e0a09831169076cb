/* governance - what counts for all events, and the policies that were published, as they are
 * kept (entry.h).
 *
 *   key                      value
 *   'g'                      struct governance
 *   'g' version u64          digest (32), the encoded policy of that version
 *   'y' 'p' version u64      struct policy_note: the same without the policy's text */
#ifndef ENTRY_GOVERNANCE_H
#define ENTRY_GOVERNANCE_H

#include "governance/state/entry.h"

/* The newest policy, and how many there are of what counts for all events. */
struct governance {
    uint32_t level;        /* feature level of the next record: event/level.h */
    uint32_t incidents[5]; /* open ones, by Severity */
    uint32_t unreviewed;   /* emergencies */
    uint32_t holds;        /* not released, expired or not */
    uint32_t lines;        /* of keys; given out so far */
    uint32_t thefts;       /* so often a key was said to be stolen */
    uint64_t doubt_from;   /* the first record that a stolen key may have signed; 0: none was */
    uint64_t newest;       /* version; 0: no policy was published */
    uint64_t effective_ms; /* ledger time from which on the newest is in force */
    uint64_t config;       /* version of the Config in force */
    uint64_t members;      /* version of the one that changed the members last */
    struct tally_hash digest, previous; /* of the newest and of the one before; zeros: none */
};
/* TALLY_E_CORRUPT also when there is none: genesis puts it. */
TALLY_NODISCARD enum tally_err governance_get(const struct entries *entries,
                                              struct governance *ret_governance);
TALLY_NODISCARD enum tally_err governance_put(const struct entries *entries,
                                              const struct governance *governance);

/* The policy of this version, encoded, and its digest. TALLY_E_CORRUPT also when there is
 * none. */
TALLY_NODISCARD enum tally_err policy_get(const struct entries *entries, uint64_t version,
                                          struct tally_hash *ret_digest,
                                          struct bytes *ret_policy);
/* What is asked of a policy that needs not be decoded for it. */
struct policy_note {
    uint64_t index; /* the record that published it */
    struct tally_hash digest;
    uint64_t keep_withdrawn_ms; /* struct policy */
};
TALLY_NODISCARD enum tally_err policy_put(const struct entries *entries, uint64_t version,
                                          const struct policy_note *note, struct bytes policy);
/* TALLY_E_CORRUPT also when there is none. */
TALLY_NODISCARD enum tally_err policy_note_get(const struct entries *entries, uint64_t version,
                                               struct policy_note *ret_note);

#endif
