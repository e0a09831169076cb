/* tally/inputs.h - Reads inputs of training that are not given as a directory: a model in the
 * local Hugging Face cache, and a data set that is one file. It also compares a directory with
 * the registered files of a base or a version.
 *
 * The functions are thread-safe while no thread changes the environment. */
#ifndef TALLY_INPUTS_H
#define TALLY_INPUTS_H

#include <stddef.h>
#include <tally/client.h>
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

/* The size of the text of tally_client_differences(), with its NUL. */
#define TALLY_DIFFERENCES_SIZE 1024

/* Explains a refusal. It writes one line for people, such as "added: README.md; missing:
 * config.json", that says how a directory differs from the registered files of `subject`, a
 * base or a version. `manifest` was read from `directory`. No decision may depend on the text.
 * The function asks a node, and waits up to two seconds for a server that stores documents.
 * Like other calls, it needs the exclusive use of `client`.
 *
 * Errors: those of tally_client_subject(), and TALLY_E_NOT_FOUND for a subject of another kind.
 * The text is then empty. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_differences(struct tally_client *client, const char *subject,
                         const char *directory, const struct tally_manifest *manifest,
                         char to[TALLY_DIFFERENCES_SIZE], struct tally_diag *diag);

#ifdef __cplusplus
}
#endif

#endif
