/* result_model - The comparison of the model that a result file names with the evaluated
 * version. Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY, and those of the client. One
 * thread. */
#ifndef WORKFLOW_RESULT_MODEL_H
#define WORKFLOW_RESULT_MODEL_H

#include "client/workflow/result_values.h"
#include "client/workflow/workflow.h"

/* Take the model of an evaluation. It refuses --measured-model if the file names one, and a
 * service's result of the base or of another version. Unless
 * the caller is remote, this hashes the model folder that the file names, if it exists here. */
enum tally_err take_measured_model(struct workflow_run *run, const struct result_values *file);

struct text;
/* Makes the comparison that take_measured_model() passed to offline_defer_model(). If the file
 * is about the base or another version, `remark` says why. Any error means that it could not be
 * made, and is TALLY_E_MALFORMED if `deferred` is damaged. */
enum tally_err result_model_compare(struct workflow_run *run, const struct json_t *deferred,
                                    struct text *remark, bool *ret_is_other);

#endif
