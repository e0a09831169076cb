/* candidate - The steps of an answer (eligibility.c) that the legacy rules share. Results live
 * in the inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_CANDIDATE_H
#define GOVERNANCE_ELIGIBILITY_CANDIDATE_H

#include "governance/eligibility/eligibility.h"
#include "governance/eligibility/warnings.h"

/* The answer for the artifact as one version. */
struct candidate {
    struct verdict verdict; /* its version is NULL if no version has the artifact */
    bool fits;              /* the version matches the question */
    enum reason reason;
    struct tally_cause cause; /* its strings may be NULL */
    const char *why;
    struct warnings warnings;
    struct tally_check_result check; /* only the fields that describe the approval are set */
};

/* Judges the versions that can answer the question by the rules of feature level 4 or later. */
TALLY_NODISCARD enum tally_err candidate_choose(struct inquiry *inquiry,
                                                const struct eligibility_question *question,
                                                struct candidate *ret_best);
/* Adds the remaining warnings to a yes, and applies the caller's digests and conditions. */
TALLY_NODISCARD enum tally_err candidate_qualify(struct inquiry *inquiry,
                                                 const struct eligibility_question *question,
                                                 struct candidate *candidate);

#endif
