/* trial - Applies a batch to the stored state and discards the result, to find out whether
 * apply would fail on it or take too long.
 *
 * A trial runs the code of apply on a write buffer (storage/state.h) that is never flushed, so
 * each event sees the earlier ones of its batch. It omits only the Merkle tree and the state
 * tree. It is no part of consensus. Any number of threads may run trials while blocks are
 * applied, but not inside a trap (base/trap.h). See docs/internals/decisions/trial.md. */
#ifndef APPLY_TRIAL_H
#define APPLY_TRIAL_H

#include "formats/record/batch.h"
#include "store/store.h"

/* The budgets, in the units of base/work.h. An allowed event that adds a finding, ends a
 * permission or upgrades the ledger counts towards none of them. */
#define TRIAL_DECISION_WORK (UINT64_C(1) << 28) /* a decision; all denied events of a batch */
#define TRIAL_EVENT_WORK    (UINT64_C(1) << 30) /* an allowed event */
#define TRIAL_BATCH_WORK    (UINT64_C(1) << 31)

/* The buffers and decoded policies that the trials on one store reuse. */
struct trials;

struct trials *trials_open(struct store *store); /* borrows it; NULL without memory */
void trials_close(struct trials *trials);        /* NULL is accepted */

struct trial_request {
    const struct batch *batch; /* new and authentic, according to ledger_ingress() */
    uint64_t time_ms;          /* the time of the newest record is used if it is later */
    bool is_dry_run;           /* nobody has signed it, so it must not delay a flush */
};

struct trial_result {
    uint32_t position; /* after TALLY_E_FAULT: of the event, from 0 */
    bool overrun;      /* after TALLY_E_FAULT: a budget was exceeded */
    uint32_t allowed;  /* events */
    uint64_t work;     /* of all events that were tried */
};

/* Try a batch. *ret_result is always set, and `diag` only after an error.
 *   TALLY_E_FAULT                the rules failed or overran a budget; `diag` names the event
 *   TALLY_E_CORRUPT, TALLY_E_IO  the store failed
 *   TALLY_E_NO_MEMORY */
TALLY_NODISCARD enum tally_err trial_run(struct trials *trials,
                                         const struct trial_request *request,
                                         struct trial_result *ret_result,
                                         struct tally_diag *diag);
/* Try the encoded event of a dry run, unless it is recorded already. Errors: as trial_run() and
 * ledger_ask(). */
TALLY_NODISCARD enum tally_err trial_ask(struct trials *trials, struct bytes event,
                                         uint64_t time_ms, struct arena *arena,
                                         struct tally_diag *diag);

#endif
