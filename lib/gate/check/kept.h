/* kept - A cache of weight and behaviour digests by manifest root, in a private folder.
 *
 * docs/reference/files.md, "Kept digests", specifies the folder. One that cannot be used is
 * never an error, because the digests are then computed. Threads and processes may share it. */
#ifndef GATE_KEPT_H
#define GATE_KEPT_H

#include "artifact/weights.h"

/* Works like weights_read_folder(), but hashes no tensors if the digests are kept. It attaches
 * the digests to the manifest. `stage` may be NULL. */
TALLY_NODISCARD enum tally_err kept_read_folder(
    const char *directory, struct tally_stage *stage, tally_manifest_progress *progress,
    void *context, struct tally_manifest *ret_manifest, struct weight_digests *ret_weights,
    struct tally_diag *diag);
/* Reads a manifest, and attaches the digests of the same pass to it. It uses no kept digests,
 * and keeps none. Errors: those of weights_read_folder(). */
TALLY_NODISCARD enum tally_err kept_read_folder_afresh(
    const char *directory, struct tally_stage *stage, tally_manifest_progress *progress,
    void *context, struct tally_manifest *ret_manifest, struct tally_diag *diag);
/* Works like weights_read(), but reads no file if the digests are kept. With `recompute`, it
 * replaces them instead. The first call that would read the files takes the digests that the
 * manifest's own pass computed, unless a file's inode or change time differs since then. With
 * `recompute`, that pass must have been kept_read_folder_afresh(). */
TALLY_NODISCARD enum tally_err kept_read(const char *directory,
                                         const struct tally_manifest *manifest, bool recompute,
                                         struct weight_digests *ret_weights,
                                         struct tally_diag *diag);
/* Returns the digests that are attached to a manifest, which owns them, or NULL. They belong to
 * its root, even if the files have changed since. */
const struct weight_digests *kept_attached(const struct tally_manifest *manifest);
/* Removes the kept digests of a manifest that was read from `directory`, if it can. */
void kept_forget(const char *directory, const struct tally_manifest *manifest);

#endif
