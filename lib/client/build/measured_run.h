/* measured_run - Records how many samples a result file covers and which model it names, and
 * remarks if that model is not the version.
 *
 * The remark also becomes part of the field `measured_model`, so that approvers see it. Below
 * feature level 5 no field is set. Errors, reported: TALLY_E_INVALID,
 * TALLY_E_NO_MEMORY, and those of the client. One thread. */
#ifndef BUILD_MEASURED_RUN_H
#define BUILD_MEASURED_RUN_H

#include "client/build/result_values.h"
#include "client/build/workflow.h"

/* What precedes the remark in `measured_model`. */
#define MEASURED_RUN_WARNING " (warning: "

/* Take the samples of the selected task. It refuses a --samples that the file contradicts. */
enum tally_err measured_run_samples(struct workflow_run *run, const struct result_values *file);
/* Take the model of an evaluation. It refuses --measured-model if the file names one, and a
 * service's result of the base or of another version. Unless
 * the caller is remote, this hashes the model folder that the file names, if it exists here. */
enum tally_err measured_run_model(struct workflow_run *run, const struct result_values *file);

#endif
