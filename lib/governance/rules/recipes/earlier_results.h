/* earlier_results - Finds what keeps a recipe from approving a version among the results that
 * have left its list, from feature level 7 on. Errors are those of the entries. */
#ifndef RECIPES_EARLIER_RESULTS_H
#define RECIPES_EARLIER_RESULTS_H

#include "governance/eligibility/inquiry.h"
#include "governance/policy/policy_decide.h"

struct recipe_test {
    const struct tally_hash *list; /* of the version's results */
    const struct tally_hash *digest;
    const struct policy_evidence_need *need;
    const struct policy_view *view; /* with the baselines for this test */
    bool is_renewal;
};
/* *ret_fault is a sentence in the inquiry's arena, or NULL if there is no fault. */
TALLY_NODISCARD enum tally_err earlier_results_judge(struct inquiry *inquiry,
                                                     const struct recipe_test *test,
                                                     const char **ret_fault);

#endif
