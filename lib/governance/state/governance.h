/* governance - Stores the ledger-wide governance state and the published policies (entry.h).
 *
 *   key                      value
 *   'g'                      struct governance
 *   'g' version u64          digest (32), the encoded policy of that version
 *   'y' 'p' version u64      struct policy_note: a summary without the policy's rules */
#ifndef ENTRY_GOVERNANCE_H
#define ENTRY_GOVERNANCE_H

#include "governance/state/entry.h"

/* The feature level, the newest policy, and counters that affect every event. */
struct governance {
    uint32_t level;           /* feature level of the next record: formats/event/level.h */
    uint32_t incidents[5];    /* open incidents, by Severity */
    uint32_t unreviewed;      /* emergencies that are not reviewed */
    uint32_t holds;           /* holds that are not released, even if expired */
    uint32_t lines;           /* key rotation chains allocated so far */
    uint32_t key_compromises; /* reports of a compromised key so far */
    uint64_t
        compromised_from;  /* first record that a compromised key may have signed; 0: none */
    uint64_t newest;       /* version; 0: no policy was published */
    uint64_t effective_ms; /* ledger time at which the newest policy takes effect */
    uint64_t config;       /* version of the Config in force */
    uint64_t members;      /* version of the Config that last changed the members */
    struct tally_hash digest, previous; /* of the newest and of the one before; zeros: none */
    struct {
        uint64_t index; /* its record, and thus the size of its snapshot; 0: there is none */
        struct tally_hash event;
    } recovery;          /* the newest ledger.recovered event, until it is acknowledged */
    uint64_t test_links; /* possible connections of test data to older stops so far */
};
/* A missing value is TALLY_E_CORRUPT, because genesis stores it. */
TALLY_NODISCARD enum tally_err governance_get(const struct entries *entries,
                                              struct governance *ret_governance);
TALLY_NODISCARD enum tally_err governance_put(const struct entries *entries,
                                              const struct governance *governance);

/* Read the encoded policy of this version and its digest. A missing version is
 * TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err policy_get(const struct entries *entries, uint64_t version,
                                          struct tally_hash *ret_digest,
                                          struct bytes *ret_policy);
/* The facts about a policy that are available without decoding it. */
struct policy_note {
    uint64_t index; /* the record that published it */
    struct tally_hash digest;
    uint64_t keep_withdrawn_ms; /* struct policy */
    /* From feature level 7 on, a pending version can be replaced, and never takes effect. */
    uint64_t replaced;          /* the number of such versions directly before this one */
    uint64_t replaced_at_start; /* the number of those before the first that was not */
    uint64_t unchanged_for;     /* of a cancellation: records since its rules were published */
    uint64_t replaced_ms; /* when the version directly before it was due, if it replaced that */
    uint64_t
        restored; /* of a forged policy: the replaced version that stands in for it; or 0 */
};
TALLY_NODISCARD enum tally_err policy_put(const struct entries *entries, uint64_t version,
                                          const struct policy_note *note, struct bytes policy);
TALLY_NODISCARD enum tally_err policy_note_put(const struct entries *entries, uint64_t version,
                                               const struct policy_note *note);
/* A missing version is TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err policy_note_get(const struct entries *entries, uint64_t version,
                                               struct policy_note *ret_note);

#endif
