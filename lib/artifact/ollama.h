/* ollama - Finds the blobs of a model in Ollama's store, and gives them readable names.
 *
 * docs/reference/model-folders.md, "Single files and Ollama", lists the names. They are part of
 * the manifest root, so they must never change. Ollama itself is not contacted. Thread-safe,
 * unless another thread changes the environment. */
#ifndef ARTIFACT_OLLAMA_H
#define ARTIFACT_OLLAMA_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"

#define OLLAMA_PREFIX   "ollama:"
#define OLLAMA_HOST     "registry.ollama.ai" /* the public registry in the folder `manifests` */
#define OLLAMA_RELEASES "0.24 to 0.40"       /* whose stores this module reads */

enum { OLLAMA_FILES_MAX = 64 };

struct ollama_file {
    char name[32];
    char blob[sizeof "sha256-" + 64]; /* its name in `blobs` */
    struct tally_hash stated;         /* the SHA-256 that the name of the blob states */
    int64_t stated_size;              /* in bytes, as the manifest states it; or 0 */
};

struct ollama_model {
    char blobs[PATH_MAX], manifest[PATH_MAX]; /* paths */
    char parent[256]; /* the model or file that the manifest gives as its origin, or "" */
    size_t count;
    struct ollama_file files[OLLAMA_FILES_MAX];
};

/* Does the text begin with OLLAMA_PREFIX? */
bool ollama_is_named(const char *text);
/* Is this one of the names of the public registry? */
bool ollama_is_public(const char *host);
/* The file with this name, or NULL. */
const struct ollama_file *ollama_file_named(const struct ollama_model *model, const char *name);

/* Reads the manifest of the model `text`, which ollama_is_named(). No blob is read. Errors,
 * with a diag that may be NULL: TALLY_E_NOT_FOUND, TALLY_E_IO, TALLY_E_MALFORMED,
 * TALLY_E_INVALID (an invalid or ambiguous name, or an unsupported kind of model). */
TALLY_NODISCARD enum tally_err ollama_find(const char *text, struct ollama_model *ret_model,
                                           struct tally_diag *diag);
/* The same, and copies the very bytes of the manifest that it parsed into the arena. Those of a
 * manifest list are its variant's. It can also fail with TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err ollama_read(const char *text, struct arena *arena,
                                           struct ollama_model *ret_model,
                                           struct bytes *ret_manifest, struct tally_diag *diag);
/* Sets the files and the parent from the bytes of a manifest that is not a list. `text` is only
 * for the diag. Errors: TALLY_E_MALFORMED, TALLY_E_INVALID. */
TALLY_NODISCARD enum tally_err ollama_parse(const char *text, struct bytes manifest,
                                            struct ollama_model *ret_model,
                                            struct tally_diag *diag);

#endif
