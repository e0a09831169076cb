/* adapter_values - Reads the numbers in the safetensors files of a folder's adapters, to find
 * damage that a review cannot see in the hashes of the tensors.
 *
 * Of a whole model only the headers are read. lib/go/values.go does the same for Go.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_ADAPTER_VALUES_H
#define ARTIFACT_ADAPTER_VALUES_H

#include <tally/err.h>
#include <tally/manifest.h>

/* Check the adapters in `directory`, but training checkpoints only if it has no other
 * safetensors. A file with an invalid header is skipped. Errors, with the remedy in the diag:
 * TALLY_E_MALFORMED (a value is NaN or infinite, or the B matrices were rounded to zero),
 * TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err adapter_values_check(const char *directory,
                                                    const struct tally_manifest *manifest,
                                                    struct tally_diag *diag);

/* Do libraries save an adapter, or a shard of one, under this name? */
bool adapter_is_file_name(const char *path);

#endif
