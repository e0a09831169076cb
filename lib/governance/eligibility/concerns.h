/* concerns - Collects the findings that currently apply to a version or a run, and the reasons
 * for a "no" that follow from them. Results live in the inquiry's arena; errors are those of
 * the entries. It also judges results by the clauses that an approval keeps. */
#ifndef ELIGIBILITY_CONCERNS_H
#define ELIGIBILITY_CONCERNS_H

#include "governance/eligibility/cause.h"
#include "governance/eligibility/current_findings.h"
#include "governance/eligibility/inquiry.h"
#include "governance/eligibility/provenance.h"
#include "governance/policy/policy_decide.h"
#include "governance/state/terms.h"

/* ---- evidence -------------------------------------------------------------------------- */

/* Judges results by the clauses that an approval keeps, from feature level 5 on.
 *
 * Every question here comes down to whether a clause counts a result. That is decided by
 * policy_evidence_read(), as it was before the approval; this module supplies its facts from
 * entries that a status proof can contain. docs/spec/eligibility.md defines the terms.
 * Results live in the inquiry's arena; errors are those of the entries. */

static inline bool result_may_pass(const struct result *result)
{
    return result->verdict == POLICY_VERDICT_PASSED || result->measured;
}
static inline bool result_same_suite(const struct result *a, const struct result *b)
{
    return a->kind == b->kind && bytes_equal(a->suite, b->suite);
}

/* The results of a version, in the order of their slots. */
struct evidence_results {
    uint32_t count;
    struct result *items;
};

/* One version and its approval. The pointers are borrowed. */
struct evidence {
    struct inquiry *inquiry;
    const struct provenance *provenance;
    const struct terms *terms; /* empty if there is no approval */
    struct names authors;
    uint64_t model; /* owning_subject_of() the version */
    struct evidence_results results;
    bool ignores_named; /* named authors do not count as authors */
};
/* Read the version's results. */
TALLY_NODISCARD enum tally_err evidence_open(struct inquiry *inquiry,
                                             const struct provenance *provenance,
                                             const struct terms *terms,
                                             struct evidence *ret_evidence);

/* Is principal/<id> or giver/<id> among the version's authors, including the named ones? */
bool evidence_is_author(const struct evidence *evidence, struct bytes party);
/* Does the clause count the version's result with this number, whatever its age? */
TALLY_NODISCARD enum tally_err evidence_counts(const struct evidence *evidence,
                                               const struct requirement *clause,
                                               uint32_t number, bool *ret_counts);

/* Compare that result with the thresholds of the clause. The outcome is THRESHOLD_MET if it is
 * no possible pass for the clause, if its own recorder retracted it, or if it depends on a
 * compromised key. */
TALLY_NODISCARD enum tally_err evidence_misses(const struct evidence *evidence,
                                               const struct requirement *clause,
                                               uint32_t number,
                                               struct threshold_miss *ret_miss);
/* Does a result that the clause counts take the place of one that misses a limit? */
TALLY_NODISCARD enum tally_err evidence_ends_miss(const struct evidence *evidence,
                                                  const struct requirement *clause,
                                                  uint32_t pass_number, uint32_t miss_number,
                                                  bool *ret_ends);

/* The outcome of a search for a pass that makes up for a failure or for a lost result. */
struct remedy {
    bool found;
    uint64_t replacement_index; /* of a lost result; from feature level 7 on, the oldest one */
    uint64_t refused_index;     /* if none is found, a newer pass that does not suffice; or 0 */
    bool by_author;       /* that pass does not suffice because an author is a party to it */
    bool on_stopped_data; /* or because its test data are in quarantine or withdrawn */
    bool impossible; /* a recipe counts only an author's pass, which cannot clear the failure */
    struct indexes passes; /* the passes that cleared a failure */
    bool by_older_pass;    /* they are of another behaviour, and may be older */
};
/* A clause that explains a refused pass, starting with "; "; or "". */
const char *remedy_text(struct inquiry *inquiry, const struct remedy *remedy);

/* Is there a replacement for a result that the approval depends on and that has stopped
 * counting? */
TALLY_NODISCARD enum tally_err evidence_replaces(const struct evidence *evidence,
                                                 const struct approval_pass *lost,
                                                 struct remedy *ret_remedy);

/* A pass of a failed test, and the artifact among whose results it was found. */
struct evidence_pass {
    const struct pass *pass;
    struct tally_hash root;
};

/* Compare a result's metrics with the thresholds of a clause, and with the baselines that the
 * terms keep for it. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err evidence_compare(const struct inquiry *inquiry,
                                                const struct terms *terms,
                                                const struct requirement *clause,
                                                struct policy_result result,
                                                struct threshold_miss *ret_miss);

/* Give the view the baselines that the terms keep for a clause. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err evidence_baselines(struct arena *arena,
                                                  const struct terms *terms,
                                                  const struct requirement *clause,
                                                  struct policy_view *view);

/* ---- concerns -------------------------------------------------------------------------- */

/* In the order of their precedence; docs/spec/eligibility.md defines them. */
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
    REASON_ROLLED_BACK,
    REASON_NOT_APPROVED,
    REASON_APPROVAL_EXPIRED,
    REASON_KEY_COMPROMISED,
    REASON_EVIDENCE_RETRACTED,
    REASON_MODEL_ARCHIVED,
    REASON_OTHER_BASE,
    REASON_WARNING,
    REASON_NONE,
};
/* The identifier of a reason in an answer, such as "revoked"; "" for REASON_NONE. */
const char *reason_word(enum reason reason);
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
    /* If the finding counts. REASON_NONE: it is only a warning, as a rollback is until a
     * verdict finds that it stops the approval. */
    enum reason reason;
    bool binding;
    bool spares_served; /* a withdrawal that was overridden for artifacts that had served */
    /* A failure or a rejection of another artifact that is not known to behave the same. Such
     * a failure is never binding. */
    bool of_other_behaviour;
    struct remedy remedy; /* of a failure */
};

/* Set the remedy of a failure. concern->binding must reflect the failure's authority alone. */
TALLY_NODISCARD enum tally_err evidence_clears_failure(const struct evidence *evidence,
                                                       struct concern *concern);

struct concerns {
    struct provenance provenance;
    uint32_t count;
    struct concern *items;
    bool cleared; /* a pass cleared a failure, which other clauses might not allow */
    uint32_t clearings_count;
    struct concern *clearings; /* the failures that this search found to be cleared */
    struct current_findings current;
};
/* The registration need not be stored yet. NULL stands for the stored one. */
TALLY_NODISCARD enum tally_err concerns_find(struct inquiry *inquiry, const char *subject,
                                             const struct registration *registration,
                                             struct concerns *ret_concerns);
/* The same for a version with an approval, whose clauses decide which passes clear failures. */
TALLY_NODISCARD enum tally_err concerns_find_for(struct inquiry *inquiry, const char *subject,
                                                 const struct registration *registration,
                                                 const struct terms *terms,
                                                 struct concerns *ret_concerns);
/* Like concerns_find(), but only for risk assessments, which is enough for ancestry_tier(). */
TALLY_NODISCARD enum tally_err concerns_find_assessments(
    struct inquiry *inquiry, const char *subject, const struct registration *registration,
    struct concerns *ret_concerns);
/* The same for a recorded approval, with the help of its summary (current_findings.h). Of the
 * concerns with the same concern_effect(), only some may be listed. */
TALLY_NODISCARD enum tally_err concerns_of_approval(
    struct inquiry *inquiry, const char *version, const struct registration *registration,
    struct bytes environment, const struct terms *terms, struct concerns *ret_concerns);
/* The same for a data set on which a result was measured, and for its source data sets. */
TALLY_NODISCARD enum tally_err concerns_of_test_data(struct inquiry *inquiry,
                                                     const char *data_set,
                                                     struct concerns *ret_concerns);

/* Is it in effect at this time? Only a withdrawal can have a date in the future. */
static inline bool concern_in_effect(const struct concern *concern, uint64_t time_ms)
{
    return concern->finding->effective_ms <= time_ms;
}
/* Concerns with the same effect on an approved version can stand for each other. Returns one
 * bit, or 0 if no other concern can stand for this one. */
enum { CONCERN_EFFECTS = 32 };
enum {
    EFFECT_OF_OUTSIDE_FINDING = 1 << 0,
    EFFECT_OF_SPARING = 1 << 1,
    EFFECT_OF_TIER = 1 << 2
};
uint32_t concern_effect(const struct inquiry *inquiry, const struct terms *terms,
                        const struct concerns *concerns, const struct concern *concern);
/* A finding can concern a version through several inputs. Is it binding through one of them? */
bool concerns_bind(const struct concerns *concerns, const struct finding *finding);
/* The reasons of all concerns that are in effect, or only of the binding ones. */
uint32_t concerns_reasons(const struct concerns *concerns, uint64_t time_ms, bool binding_only);
/* The cause of a rollback, such as "safety". */
const char *finding_fault_word(const struct finding *rollback);
/* The record of the concern, as a cause of this kind. It borrows from the finding. */
struct tally_cause concern_cause(const struct concern *concern, const char *kind);
/* Describe the concern, as in "base/llama, which it is built from, is revoked (record 12)". */
const char *concern_text(struct inquiry *inquiry, const struct concerns *concerns,
                         const struct concern *concern);
/* The same for a concern that blocks a promotion. The failure of an input can outlive its test,
 * so its text names the override. */
const char *concern_denial_text(struct inquiry *inquiry, const struct concerns *concerns,
                                const struct concern *concern);

#endif
