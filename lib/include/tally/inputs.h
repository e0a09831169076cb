/* tally/inputs.h - Reads inputs of training that are not given as a directory: a model in the
 * local Hugging Face cache, and a data set that is one file.
 *
 * The functions are thread-safe while no thread changes the environment. */
#ifndef TALLY_INPUTS_H
#define TALLY_INPUTS_H

#include <stddef.h>
#include <tally/err.h>
#include <tally/manifest.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Finds a model in the local Hugging Face cache, and writes the path of its snapshot directory
 * to `to`, which has `to_size` bytes. `id` is "ORG/NAME" or "NAME", optionally followed by
 * "@REVISION": a branch, a tag or a full commit hash. The default is "main". The function never
 * downloads anything.
 *
 * The cache is the first of $HF_HUB_CACHE, $HUGGINGFACE_HUB_CACHE, $HF_HOME/hub,
 * $XDG_CACHE_HOME/huggingface/hub and $HOME/.cache/huggingface/hub whose variable is set.
 *
 * Errors:
 *   TALLY_E_INVALID    `id` does not have the form of a hub id.
 *   TALLY_E_NOT_FOUND  The cache does not have this revision, or its path does not fit `to`. */
TALLY_API TALLY_NODISCARD enum tally_err tally_hub_find(const char *id, char *to,
                                                        size_t to_size,
                                                        struct tally_diag *diag);

/* Computes the manifest of one regular file. It equals the manifest of a directory that
 * contains only this file under the same name. Free the result with tally_manifest_free().
 *
 * Errors: those of tally_manifest_read(). TALLY_E_INVALID also means that `path` is not a
 * regular file. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_manifest_read_file(const char *path, tally_manifest_progress *progress, void *context,
                         struct tally_manifest *ret_manifest, struct tally_diag *diag);

#ifdef __cplusplus
}
#endif

#endif
