/* validity - Serves the views of delegations, recipes and deadlines in pages. Thread-safe if
 * each thread has its own arena. */
#ifndef VIEWS_VALIDITY_H
#define VIEWS_VALIDITY_H

#include "formats/record/validity.h"
#include "ledger/ledger.h"

/* Lists one page of the allowed events that match the query, as of `now_ms` or the time of the
 * newest record, whichever is later. The page lives in `arena`. Errors: TALLY_E_INVALID (no
 * event of the type has a deadline), and those of consistent_read(). */
TALLY_NODISCARD enum tally_err ledger_validity(struct store *store, struct arena *arena,
                                               const struct validity_query *query,
                                               uint64_t now_ms, struct validity_page *ret_page,
                                               struct tally_diag *diag);

#endif
