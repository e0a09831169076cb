/* prompt_layers - The layers of an Ollama model other than its weights. Pure; thread-safe. */
#ifndef ARTIFACT_PROMPT_LAYERS_H
#define ARTIFACT_PROMPT_LAYERS_H

#include <stdbool.h>
#include <tally/manifest.h>

#include "artifact/ollama.h"

#define MODEL_LAYER "model.gguf"

/* `manifest` points into `files`, so the struct must not be copied. It borrows the model's
 * paths, and needs no freeing. */
struct prompt_layers {
    struct tally_manifest manifest;
    struct tally_manifest_file files[OLLAMA_FILES_MAX];
};

/* Returns true if `model`, which may be NULL, has only the file names of an Ollama model, and
 * has such layers. The caller must compare the weights. */
bool layers_of(const struct tally_manifest *model, struct prompt_layers *ret_layers);

#endif
