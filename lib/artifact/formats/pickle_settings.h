/* pickle_settings - Recognises the training_args.bin of Transformers, a pickle without code.
 *
 * The file is a PyTorch zip whose pickle builds a few known settings objects from plain values.
 * Only the content counts, and anything unexpected gives false. Nothing is executed.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_PICKLE_SETTINGS_H
#define ARTIFACT_PICKLE_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

/* Examine an open file of `size` bytes. A read error or a failed allocation gives false. */
bool pickle_holds_only_settings(int fd, uint64_t size);

#endif
