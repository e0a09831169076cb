/* delegations - Tells whether a delegation still counts, and if not, why and since when.
 *
 * Errors are those of the entries and of the store. Thread-safe if each thread has its own
 * arenas. */
#ifndef VIEWS_DELEGATIONS_H
#define VIEWS_DELEGATIONS_H

#include "formats/record/validity.h"
#include "governance/state/entry.h"
#include "ledger/views/records.h"

/* Judges the delegation that record `index` granted to `service`, from the state alone.
 * `since_ms` stays 0. The state does not tell why a delegation has left it, so the status is
 * then DELEGATION_REVOKED. */
TALLY_NODISCARD enum tally_err delegation_view(const struct entries *entries,
                                               const char *service, uint64_t index,
                                               uint64_t now_ms,
                                               struct delegation_validity *ret_validity);
/* Completes that result for the current record of `grant` from the record index: it names the
 * first of the endings, and sets `since_ms`. */
TALLY_NODISCARD enum tally_err delegation_view_history(const struct entries *entries,
                                                       const struct records *grant,
                                                       uint64_t now_ms,
                                                       struct delegation_validity *validity);

#endif
