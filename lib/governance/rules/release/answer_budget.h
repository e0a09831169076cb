/* answer_budget - Limits the size of the answer that a promotion creates, from feature level 7
 * on, so that a status proof can hold every new yes.
 *
 * The cost of an answer depends only on the entries that it reads. It counts their Merkle paths
 * as if the state tree had every possible group (state/shown.h), so the growth of the ledger
 * does not change it. Errors are those of the entries. Threads: as in govern.h. */
#ifndef RELEASE_ANSWER_BUDGET_H
#define RELEASE_ANSWER_BUDGET_H

#include "governance/rules/module.h"

/* In bytes. The rest of the largest proof is left for later results and findings. */
enum { ANSWER_BUDGET = 2560 * 1024 };

/* Set the cost in the facts of a promotion that no other rule denies. Other events are ignored.
 * Call it after all other gather functions. */
govern_step answer_budget_gather;
/* The same for the promotion of a registered version that the policy may still deny. */
govern_step answer_budget_measure;

#endif
