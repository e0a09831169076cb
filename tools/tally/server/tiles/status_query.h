/* status_query - Parses the query of the tile server's `GET /status`. Thread-safe. */
#ifndef TILES_STATUS_QUERY_H
#define TILES_STATUS_QUERY_H

#include "client/gate/fetch.h"
#include "governance/eligibility/eligibility.h"
#include "http_server/message.h"

/* Returns a static text that says what is wrong with the query, or NULL. The question borrows
 * from the request. An unknown parameter is refused, because the client may assume that it
 * limits the question. */
const char *status_query_parse(const struct http_request *request,
                               struct eligibility_question *ret_question);
/* Likewise adds the request's weight digests to the question, which borrows `weights`. */
const char *status_query_weights(const struct http_request *request,
                                 struct tally_hash weights[STATUS_WEIGHTS_MAX],
                                 struct eligibility_question *question);

#endif
