/* duties - Lists the outstanding tasks, other than approvals, that `tally pending` shows. Any
 * thread may call it. */
#ifndef VIEWS_DUTIES_H
#define VIEWS_DUTIES_H

#include <tally/client.h>

#include "governance/state/entry.h"
#include "ledger/answers/approval_check.h"
#include "ledger/ledger.h"

/* Add the duties to `result`, omitting those that `person` (which may be
 * NULL) cannot perform. */
struct tally_approvals_result;
TALLY_NODISCARD enum tally_err ledger_duties(struct store *store, const struct entries *entries,
                                             const char *person,
                                             struct tally_approvals_result *result);

/* ---- recipes --------------------------------------------------------------------------- */

/* Finds the recipes that wait for a person's approval. */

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
