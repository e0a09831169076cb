/* models - Answers the queries of the console's pages about models and versions.
 *
 * Each function writes one JSON object to `out`. The contents are unverified responses of a
 * node. Errors: TALLY_E_INVALID for a bad parameter, those of the client, TALLY_E_NO_MEMORY.
 * One thread for each client. */
#ifndef CONSOLE_MODELS_H
#define CONSOLE_MODELS_H

#include <stdio.h>

#include "base/arena.h"
#include "client/read/cluster.h"
#include "http_server/message.h"

struct models_source {
    struct cluster cluster;
    struct arena *arena; /* a query may reset it */
    struct tally_diag *diag;
};

typedef enum tally_err models_answer(const struct models_source *source,
                                     const struct http_request *request, FILE *out);

/* {records: [{record, concerns, from, to}], next}, newest first. The parameters are:
 *   subject  lists this subject and those below it
 *   related  if set, adds the deployments and incidents of that model or version
 *   type     event types, separated by commas
 *   name     a text that the subject must contain
 *   kind     only events about exactly `subject` whose payload has this `kind`
 *   limit    the number of records, at most 200
 *   to       the `next` of the previous page, which is 0 on the last page
 * A page can be short or empty without being the last, because each has a bound on its work. */
models_answer models_records;
/* {ENVIRONMENT: {answer, request, rejection}} for `version` and the names in `environments`,
 * which are separated by commas. `answer` is the output of `tally check --json`. */
models_answer models_states;
/* The `facts` of `version`, as in `tally pending --json`. */
models_answer models_version;
/* {inherited: [{subject, reason}]}: the findings of others that the data set `subject` has. */
models_answer models_inherited;

#endif
