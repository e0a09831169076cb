/* manifest - Computes manifests, with options that the public API does not offer.
 *
 * The result does not depend on the number of threads. Each thread uses one read buffer.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_MANIFEST_H
#define ARTIFACT_MANIFEST_H

#include <stdbool.h>
#include <tally/manifest.h>

#include "artifact/manifest_hash.h"
#include "base/os/disk.h"

enum { MANIFEST_PATH_MAX = 4096 }; /* bytes */
enum { MANIFEST_DEPTH_MAX = 64 };  /* slashes in the path of a folder */

/* As tally_manifest_read(), with at most `threads` threads. 0 means one per available
 * processor, or only the calling thread if there is little to read. */
TALLY_NODISCARD enum tally_err manifest_read(const char *directory, unsigned threads,
                                             tally_manifest_progress *progress, void *context,
                                             struct tally_manifest *ret_manifest,
                                             struct tally_diag *diag);

/* As tally_manifest_read_model(), with a second reader of every file; it may be NULL. */
TALLY_NODISCARD enum tally_err manifest_read_with(const char *directory,
                                                  const struct manifest_reader *reader,
                                                  tally_manifest_progress *progress,
                                                  void *context,
                                                  struct tally_manifest *ret_manifest,
                                                  struct tally_diag *diag);

/* The file with this path, or NULL. */
const struct tally_manifest_file *manifest_find(const struct tally_manifest *manifest,
                                                const char *path);

/* As tally_manifest_read(), leftovers included, but reuse the digests in `known`, which
 * tally_manifest_read_model() has just read from the same folder. */
TALLY_NODISCARD enum tally_err manifest_read_whole(const char *directory,
                                                   const struct tally_manifest *known,
                                                   struct tally_manifest *ret_manifest,
                                                   struct tally_diag *diag);

/* The beginning of the name of a file that marks a copy as unfinished. */
#define MANIFEST_MARKER ".tally-unfinished-copy"
bool manifest_is_marker(const char *name);
/* Is this top-level entry a marker or lost+found, and not a part of `original`? */
bool manifest_copy_ignores(const struct tally_manifest *original, const char *name);
/* As tally_manifest_read(), for the target of a copy of `original`, without those entries. */
TALLY_NODISCARD enum tally_err manifest_read_copy(const char *directory,
                                                  const struct tally_manifest *original,
                                                  struct tally_manifest *ret_manifest,
                                                  struct tally_diag *diag);

/* Build the manifest of a model from a list of its files, as tally_manifest_read_model() would
 * from the folder. The function sorts `files` and removes the leftovers; the manifest borrows
 * the list. No file is read. Errors: TALLY_E_INVALID (no folder can have these paths and sizes,
 * or it would be empty). */
TALLY_NODISCARD enum tally_err manifest_of_list(struct tally_manifest_file *files, size_t count,
                                                struct tally_manifest *ret_manifest,
                                                struct tally_diag *diag);

/* The root of the tree over `count` files in the order of their paths. */
void manifest_root(const struct tally_manifest_file *files, size_t count,
                   struct tally_hash *ret_root);

/* Is `path` a regular file, or a link to one? If so, write the path of its directory. */
bool manifest_is_file(const char *path, char ret_directory[DISK_PATH_MAX]);

#endif
