/* recipes - Finds the recipes that wait for a person's approval. */
#ifndef LEDGER_ANSWERS_RECIPES_H
#define LEDGER_ANSWERS_RECIPES_H

#include <tally/client.h>

#include "ledger/answers/gate.h"

struct store;

/* Append a duty to `result` for each open recipe that the gate's person may approve, and that
 * has fewer recorded approvals than the policy requires. The duties live in the gate's arena.
 * Errors: those of the store and the entries. */
TALLY_NODISCARD enum tally_err ledger_recipe_duties(struct store *store,
                                                    const struct gate *gate,
                                                    struct tally_approvals_result *result);
/* Would this recipe.proposed event be among those duties? */
TALLY_NODISCARD enum tally_err ledger_recipe_waits(const struct gate *gate,
                                                   const struct event *proposal,
                                                   bool *ret_waiting);

#endif
