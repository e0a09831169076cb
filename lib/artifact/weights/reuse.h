/* reuse - Remembers the tensor digests of large files by their SHA-256, for the whole process.
 *
 * Many models can share one file of weights, which weights_read() then hashes once. The table
 * has the 64 files that were used last, and takes at most 16 MiB. Thread-safe. */
#ifndef WEIGHTS_REUSE_H
#define WEIGHTS_REUSE_H

#include <stdbool.h>
#include <tally/manifest.h>

#include "artifact/weights/tensors.h"

/* Enables the table. weights_read() still returns the digests that belong to its manifest, but
 * no longer proves that the folder matches it. The caller must verify the files it uses. */
void weights_reuse_files(void);

/* Remembers the entry of `file` in `tensors`, if suitable. The file's size and digest must
 * come from the same reading as that entry. */
void reuse_remember(const struct tally_manifest_file *file, struct tensors *tensors);

/* Adds the remembered entry of `file` to `tensors`. False: the file must be read. */
bool reuse_recall(const struct tally_manifest_file *file, struct tensors *tensors);

/* A thread's claim on the largest file of a manifest. The fields are private. */
struct reuse_claim {
    const struct tally_manifest_file *file;
    struct reuse_claim *next;
};
/* Waits while another thread has claimed a file with the same digest, so that only the first of
 * them hashes it. The manifest and the claim must stay valid until reuse_release(). */
void reuse_claim(const struct tally_manifest *manifest, struct reuse_claim *ret_claim);
void reuse_release(struct reuse_claim *claim);

#endif
