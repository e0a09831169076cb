/* approvals - The form of ledger_approvals() for the store of a replay, which has the state but
 * neither the records nor their lists. One thread. */
#ifndef ANSWERS_APPROVALS_H
#define ANSWERS_APPROVALS_H

#include "ledger/views/retracted_copies.h"

struct store;

struct approvals_replayed {
    struct event_reader events;
    /* The only request to list, if it is open and is about the query's version; or zeros. */
    struct tally_hash request;
};

/* Like ledger_approvals(), which passes NULL for `replayed`. Otherwise the query must name a
 * version. */
TALLY_NODISCARD enum tally_err ledger_approvals_replayed(
    struct store *store, const struct approvals_replayed *replayed, struct arena *arena,
    const struct tally_approvals_query *query, uint64_t now_ms,
    struct tally_approvals_result *ret_result, struct tally_diag *diag);

#endif
