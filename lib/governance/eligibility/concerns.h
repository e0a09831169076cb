/* concerns - Collects the findings that currently apply to a version or a run, and the reasons
 * for a "no" that follow from them. Results live in the inquiry's arena; errors are those of
 * the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_CONCERNS_H
#define GOVERNANCE_ELIGIBILITY_CONCERNS_H

#include "governance/eligibility/evidence.h"

/* In the order of their precedence; docs/reference/eligibility.md defines them. */
enum reason {
    REASON_UNKNOWN,
    REASON_REVOKED,
    REASON_QUARANTINED,
    REASON_INPUT_REVOKED,
    REASON_INPUT_QUARANTINED,
    REASON_DATA_QUARANTINED,
    REASON_DATA_WITHDRAWN,
    REASON_EVALUATION_FAILED,
    REASON_RETIRED,
    REASON_NOT_APPROVED,
    REASON_APPROVAL_EXPIRED,
    REASON_KEY_COMPROMISED,
    REASON_EVIDENCE_RETRACTED,
    REASON_MODEL_ARCHIVED,
    REASON_OTHER_BASE,
    REASON_WARNING,
    REASON_NONE,
};
/* Sets of reasons are bits. */
#define REASON(name) (UINT32_C(1) << REASON_##name)
/* The reason of a set that takes precedence; REASON_NONE if the set is empty. */
static inline enum reason reason_first(uint32_t reasons)
{
    return reasons == 0 ? REASON_NONE : (enum reason)__builtin_ctz(reasons);
}

/* A finding that has not ended, and the item of the provenance that it is about. */
struct concern {
    const struct finding *finding;
    const struct provenance_item *item;
    enum reason reason; /* if the finding counts; REASON_NONE: it is only a warning */
    bool binding;
    bool spares_served; /* a withdrawal that was overridden for artifacts that had served */
    /* A failure or a rejection of another artifact that is not known to behave the same. Such
     * a failure is never binding. */
    bool of_other_behaviour;
    struct remedy remedy; /* of a failure */
};

struct concerns {
    struct provenance provenance;
    uint32_t count;
    struct concern *items;
    bool cleared; /* a pass cleared a failure, which other clauses might not allow */
};
/* The registration need not be stored yet. */
TALLY_NODISCARD enum tally_err concerns_find(struct inquiry *inquiry, const char *subject,
                                             const struct registration *registration,
                                             struct concerns *ret_concerns);
/* The same for a version with an approval, whose clauses decide which passes clear failures. */
TALLY_NODISCARD enum tally_err concerns_find_for(struct inquiry *inquiry, const char *subject,
                                                 const struct registration *registration,
                                                 const struct terms *terms,
                                                 struct concerns *ret_concerns);

/* Is it in effect at this time? Only a withdrawal can have a date in the future. */
static inline bool concern_in_effect(const struct concern *concern, uint64_t time_ms)
{
    return concern->finding->effective_ms <= time_ms;
}
/* The reasons of all concerns that are in effect, or only of the binding ones. */
uint32_t concerns_reasons(const struct concerns *concerns, uint64_t time_ms, bool binding_only);
/* Describe the concern, as in "base/llama, which it is built from, is revoked (record 12)". */
const char *concern_text(struct inquiry *inquiry, const struct concerns *concerns,
                         const struct concern *concern);

#endif
