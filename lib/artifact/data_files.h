/* data_files - Selects the files through which two data sets can overlap.
 *
 * Unrelated data sets often have the same documentation, schema or marker files, so these are
 * left out. docs/reference/model-folders.md, "Data sets", lists them. Thread-safe: no shared
 * state. */
#ifndef ARTIFACT_DATA_FILES_H
#define ARTIFACT_DATA_FILES_H

#include <tally/err.h>
#include <tally/manifest.h>

#include "base/arena.h"

/* The SHA-256 of each data file, ascending and without duplicates. */
struct data_files {
    size_t count;
    struct tally_hash *digests;
};

/* Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err data_files_of(const struct tally_manifest *manifest,
                                             struct arena *arena, struct data_files *ret_files);
/* The position of a digest, or files->count if it is not among them. */
size_t data_files_find(const struct data_files *files, const struct tally_hash *digest);

#endif
