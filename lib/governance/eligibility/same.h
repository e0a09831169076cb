/* same - Decides whether two answers differ for the operator of an artifact. Pure;
 * thread-safe. */
#ifndef GOVERNANCE_ELIGIBILITY_SAME_H
#define GOVERNANCE_ELIGIBILITY_SAME_H

#include <tally/eligibility.h>

/* Do they have the same status, reason, end of the yes, and types and texts of warnings? */
bool eligibility_same(const struct tally_answer *a, const struct tally_answer *b);

#endif
