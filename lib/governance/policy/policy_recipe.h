/* policy_recipe - Evaluates the `recipe` clause, which holds if the event names a recipe that
 * enough people have approved. Pure and thread-safe. */
#ifndef POLICY_POLICY_RECIPE_H
#define POLICY_POLICY_RECIPE_H

#include "governance/policy/policy_text.h"

/* Does the clause hold? If not, `miss` gets the cause. */
bool policy_recipe_holds(const struct policy_recipe_need *need, const struct policy_view *view,
                         struct policy_miss *miss);
/* Return the set of view->recipe_approvals that count for a `recipe` clause that holds, in a
 * rule that matches. If the set is empty, `why` gets a sentence with the cause. */
uint32_t policy_recipe_counted(const struct policy *policy, const struct policy_view *view,
                               char why[POLICY_TEXT_SIZE]);

#endif
