/* diff_work - The members of a diff that diff_origins.c adds; private to this folder. Errors
 * are those of the client, and TALLY_E_NO_MEMORY. One thread. */
#ifndef DIFF_DIFF_WORK_H
#define DIFF_DIFF_WORK_H

#include "diff/diff.h"
#include "diff/records.h"

TALLY_NODISCARD enum tally_err diff_add_inputs(struct records records,
                                               const struct diff_query *query,
                                               struct json_t *diff);
TALLY_NODISCARD enum tally_err diff_add_training(struct records records,
                                                 const struct diff_query *query,
                                                 struct json_t *diff);

#endif
