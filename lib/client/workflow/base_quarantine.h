/* base_quarantine - Lets the commands "quarantine" and "release" take base/NAME in place of a
 * version, and completes the events of "base status".
 *
 * Errors, reported: those of defaults.h. One thread. */
#ifndef WORKFLOW_BASE_QUARANTINE_H
#define WORKFLOW_BASE_QUARANTINE_H

#include "client/workflow/workflow.h"

/* If the command's version is base/NAME, makes that the subject, replaces run->row with a row
 * for base_model.status, and returns true. It asks no node. */
bool base_quarantine_begin(struct workflow_run *run);
/* base/NAME is also short for a version of a model named "base". If that version is registered,
 * this undoes base_quarantine_begin(). */
TALLY_NODISCARD enum tally_err base_quarantine_settle(struct workflow_run *run);

/* Names the quarantine that the status "released" ends. */
TALLY_NODISCARD enum tally_err find_base_status(struct workflow_run *run);

#endif
