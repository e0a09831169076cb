/* duties - Lists the outstanding tasks, other than approvals, that `tally pending` shows. Any
 * thread may call it. */
#ifndef ANSWERS_DUTIES_H
#define ANSWERS_DUTIES_H

#include "governance/state/entry.h"
#include "ledger/ledger.h"

/* Add the duties to `result`, omitting those that `person` (which may be
 * NULL) cannot perform. */
struct tally_approvals_result;
TALLY_NODISCARD enum tally_err ledger_duties(struct store *store, const struct entries *entries,
                                             const char *person,
                                             struct tally_approvals_result *result);

#endif
