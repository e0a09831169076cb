/* workflow_folder - Hashes the directory that an event registers, and adds it to the event. */
#ifndef REGISTER_WORKFLOW_FOLDER_H
#define REGISTER_WORKFLOW_FOLDER_H

#include "client/build/workflow.h"

struct weight_digests;

/* Read the directory into run->manifest, and add it to the event as the artifact with this
 * `role`. Leftovers are ignored and listed in a note. A retry keeps the artifact of the earlier
 * event. `recorded` is the manifest root (32 bytes) that the ledger expects, or NULL. If an
 * older release included the leftovers in the earlier event or in `recorded`, they are included
 * here too. The documents of a model are staged (contents_take.h).
 * Errors, reported: as tally_manifest_read_model; those of folder_check for an incomplete
 * model; TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err workflow_folder(struct workflow_run *run, const char *role,
                                               const uint8_t *recorded);
/* Like workflow_folder(), for a base model. If no such path exists, the argument may be a hub
 * id (tally/inputs.h), which also provides the defaults of the payload's name and revision. */
TALLY_NODISCARD enum tally_err workflow_base_folder(struct workflow_run *run, const char *role);
/* Like workflow_folder(), for the artifact that a remote caller has described (remote.h). No
 * file is read. Errors, reported: TALLY_E_INVALID, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err workflow_described(struct workflow_run *run, const char *role);
/* Returns the event's list of artifacts for run->manifest; NULL without memory. */
struct json_t *workflow_artifacts(const struct workflow_run *run, const char *role,
                                  const struct weight_digests *weights);

#endif
