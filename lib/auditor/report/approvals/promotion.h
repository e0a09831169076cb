/* promotion - Describes an allowed promotion by the facts on which the rules decided it.
 *
 * Authors, votes and results are those of the ledger's feature level at that record. Errors are
 * those of the entries. One thread. */
#ifndef APPROVALS_PROMOTION_H
#define APPROVALS_PROMOTION_H

#include "auditor/report/approvals/register.h"

struct facts;

/* Fills in the people, the separation, the rule, the results, the expiry and the request's
 * index, in the region. Call it from a replay_facts_fn. *ret_request names the request, or is
 * zeros. */
TALLY_NODISCARD enum tally_err promotion_describe(const struct event *event,
                                                  const struct facts *facts,
                                                  struct region *region,
                                                  struct register_row *row,
                                                  struct tally_hash *ret_request);
/* Returns the principals who are parties of the event, with the actor first. */
struct row_texts promotion_parties(const struct facts *facts, struct region *region);

#endif
