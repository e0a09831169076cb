/* overview - Collects, as JSON, what is serving and what needs attention. It is the output of
 * 'tally status --json'. The facts are unverified responses of a node. One thread for each
 * client. Release a result with json_decref(). Errors, reported: those of
 * serving_each() and history_read(). */
#ifndef STATUS_OVERVIEW_H
#define STATUS_OVERVIEW_H

#include <tally/eligibility.h>

#include "output/output.h"

struct json_t;

/* Reads {live, serving}. The entries that may not run come first. */
TALLY_NODISCARD enum tally_err overview_read_serving(struct output *output,
                                                     struct tally_client *client,
                                                     struct tally_serving_query query,
                                                     struct json_t **ret_overview);
/* Also reads the open requests, due tasks and notices, and omits those that cannot be read.
 * `me` is the principal whose requests are counted, or "" for all requests. */
TALLY_NODISCARD enum tally_err overview_read(struct output *output, struct tally_client *client,
                                             struct tally_serving_query query, const char *me,
                                             struct json_t **ret_overview);

/* Prints `delegations_at_risk` as warnings on standard error. NULL is accepted. */
void delegations_print_notices(struct output *output, const struct json_t *notices);

#endif
