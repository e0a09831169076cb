/* settings - Selects the metadata of a tensor file that can change a model's behaviour.
 *
 * docs/reference/formats.md, "Behaviour digest", lists the keys. They are part of that format,
 * and must not change. Thread-safe: no shared state. */
#ifndef ARTIFACT_SETTINGS_H
#define ARTIFACT_SETTINGS_H

#include <stdbool.h>

#include "artifact/formats/safetensors.h"

/* Loaders act on GGUF metadata, so every key counts unless it is known to be descriptive. */
bool settings_in_gguf(const char *key);
/* Programs add notes to safetensors metadata whenever they save, so few pairs count. */
bool settings_in_safetensors(const struct safetensors_pair *pair);

#endif
