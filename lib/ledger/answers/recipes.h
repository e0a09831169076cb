/* recipes - Finds the recipes that wait for a person's approval. */
#ifndef LEDGER_ANSWERS_RECIPES_H
#define LEDGER_ANSWERS_RECIPES_H

#include <tally/client.h>

#include "ledger/answers/approval_check.h"

struct store;

/* Append a duty to `result` for each open recipe that the checker's person may approve, and
 * that has fewer recorded approvals than the policy requires. The duties live in the checker's
 * arena. Errors: those of the store and the entries. */
TALLY_NODISCARD enum tally_err ledger_recipe_duties(struct store *store,
                                                    const struct approval_check *checker,
                                                    struct tally_approvals_result *result);
/* Would this recipe.proposed event be among those duties? */
TALLY_NODISCARD enum tally_err ledger_recipe_waits(const struct approval_check *checker,
                                                   const struct event *proposal,
                                                   bool *ret_waiting);

#endif
