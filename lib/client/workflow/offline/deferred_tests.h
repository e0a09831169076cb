/* deferred_tests - Keeps the tests of a result that is drafted offline, and compares them with
 * the ledger's data sets before the result is sent. One thread. */
#ifndef OFFLINE_DEFERRED_TESTS_H
#define OFFLINE_DEFERRED_TESTS_H

#include "client/workflow/workflow.h"

struct text;

/* Returns a new value for the event's note, or NULL without memory. */
struct json_t *deferred_tests_json(const struct workflow_run *run);
/* Writes why the pass must not be sent, or nothing. `deferred` is that value, or NULL. Errors,
 * not reported: TALLY_E_MALFORMED, TALLY_E_NO_MEMORY, and those of the client. */
TALLY_NODISCARD enum tally_err deferred_tests_check(struct workflow_run *run,
                                                    const struct event *pass,
                                                    const struct json_t *deferred,
                                                    struct text *objection);

#endif
