/* serving_rows - Reads everything that is serving as the rows of 'tally status --json', and
 * marks the mismatches among them (mismatch.h). One thread for each client. */
#ifndef STATUS_SERVING_ROWS_H
#define STATUS_SERVING_ROWS_H

#include <tally/eligibility.h>

#include "output/output.h"

struct json_t;

/* Appends the rows to the JSON array `rows`, in the node's order. Each is an object of
 * serving_json() with the flag "differs". A mismatch is also a warning of its row, and so makes
 * the row a no if the query is strict. Errors, reported: those of serving_each() and
 * history_read(). */
TALLY_NODISCARD enum tally_err serving_rows_read(struct output *output,
                                                 struct tally_client *client,
                                                 struct tally_serving_query query,
                                                 struct json_t *rows);

#endif
