/* evidence - Judges results by the clauses that an approval keeps, from feature level 5 on.
 *
 * Every question here comes down to whether a clause counts a result. That is decided by
 * policy_evidence_read(), as it was before the approval; this module supplies its facts from
 * entries that a status proof can contain. docs/reference/eligibility.md defines the terms.
 * Results live in the inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_EVIDENCE_H
#define GOVERNANCE_ELIGIBILITY_EVIDENCE_H

#include "governance/eligibility/inquiry.h"
#include "governance/eligibility/provenance.h"
#include "governance/policy/policy_decide.h"
#include "governance/state/terms.h"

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
};
/* Read the version's results. */
TALLY_NODISCARD enum tally_err evidence_open(struct inquiry *inquiry,
                                             const struct provenance *provenance,
                                             const struct terms *terms,
                                             struct evidence *ret_evidence);

/* Does the clause count the version's result with this number, whatever its age? */
TALLY_NODISCARD enum tally_err evidence_counts(const struct evidence *evidence,
                                               const struct requirement *clause,
                                               uint32_t number, bool *ret_counts);

/* The outcome of a search for a pass that makes up for a failure or for a lost result. */
struct remedy {
    bool found;
    uint64_t refused_index; /* otherwise, a newer pass that does not suffice; or 0 */
    bool by_author;         /* that pass does not suffice because an author is a party to it */
    bool impossible; /* a recipe counts only an author's pass, which cannot clear the failure */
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
/* Do these passes, which are newer and valid, clear the failure? */
TALLY_NODISCARD enum tally_err evidence_clears_failure(const struct evidence *evidence,
                                                       const struct finding *failure,
                                                       const struct evidence_pass *passes,
                                                       uint32_t count,
                                                       struct remedy *ret_remedy);

/* Set the baselines of a view, which has no others, to those that the terms keep for a clause.
 * Their recorder is view->persons[0]. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err evidence_baselines(struct arena *arena,
                                                  const struct terms *terms,
                                                  const struct requirement *clause,
                                                  struct policy_view *view);

#endif
