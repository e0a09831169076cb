/* reads - The handlers that routes of the API share with the console's queries.
 *
 * Each reads the call's parameters that its comment names, and follows the rules of call.h.
 * Their routes must have `asks_nodes`, except for that of reads_check(). */
#ifndef API_READS_H
#define API_READS_H

#include <tally/gate.h>

#include "auditor/review/review.h"
#include "server/api/call.h"

/* Responds with the overview of `environment`, or of all environments, which may be
 * `strict`. */
TALLY_NODISCARD enum tally_err reads_status(struct call *call);
/* Responds with the result of `query`, restricted by `principal`, `version` and
 * `environment`. */
TALLY_NODISCARD enum tally_err reads_review(struct call *call, struct review_query query);
/* The same for `all` and `unrequested`, with the documents of the server's store. */
TALLY_NODISCARD enum tally_err reads_pending(struct call *call);
/* Responds with the diff from the version `from`, which may be absent, to `to`. */
TALLY_NODISCARD enum tally_err reads_diff(struct call *call);
/* Responds with the `graph`, `time` and `size` of GET /v1/impact, for the inputs of `subject`
 * alone. It does not search for users. */
TALLY_NODISCARD enum tally_err reads_lineage(struct call *call);
/* Responds with the state of a subject. */
TALLY_NODISCARD enum tally_err reads_subject(struct call *call, const char *subject);
/* Responds with the record of `event` or, without that, the record at `index`. */
TALLY_NODISCARD enum tally_err reads_record(struct call *call);
/* Builds a query from `from`, `to`, `subject` and `type`. It has no limit yet. */
TALLY_NODISCARD enum tally_err reads_log_query(struct call *call,
                                               struct tally_log_query *ret_query);
/* Asks the question of POST /v1/check. The server's trust file, if one was named, must be
 * usable. Free the result with tally_gate_result_free(). */
TALLY_NODISCARD enum tally_err reads_check(struct call *call,
                                           struct tally_gate_result **ret_result);

#endif
