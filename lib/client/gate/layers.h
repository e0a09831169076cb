/* layers - The second identity of an Ollama model: its other layers, as prompts for a base that
 * has the same weights (docs/reference/model-folders.md, "Prompts in Ollama").
 *
 * Only manifests are compared, and no file is read. Pure; thread-safe. */
#ifndef GATE_LAYERS_H
#define GATE_LAYERS_H

#include <stdbool.h>
#include <tally/manifest.h>

#include "artifact/ollama.h"

/* `manifest` points into `files`, so the struct must not be copied. It borrows the model's
 * paths, and needs no freeing. */
struct prompt_layers {
    struct tally_manifest manifest;
    struct tally_manifest_file files[OLLAMA_FILES_MAX];
};

/* Returns true, and the layers other than weights, if `model` has such layers and exactly the
 * weights of `base`. `model` must have the file names of an Ollama model. Several weight files
 * must have the same names in both, because a name gives the role. Either may be NULL. */
bool layers_split(const struct tally_manifest *model, const struct tally_manifest *base,
                  struct prompt_layers *ret_layers);

/* Does this answer about one identity override a yes for the other? Every no does, except the
 * mere lack of a registration or of an approval. `reason` may be NULL. */
bool layers_is_stop(enum tally_err code, const char *reason);

#endif
