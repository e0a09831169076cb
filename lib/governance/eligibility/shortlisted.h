/* shortlisted - Finds the versions of an artifact that a check judges, from feature level 7 on
 * (state/shortlist.h).
 *
 * Leaving a version out can only lose a yes, because every version is judged by itself. Results
 * live in the entries' arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_SHORTLISTED_H
#define GOVERNANCE_ELIGIBILITY_SHORTLISTED_H

#include "governance/eligibility/verdict.h"
#include "governance/state/shortlist.h"

/* The stored shortlist, or else all of verdict_versions(). The version `named` is added if it
 * was left out; it may be NULL or any text that a question accepts. */
TALLY_NODISCARD enum tally_err shortlisted_versions(const struct entries *entries,
                                                    const struct tally_hash *root,
                                                    struct bytes environment, const char *named,
                                                    struct shortlist *ret_shortlist);

/* Given the verdicts of the listed versions, must a check search those that were left out? */
bool shortlisted_needs_others(const struct shortlist *shortlist, const struct verdicts *listed,
                              uint64_t time_ms);

#endif
