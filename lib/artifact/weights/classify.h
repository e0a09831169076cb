/* classify - Classifies a file of a model folder by its name and its first bytes.
 *
 * docs/reference/model-folders.md, "Weight digests", summarises the rules.
 * classify_outside_behaviour() has a frozen list of its own, which is part of the behaviour
 * digest's definition. Thread-safe: no shared state. */
#ifndef ARTIFACT_CLASSIFY_H
#define ARTIFACT_CLASSIFY_H

#include <stdbool.h>
#include <stddef.h>
#include <tally/err.h>
#include <tally/manifest.h>

#include "base/bytes.h"

enum file_class {
    CLASS_OTHER,   /* text, an image, a log, or a small file of an unknown format */
    CLASS_BINARY,  /* a large binary file of an unknown format */
    CLASS_MODEL,   /* a model file by its name or its content */
    CLASS_TENSORS, /* starts like a safetensors or GGUF file */
};

/* Classify a file of a location with this open root (location.h). Errors: TALLY_E_IO. */
TALLY_NODISCARD enum tally_err classify_file(int root, const char *location,
                                             const struct tally_manifest_file *file,
                                             enum file_class *ret_class);
/* The same for an open file, given its first 512 bytes or more, or else all of them. It reads
 * `fd` only to look for a pickle or a model archive under a name that indicates no model. */
TALLY_NODISCARD enum tally_err classify_content(int fd, const struct tally_manifest_file *file,
                                                struct bytes first, enum file_class *ret_class);
/* Is one of a location's files a model file? Auxiliary files do not count, nor do a NumPy
 * array, which is usually data, and a .zip file, which a server usually unpacks. Errors:
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err classify_has_weights(const char *location,
                                                    const struct tally_manifest *manifest,
                                                    bool *ret_found, struct tally_diag *diag);
/* Does a text file with this path and content count as weights, as XGBoost's model.json
 * does? */
bool classify_is_model_text(const char *path, struct bytes content);
/* Does the name indicate a format that can hold weights? */
bool classify_has_model_name(const char *path);
/* Is it a README, a licence, a model card or the like? */
bool classify_is_documentation(const char *path);
/* Is it a README, a licence, a model card or an image for one, which the behaviour digest
 * leaves out? This list is narrower, because a file that is wrongly left out lets a changed
 * model keep its passes. docs/spec/formats.md, "Behaviour digest", defines it, and it must
 * not change. */
bool classify_outside_behaviour(const char *path);
/* Is it a trainer's intermediate copy, such as a file in checkpoint-500/? */
bool classify_is_checkpoint(const char *path);
/* Is it a file that different models can share, such as a tokenizer, a trainer's state, or a
 * graph whose weights are in another file of the manifest? */
bool classify_is_auxiliary(const struct tally_manifest *manifest, const char *path);
/* Is it a graph or an index whose format keeps the weights in files of known names, and does
 * the manifest have these? An ONNX graph names its files itself. */
bool classify_is_graph(const struct tally_manifest *manifest, const char *path);

/* Is it a numbered shard? If so, the number occupies `*ret_width` characters from `*ret_at`,
 * and the other shards of the set have the same path apart from these. */
bool classify_is_shard(const struct tally_manifest *manifest, const char *path, size_t *ret_at,
                       size_t *ret_width);

#endif
