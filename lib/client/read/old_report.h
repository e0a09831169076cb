/* old_report - Finds out whether an evaluation or an attestation would lift a restriction with
 * a report that the ledger had before that restriction.
 *
 * A retried job records Monday's file again after Tuesday's failure. The new event has a new
 * time, so the ledger cannot tell it from a new run. Only the report's digest shows the repeat.
 * The restrictions are an open failure, a retraction, and a miss that prevents a promotion.
 *
 * The results are unverified responses. One thread. */
#ifndef READ_OLD_REPORT_H
#define READ_OLD_REPORT_H

#include "client/read/cluster.h"
#include "formats/event/event.h"

/* Set *ret_objection to a clause in the arena that names both records, or to NULL if the result
 * may be recorded. A failure always may, and so may metrics for which the dry run fails.
 * Errors: those of search_each() and of the client. */
TALLY_NODISCARD enum tally_err old_report_find(struct cluster cluster,
                                               const struct event *result, struct arena *arena,
                                               const char **ret_objection,
                                               struct tally_diag *diag);

#endif
