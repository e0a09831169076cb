/* sandbox_samples - Writes the sample base model and the sample LoRA adapter of a sandbox.
 *
 * The files are valid safetensors and JSON, but the weights are meaningless. Every call writes
 * the same contents, so the manifest roots are the same in every sandbox. Thread-safe. */
#ifndef SETUP_SANDBOX_SAMPLES_H
#define SETUP_SANDBOX_SAMPLES_H

#include <tally/err.h>

/* The name under which the base model is registered, and which the adapter's config gives. */
#define SANDBOX_BASE "tiny-llama"

/* Create the folders `base` and `adapter` in `directory`. After an error, some files may exist.
 * Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err sandbox_samples_write(const char *directory,
                                                     struct tally_diag *diag);

#endif
