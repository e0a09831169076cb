/* folder - Reads a directory, compares it with a recorded manifest root, and makes it the
 * artifact of an event.
 *
 * Leftovers, the files that other programs leave in a directory (artifact/leftovers.h), are not
 * part of the model and are ignored when it is recorded or compared. The first release included
 * them, so a recorded root is also compared with the manifest that includes them. One
 * thread. */
#ifndef REGISTER_FOLDER_H
#define REGISTER_FOLDER_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "artifact/manifest_hash.h"
#include "client/command_context.h"
#include "client/workflow/workflow.h"

/* Read the directory's manifest without its leftovers. `reader` is a second reader of
 * its files, or is NULL. Errors, reported: as tally_manifest_read_model. */
TALLY_NODISCARD enum tally_err folder_read(const struct command_context *context,
                                           const char *directory,
                                           const struct manifest_reader *reader,
                                           struct tally_manifest *ret_manifest);
/* Like folder_read(), for the artifact of a receipt or a data set, which may be one file. */
TALLY_NODISCARD enum tally_err folder_or_file_read(const struct command_context *context,
                                                   const char *path,
                                                   struct tally_manifest *ret_manifest);
/* Print a note that lists the ignored leftovers. */
void folder_tell(const struct command_context *context, const struct tally_manifest *manifest);

/* Read the directory of `manifest` again, this time with its leftovers. Returns false if it has
 * none, if they could not have been recorded, or if other files were added or removed. */
bool folder_with_leftovers(const char *directory, const struct tally_manifest *manifest,
                           struct tally_manifest *ret_whole);
/* Return the manifest whose root is `recorded` (32 bytes): `manifest`, or the manifest with
 * leftovers, or NULL if neither matches. The manifest with leftovers is announced in a note and
 * stored in *ret_whole, which the caller zeroes beforehand and frees afterwards. */
const struct tally_manifest *folder_recorded(const struct command_context *context,
                                             const char *directory,
                                             const struct tally_manifest *manifest,
                                             const uint8_t *recorded,
                                             struct tally_manifest *ret_whole);

/* Report the faults that make the directory an incomplete or damaged model or data set
 * (artifact/faults.h), with their remedies. Returns the error that forbids recording it, or
 * TALLY_OK. With `note`, faults are only printed as notes; a command that has already failed
 * uses this to show a possible cause. `directory` may also be the one file of `manifest`. */
enum tally_err folder_check(const struct command_context *context, const char *directory,
                            const struct tally_manifest *manifest, bool note);

/* ---- the artifact of an event ------------------------------------------------------------ */

struct tensors;
struct weight_digests;

/* Like workflow_folder(), for prompts that run on the weights that `source` registered. */
TALLY_NODISCARD enum tally_err folder_take_prompts(struct workflow_run *run,
                                                   const struct event *source);
/* Only read run->manifest, and `tensors` unless it is NULL. Errors: as folder_read(). */
TALLY_NODISCARD enum tally_err folder_hash(struct workflow_run *run, struct tensors *tensors);
/* Read run->manifest, `tensors` and the digests of a model, without a ledger. Errors: as
 * workflow_folder(). */
TALLY_NODISCARD enum tally_err folder_inspect(struct workflow_run *run, struct tensors *tensors,
                                              struct weight_digests *ret_weights);
/* Turn a folder's digests into those that a registration lists at this feature level. */
void folder_weights_at(uint32_t level, struct weight_digests *weights);
/* Print a warning if the folder has more digests than a registration holds. */
void folder_warn_of_omitted(const struct command_context *context,
                            const struct weight_digests *weights);
/* Read the directory into run->manifest, and add it to the event as the artifact with this
 * `role`. Leftovers are ignored and listed in a note. A retry keeps the artifact of the earlier
 * event. `recorded` is the manifest root (32 bytes) that the ledger expects, or NULL. If an
 * older release included the leftovers in the earlier event or in `recorded`, they are included
 * here too. The documents of a model are staged (contents.h).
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
/* Returns one alias of an artifact; NULL without memory. */
struct json_t *workflow_alias(const char *kind, const struct tally_hash *digest);
/* Returns the event's list of artifacts for run->manifest; NULL without memory. */
struct json_t *workflow_artifacts(const struct workflow_run *run, const char *role,
                                  const struct weight_digests *weights);

#endif
