/* finding - Defines a finding: a stored adverse fact about weights or data, with the authority
 * of its signers. Lists of findings are stored inside other entries (content.h,
 * registration.h). */
#ifndef GOVERNANCE_STATE_FINDING_H
#define GOVERNANCE_STATE_FINDING_H

#include "governance/state/auth_chain.h"
#include "governance/state/value.h"

/* A set of record indexes, in ascending order. */
struct indexes {
    uint32_t count;
    uint64_t *items;
};
bool indexes_have(const struct indexes *indexes, uint64_t index);
/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err indexes_add(struct arena *arena, struct indexes *indexes,
                                           uint64_t index);
void indexes_remove(struct indexes *indexes, uint64_t index);
void value_indexes(struct codec *codec, struct indexes *indexes);

/* The merged authorisation chains of some records (authority/grounds.h). */
struct grounds {
    uint32_t count;
    struct auth_chain_item *items;
};
void value_grounds(struct codec *codec, struct grounds *grounds);

/* The subjects against which the signers of an event could have recorded it. Of the scopes that
 * contain a subject, the longest one decides; without one the subject is not covered. */
struct authority {
    uint32_t count;
    struct authority_scope {
        const char *prefix; /* first segments of subjects; "": all subjects */
        bool covered;
    } *scopes;
};
bool authority_covers(const struct authority *authority, const char *subject);
/* Does `wider` cover every subject that `narrower` covers? */
bool authority_includes(const struct authority *wider, const struct authority *narrower);
/* Make `to` cover the subjects of `other` too. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err authority_widen(struct arena *arena, struct authority *to,
                                               const struct authority *other);
void value_authority(struct codec *codec, struct authority *authority);

/* The values are stored. eligibility/adverse.h has the effect and the reach of each kind. */
enum finding_kind {
    FINDING_REVOCATION = 1, /* from feature level 9 on, detail: EndCause or BaseStatus */
    /* label: the environment to which an emergency limits it, or "". From feature level 9 on,
     * detail: QuarantineCause. */
    FINDING_QUARANTINE,
    FINDING_WITHDRAWAL,
    FINDING_FAILURE,     /* detail: enum policy_evidence_kind; label: the suite */
    FINDING_ADVISORY,    /* about a base */
    FINDING_DEPRECATION, /* of a base or a version */
    FINDING_ASSESSMENT,  /* detail: RiskTier */
    FINDING_REJECTION,   /* detail: RejectionCause; label: the environment */
    FINDING_ROLLBACK,    /* detail: DeploymentFault */
    FINDING_BREACH,      /* detail: MonitoringKind; label: the missed threshold, or "" */
    FINDING_INCIDENT,    /* label: the subject that it is about */
    /* From feature level 5 on; label: the environment. It also closes the requests of versions
     * with the same behaviour and stops their recipes. */
    FINDING_APPROVAL_WITHDRAWN,
    FINDING_RETIREMENT, /* from feature level 6 on; detail: EndCause */
    /* From feature level 9 on; detail: DeploymentFault; label: the environment. Its authority
     * covers either all subjects or only its own endpoint. */
    FINDING_STOPPING_ROLLBACK,
    FINDING_KIND_LAST = FINDING_STOPPING_ROLLBACK,
};

/* A release, retraction, override or vote. It stays stored beside its finding, because it stops
 * counting if its signer's key turns out to be compromised. */
struct ending {
    enum ending_extent {
        ENDING_ENTIRELY,
        ENDING_FOR_SERVED, /* a withdrawal: for artifacts that had served before it */
        ENDING_FOR_VERSION,
        ENDING_IN_SCOPE, /* a release with less authority than its quarantine */
    } extent;
    uint64_t index;             /* of its record */
    const char *version;        /* ENDING_FOR_VERSION; otherwise "" */
    struct authority authority; /* ENDING_IN_SCOPE */
};

/* Strings are never NULL. */
struct finding {
    enum finding_kind kind;
    uint8_t detail;
    bool personal;        /* never stored: it replaces only findings of the same actor */
    uint64_t index;       /* of its record */
    uint64_t first_index; /* the first record that it has replaced, or 0 */
    const char *subject, *actor, *label;
    struct tally_hash root;        /* FAILURE, BREACH and a rollback: the artifact */
    struct tally_hash restored;    /* STOPPING_ROLLBACK: the artifact that is live again */
    struct tally_hash test_digest; /* FAILURE; zeros for an attestation */
    const char *miss; /* FAILURE: the threshold that it missed, as text; "": it was typed */
    bool yields;      /* FAILURE, from level 6 on: to an older pass of another behaviour */
    uint64_t effective_ms, grace_ms; /* WITHDRAWAL */
    struct authority authority;
    uint32_t endings_count;
    struct ending *endings;
};

/* The record since which it has stood without interruption. */
static inline uint64_t finding_since(const struct finding *finding)
{
    return finding->first_index != 0 ? finding->first_index : finding->index;
}
/* Only these kinds can have a `first_index`. */
static inline bool finding_is_replaceable(const struct finding *finding)
{
    return finding->kind == FINDING_REVOCATION || finding->kind == FINDING_QUARANTINE;
}
static inline bool finding_is_rollback(const struct finding *finding)
{
    return finding->kind == FINDING_ROLLBACK || finding->kind == FINDING_STOPPING_ROLLBACK;
}
/* Is it the quarantine or the withdrawal of a data set? */
bool finding_stops_data_set(const struct finding *finding);
/* Is it of a kind that summaries cover (finding_summary.h)? */
bool finding_is_summarised(const struct finding *finding);

/* In the order of their records. */
struct findings {
    uint32_t count;
    struct finding *items;
};
/* The finding of this record, or NULL. */
struct finding *findings_at(const struct findings *findings, uint64_t index);
/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err findings_add(struct arena *arena, struct findings *findings,
                                            const struct finding *finding);
/* Merge other findings into a copy of the list. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err findings_merge(struct arena *arena, struct findings *findings,
                                              struct findings others);
void findings_remove(struct findings *findings, uint32_t position);
void value_findings(struct codec *codec, struct findings *findings);

/* Stores the artifact of each stopping rollback, through which an override finds its finding.
 *
 *   key                 value
 *   'H' 'r' record u64  the manifest root
 *
 * No answer reads the entries. The root is zeros for any other record. */
TALLY_NODISCARD enum tally_err rolled_back_get(const struct entries *entries, uint64_t index,
                                               struct tally_hash *ret_root);
TALLY_NODISCARD enum tally_err rolled_back_put(const struct entries *entries, uint64_t index,
                                               const struct tally_hash *root);

/* Stores the period that each monitoring breach is about.
 *
 *   key                 value
 *   'H' 'b' record u64  struct period of the breach that this record reported
 *   'H' 'u'             struct period of every breach that was recorded below level 5
 *
 * The entries exist only from level 5 on. No answer reads them, so status proofs do not
 * hold them. */

struct period {
    uint64_t start_ms, end_ms;
};

/* Read the period of the breach with this record index. */
TALLY_NODISCARD enum tally_err period_get(const struct entries *entries, uint64_t index,
                                          struct period *ret_period);
TALLY_NODISCARD enum tally_err period_put(const struct entries *entries, uint64_t index,
                                          struct period period);
/* The ledger reaches level 5 at this time. The periods of earlier breaches were not
 * stored, so they count as lasting until now. */
TALLY_NODISCARD enum tally_err period_upgrade(const struct entries *entries, uint64_t time_ms);

#endif
