/* status - The tile server's /status route, which returns status proofs under /checkpoint.
 *
 * One thread runs the replay (status_replay.h) and answers the requests from a bounded queue.
 * Another asks the leader of an idle ledger for a new checkpoint. Both run until the process
 * exits. The functions are thread-safe. */
#ifndef TILES_STATUS_H
#define TILES_STATUS_H

#include "client/gate/fetch.h"
#include "governance/eligibility/eligibility.h"
#include "http_server/message.h"
#include "server/tiles/follow.h"

enum { TILES_STATUS_QUEUE = 128 }; /* requests that may wait; further ones get status 503 */

struct tiles_status;

/* Starts the threads. `follow` must be open, and stay so. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err tiles_status_start(struct tiles_follow *follow,
                                                  struct tiles_status **ret_status);
/* Handles GET /status. Call it from the server's `handle`, because it uses http_defer(). */
struct http_response tiles_status_handle(struct tiles_status *status,
                                         const struct http_request *request);
/* Writes the route's metrics in Prometheus's text format. */
void tiles_status_metrics(struct tiles_status *status, FILE *out);

/* ---- query ----------------------------------------------------------------------------- */

/* Parses the query of the tile server's `GET /status`. Thread-safe. */

/* Returns a static text that says what is wrong with the query, or NULL. The question borrows
 * from the request. An unknown parameter is refused, because the client may assume that it
 * limits the question. */
const char *status_query_parse(const struct http_request *request,
                               struct eligibility_question *ret_question);

#endif
